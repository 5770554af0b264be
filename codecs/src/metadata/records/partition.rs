//! PartitionRecord, api key 3.

use crate::metadata::array::Array;
use crate::metadata::schema::schema;
use crate::metadata::frame::FRAME_VERSION;
use crate::tagged::UnknownTags;
use crate::uuid::Uuid;

/// The type of most records.
pub(in crate::metadata) const PARTITION: u8 = PartitionRecord::API_KEY.to_be_bytes()[1];
pub(in crate::metadata) const PARTITION_VERSION_MAX: u8 = PartitionRecord::HIGHEST_VERSION.to_be_bytes()[1];

schema! {
    /// The complete state of one partition.
    PartitionRecord<'a> = 3, PARTITION_RECORD, versions 0..=2 {
        /// Number of the partition in its topic.
        partition_id: i32 = -1,
        /// Id of the topic.
        topic_id: Uuid,
        /// Replicas, in the order of preference.
        replicas: Array<'a, i32>,
        /// In-sync replicas.
        isr: Array<'a, i32>,
        /// Replicas that a reassignment removes.
        removing_replicas: Array<'a, i32>,
        /// Replicas that a reassignment adds.
        adding_replicas: Array<'a, i32>,
        /// Leader. -1 means none.
        leader: i32 = -1,
        /// 0 recovered, 1 recovering after an unclean election.
        leader_recovery_state: i8 => tag 0,
        /// Increases with every change of the leader.
        leader_epoch: i32 = -1,
        /// Increases with every change of the partition.
        partition_epoch: i32 = -1,
        /// Directories of the replicas, in the order of `replicas`. Empty if all are migrating.
        directories: Array<'a, Uuid> [since 1],
        /// Replicas that can become leader if there are no in-sync replicas. Kafka does not write an empty
        /// list.
        eligible_leader_replicas: Option<Array<'a, i32>> [since 2] => tag 1,
        /// The last known eligible leader replica. Kafka does not write an empty list.
        last_known_elr: Option<Array<'a, i32>> [since 2] => tag 2,
    }
}

/// The encoded length of an empty array: one more than the number of elements.
const EMPTY: u8 = 1;
/// Frame, ids, five lengths, leader and epochs, and the number of tagged fields.
const USUAL_BYTES_WITHOUT_LISTS: usize = 3 + 20 + 5 + 12 + 1;

