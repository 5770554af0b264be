//! PartitionChangeRecord, api key 5.

use super::array::Array;
use super::schema::schema;
use crate::uuid::Uuid;

schema! {
    /// Changes an existing partition. The partition epoch increases by 1. The leader epoch increases by 1
    /// if `leader` is not -2.
    PartitionChangeRecord<'a> = 5, PARTITION_CHANGE_RECORD, versions 0..=2 {
        /// Number of the partition in its topic.
        partition_id: i32 = -1,
        /// Id of the topic.
        topic_id: Uuid,
        /// In-sync replicas. Null means unchanged.
        isr: Option<Array<'a, i32>> => tag 0,
        /// Leader. -1 means none, -2 means unchanged.
        leader: i32 = -2 => tag 1,
        /// Replicas. Null means unchanged.
        replicas: Option<Array<'a, i32>> => tag 2,
        /// Replicas that a reassignment removes. Null means unchanged.
        removing_replicas: Option<Array<'a, i32>> => tag 3,
        /// Replicas that a reassignment adds. Null means unchanged.
        adding_replicas: Option<Array<'a, i32>> => tag 4,
        /// -1 unchanged, 0 recovered, 1 recovering.
        leader_recovery_state: i8 = -1 => tag 5,
        /// Directories of the replicas. Null means unchanged. Tag 8 was added before tags 6 and 7.
        directories: Option<Array<'a, Uuid>> [since 1] => tag 8,
        /// Eligible leader replicas. Null means unchanged.
        eligible_leader_replicas: Option<Array<'a, i32>> [since 2] => tag 6,
        /// Last known eligible leader replica. Null means unchanged.
        last_known_elr: Option<Array<'a, i32>> [since 2] => tag 7,
    }
}
