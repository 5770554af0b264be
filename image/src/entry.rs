//! The packed form of a partition in a page. It exists only in memory.
//!
//! | part | usual form | plain form |
//! | --- | --- | --- |
//! | two bytes | flags, and the number of replicas; the index of the leader among them, and the number of in-sync replicas | flags |
//! | leader epoch, partition epoch | 2 bytes each. With `WIDE`: 4 bytes each, after those of the leader | as with `WIDE` |
//! | replicas with their directories | one code each (`replica_codes.rs`) | two lists as in a record |
//! | in-sync replicas | one code each, and room for the other replicas | a list as in a record, unless `ISR_AS_REPLICAS` |
//! | only with `RARE`: recovery state and four lists | a byte; then a count and codes for each | a byte; then lists as in a record |
//!
//! So the usual form keeps its size when a broker fails or returns. The plain form is for lists that are too long for four bits, and
//! for pairs of broker and directory that have no code.
//!
//! `page.rs` joins entries. `codecs/src/metadata/coded.rs` reads a list of codes as an array of a record.

use crate::partition::{LEADER_UNCHANGED, Partition, RECOVERY_UNCHANGED};
use crate::replica_codes::ReplicaCodes;
use kraftlog_codecs::cursor::{Put, Reader};
use kraftlog_codecs::error::{DecodeError, EncodeError};
use kraftlog_codecs::metadata::{
    Array, CodeReader, Element, Field, PartitionChangeRecord, ReplicaCode, ReplicaTable,
};
use kraftlog_codecs::uuid::Uuid;
use std::sync::Arc;

/// The longest list of the usual form, and the bits of its length. As an index, it means no replica.
const CODES_MAX: usize = 0x0f;
const WIDE: u8 = 0x10;
const RARE: u8 = 0x20;
const PLAIN: u8 = 0x40;
const ISR_AS_REPLICAS: u8 = 0x80;
const CODE_BYTES: usize = size_of::<ReplicaCode>();
/// What comes before the replicas in the usual form, in pairs of bytes.
const SHORT_HEAD: usize = 3;
const WIDE_HEAD: usize = 7;
/// The usual form without the rare fields.
const USUAL_BYTES_MAX: usize = (WIDE_HEAD + 2 * CODES_MAX) * CODE_BYTES;
const PLAIN_IN_A_ROW: u8 = 15;
const NO_DIRECTORY: [u8; 16] = Uuid::ZERO.0;

/// Packs partitions for the pages that have one table.
#[derive(Clone)]
pub(crate) struct EntryPacker {
    pub(crate) codes: ReplicaCodes,
    /// By the last byte of a broker: a guess of its index among the replicas, which `index_of` checks. The order of the in-sync replicas cannot be predicted,
    /// so a search for each of them would take longer than all other work.
    indexes: [u8; 256],
    /// This many more partitions get the plain form without a search. In a full table, a search that fails is slow, and the next ones
    /// usually fail, too.
    plain_left: u8,
}

/// The new parts of an entry that keeps its size.
pub(crate) struct ShortChange {
    head: [[u8; 2]; SHORT_HEAD],
    isr: Option<Codes>,
}

/// The encoded ids of brokers.
type Brokers<'a> = &'a [[u8; 4]];
type Codes = [ReplicaCode; CODES_MAX];

impl EntryPacker {
    pub(crate) fn new(table: Arc<ReplicaTable>) -> EntryPacker {
        EntryPacker { codes: ReplicaCodes::new(table), indexes: [0; 256], plain_left: 0 }
    }

    /// Appends a partition that was [checked](Partition::check).
    #[inline(never)]
    pub(crate) fn pack(&mut self, partition: &Partition<'_>, out: &mut Vec<u8>) {
        let start = out.len();
        if self.pack_usual(partition, out).is_none() {
            self.plain_left = self.plain_left.checked_sub(1).unwrap_or(if self.codes.is_full() {
                PLAIN_IN_A_ROW
            } else {
                0
            });
            out.truncate(start);
            put_plain(partition, out).expect("the lists are short");
        }
    }

