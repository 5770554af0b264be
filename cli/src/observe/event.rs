//! One thing that has happened to an observer. As text it is a message, and as JSON a line on standard output.

use crate::exit::Failure;
use crate::output::{MessageTime, Output, message_time, say_at};
use serde_json::{Value, json};

pub(super) struct Event {
    pub(super) text: String,
    pub(super) object: Value,
    /// When it has happened, with `--timestamps`.
    pub(super) time: Option<MessageTime>,
}

impl Event {
    pub(super) fn new(text: impl Into<String>, object: Value) -> Event {
        Event { text: text.into(), object, time: message_time() }
    }

    pub(super) fn warning(text: &str) -> Event {
        Event::new(format!("warning: {text}"), json!({ "kind": "warning", "text": text }))
    }

    pub(super) fn print(mut self, out: &mut Output) -> Result<(), Failure> {
        if !out.is_json() {
            say_at(self.time, self.text);
            return Ok(());
        }
        if let Some(time) = self.time {
            self.object["time"] = time.to_string().into();
        }
        out.object(&self.object)?;
        out.flush()
    }
}
