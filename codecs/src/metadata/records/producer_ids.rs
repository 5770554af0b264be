//! ProducerIdsRecord, api key 15.

use crate::metadata::schema::schema;

schema! {
    /// Allocates a block of producer ids.
    ProducerIdsRecord<'a> = 15, PRODUCER_IDS_RECORD, versions 0..=0 {
        /// The broker that requested the block. -1 in a snapshot.
        broker_id: i32,
        /// Epoch of the broker. -1 in a snapshot.
        broker_epoch: i64 = -1,
        /// First id of the next block.
        next_producer_id: i64,
    }
}