    /// As `pack`. `None` if the partition needs the plain form; `out` may have a part of it then.
    #[inline(always)]
    pub(crate) fn pack_usual(&mut self, partition: &Partition<'_>, out: &mut Vec<u8>) -> Option<()> {
        if partition.longest_list() > CODES_MAX || self.plain_left > 0 {
            return None;
        }
        let (mut rooms, mut codes) = ([None; 3], [[0; CODE_BYTES]; CODES_MAX]);
        let [for_replicas, for_directories, for_isr] = &mut rooms;
        let (replicas, directories) =
            (encoded(partition.replicas, for_replicas), encoded(partition.directories, for_directories));
        for (index, (broker, code)) in replicas.iter().zip(&mut codes).enumerate() {
            *code = self.codes.of(*broker, directories.get(index).unwrap_or(&NO_DIRECTORY))?;
        }
        let start = out.len();
        self.put(partition, (replicas, &codes), encoded(partition.isr, for_isr), out)?;
        if partition.has_rare_fields() {
            out[start] |= RARE;
            out.put_i8(partition.leader_recovery_state);
            for list in partition.rare_lists() {
                out.put_u8(list.len() as u8);
                for broker in list {
                    out.put(&self.codes.of(broker.to_be_bytes(), &NO_DIRECTORY)?);
                }
            }
        }
        Some(())
    }

