//! One thing that has happened to an observer. As text it is a message, and as JSON a line on standard output.

use crate::base::exit::Failure;
use crate::base::output::{MessageTime, Output, message_time, say_at, sorted};
use serde::Serialize;
use serde_json::Value;

/// The JSON of the events of the observer itself.
#[derive(Serialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub(super) enum EventView<'a> {
    Opened { cluster_id: &'a str, node_id: i32, end_offset: i64, backend: &'a str },
    Leader { node_id: i32, epoch: i32, address: String },
    Snapshot { end_offset: i64, epoch: i32 },
    MetadataVersion { level: i16, name: Option<&'a str> },
    CaughtUp { offset: i64 },
    Resumed,
    Saved { path: String },
    Removing { path: String },
    Warning { text: &'a str },
}

pub(super) struct Event {
    pub(super) text: String,
    pub(super) object: Value,
    /// When it has happened, with `--timestamps`.
    pub(super) time: Option<MessageTime>,
}

impl Event {
    pub(super) fn new(text: impl Into<String>, view: &impl Serialize) -> Event {
        let object = sorted(view).expect("an event has only numbers and texts");
        Event { text: text.into(), object, time: message_time() }
    }

    pub(super) fn warning(text: &str) -> Event {
        Event::new(format!("warning: {text}"), &EventView::Warning { text })
    }

    pub(super) fn print(mut self, out: &mut Output) -> Result<(), Failure> {
        if !out.is_json() {
            say_at(self.time, self.text);
            return Ok(());
        }
        if let Some(time) = self.time {
            self.object["time"] = time.to_string().into();
        }
        out.object_as_it_is(&self.object)?;
        out.flush()
    }
}
