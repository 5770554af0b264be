//! What a controller receives, and what it answers. postcard numbers the variants, so add new ones last.

use kraftlog::quorum::{Request, Response};
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Call {
    /// From another node. All other calls are from clients.
    Quorum(Request),
    RegisterBroker(i32),
    FenceBroker(i32),
    CreateTopic(String),
    /// A compare-and-set, with the expected value and the new one. `None` expects that it is not set.
    SetConfig(Key, Option<String>, String),
    ReadConfig(Key),
}

/// One config of one topic.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Key {
    pub(crate) topic: String,
    pub(crate) name: String,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Reply {
    Quorum(Response),
    /// The change is committed.
    Done,
    /// The committed state does not allow the change. Another node would say the same.
    Refused(String),
    /// Nothing has changed, for example because this node does not lead.
    TryAnother(String),
    /// The change may be committed, now or later, or never.
    Unknown(String),
    Config(Option<String>),
}