    /// Appends the usual form without the rare fields.
    #[inline(always)]
    fn put(
        &mut self,
        partition: &Partition<'_>,
        (replicas, codes): (Brokers<'_>, &Codes),
        isr: Brokers<'_>,
        out: &mut Vec<u8>,
    ) -> Option<()> {
        let Partition { leader, leader_epoch, partition_epoch, .. } = *partition;
        for (index, broker) in replicas.iter().enumerate() {
            self.indexes[usize::from(broker[3])] = index as u8;
        }
        let start = out.len();
        // With a fixed size, this needs no call.
        out.put(&[0; USUAL_BYTES_MAX]);
        let entry = out.last_chunk_mut::<USUAL_BYTES_MAX>()?;
        let (index, entry) =
            (self.index_of(replicas, leader.to_be_bytes()), entry.as_chunks_mut::<CODE_BYTES>().0);
        entry[0] = [replicas.len() as u8, (index.unwrap_or(CODES_MAX) << 4 | isr.len()) as u8];
        let head = match (u16::try_from(leader_epoch), u16::try_from(partition_epoch)) {
            (Ok(first), Ok(second)) if index.is_some() || leader == -1 => {
                (entry[1], entry[2]) = (first.to_be_bytes(), second.to_be_bytes());
                SHORT_HEAD
            }
            _ => {
                entry[0][0] |= WIDE;
                entry[1..WIDE_HEAD].as_flattened_mut().copy_from_slice(
                    [leader, leader_epoch, partition_epoch].map(i32::to_be_bytes).as_flattened(),
                );
                WIDE_HEAD
            }
        };
        entry[head..head + CODES_MAX].copy_from_slice(codes);
        for (place, broker) in entry[head + replicas.len()..].iter_mut().zip(isr) {
            *place = match self.index_of(replicas, *broker) {
                Some(index) => codes[index],
                None => self.codes.of(*broker, &NO_DIRECTORY)?,
            };
        }
        out.truncate(start + (head + replicas.len() + replicas.len().max(isr.len())) * CODE_BYTES);
        Some(())
    }

    #[inline(always)]
    fn index_of(&self, replicas: Brokers<'_>, broker: [u8; 4]) -> Option<usize> {
        let index = usize::from(self.indexes[usize::from(broker[3])]);
        if replicas.get(index) == Some(&broker) { Some(index) } else { search(replicas, broker) }
    }
}

#[inline(always)]
pub(crate) fn unpack<'a>(id: i32, entry: &'a [u8], reader: &'a CodeReader) -> Partition<'a> {
    unpack_short(id, entry, reader)
        .unwrap_or_else(|| read(id, entry, reader).expect("`pack` wrote these bytes"))
}

/// The entry of most partitions, which has no flags. The compiler knows which lists of the result are empty.
#[inline(always)]
pub(crate) fn unpack_short<'a>(id: i32, entry: &'a [u8], reader: &'a CodeReader) -> Option<Partition<'a>> {
    let ([[count @ ..WIDE, numbers], leader_epoch, partition_epoch], codes) =
        entry.as_chunks().0.split_first_chunk()?
    else {
        return None;
    };
    let (replicas, isr) = codes.split_at_checked(usize::from(*count))?;
    Some(Partition {
        id,
        leader: reader.brokers(replicas).get(usize::from(numbers >> 4)).unwrap_or(-1),
        leader_epoch: u16::from_be_bytes(*leader_epoch).into(),
        partition_epoch: u16::from_be_bytes(*partition_epoch).into(),
        replicas: reader.brokers(replicas),
        directories: reader.directories(replicas),
        isr: reader.brokers(isr.get(..usize::from(*numbers) & CODES_MAX)?),
        ..Partition::default()
    })
}

/// The entry after the change, if it has no flags before and after it, and the record names at most a leader and in-sync replicas.
/// These are the changes of a broker that fails or returns. They cannot make a partition invalid, and its replicas stay.
#[inline(always)]
pub(crate) fn change_short(
    entry: &[u8],
    reader: &CodeReader,
    record: &PartitionChangeRecord<'_>,
) -> Option<ShortChange> {
    let ([[count @ ..WIDE, numbers], leader_epoch, partition_epoch], codes) =
        entry.as_chunks().0.split_first_chunk()?
    else {
        return None;
    };
    let (replicas, room) = codes.split_at_checked(usize::from(*count))?;
    if room.len() != replicas.len() || !is_isr_and_leader(record) {
        return None;
    }

    let index_of = |broker| reader.brokers(replicas).iter().position(|replica| replica == broker);
    let next = |epoch: [u8; 2]| Some(u16::from_be_bytes(epoch).checked_add(1)?.to_be_bytes());
    let (leader, leader_epoch) = match record.leader {
        LEADER_UNCHANGED => (usize::from(numbers >> 4), *leader_epoch),
        -1 => (CODES_MAX, next(*leader_epoch)?),
        leader => (index_of(leader)?, next(*leader_epoch)?),
    };

    let (mut in_sync, mut isr) = (usize::from(*numbers) & CODES_MAX, None);
    if let Some(brokers) = record.isr {
        in_sync = Some(brokers.len()).filter(|count| *count <= room.len())?;
        for (code, broker) in isr.insert([[0; CODE_BYTES]; CODES_MAX]).iter_mut().zip(brokers) {
            *code = replicas[index_of(broker)?];
        }
    }

    let head = [[*count, (leader << 4 | in_sync) as u8], leader_epoch, next(*partition_epoch)?];
    Some(ShortChange { head, isr })
}

/// As a comparison with [`PartitionChangeRecord::isr_and_leader`], whose `memcmp` of the unknown tags takes longer than a change.
#[inline(always)]
fn is_isr_and_leader(record: &PartitionChangeRecord<'_>) -> bool {
    matches!(
        record,
        PartitionChangeRecord {
            topic_id: _,
            partition_id: _,
            isr: _,
            leader: _,
            replicas: None,
            removing_replicas: None,
            adding_replicas: None,
            leader_recovery_state: RECOVERY_UNCHANGED,
            directories: None,
            eligible_leader_replicas: None,
            last_known_elr: None,
            unknown_tags: _,
        }
    )
}

impl ShortChange {
    #[inline(always)]
    pub(crate) fn write_to(&self, entry: &mut [u8]) {
        let (head, codes) = entry.as_chunks_mut().0.split_at_mut(SHORT_HEAD);
        head.copy_from_slice(&self.head);

        if let Some(isr) = &self.isr {
            let count = codes.len() / 2;
            codes[count..].copy_from_slice(&isr[..count]);
        }
    }
}

/// True if the broker is a replica of the packed partition. Of the usual form, this reads only the replicas.
#[inline(always)]
pub(crate) fn has_replica(entry: &[u8], reader: &CodeReader, broker: i32) -> bool {
    let flags = entry[0];
    if flags & PLAIN != 0 {
        return unpack(0, entry, reader).replicas.contains(broker);
    }

    let head = if flags & WIDE == 0 { SHORT_HEAD } else { WIDE_HEAD };
    let replicas = &entry.as_chunks().0[head..][..usize::from(flags) & CODES_MAX];
    reader.brokers(replicas).contains(broker)
}

/// The encoded elements of a list that is not too long for the usual form. Only a list of codes needs the room.
#[inline(always)]
fn encoded<'a, T: Element<'a>, const WIDTH: usize>(
    list: Array<'a, T>,
    room: &'a mut Option<[u8; 16 * CODES_MAX]>,
) -> &'a [[u8; WIDTH]] {
    list.as_bytes_in(|| room.insert([0; 16 * CODES_MAX])).as_chunks().0
}

