//! Whether the source of a revert has the state that the user means, and to which cluster that may go.

use super::args::RevertArgs;
use crate::exit::{Exit, Failure};
use crate::history::words::Name;
use crate::state::names::printable;
use crate::state::point::{Point, local_time};
use kraftlog::offline::State;

pub(crate) fn check_point(args: &RevertArgs, source: &State) -> Result<(), Failure> {
    let end = source.image.provenance();
    if source.image.metadata_version().is_none() {
        return Err(refusal(args, "NoMetadata", "has no state of a cluster at this point; name a later one"));
    }
    if matches!(args.at, Some(Point::Time(time)) if !source.is_at_point && end.timestamp_ms < time) {
        let (time, offset) = (local_time(end.timestamp_ms), end.end_offset - 1);
        let text = format!(
            "ends at {time}, so it may lack changes before the time of --at. Name a newer copy, or go back to its end with --at {offset}"
        );
        return Err(refusal(args, "PointNotAvailable", &text));
    }
    if let Some(batch) = &source.split_batch {
        let (before, last) = (batch.start - 1, batch.end - 1);
        let text = format!(
            "has one batch from offset {} to {last}, and the cluster never had only a part of it. Use --at {last} for the state after it, or --at {before} for the state before it",
            batch.start
        );
        return Err(refusal(args, "PointInBatch", &text));
    }
    Ok(())
}

/// `None` if any cluster will do.
pub(crate) fn expected_cluster_id(args: &RevertArgs, source: &State) -> Result<Option<String>, Failure> {
    match (&args.cluster_id, &source.cluster_id) {
        (named, _) if args.other_cluster => Ok(named.clone()),
        (Some(named), Some(own)) if named != own => Err(refusal(
            args,
            "OtherCluster",
            &format!("is of the cluster {}; for another one, add --other-cluster", Name(own)),
        )),
        (Some(id), _) | (_, Some(id)) => Ok(Some(id.clone())),
        (None, None) => Err(refusal(
            args,
            "NoClusterId",
            "does not tell its cluster, because it has no meta.properties or not all its files can be read; run this as their owner, or name the cluster with --cluster-id",
        )),
    }
}

fn refusal(args: &RevertArgs, name: &'static str, text: &str) -> Failure {
    Failure::new(Exit::REFUSED, name, format!("{} {text}", printable(&args.source.to_string_lossy())))
}