impl<'a> PartitionRecord<'a> {
    /// A new partition on active brokers: all replicas are in sync, the first one leads, and both epochs are 0.
    ///
    /// Kafka's controller can also place a replica on a broker that is fenced or shuts down. It then leaves that broker out of `isr`,
    /// and the first of the others is the `leader`. It also sets `directories`, which are empty here: all replicas are migrating.
    pub fn created(topic_id: Uuid, partition_id: i32, replicas: Array<'a, i32>) -> PartitionRecord<'a> {
        PartitionRecord {
            topic_id,
            partition_id,
            replicas,
            isr: replicas,
            leader: replicas.iter().next().unwrap_or(-1),
            leader_epoch: 0,
            partition_epoch: 0,
            ..PartitionRecord::default()
        }
    }

    /// Appends the value of the record if it is the usual one of a snapshot: a version with directories, no reassignment, and no tagged
    /// fields. For any other record, this returns false; use [`MetadataRecord::encode`](super::MetadataRecord::encode).
    ///
    /// The bytes are those of `encode`, but their number is known before the first one is written.
    #[inline(always)]
    pub fn encode_usual(&self, version: i16, out: &mut Vec<u8>) -> bool {
        let counts = [self.replicas.len(), self.isr.len(), self.directories.len()];
        let length = |count| u8::try_from(count + usize::from(EMPTY));
        let lengths = [length(counts[0]), length(counts[1]), length(counts[2])];
        let (Ok(version @ 1..=PARTITION_VERSION_MAX), [Ok(replicas @ ..0x80), Ok(isr @ ..0x80), Ok(directories @ ..0x80)]) =
            (u8::try_from(version), lengths)
        else {
            return false;
        };
        let has_tags = self.leader_recovery_state != 0
            || self.eligible_leader_replicas.is_some()
            || self.last_known_elr.is_some()
            || !self.unknown_tags.is_empty();
        if has_tags || !self.removing_replicas.is_empty() || !self.adding_replicas.is_empty() {
            return false;
        }
        let sizes = [4 * counts[0], 4 * counts[1], 16 * counts[2]];
        let start = out.len();
        // The last zero is the number of tagged fields.
        out.resize(start + USUAL_BYTES_WITHOUT_LISTS + sizes[0] + sizes[1] + sizes[2], 0);
        let mut rest = out.get_mut(start..).unwrap_or_default();
        let mut next = |size: usize| rest.split_off_mut(..size).expect("the size was computed");
        next(3).copy_from_slice(&[FRAME_VERSION, PARTITION, version]);
        next(4).copy_from_slice(&self.partition_id.to_be_bytes());
        next(16).copy_from_slice(&self.topic_id.0);
        next(1).copy_from_slice(&[replicas]);
        self.replicas.copy_to(next(sizes[0]));
        next(1).copy_from_slice(&[isr]);
        self.isr.copy_to(next(sizes[1]));
        next(2).copy_from_slice(&[EMPTY, EMPTY]);
        for number in [self.leader, self.leader_epoch, self.partition_epoch] {
            next(4).copy_from_slice(&number.to_be_bytes());
        }
        next(1).copy_from_slice(&[directories]);
        self.directories.copy_to(next(sizes[2]));
        true
    }

    /// Reads the body of a partition whose replicas are all in sync and which no reassignment changes. `None` for any other body.
    ///
    /// Most records of a snapshot have such a body. Its arrays have the same length or none, so the positions of all fields
    /// follow from one byte. Only for versions with directories, which are 1 and higher.
    #[inline(always)]
    pub(super) fn read_in_sync(body: &'a [u8]) -> Option<Self> {
        let (front, rest) = body.split_first_chunk::<21>()?;
        let &[p0, p1, p2, p3, ref topic_id @ .., length @ EMPTY..0x80] = front else { return None };
        let replicas_bytes = 4 * usize::from(length - EMPTY);
        let (replicas, rest) = rest.split_at_checked(replicas_bytes)?;
        // The length of the in-sync replicas is compared at once, so that it needs no register later.
        let (isr_length, rest) = rest.split_first()?;
        if *isr_length != length {
            return None;
        }
        let (isr, rest) = rest.split_at_checked(replicas_bytes)?;
        let (middle, rest) = rest.split_first_chunk::<15>()?;
        let &[EMPTY, EMPTY, l0, l1, l2, l3, e0, e1, e2, e3, q0, q1, q2, q3, directories_length] = middle else {
            return None;
        };
        let (directories, [0]) = rest.split_at_checked(4 * replicas_bytes)? else { return None };
        if directories_length != length {
            return None;
        }
        Some(PartitionRecord {
            partition_id: i32::from_be_bytes([p0, p1, p2, p3]),
            topic_id: Uuid(*topic_id),
            replicas: Array::of(replicas),
            isr: Array::of(isr),
            removing_replicas: Array::empty(),
            adding_replicas: Array::empty(),
            leader: i32::from_be_bytes([l0, l1, l2, l3]),
            leader_recovery_state: 0,
            leader_epoch: i32::from_be_bytes([e0, e1, e2, e3]),
            partition_epoch: i32::from_be_bytes([q0, q1, q2, q3]),
            directories: Array::of(directories),
            eligible_leader_replicas: None,
            last_known_elr: None,
            unknown_tags: UnknownTags::EMPTY,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cursor::Reader;
    use crate::metadata::{ArrayBuf, MetadataRecord};

    /// Frame version, api key, and version.
    const FRAME_BYTES: usize = 3;

    fn in_sync(replicas: i32, version: i16) -> Vec<u8> {
        let ids = ArrayBuf::of(1..=replicas).unwrap();
        let directories = ArrayBuf::of((1..=replicas).map(|id| Uuid([id as u8; 16]))).unwrap();
        let record = PartitionRecord {
            partition_id: 7,
            topic_id: Uuid([9; 16]),
            replicas: ids.array(),
            isr: ids.array(),
            leader: 1,
            leader_epoch: 3,
            partition_epoch: 4,
            directories: directories.array(),
            ..PartitionRecord::default()
        };
        let mut value = Vec::new();
        MetadataRecord::from(record).encode(version, &mut value).unwrap();
        value.split_off(FRAME_BYTES)
    }

    fn long(body: &[u8], version: i16) -> Option<PartitionRecord<'_>> {
        PartitionRecord::read_whole(Reader::new(body), version).ok()
    }

    #[test]
    fn the_short_way_writes_the_same_as_the_long_one_or_nothing() {
        let mut written = 0;
        for version in 0..=PartitionRecord::HIGHEST_VERSION + 1 {
            for replicas in [0, 1, 3, 126, 127] {
                let body = in_sync(replicas, 1);
                let usual = long(&body, 1).unwrap();
                let (list, none) = (usual.replicas, Array::empty());
                for record in [
                    usual,
                    PartitionRecord { isr: none, ..usual },
                    PartitionRecord { directories: Array::empty(), ..usual },
                    PartitionRecord { removing_replicas: list, ..usual },
                    PartitionRecord { adding_replicas: list, ..usual },
                    PartitionRecord { leader_recovery_state: 1, ..usual },
                    PartitionRecord { eligible_leader_replicas: Some(none), ..usual },
                    PartitionRecord { last_known_elr: Some(list), ..usual },
                ] {
                    let (mut short, mut expected) = (vec![7], vec![7]);
                    if record.encode_usual(version, &mut short) {
                        MetadataRecord::from(record).encode(version, &mut expected).unwrap();
                        written += 1;
                    }
                    assert_eq!(short, expected, "version {version} of {record:?}");
                }
            }
        }
        assert_eq!(written, 2 * (4 * 3 + 2));
    }

    #[test]
    fn the_short_way_reads_the_same_as_the_long_one_or_nothing() {
        for version in 1..=PartitionRecord::HIGHEST_VERSION {
            for replicas in [0, 1, 3, 5] {
                let body = in_sync(replicas, version);
                assert!(PartitionRecord::read_in_sync(&body).is_some());
                assert_eq!(PartitionRecord::read_in_sync(&body), long(&body, version));
                assert_eq!(PartitionRecord::read_in_sync(&[&body[..], &[0]].concat()), None);
                for at in 0..body.len() {
                    assert_eq!(PartitionRecord::read_in_sync(&body[..at]), None);
                    for value in [0, 1, 2, 4, 0x7f, 0x80, 0xff] {
                        let mut other = body.clone();
                        other[at] = value;
                        let read = PartitionRecord::read_in_sync(&other);
                        assert!(read.is_none() || read == long(&other, version), "{value} at {at} of {body:?}");
                    }
                }
            }
            // The length is one byte up to 126 replicas.
            assert!(PartitionRecord::read_in_sync(&in_sync(126, version)).is_some());
            assert!(PartitionRecord::read_in_sync(&in_sync(127, version)).is_none());
        }
    }
}
