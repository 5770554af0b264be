//! One partition: its rules, and how records change it. `entry.rs` has its packed form.

use crate::error::Conflict;
use kraftlog_codecs::metadata::{Array, PartitionChangeRecord, PartitionRecord};
use kraftlog_codecs::uuid::Uuid;

/// The most entries of a list of a partition. It limits what one small change record can make the image copy.
pub const REPLICAS_MAX: usize = 4096;

pub(crate) const LEADER_UNCHANGED: i32 = -2;
pub(crate) const RECOVERY_UNCHANGED: i8 = -1;

/// The state of a partition, borrowed from an image.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
#[non_exhaustive]
pub struct Partition<'a> {
    /// The number of the partition in its topic.
    pub id: i32,
    /// The leader. -1 means none.
    pub leader: i32,
    /// Increases with every change of the leader.
    pub leader_epoch: i32,
    /// Increases with every change of the partition.
    pub partition_epoch: i32,
    /// The replicas, in the order of preference.
    pub replicas: Array<'a, i32>,
    /// The directory of each replica. [`Uuid::ZERO`] means migrating: no record has named it.
    pub directories: Array<'a, Uuid>,
    /// The in-sync replicas.
    pub isr: Array<'a, i32>,
    /// 0 recovered, 1 recovering after an unclean election.
    pub leader_recovery_state: i8,
    /// The replicas that a reassignment removes.
    pub removing_replicas: Array<'a, i32>,
    /// The replicas that a reassignment adds.
    pub adding_replicas: Array<'a, i32>,
    /// The replicas that can become leader if none is in sync.
    pub eligible_leader_replicas: Array<'a, i32>,
    /// The last known eligible leader replicas.
    pub last_known_elr: Array<'a, i32>,
}

impl<'a> Partition<'a> {
    /// The replicas that it has when its reassignment has ended.
    pub fn settled_replicas(&self) -> impl Iterator<Item = i32> + use<'a> {
        let removing = self.removing_replicas;
        self.replicas.iter().filter(move |id| !removing.contains(*id))
    }

    #[inline(always)]
    pub(crate) fn of(record: &PartitionRecord<'a>) -> Partition<'a> {
        Partition {
            id: record.partition_id,
            leader: record.leader,
            leader_epoch: record.leader_epoch,
            partition_epoch: record.partition_epoch,
            replicas: record.replicas,
            directories: record.directories,
            isr: record.isr,
            leader_recovery_state: record.leader_recovery_state,
            removing_replicas: record.removing_replicas,
            adding_replicas: record.adding_replicas,
            eligible_leader_replicas: record.eligible_leader_replicas.unwrap_or_default(),
            last_known_elr: record.last_known_elr.unwrap_or_default(),
        }
    }

    /// The partition after a change. Epochs wrap around, as in Kafka.
    #[inline(always)]
    pub(crate) fn changed(mut self, record: &PartitionChangeRecord<'a>) -> Partition<'a> {
        if record.leader != LEADER_UNCHANGED {
            self.leader = record.leader;
            self.leader_epoch = self.leader_epoch.wrapping_add(1);
        }
        if record.leader_recovery_state != RECOVERY_UNCHANGED {
            self.leader_recovery_state = record.leader_recovery_state;
        }
        self.directories = record.directories.unwrap_or(self.directories);
        // If all directories are migrating, their number follows that of the replicas, unless the record has both.
        if !self.has_directories() && (record.replicas.is_none() || record.directories.is_none()) {
            self.directories = Array::empty();
        }
        Partition {
            partition_epoch: self.partition_epoch.wrapping_add(1),
            replicas: record.replicas.unwrap_or(self.replicas),
            isr: record.isr.unwrap_or(self.isr),
            removing_replicas: record.removing_replicas.unwrap_or(self.removing_replicas),
            adding_replicas: record.adding_replicas.unwrap_or(self.adding_replicas),
            eligible_leader_replicas: record
                .eligible_leader_replicas
                .unwrap_or(self.eligible_leader_replicas),
            last_known_elr: record.last_known_elr.unwrap_or(self.last_known_elr),
            ..self
        }
    }

    #[inline(always)]
    pub(crate) fn has_directories(&self) -> bool {
        self.directories.iter().any(|directory| directory != Uuid::ZERO)
    }

    pub(crate) fn has_elr(&self) -> bool {
        !self.eligible_leader_replicas.is_empty() || !self.last_known_elr.is_empty()
    }

    /// An empty list of directories stands for migrating ones.
    #[inline(always)]
    pub(crate) fn check(&self) -> Result<(), Conflict> {
        if self.id < 0 {
            return Err(Conflict::BadField { field: "partitionId", value: self.id });
        }
        if !matches!(self.leader_recovery_state, 0 | 1) {
            let value = self.leader_recovery_state.into();
            return Err(Conflict::BadField { field: "leaderRecoveryState", value });
        }
        let (replicas, directories) = (self.replicas.len(), self.directories.len());
        if directories != 0 && directories != replicas {
            return Err(Conflict::DirectoryCount { replicas, directories });
        }
        let count = self.longest_list();
        if count > REPLICAS_MAX {
            return Err(Conflict::TooManyReplicas { count, limit: REPLICAS_MAX });
        }
        Ok(())
    }

    /// The lists that are empty in most partitions.
    #[inline(always)]
    pub(crate) fn rare_lists(&self) -> [Array<'a, i32>; 4] {
        [self.removing_replicas, self.adding_replicas, self.eligible_leader_replicas, self.last_known_elr]
    }

    #[inline(always)]
    pub(crate) fn has_rare_fields(&self) -> bool {
        self.leader_recovery_state != 0 || !self.rare_lists().iter().all(Array::is_empty)
    }

    #[inline(always)]
    pub(crate) fn longest_list(&self) -> usize {
        self.rare_lists().iter().map(Array::len).fold(self.replicas.len().max(self.isr.len()), usize::max)
    }
}