#[cold]
fn search(replicas: Brokers<'_>, broker: [u8; 4]) -> Option<usize> {
    replicas.iter().position(|replica| *replica == broker)
}

#[inline(never)]
fn put_plain(partition: &Partition<'_>, out: &mut Vec<u8>) -> Result<(), EncodeError> {
    let Partition { leader, leader_epoch, partition_epoch, replicas, directories, isr, .. } = *partition;
    let (has_rare_fields, is_as_replicas) = (partition.has_rare_fields(), isr == replicas);
    let flags = PLAIN | (u8::from(has_rare_fields) * RARE) | (u8::from(is_as_replicas) * ISR_AS_REPLICAS);
    out.put(&[flags | WIDE, 0]);
    out.put([leader, leader_epoch, partition_epoch].map(i32::to_be_bytes).as_flattened());
    replicas.write(out)?;
    if directories.is_empty() {
        out.put_compact_len(Some(replicas.len()))?;
        out.resize(out.len() + replicas.len() * size_of::<Uuid>(), 0);
    } else {
        directories.write(out)?;
    }
    if !is_as_replicas {
        isr.write(out)?;
    }
    if has_rare_fields {
        out.put_i8(partition.leader_recovery_state);
        partition.rare_lists().iter().try_for_each(|list| list.write(out))?;
    }
    Ok(())
}

#[inline(never)]
fn read<'a>(id: i32, entry: &'a [u8], reader: &'a CodeReader) -> Result<Partition<'a>, DecodeError> {
    let (entry, mut partition) = (&mut Reader::new(entry), Partition { id, ..Partition::default() });
    let (flags, numbers) = (entry.u8()?, usize::from(entry.u8()?));
    let codes = |entry: &mut Reader<'a>, count: usize| {
        entry.take(count * CODE_BYTES).map(|codes| codes.as_chunks().0)
    };
    let (leader, leader_epoch, partition_epoch) = if flags & WIDE == 0 {
        (None, entry.u16()?.into(), entry.u16()?.into())
    } else {
        (Some(entry.i32()?), entry.i32()?, entry.i32()?)
    };
    if flags & PLAIN == 0 {
        let (replicas, in_sync) = (codes(entry, usize::from(flags) & CODES_MAX)?, numbers & CODES_MAX);
        (partition.replicas, partition.directories) =
            (reader.brokers(replicas), reader.directories(replicas));
        partition.isr = reader.brokers(&codes(entry, in_sync.max(replicas.len()))?[..in_sync]);
    } else {
        (partition.replicas, partition.directories) = (Field::read(entry)?, Field::read(entry)?);
        partition.isr = if flags & ISR_AS_REPLICAS == 0 { Field::read(entry)? } else { partition.replicas };
    }
    if flags & RARE != 0 {
        partition.leader_recovery_state = entry.i8()?;
        let mut list = || {
            if flags & PLAIN != 0 {
                return Field::read(entry);
            }
            let count = entry.u8()?;
            codes(entry, count.into()).map(|codes| reader.brokers(codes))
        };
        (partition.removing_replicas, partition.adding_replicas) = (list()?, list()?);
        (partition.eligible_leader_replicas, partition.last_known_elr) = (list()?, list()?);
    }
    let leader = leader.or_else(|| partition.replicas.get(numbers >> 4)).unwrap_or(-1);
    Ok(Partition { leader, leader_epoch, partition_epoch, ..partition })
}
