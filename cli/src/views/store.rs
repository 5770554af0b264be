//! The state of a WAL or a Raft store, as text and as JSON.

use kraftlog_core::bare_log::LogKind;
use kraftlog_tools::offline::NodeReport;
use serde::Serialize;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct StoreStateView {
    /// `wal`, `raft-store`, or, until the first open decides, `wal-or-raft-store`.
    kind: &'static str,
    /// `None` if damage hides it.
    #[serde(flatten)]
    state: Option<State>,
    /// The kind, for people.
    #[serde(skip)]
    pub(crate) name: String,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct State {
    start_offset: i64,
    end_offset: i64,
    last_epoch: i32,
    commit_index: Option<i64>,
    snapshot: Option<Snapshot>,
    hard_state_bytes: Option<usize>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Snapshot {
    end_offset: i64,
    epoch: i32,
}

impl StoreStateView {
    /// `None` for a KRaft log.
    pub(crate) fn of(node: &NodeReport) -> Option<StoreStateView> {
        let store = node.store.as_ref()?;
        let state = node.log.as_ref().filter(|_| store.is_state_known()).map(|log| State {
            start_offset: log.start.0,
            end_offset: log.end.0,
            last_epoch: log.last_epoch.0,
            commit_index: store.commit_index().map(|index| index.0),
            snapshot: store.snapshot().map(|id| Snapshot { end_offset: id.end_offset.0, epoch: id.epoch.0 }),
            hard_state_bytes: store.hard_state_bytes(),
        });

        let kind = store.kind().map_or("wal-or-raft-store", LogKind::name);
        Some(StoreStateView { kind, state, name: store.to_string() })
    }

    /// One line for each value.
    pub(crate) fn lines(&self) -> Vec<String> {
        let Some(state) = &self.state else { return vec!["damage hides its state".to_owned()] };
        let is_wal = self.kind == LogKind::Wal.name();
        let with_term = |offset: i64, term: i32| {
            if is_wal { offset.to_string() } else { format!("{offset}, term {term}") }
        };
        let or_none = |text: Option<String>| text.unwrap_or_else(|| "none".to_owned());

        let mut lines = vec![
            format!("start offset: {}", state.start_offset),
            format!("end offset: {}", with_term(state.end_offset, state.last_epoch)),
        ];
        if !is_wal {
            lines.push(format!(
                "commit index: {}",
                or_none(state.commit_index.map(|index| index.to_string()))
            ));
        }

        let snapshot =
            state.snapshot.as_ref().map(|id| format!("end offset {}", with_term(id.end_offset, id.epoch)));
        let saved = or_none(state.hard_state_bytes.map(|bytes| format!("{bytes} bytes")));
        lines.push(format!("snapshot: {}", or_none(snapshot)));
        lines.push(format!("{}: {saved}", if is_wal { "saved state" } else { "hard state" }));
        lines
    }
}
