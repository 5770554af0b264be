//! Changes an image in place, by all records of a step or by none. A leader does so for each append.
//!
//! `undo.rs` keeps what a refused step returns to. The last record needs nothing of that, because a record that
//! conflicts changes nothing. A clone of the image never changes: the trees copy each node that they share.

use crate::draft::Effect;
use crate::error::Conflict;
use crate::image::{Image, Provenance};
use crate::incomplete::Missing;
use crate::prefetch::WINDOW;
use crate::topic_editor::TopicEditor;
use crate::undo::Undo;
use crate::waiting_changes::with_change;
use kraftlog_codecs::metadata::{MetadataRecord, PartitionChangeRecord};
use std::fmt;
use std::sync::Arc;

/// An image that its owner changes.
pub struct Editor {
    image: Image,
    /// It holds no changes between two steps.
    topics: TopicEditor,
}

/// Why a step has changed nothing.
#[derive(Debug)]
pub enum Refused {
    /// A record does not fit the state.
    Conflict(Conflict),
    /// The image would lack this of a record.
    Incomplete(Missing),
    /// The caller's rules refuse a record, for this reason.
    ByRules(String),
}

impl Editor {
    /// Continues after a complete image.
    pub fn new(image: Image) -> Editor {
        assert_eq!(image.incomplete, None, "an editor needs a complete image");
        Editor { image, topics: TopicEditor::default() }
    }

    /// The state after all steps.
    pub fn image(&self) -> &Image {
        &self.image
    }

    /// The place of the image in the log. A step does not move it.
    pub fn provenance_mut(&mut self) -> &mut Provenance {
        &mut self.image.provenance
    }

    /// Applies encoded records, none of which begins or ends a transaction. `rules` first gets each one, with
    /// the state before it. The topics of that state may lack the records of this step.
    ///
    /// # Errors
    /// The index of the first record that is [`Refused`], and why.
    pub fn apply<'a>(
        &mut self,
        values: impl ExactSizeIterator<Item = &'a [u8]> + Clone,
        mut rules: impl FnMut(&Image, &MetadataRecord<'_>) -> Result<(), String>,
    ) -> Result<(), (usize, Refused)> {
        let (count, mut ahead, mut undo) = (values.len(), values.clone(), Undo::default());

        let applied = values.enumerate().try_for_each(|(index, value)| {
            let is_last = index + 1 == count;
            if index % WINDOW == 0 && !is_last {
                self.prefetch(&mut ahead);
            }
            self.apply_one(value, (!is_last).then_some(&mut undo), &mut rules)
                .map_err(|refused| (index, refused))
        });

        let state = Arc::make_mut(&mut self.image.state);
        match applied {
            Ok(()) => {
                // While it shares the trees, each new topic would copy its paths.
                drop(undo);
                self.topics.flush(&mut state.topics);
            }
            Err(_) => undo.restore(state, &mut self.topics),
        }
        applied
    }

    /// Takes one window of records.
    fn prefetch(&self, values: &mut dyn Iterator<Item = &[u8]>) {
        let ids = |value| with_change(value, |change| (change.topic_id, change.partition_id));
        self.image.state.topics.touch(values.take(WINDOW).filter_map(ids));
    }

    fn apply_one(
        &mut self,
        value: &[u8],
        undo: Option<&mut Undo>,
        rules: &mut dyn FnMut(&Image, &MetadataRecord<'_>) -> Result<(), String>,
    ) -> Result<(), Refused> {
        // `with_change` would copy each change for the rules, which takes as long as to apply it.
        let (short, decoded);
        let record = if let Some(change) = PartitionChangeRecord::decode_isr_and_leader(value) {
            short = MetadataRecord::PartitionChange(change);
            &short
        } else {
            decoded = MetadataRecord::decode(value);
            &decoded.as_ref().map_err(|cause| Refused::Conflict((*cause).into()))?.record
        };
        rules(&self.image, record).map_err(Refused::ByRules)?;

        if let MetadataRecord::PartitionChange(change) = record
            && change.unknown_tags.is_empty()
        {
            return self.change(change, undo).map_err(Refused::Conflict);
        }
        if let Some(missing) = Missing::of(record) {
            return Err(Refused::Incomplete(missing));
        }

        let state = Arc::make_mut(&mut self.image.state);
        if let Some(undo) = undo {
            undo.keep_for(record, state);
        }
        match state.apply(&mut self.topics, record).map_err(Refused::Conflict)? {
            Effect::Applied | Effect::ReplacedConfig(_) => Ok(()),
            Effect::LeftOut(missing) => Err(Refused::Incomplete(missing)),
            Effect::Marker(_) => unreachable!("a step has no marker"),
        }
    }

    fn change(
        &mut self,
        record: &PartitionChangeRecord<'_>,
        undo: Option<&mut Undo>,
    ) -> Result<(), Conflict> {
        let topics = &mut Arc::make_mut(&mut self.image.state).topics;
        let mut topic = self.topics.changes_of(topics, record.topic_id);

        if let Some(undo) = undo
            && let Some(entry) = topic.entry(record.partition_id)
        {
            undo.keep_entry(record.topic_id, record.partition_id, entry);
        }
        topic.change(record)
    }
}

impl fmt::Debug for Editor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Editor").field("image", &self.image.provenance).finish_non_exhaustive()
    }
}
