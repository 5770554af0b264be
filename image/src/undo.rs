//! What `editor.rs` needs to take the records of a step back.
//!
//! A clone of the state would do, but each record would then copy the path to its entry. That costs most for
//! partition changes, which come in thousands. So for these, only the few bytes of the old partition are kept.

use crate::image::State;
use crate::topic_editor::TopicEditor;
use crate::topics::Topics;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::uuid::Uuid;

#[derive(Default)]
pub(crate) struct Undo {
    /// The state before the step. A clone of its topics would make each change of a partition copy its path.
    without_topics: Option<State>,
    /// The topics before the first record of topics that is no partition change.
    topics: Option<Topics>,
    /// For each change before that record: its topic, its partition, and the length of the old entry.
    changed: Vec<(Uuid, i32, u32)>,
    entries: Vec<u8>,
}

impl Undo {
    /// To be called before a partition changes.
    #[inline]
    pub(crate) fn keep_entry(&mut self, topic_id: Uuid, partition_id: i32, entry: &[u8]) {
        if self.topics.is_none() {
            self.changed.push((topic_id, partition_id, entry.len() as u32));
            self.entries.extend_from_slice(entry);
        }
    }

    /// To be called before any other record is applied.
    pub(crate) fn keep_for(&mut self, record: &MetadataRecord<'_>, state: &State) {
        use MetadataRecord as R;
        self.without_topics.get_or_insert_with(|| State { topics: Topics::default(), ..state.clone() });
        if matches!(record, R::Topic(_) | R::RemoveTopic(_) | R::Partition(_) | R::ClearElr(_)) {
            self.topics.get_or_insert_with(|| state.topics.clone());
        }
    }

    pub(crate) fn restore(self, state: &mut State, editor: &mut TopicEditor) {
        editor.discard();
        let mut topics = self.topics.unwrap_or_else(|| std::mem::take(&mut state.topics));

        let mut entries = &self.entries[..];
        for &(topic_id, partition_id, len) in self.changed.iter().rev() {
            let (earlier, entry) = entries.split_at(entries.len() - len as usize);
            editor.changes_of(&mut topics, topic_id).restore(partition_id, entry);
            entries = earlier;
        }

        if let Some(before) = self.without_topics {
            *state = before;
        }
        state.topics = topics;
    }
}
