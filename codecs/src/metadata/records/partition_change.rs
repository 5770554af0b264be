//! PartitionChangeRecord, api key 5.

use crate::metadata::frame::read_frame;
use crate::metadata::array::Array;
use crate::metadata::schema::schema;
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

impl<'a> PartitionChangeRecord<'a> {
    /// The part of this change that names in-sync replicas and a leader. When a broker fails or returns, nearly all changes have no
    /// other part.
    #[inline(always)]
    pub fn isr_and_leader(&self) -> Self {
        let PartitionChangeRecord { topic_id, partition_id, leader, isr, .. } = *self;
        PartitionChangeRecord { topic_id, partition_id, leader, isr, ..Default::default() }
    }

    /// Decodes the value of a record that is equal to its [`isr_and_leader`](Self::isr_and_leader), and has short lists.
    /// For any other value, use [`MetadataRecord::decode`](crate::metadata::MetadataRecord::decode), whose result this is.
    #[inline(always)]
    pub fn decode_isr_and_leader(value: &'a [u8]) -> Option<Self> {
        let (Self::API_KEY, ..=Self::HIGHEST_VERSION, mut body) = read_frame(value).ok()? else { return None };
        let (partition_id, topic_id, tags) = (body.i32().ok()?, Uuid(body.array().ok()?), body.u8().ok()?);
        let mut record = PartitionChangeRecord { partition_id, topic_id, ..Default::default() };
        // Each field has its tag and its size before it, and a list has its length plus one.
        let rest = match *body.rest() {
            [0, size @ ..0x80, length @ 1..0x20, ref rest @ ..] if size == 4 * (length - 1) + 1 => {
                let (isr, rest) = rest.split_at_checked(usize::from(size - 1))?;
                record.isr = Some(Array::of(isr));
                rest
            }
            ref rest => rest,
        };
        match (tags.checked_sub(u8::from(record.isr.is_some()))?, rest) {
            (0, []) => Some(record),
            (1, &[1, 4, a, b, c, d]) => Some(PartitionChangeRecord { leader: i32::from_be_bytes([a, b, c, d]), ..record }),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metadata::{ArrayBuf, MetadataRecord};

    #[test]
    fn the_short_way_reads_the_same_as_the_long_one_or_nothing() {
        let check = |value: &[u8]| {
            let short = PartitionChangeRecord::decode_isr_and_leader(value).map(MetadataRecord::from);
            assert!(short.is_none() || short == MetadataRecord::decode(value).ok().map(|framed| framed.record), "{value:?}");
            short.is_some()
        };
        for (count, leader) in [None, Some(0), Some(3), Some(30)].into_iter().flat_map(|count| [(count, -2), (count, 7)]) {
            let (isr, mut value) = (count.map(|count| ArrayBuf::of(0..count).unwrap()), Vec::new());
            let record = PartitionChangeRecord { partition_id: 5, isr: isr.as_ref().map(ArrayBuf::array), leader, ..Default::default() };
            MetadataRecord::from(record).encode(2, &mut value).unwrap();
            assert!(check(&value) && !check(&[&value[..], &[0]].concat()));
            for at in 0..value.len() {
                assert!(!check(&value[..at]));
                for byte in [0, 1, 2, 3, 4, 5, 0x7f, 0x80, 0xff] {
                    check(&[&value[..at], &[byte], &value[at + 1..]].concat());
                }
            }
        }
    }
}
