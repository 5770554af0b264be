//! What the tasks of the voter share. All of them run on one thread.

use crate::config::Config;
use crate::peers::Peers;
use kraftlog::Epoch;
use kraftlog::quorum::Member;
use std::time::Duration;
use tokio::sync::watch;

pub(crate) struct Voter {
    pub(crate) member: Member,
    pub(crate) config: Config,
    pub(crate) peers: Peers,
    /// The last epoch whose leader has resigned, and how long this node should wait before its campaign.
    pub(crate) resignation: watch::Sender<(Epoch, Duration)>,
}

impl Voter {
    pub(crate) fn new(member: Member, config: Config) -> Voter {
        let resignation = watch::Sender::new((Epoch(-1), Duration::ZERO));
        Voter { member, peers: Peers::new(&config), config, resignation }
    }
}
