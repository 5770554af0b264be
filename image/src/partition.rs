//! One partition: how records change it, and its packed form in a page.
//!
//! The packed form has leader, leader epoch, partition epoch, the cell of its placement (`placements.rs`), replicas and directories if
//! they are in no cell, in-sync replicas, and the other fields. It ends early if the rest is as usual: the in-sync replicas equal the
//! replicas, and no other field is set. Lists are encoded as in records, so they are read without a copy.
//! With the same table of placements, equal partitions have equal bytes.

use crate::error::Conflict;
use crate::placements::{NOT_SHARED, Placements, same};
use kraftlog_codecs::cursor::{Put, Reader};
use kraftlog_codecs::error::{DecodeError, EncodeError};
use kraftlog_codecs::metadata::{Array, Field, PartitionChangeRecord, PartitionRecord};
use kraftlog_codecs::uuid::Uuid;

/// The most entries of a list of a partition. It limits what one small change record can make the image copy.
pub const REPLICAS_MAX: usize = 4096;

const LEADER_UNCHANGED: i32 = -2;
const RECOVERY_UNCHANGED: i8 = -1;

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

    pub(crate) fn has_directories(&self) -> bool {
        self.directories.iter().any(|directory| directory != Uuid::ZERO)
    }

    pub(crate) fn has_elr(&self) -> bool {
        !self.eligible_leader_replicas.is_empty() || !self.last_known_elr.is_empty()
    }

    /// Checks the partition and, if it is valid, appends its packed form. An empty list of directories stands for migrating ones.
    #[inline(always)]
    pub(crate) fn pack(&self, placements: &Placements, out: &mut Vec<u8>) -> Result<(), Conflict> {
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
        let count = self.rare_lists().iter().map(Array::len).fold(replicas.max(self.isr.len()), usize::max);
        if count > REPLICAS_MAX {
            return Err(Conflict::TooManyReplicas { count, limit: REPLICAS_MAX });
        }
        self.write(placements, out).expect("the lists are short");
        Ok(())
    }

    pub(crate) fn unpack(id: i32, packed: &'a [u8], placements: &'a Placements) -> Partition<'a> {
        Partition::read(id, &mut Reader::new(packed), placements).expect("`pack` wrote these bytes")
    }

    #[inline(always)]
    fn rare_lists(&self) -> [Array<'a, i32>; 4] {
        [self.removing_replicas, self.adding_replicas, self.eligible_leader_replicas, self.last_known_elr]
    }

    #[inline(always)]
    fn write(&self, placements: &Placements, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        let cell = placements.share(self.replicas, self.directories);
        let mut head = [0; 14];
        head[..4].copy_from_slice(&self.leader.to_be_bytes());
        head[4..8].copy_from_slice(&self.leader_epoch.to_be_bytes());
        head[8..12].copy_from_slice(&self.partition_epoch.to_be_bytes());
        head[12..].copy_from_slice(&cell.to_be_bytes());
        out.put(&head);
        if cell == NOT_SHARED {
            self.replicas.write(out)?;
            if self.directories.is_empty() {
                out.put_compact_len(Some(self.replicas.len()))?;
                self.replicas.iter().for_each(|_| out.put_uuid(Uuid::ZERO));
            } else {
                self.directories.write(out)?;
            }
        }
        let has_rare = self.leader_recovery_state != 0 || !self.rare_lists().iter().all(Array::is_empty);
        if has_rare || !same::<4>(self.isr.as_bytes().as_chunks().0, self.replicas.as_bytes()) {
            self.isr.write(out)?;
        }
        if has_rare {
            out.put_i8(self.leader_recovery_state);
            self.rare_lists().iter().try_for_each(|list| list.write(out))?;
        }
        Ok(())
    }

    fn read(
        id: i32,
        packed: &mut Reader<'a>,
        placements: &'a Placements,
    ) -> Result<Partition<'a>, DecodeError> {
        let mut partition = Partition {
            id,
            leader: Field::read(packed)?,
            leader_epoch: Field::read(packed)?,
            partition_epoch: Field::read(packed)?,
            ..Partition::default()
        };
        (partition.replicas, partition.directories) = match placements.get(Field::read(packed)?) {
            Some(shared) => shared,
            None => (Field::read(packed)?, Field::read(packed)?),
        };
        partition.isr = if packed.is_empty() { partition.replicas } else { Field::read(packed)? };
        if !packed.is_empty() {
            partition.leader_recovery_state = Field::read(packed)?;
            partition.removing_replicas = Field::read(packed)?;
            partition.adding_replicas = Field::read(packed)?;
            partition.eligible_leader_replicas = Field::read(packed)?;
            partition.last_known_elr = Field::read(packed)?;
        }
        Ok(partition)
    }
}
