//! Why a revert refuses its source, or cannot read the cluster.

use super::args::RevertArgs;
use crate::base::clock::local_time;
use crate::base::exit::{Exit, Failure, chain};
use crate::base::quoting::printable;
use crate::views::sentences::values::Name;
use kraftlog_replica::ObserveError;
use kraftlog_replica::revert::{RevertError, SourceError};
use kraftlog_tools::restore::settings_script::ScriptError;

pub(super) fn of_source(error: &SourceError, args: &RevertArgs) -> Failure {
    let (name, text) = match error {
        SourceError::NoMetadata => {
            ("NoMetadata", "has no state of a cluster at this point; name a later one".to_owned())
        }
        SourceError::EndsBeforeTime { last, time_ms, .. } => {
            let time = local_time(*time_ms);
            let text = format!(
                "ends at {time}, so it may lack changes before the time of --at. Name a newer copy, or go back to its end with --at {last}"
            );
            ("PointNotAvailable", text)
        }
        SourceError::InsideBatch { batch, .. } => {
            let before = batch.start - 1;
            let last = batch.end - 1;
            let text = format!(
                "has one batch from offset {} to {last}, and the cluster never had only a part of it. Use --at {last} for the state after it, or --at {before} for the state before it",
                batch.start
            );
            ("PointInBatch", text)
        }
        SourceError::OtherCluster { cluster_id, .. } => (
            "OtherCluster",
            format!("is of the cluster {}; for another one, add --other-cluster", Name(cluster_id)),
        ),
        SourceError::NoClusterId => {
            let text = "does not tell its cluster, because it has no meta.properties or not all its files can be read; run this as their owner, or name the cluster with --cluster-id";
            ("NoClusterId", text.to_owned())
        }
        other => ("Refused", format!("cannot be used: {other}")),
    };

    Failure::new(Exit::REFUSED, name, format!("{} {text}", printable(&args.source.to_string_lossy())))
}

pub(super) fn of_script(error: &ScriptError, args: &RevertArgs) -> Failure {
    let (name, text) = match error {
        ScriptError::NoClusterId => {
            ("NoClusterId", "it does not tell its cluster; name the cluster with --cluster-id".to_owned())
        }
        ScriptError::OtherCluster { .. } => ("OtherCluster", error.to_string()),
        ScriptError::OtherRestore { .. } => ("OtherRestore", error.to_string()),
        _ => ("BadScript", error.to_string()),
    };

    let sentence = printable(&format!("{} cannot be used: {text}", args.source.display()));
    Failure::new(Exit::REFUSED, name, sentence).with(["nothing was changed".to_owned()])
}

pub(super) fn of_cluster(error: &RevertError, args: &RevertArgs) -> Failure {
    let (exit, name) = match error {
        RevertError::Observer(ObserveError::OtherCluster { address, cluster_id }) => {
            let advice = if args.other_cluster {
                "check the address and --cluster-id"
            } else if args.end_suspension {
                "check the address, and use the script of that cluster's restore"
            } else {
                "check the address. To bring this state into another cluster, add --other-cluster"
            };
            let sentence = format!(
                "the controller at {address} does not belong to the cluster {}; {advice}",
                Name(cluster_id)
            );
            return Failure::new(Exit::REFUSED, "OtherCluster", sentence);
        }
        RevertError::Observer(ObserveError::Controller { .. }) => (Exit::USAGE, "NoAccess"),
        RevertError::Silent(..) => (Exit::IO, "NoLeader"),
        RevertError::Observer(ObserveError::Storage { .. }) => {
            let place = if args.yes { "--keep-in" } else { "TMPDIR" };
            let advice = format!(
                "nothing was changed; a copy of the metadata needs a directory with enough space, which {place} names"
            );
            return Failure::new(Exit::IO, "IoError", printable(&chain(error))).with([advice]);
        }
        _ => (Exit::REFUSED, "Refused"),
    };
    Failure::new(exit, name, printable(&chain(error))).with(["nothing was changed".to_owned()])
}
