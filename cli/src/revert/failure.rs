//! Why a revert does not begin.

use super::args::RevertArgs;
use crate::exit::{Exit, Failure, chain, next_step};
use crate::history::words::Name;
use crate::state::names::printable;
use crate::state::point::{Point, local_time};
use kraftlog::offline::State;
use kraftlog_replica::ObserveError;
use kraftlog_replica::revert::RevertError;

/// Refuses a state that is not the one that the user has asked for. Returns the id that the cluster must have.
pub(crate) fn check_source(args: &RevertArgs, source: &State) -> Result<Option<String>, Failure> {
    let (name, end) = (printable(&args.source.to_string_lossy()), source.image.provenance());
    let refuse = |kind, sentence: String| Err(Failure::new(Exit::REFUSED, kind, sentence));
    if source.image.metadata_version().is_none() {
        return refuse(
            "NoMetadata",
            format!("{name} has no state of a cluster at this point; name a later one"),
        );
    }
    if matches!(args.at, Some(Point::Time(time)) if !source.is_at_point && end.timestamp_ms < time) {
        let (time, offset) = (local_time(end.timestamp_ms), end.end_offset - 1);
        let sentence = format!(
            "{name} ends at {time}, so it may lack changes before the time of --at. Name a newer copy, or go back to its end with --at {offset}"
        );
        return refuse("PointNotAvailable", sentence);
    }
    match (&args.cluster_id, &source.cluster_id) {
        (named, _) if args.other_cluster => Ok(named.clone()),
        (Some(named), Some(own)) if named != own => refuse(
            "OtherCluster",
            format!("{name} is of the cluster {}; for another one, add --other-cluster", Name(own)),
        ),
        (Some(id), _) | (_, Some(id)) => Ok(Some(id.clone())),
        (None, None) => refuse(
            "NoClusterId",
            format!(
                "{name} has no meta.properties, so its cluster is not known; name it with --cluster-id, or add --other-cluster"
            ),
        ),
    }
}

pub(crate) fn of_cluster(error: &RevertError, args: &RevertArgs) -> Failure {
    let (exit, name) = match error {
        RevertError::Observer(ObserveError::OtherCluster { address, cluster_id }) => {
            let advice = if args.other_cluster {
                "check the address and --cluster-id"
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
        RevertError::Observer(ObserveError::Storage { .. }) => (Exit::IO, "IoError"),
        _ => (Exit::REFUSED, "Refused"),
    };
    Failure::new(exit, name, printable(&chain(error)))
        .with(next_step(error))
        .with(["nothing was changed".to_owned()])
}
