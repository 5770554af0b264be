//! The one rule for a metadata log that does not match the partitions of its node: proof refuses, and suspicion warns.
//!
//! Proof is a file that shows records which a start would lose. What a crash or a usual repair can leave is never proof. A broker creates,
//! renames, and removes the directories of partitions only after the log has the change, so a crash can leave them behind the log. They are
//! ahead of the log of a leader only if that has lost committed records.
//!
//! `Member` and the tools find the mismatches, and [`Mismatch::refuses`] decides for all of them. No I/O.

use crate::values::ids::Epoch;

/// A restore skips at least this many epochs. Elections do not.
pub const RESTORE_EPOCH_DISTANCE: i32 = 1_000_000;

/// What a log means for its cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// A leader can bring newer records, so the partitions may be ahead of this log.
    Follows,
    /// The cluster continues from it, as from the log of an only voter.
    Leads,
    /// The same, if it has ever been restored. A restore can leave later leader epochs in the partitions.
    Restored,
    /// A copy that is to replace the lost log of a node, in a cluster with other brokers. Such copies are often old.
    Replaces,
}

/// What a log lacks of a partition that has a directory on its node. The order is that of messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lack {
    /// The log has no records at all.
    Everything,
    /// It has neither the topic nor its deletion.
    Topic,
    /// The topic has no partition with this number.
    Partition,
    /// It has never assigned the partition to this node, or this node has used it in a later leader epoch.
    Replica,
    /// The partition is on other brokers, and may have moved there from this node.
    MoveBack,
    /// The partition is on this node and on others, and has a later leader epoch. Followers then truncate, or stop.
    Epoch,
    /// The same for an only replica, which keeps its records.
    EpochOfOnlyReplica,
}

/// What shows that a missing replica has existed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trace {
    /// An offset checkpoint lists its records, or it was renamed to `*-stray`.
    File,
    /// Its disk is gone, or was emptied.
    DiskRemoved,
    /// Its disk is gone, and the node has a new one.
    DiskReplaced,
}

/// Whether Kafka can make a replica the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Eligibility {
    /// It is not in sync.
    NotEligible,
    /// Another replica can lead, too.
    OneOfSeveral,
    /// None of the other replicas can lead.
    Last,
    /// The partition has no other replica.
    OnlyReplica,
}

/// A difference between a log and one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs, reason = "the types describe the fields")]
pub enum Mismatch {
    /// The log does not explain a directory.
    Unknown { lack: Lack, has_records: bool },
    /// The log assigns a replica to the node, and no log directory has it.
    Missing { trace: Option<Trace>, eligibility: Eligibility },
}

impl Standing {
    /// For a log from which the cluster continues, and whose last record has this epoch.
    pub fn of_leader(last_epoch: Epoch) -> Standing {
        if last_epoch.0 >= RESTORE_EPOCH_DISTANCE { Standing::Restored } else { Standing::Leads }
    }
}

impl Lack {
    /// True if the log does not have the topic.
    pub fn is_of_topic(self) -> bool {
        matches!(self, Lack::Everything | Lack::Topic)
    }

    /// True if the log lacks only a leader epoch. A start sets each other unknown partition aside.
    pub fn is_of_epoch(self) -> bool {
        matches!(self, Lack::Epoch | Lack::EpochOfOnlyReplica)
    }
}

impl Mismatch {
    /// True if nothing may continue from this log until the operator has acted. Any other mismatch is at most a warning.
    pub fn refuses(self, standing: Standing) -> bool {
        let leads = standing != Standing::Follows;
        let may_lack_a_move = standing == Standing::Replaces;

        match self {
            Mismatch::Unknown { lack, has_records } => match lack {
                Lack::Everything => leads,
                // A start renames such a directory to `*-stray`.
                Lack::Topic | Lack::Partition | Lack::Replica => has_records && leads,
                Lack::MoveBack => has_records && may_lack_a_move,
                Lack::Epoch => has_records && leads && standing != Standing::Restored,
                Lack::EpochOfOnlyReplica => false,
            },
            // If an empty replica leads, its followers remove their records.
            Mismatch::Missing { trace, eligibility } => match (eligibility, trace) {
                (Eligibility::NotEligible, _) => false,
                (_, None) => may_lack_a_move,
                (Eligibility::Last, Some(_)) => true,
                // Kafka lets a broker with a new disk lead only if no other replica can.
                (Eligibility::OneOfSeveral, Some(trace)) => leads && trace != Trace::DiskReplaced,
                // No leader can bring these records back. A new disk shows that the operator knows of the loss.
                (Eligibility::OnlyReplica, Some(trace)) => trace != Trace::DiskReplaced,
            },
        }
    }
}
