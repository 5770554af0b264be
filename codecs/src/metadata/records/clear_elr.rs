//! ClearElrRecord, api key 28.

use crate::metadata::schema::schema;

schema! {
    /// Removes the eligible leader replicas of one topic or of all topics.
    ClearElrRecord<'a> = 28, CLEAR_ELR_RECORD, versions 0..=0 {
        /// Name of the topic. Empty means all topics.
        topic_name: &'a str,
    }
}
