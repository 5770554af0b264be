//! Random histories: power cuts, partitions, delays, old and new leaders, divergence, deleted log starts, and full disks.

use super::quorum::{Model, address};
use super::world::{Answer, Asked, World, check};
use crate::error::ControllerFault;
use crate::wire::{Request, Response};
use kraftlog_core::{ErrorKind, FetchAnswer};
use kraftlog_tests::seeds::{each_seed, seeds};
use std::ops::Range;
use std::time::Duration;

struct Faults {
    rng: fastrand::Rng,
    /// A leader that does not know that it was replaced.
    old_leader: Option<Model>,
    /// The port of a voter that cannot be reached.
    cut_off: Option<u16>,
    divergences: usize,
}

impl Faults {
    fn answer(&mut self, Asked { quorum, disk, to, request }: Asked<'_>) -> Answer {
        if let Request::Fetch { position, .. } = request
            && self.rng.u8(..8) == 0
        {
            let found = check(&disk.crash(self.rng.u64(..)), quorum);
            assert!(
                position.end_offset <= found.end,
                "a Fetch at {position:?}, but only {} is durable",
                found.end
            );
        }
        match self.rng.u8(..100) {
            0..40 => quorum.append_topics(self.rng.u64(1..4)),
            40..52 => quorum.grow(self.rng.usize(..3)),
            52..58 => {
                self.old_leader = self.rng.bool().then(|| quorum.clone());
                quorum.elect(self.rng.i32(1..3), self.rng.usize(quorum.committed..=quorum.log.len()));
            }
            58..61 => quorum.clean(),
            61..63 => self.cut_off = Some(self.rng.u16(1..=3)),
            63..65 => disk.set_capacity(Some(disk.files().values().map(|file| file.len() as u64).sum())),
            65..67 => return Err(ControllerFault::Closed),
            67..85 => {
                (self.old_leader, self.cut_off) = (None, None);
                disk.set_capacity(None);
            }
            _ => {}
        }
        if self.cut_off == Some(to.port) {
            return Err(ControllerFault::Timeout(Duration::from_secs(2)));
        }
        let response = match self.old_leader.as_mut().filter(|old| address(old.leader.node.0) == *to) {
            Some(old) => {
                old.append_topics(1);
                old.answer(to, request)
            }
            None => quorum.answer(to, request),
        };
        self.divergences += usize::from(matches!(response, Response::Fetched(_, FetchAnswer::Diverging(_))));
        Ok(response)
    }
}

const DEFAULT_SEEDS: Range<u64> = 0..20;

#[test]
fn the_copy_equals_the_quorum_and_no_fetch_is_above_the_durable_end() {
    let mut seen = [0; 3];
    for seed in each_seed(DEFAULT_SEEDS) {
        let mut faults =
            Faults { rng: fastrand::Rng::with_seed(seed), old_leader: None, cut_off: None, divergences: 0 };
        let mut world = World::new(seed);
        world.config.log.snapshot_every_bytes = 1500;
        world.config.log.retention_bytes = Some(4000);
        world.config.log.clean_every_ms = 700;
        for _ in 0..10 {
            world.config.once = faults.rng.u8(..4) == 0;
            let time_ms_max = if faults.rng.bool() { 400 } else { 10_000 };
            let time = Duration::from_millis(faults.rng.u64(..time_ms_max));
            if let Some(Err(error)) = world.run(time, |asked| faults.answer(asked)) {
                assert_eq!(error.kind(), ErrorKind::Retry, "only a full disk may end a run: {error:?}");
            }
            check(&world.disk, &world.quorum);
        }
        world.quorum.grow(8);
        world.config.once = true;
        world.catch_up();
        seen = [
            seen[0] + faults.divergences,
            seen[1] + world.count("snapshot"),
            seen[2] + world.count("full disk"),
        ];
    }
    println!("divergences, transfers, full disks: {seen:?}");
    assert!(seeds(DEFAULT_SEEDS).count() < 10 || !seen.contains(&0));
}
