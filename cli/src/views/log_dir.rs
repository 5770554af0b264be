//! One log directory and its `meta.properties`, as `info` and `check-start` show them.

use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_core::internal::{DirState, LogDir};
use serde::Serialize;
use std::collections::BTreeMap;

/// The existing keys, sorted as in Kafka's output.
pub(crate) type Properties = BTreeMap<&'static str, String>;

#[derive(Serialize)]
pub(crate) struct LogDirView {
    path: String,
    state: &'static str,
    properties: Option<Properties>,
    error: Option<ErrorView>,
}

#[derive(Serialize)]
struct ErrorView {
    name: &'static str,
    text: String,
}

impl LogDirView {
    pub(crate) fn of(dir: &LogDir) -> LogDirView {
        let (state, error) = match &dir.state {
            DirState::Props(_) => ("formatted", None),
            DirState::Blank => ("blank", None),
            DirState::Interrupted(_) => ("interrupted", None),
            DirState::Missing => ("missing", None),
            DirState::Error(error) => {
                ("error", Some(ErrorView { name: error.name(), text: error.to_string() }))
            }
        };

        LogDirView {
            path: dir.path.display().to_string(),
            state,
            properties: dir.props().map(properties),
            error,
        }
    }
}

pub(crate) fn properties(props: &MetaProperties) -> Properties {
    let node_key = if props.version == MetaVersion::V0 { "broker.id" } else { "node.id" };

    let mut pairs = Properties::from([("version", props.version.number().to_string())]);
    pairs.extend(props.cluster_id.as_ref().map(|id| ("cluster.id", id.clone())));
    pairs.extend(props.node_id.map(|id| (node_key, id.to_string())));
    pairs.extend(props.directory_id.map(|id| ("directory.id", id.to_string())));
    pairs
}
