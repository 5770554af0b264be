//! After a failure: whom to ask next, how long to wait, and when to stop.
//!
//! One answer never stops an observer, and one address does not while another one may be of its quorum. After it has followed, wrong
//! credentials do not stop it either: a controller that has just started does not know its users and ACLs yet.
//!
//! One controller may have been formatted by mistake. So without `once`, another history stops the observer only when all its addresses lead
//! to such a quorum, and never while one controller is down or refuses its settings. After it has followed, the same holds for another cluster id.
//!
//! A new connection that is closed without an answer never stops it. The controller may be stopping, although a wrong `security.protocol` or
//! client certificate can look the same.

use crate::error::{ControllerFault, ObserveError};
use crate::wire::{Address, Quorum};
use kraftlog_core::ErrorKind;
use std::time::Duration;

/// The pause doubles between Kafka's limits for a reconnect.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// After a full disk, a damaged snapshot, or a record that the log cannot take. The next attempt may fetch a complete snapshot again.
const PAUSE_LONG: Duration = Duration::from_secs(5);
/// After the id was in use. Two of these are longer than an observer that has just stopped keeps its id.
const PAUSE_FOR_ID: Duration = Duration::from_secs(2);
const REFUSALS_MAX: usize = 3;
const LEARNED_ADDRESSES_MAX: usize = 32;

pub(super) struct Retry {
    /// First those of the configuration, then those of the voters.
    addresses: Vec<Address>,
    configured: usize,
    turn: usize,
    pause: Duration,
    /// Refusals since the copy has accepted an answer.
    by_quorum: usize,
    /// Leaders with another history, since an address has failed that may be of the right quorum.
    by_history: usize,
    /// Also before it has followed, such an address keeps the observer from stopping.
    waits_for_all: bool,
    /// Refusals since any controller has accepted the connection and the cluster id.
    by_controllers: usize,
    has_followed: bool,
}

impl Retry {
    pub(super) fn new(addresses: Vec<Address>, waits_for_all: bool) -> Retry {
        assert!(!addresses.is_empty(), "an observer needs the address of a controller");
        let configured = addresses.len();
        Retry {
            addresses,
            configured,
            turn: 0,
            pause: PAUSE_MIN,
            by_quorum: 0,
            by_history: 0,
            waits_for_all,
            by_controllers: 0,
            has_followed: false,
        }
    }

    pub(super) fn address(&self) -> Address {
        self.addresses[self.turn % self.addresses.len()].clone()
    }

    /// Remembers the voters of a quorum that the copy follows. `leader` is the address that a controller has named for our listener.
    ///
    /// A static quorum lists only its first listener. If that is not ours, only the leader is learned.
    pub(super) fn learn(&mut self, quorum: &Quorum, leader: Option<&Address>) {
        let used = quorum.listeners.iter().find(|(_, address)| leader.is_none_or(|leader| leader == address));
        let found = match used {
            Some((used, _)) => {
                self.addresses.truncate(self.configured);
                let of_listener = quorum.listeners.iter().filter(|(name, _)| name == used);
                Vec::from_iter(of_listener.map(|(_, address)| address))
            }
            None => Vec::from_iter(leader),
        };
        for address in found {
            if !self.addresses.contains(address)
                && self.addresses.len() < self.configured + LEARNED_ADDRESSES_MAX
            {
                self.addresses.push(address.clone());
            }
        }
    }

    pub(super) fn accepted(&mut self) {
        self.by_controllers = 0;
    }

    pub(super) fn stored(&mut self) {
        (self.pause, self.by_quorum, self.by_history, self.has_followed) = (PAUSE_MIN, 0, 0, true);
    }

    /// A controller was of no use that may be of our cluster and come back, also if another address now belongs to another cluster.
    pub(super) fn missed_one(&mut self) {
        if self.has_followed {
            self.by_controllers = 0;
        }
        if self.has_followed || self.waits_for_all {
            self.by_history = 0;
        }
    }

    /// The pause before the next attempt, or `None` to stop.
    pub(super) fn failed(&mut self, error: &ObserveError) -> Option<Duration> {
        match error {
            ObserveError::Storage { kind, .. } => {
                return (*kind == ErrorKind::Retry).then_some(PAUSE_LONG);
            }
            ObserveError::Controller {
                fault: ControllerFault::Snapshot(_) | ControllerFault::Newer(_),
                ..
            } => {
                return Some(PAUSE_LONG);
            }
            ObserveError::Controller { fault, .. } => {
                self.missed_one();
                if !self.has_followed && error.kind() != ErrorKind::Retry {
                    match fault {
                        ControllerFault::Acl(_) | ControllerFault::NoClusterId => self.by_quorum += 1,
                        _ => self.by_controllers += 1,
                    }
                }
            }
            ObserveError::OtherCluster { .. } => self.by_controllers += 1,
            ObserveError::OtherHistory { .. } => self.by_history += 1,
            _ => self.by_quorum += 1,
        }
        if self.by_quorum >= REFUSALS_MAX
            || self.by_history.max(self.by_controllers) >= REFUSALS_MAX.max(self.addresses.len())
        {
            return None;
        }
        self.turn += 1;
        let pause = self.pause;
        self.pause = (pause * 2).min(PAUSE_MAX);
        Some(if matches!(error, ObserveError::NodeIdInUse(_)) { PAUSE_FOR_ID } else { pause })
    }
}
