//! The number and the place of the replicas of partitions that are created again.
//!
//! A topic gets its old brokers if Kafka can use them: all are registered, none has only cordoned log directories, and each partition has a
//! broker that is neither fenced nor shutting down. All partitions must also have had the same number of replicas. Otherwise the controller
//! chooses the brokers. It always does in another cluster, or if the caller wants that, which a `CreateTopicPolicy` may require.

use crate::wire::NewPartitions;
use kraftlog_core::image::{Broker, Image, Topic};

/// A controller takes at most 10,000 records for one request. A larger topic grows in several.
pub(super) const PARTITIONS_MAX: usize = 4000;

/// The partitions of `earlier` that `now` lacks, in parts for one request each. They go to their old brokers if `live` can use all of these.
pub(super) fn missing(earlier: &Topic, now: Option<&Topic>, live: Option<&Image>) -> Vec<NewPartitions> {
    let (had, factor) = (now.map_or(0, Topic::partition_count), now.unwrap_or(earlier).replication_factor());
    let old = Vec::from_iter(
        earlier.partitions().skip(had).map(|partition| Vec::from_iter(partition.settled_replicas())),
    );
    let is_usable = |brokers: &Vec<i32>| {
        let registered = Vec::from_iter(brokers.iter().filter_map(|id| live?.brokers().get(id)));
        let has_leader = registered.iter().any(|broker| !broker.fenced && !broker.in_controlled_shutdown);
        brokers.len() == factor
            && registered.len() == factor
            && has_leader
            && !registered.into_iter().any(is_cordoned)
    };
    let (keeps_places, mut start) = (old.iter().all(is_usable), had);
    let mut parts = Vec::new();
    while start < earlier.partition_count() {
        // A plan that is made again in the middle has the same parts.
        let end = (start + 1).next_multiple_of(PARTITIONS_MAX).min(earlier.partition_count());
        parts.push(NewPartitions {
            topic: earlier.name().to_owned(),
            ids: start as i32..end as i32,
            replicas: factor as i16,
            assignment: keeps_places.then(|| old[start - had..end - had].to_vec()),
        });
        start = end;
    }
    parts
}

/// Kafka refuses a new replica on a broker whose directories are all cordoned.
fn is_cordoned(broker: &Broker) -> bool {
    let cordoned = broker.cordoned_log_dirs.as_deref().unwrap_or_default();
    !cordoned.is_empty() && broker.log_dirs.iter().all(|dir| cordoned.contains(dir))
}
