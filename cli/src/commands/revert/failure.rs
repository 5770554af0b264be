//! Why a revert refuses its source, or cannot read the cluster.

use super::args::RevertArgs;
use crate::base::clock::local_time;
use crate::base::exit::{Exit, Failure, chain};
use crate::base::quoting::{printable, quote_absolute};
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
                "has one batch from offset {} to {last}, and a part of it can be a part of one request. Use --at {last} for the state after it, or --at {before} for the state before it",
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
        SourceError::NoMetadataVersion { .. } => ("Refused", format!("cannot be used: {error}")),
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

/// With `header`, the script would count for the cluster.
pub(super) fn of_ending(error: &ScriptError, header: &str, args: &RevertArgs) -> Failure {
    let failure = of_script(error, args);
    if !matches!(error, ScriptError::OtherRestore { .. }) {
        return failure;
    }

    let advice = "only if this is that script, or if you have checked each of its lines, replace its line kraftlog_restore with:";
    failure.with([advice.to_owned(), printable(header)])
}

/// After the statuses 2 and 3, a script of 0.1.2 would apply all its lines to any cluster. It stops after every other one.
pub(super) fn without_fallback(result: Result<Exit, Failure>, args: &RevertArgs) -> Result<Exit, Failure> {
    let starts_fallback = |exit: Exit| exit == Exit::USAGE || exit == Exit::IO;
    let failure = match result {
        Ok(exit) if starts_fallback(exit) => {
            Failure::new(exit, "NoAccess", "this principal may change no topic")
        }
        Err(failure) if starts_fallback(failure.exit) => failure,
        other => return other,
    };

    let script = printable(&quote_absolute(&args.source));
    Err(Failure { exit: Exit::REFUSED, ..failure }.with([
        "this script of kraftlog 0.1.2 would now call kafka-configs.sh without any check, so it is stopped. With Kafka 3.9 or later, name a principal that may change configs:".to_owned(),
        format!("sh {script} --bootstrap-controller HOST:PORT --command-config FILE"),
        "otherwise make the checks yourself. `kafka-metadata-quorum.sh describe --status` must show the ClusterId of the script's line kraftlog_restore, and a LeaderEpoch just above its epoch. Delete the line of each topic whose retention or cleanup.policy somebody has set since the restore. Then run:".to_owned(),
        format!("KRAFTLOG=/nonexistent sh {script} --bootstrap-server HOST:PORT"),
    ]))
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
        RevertError::Observer(_)
        | RevertError::Unreadable
        | RevertError::NoClusterId
        | RevertError::TwoClusterIds => (Exit::REFUSED, "Refused"),
    };
    Failure::new(exit, name, printable(&chain(error))).with(["nothing was changed".to_owned()])
}
