//! The clients that compare and set one config, the *register*, with `Leadership::write`.

use super::node::Node;
use super::records;
use kraftlog::EngineError;
use kraftlog::ErrorKind::{LeadershipEnded, OutcomeUnknown, Refused};
use kraftlog::quorum::{Leadership, NewRecords};
use kraftlog_codecs::metadata::RemoveTopicRecord;
use std::cell::Cell;

/// With `may_change` false, it expects a value that the register never has.
pub(super) async fn compare_and_set(node: &Node, leadership: &Leadership, may_change: bool) -> Option<()> {
    let mut rng = node.rng();
    let expected = if may_change { node.world.last_heard_value.get() } else { Some(0) };
    let (new, way_to_refuse) = (rng.u64(1..), rng.u8(..3));

    node.show();
    let committed = node.world.ledger.borrow().committed_end();

    let found = Cell::new(None);
    let write = leadership.write(|image, records| {
        found.set(records::register_in(image));
        if found.get() != expected {
            return refuse(way_to_refuse, records);
        }
        records.push(records::register(&new.to_string()));
        Ok(true)
    });
    let result = node.may_drop(write).await?;

    match result.as_ref().map_err(EngineError::kind) {
        Ok(true) => {
            node.check(|ledger| ledger.has_set(expected, new));
            node.world.last_heard_value.set(Some(new));
            node.event("register set", new);
        }
        Ok(false) | Err(Refused) => {
            node.check(|ledger| ledger.has_found(committed, found.get()));
            node.world.last_heard_value.set(found.get());
            node.event("register not as expected", "");
        }
        Err(OutcomeUnknown) => node.event("register perhaps set", new),
        Err(_) => {
            node.check(|ledger| ledger.never_sets(new));
            node.event("register certainly not set", new);
        }
    }
    node.allow(&[LeadershipEnded, OutcomeUnknown, Refused], "a write", result).map(drop)
}

/// Each way tells the client what the closure has seen.
fn refuse(way: u8, records: &mut NewRecords) -> Result<bool, EngineError> {
    match way {
        0 => Ok(false),
        1 => Err(EngineError::new(Refused, "the register has another value")),
        _ => {
            let topic_id = records::topic("never created").topic_id;
            records.push(RemoveTopicRecord { topic_id, ..RemoveTopicRecord::default() });
            Ok(false)
        }
    }
}
