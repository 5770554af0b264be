//! RemoveTopicRecord, api key 9.

use crate::metadata::schema::schema;
use crate::uuid::Uuid;

schema! {
    /// A topic was removed, with its partitions and its configs. A new topic with the same name begins without configs.
    RemoveTopicRecord<'a> = 9, REMOVE_TOPIC_RECORD, versions 0..=0 {
        /// Id of the topic.
        topic_id: Uuid,
    }
}
