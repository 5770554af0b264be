//! Which state a revert may take as its source, and to which cluster it may go. No I/O.

use super::planner::{Revert, Subject};
use kraftlog_core::Offset;
use kraftlog_core::codecs::features::replaces_metadata_version;
use kraftlog_tools::offline::{Point, State};
use std::ops::Range;

/// The cluster that a revert changes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Destination<'a> {
    /// The one that had the state. Its files must have its id.
    #[default]
    SameCluster,
    /// The same, and the caller knows its id.
    SameClusterWithId(&'a str),
    /// Another one, with this id. With `None`, any cluster will do.
    OtherCluster(Option<&'a str>),
}

/// Why a state must not be the source of a revert.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum SourceError {
    #[error("the source has no state of a cluster at this point; name a later one")]
    NoMetadata,
    /// `last` and `time_ms` are those of its last record.
    #[error(
        "the source ends at offset {last}, so it may lack changes before the time; name a newer copy, or that offset"
    )]
    EndsBeforeTime { last: Offset, time_ms: i64 },
    /// A part of a batch can be a part of one request, such as a short retention without the policy that came with it.
    #[error(
        "the offsets {} to {} are one batch, and a part of it can be a part of one request; name its last offset, or the one before it",
        batch.start, batch.end - 1
    )]
    InsideBatch { batch: Range<Offset> },
    #[error("the source is of the cluster {cluster_id:?}; check the id, or revert to another cluster")]
    OtherCluster { cluster_id: String },
    #[error("the source has no cluster id; name the id of its cluster")]
    NoClusterId,
    /// `feature` is what another distribution has in its place. Without one, the cluster is from before Kafka 3.3.
    #[error(
        "the source has {}, so the meaning of its records is not known; `kraftlog diff` shows what has changed, and the tools of Kafka can set it back",
        match feature {
            Some(name) => format!("{name:?} of another distribution in the place of metadata.version"),
            None => "no metadata.version, as before Kafka 3.3 and `kafka-features.sh upgrade`".to_owned(),
        }
    )]
    NoMetadataVersion { feature: Option<String> },
}

impl<'a> Revert<'a> {
    /// The way back to a state that was read from files, with no risk accepted.
    ///
    /// A state that damage has cut short is accepted, because the cluster has had it. Show [`State::stopped_at`] and [`State::doubts`]
    /// with the plan.
    ///
    /// # Errors
    /// [`SourceError`], if this state can have only a part of a request, if it may not be the one that the caller means, or if its cluster is not known.
    pub fn from_state(
        state: &'a State,
        destination: Destination<'a>,
        selects: &'a (dyn Fn(Subject<'_>) -> bool + Sync),
    ) -> Result<Revert<'a>, SourceError> {
        check_point(state)?;

        let mut revert = Revert::new(&state.image, selects);
        revert.cluster_id = cluster_id(state, destination)?;
        revert.is_other_cluster = matches!(destination, Destination::OtherCluster(_));
        Ok(revert)
    }
}

fn check_point(state: &State) -> Result<(), SourceError> {
    if state.image.metadata_version().is_none() {
        let feature = state.image.features().keys().find(|name| replaces_metadata_version(name));
        let is_cluster = feature.is_some() || !state.image.brokers().is_empty();
        let feature = feature.map(ToString::to_string);
        return Err(if is_cluster {
            SourceError::NoMetadataVersion { feature }
        } else {
            SourceError::NoMetadata
        });
    }

    let end = state.image.provenance();
    if matches!(state.point, Point::TimeMs(time_ms) if !state.is_at_point && end.timestamp_ms < time_ms) {
        return Err(SourceError::EndsBeforeTime {
            last: Offset(end.end_offset - 1),
            time_ms: end.timestamp_ms,
        });
    }

    match &state.split_batch {
        Some(batch) => Err(SourceError::InsideBatch { batch: batch.clone() }),
        None => Ok(()),
    }
}

/// `None` if any cluster will do.
fn cluster_id<'a>(state: &'a State, destination: Destination<'a>) -> Result<Option<&'a str>, SourceError> {
    match (destination, state.cluster_id.as_deref()) {
        (Destination::OtherCluster(id), _) => Ok(id),
        (Destination::SameClusterWithId(id), Some(own)) if id != own => {
            Err(SourceError::OtherCluster { cluster_id: own.to_owned() })
        }
        (Destination::SameClusterWithId(id), _) | (Destination::SameCluster, Some(id)) => Ok(Some(id)),
        (Destination::SameCluster, None) => Err(SourceError::NoClusterId),
    }
}
