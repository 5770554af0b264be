//! The delay and the bandwidth of the link of each node.
//!
//! Only records and parts of snapshots need bandwidth. The transfers of a node share it in equal parts, in
//! each direction. A transfer ends when its receiver drops the request.
//!
//! The timers of a history are 20 to 50 times shorter than Kafka's, so a delay of 1 ms is a long one.

use super::node::Node;
use super::setup::{REQUEST_TIMEOUT_MS, Setup};
use kraftlog::NodeId;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::Duration;

/// A transfer computes its share again after this time.
const STEP_MS: u64 = 2;

pub(super) struct Links(BTreeMap<NodeId, Link>);

struct Link {
    delay: Duration,
    inbound: Direction,
    outbound: Direction,
}

struct Direction {
    /// `None`: there is no limit.
    bytes_per_ms: Cell<Option<u64>>,
    transfers: Cell<u64>,
}

/// It has its share of both links until it is dropped.
struct Transfer<'a> {
    receiver: &'a Node,
    directions: [&'a Direction; 2],
    bytes_left: u64,
}

impl Links {
    pub(super) fn any(setup: Setup, rng: &mut fastrand::Rng) -> Links {
        let link = |id| {
            let delay = Duration::from_micros(if setup.is_distant { rng.u64(..1500) } else { 0 });
            let bytes_per_ms = setup.is_distant.then(|| 500 << rng.u8(..3));
            let direction = || Direction { bytes_per_ms: Cell::new(bytes_per_ms), transfers: Cell::new(0) };

            (id, Link { delay, inbound: direction(), outbound: direction() })
        };
        Links(setup.ids().map(link).collect())
    }

    /// In one direction.
    pub(super) fn delay(&self, one: NodeId, other: NodeId) -> Duration {
        self.0[&one].delay + self.0[&other].delay
    }

    /// Sets the bandwidth with which a node receives, and returns the old one.
    pub(super) fn replace_inbound(&self, id: NodeId, bytes_per_ms: Option<u64>) -> Option<u64> {
        self.0[&id].inbound.bytes_per_ms.replace(bytes_per_ms)
    }
}

impl Node {
    /// Waits until these bytes have arrived. `None` if the network splits meanwhile.
    pub(super) async fn receive(&self, from: NodeId, bytes: u64) -> Option<()> {
        let mut transfer = Transfer::begin(self, from, bytes);
        let mut time = Duration::ZERO;

        while let Some(share) = transfer.bytes_per_ms().filter(|_| transfer.bytes_left > 0) {
            let bytes = transfer.bytes_left.min(share * STEP_MS);
            let step = Duration::from_micros((bytes * 1000).div_ceil(share));
            self.delays.rt.sleep(step).await;

            self.world.connects(from, self.id).then_some(())?;
            transfer.bytes_left -= bytes;
            time += step;
        }
        transfer.bytes_left = 0;
        self.world.note_time(time);

        if time > Duration::from_millis(REQUEST_TIMEOUT_MS) {
            self.event("transfer longer than the request timeout", format_args!("{bytes} bytes in {time:?}"));
        }
        Some(())
    }
}

impl<'a> Transfer<'a> {
    fn begin(receiver: &'a Node, from: NodeId, bytes: u64) -> Transfer<'a> {
        let links = &receiver.world.links.0;
        let directions = [&links[&from].outbound, &links[&receiver.id].inbound];
        if directions.iter().any(|direction| direction.transfers.get() > 0) {
            receiver.world.count("bandwidth shared");
        }

        directions.iter().for_each(|direction| direction.transfers.update(|count| count + 1));
        Transfer { receiver, directions, bytes_left: bytes }
    }

    /// `None` if neither link has a limit.
    fn bytes_per_ms(&self) -> Option<u64> {
        let share =
            |direction: &Direction| Some(direction.bytes_per_ms.get()?.div_ceil(direction.transfers.get()));
        self.directions.into_iter().filter_map(share).min()
    }
}

impl Drop for Transfer<'_> {
    fn drop(&mut self) {
        self.directions.iter().for_each(|direction| direction.transfers.update(|count| count - 1));
        if self.bytes_left > 0 {
            self.receiver.event("transfer ended early", format_args!("with {} bytes left", self.bytes_left));
        }
    }
}
