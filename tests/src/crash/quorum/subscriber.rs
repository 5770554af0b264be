//! The task that reads the committed records of a node, and shows each step to the ledger.

use super::ledger::Delivery;
use super::node::Node;
use super::records::Value;
use kraftlog::Offset;
use kraftlog::quorum::Event;
use std::rc::Rc;

/// Subscribes again from time to time: from the start, or from any offset, also one that is not committed yet.
pub(super) async fn subscribe_always(node: &Rc<Node>) -> Option<()> {
    let mut rng = node.rng();
    let mut from = Offset::ZERO;
    loop {
        subscribe(node, from).await?;

        let delivered = node.memory.delivered.get().0;
        from = match rng.u8(..4) {
            0 => Offset::ZERO,
            1 => Offset(rng.i64(0..=delivered)),
            _ => Offset((delivered + rng.i64(-20..10)).max(0)),
        };
        node.event("new subscription", from);
    }
}

/// `None` after the close of the node.
async fn subscribe(node: &Node, from: Offset) -> Option<()> {
    let mut subscription = node.member.subscribe(from);
    let mut delivery = Delivery::after(from);

    while !node.chance(60) {
        let Some(next) = node.may_drop(subscription.next()).await else { continue };
        match node.must_work("a subscription", next)? {
            Event::Restart(snapshot) => {
                node.event("subscription restarted", format_args!("{snapshot:?}"));
                delivery = Delivery { snapshot, ..Delivery::after(Offset::ZERO) };
            }
            Event::Records(records) => {
                delivery.values.extend(records.iter().map(|record| Value::of(&record)));
                node.check(|ledger| ledger.delivers(&delivery));
            }
            Event::Complete(end) => {
                node.check(|ledger| ledger.completes(&delivery, end));
                node.memory.delivered.set(end);
                delivery = Delivery::after(end);
            }
        }
    }
    Some(())
}
