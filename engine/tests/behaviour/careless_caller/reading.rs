//! The calls that read or wait: reads, replays, the loader, and watches.

use super::caller::{Caller, Rules};
use super::history::parse;
use crate::support::chain;
use kraftlog::bare_log::{Isolation, LogError, Replay, ReplayConflict, Replayed};
use kraftlog::bootstrap::ReplayedState;
use kraftlog::loader::{LoadError, Loader};
use kraftlog::{EpochEnd, Offset};

/// For a call that waits for records, and returns those that are there also after a close.
const WAITS: Rules = Rules { waits: true, outlives_log: true, has_steps: false, must_finish: false };

const OWN_CONFLICT: &str = "the caller says so";

/// A state machine that follows the log.
pub(super) struct Subscriber {
    replay: Replay,
    state: ReplayedState,
}

impl Caller<'_> {
    /// An offset in the log, or shortly outside of it.
    pub(super) fn any_offset(&self) -> Offset {
        let ends = self.log.ends();
        Offset(self.within(ends.start.0 - 2..ends.end.0 + 3))
    }

    pub(super) async fn read(&self) {
        let from = self.any_offset();
        let isolation = if self.one_in(2) { Isolation::Committed } else { Isolation::Uncommitted };

        let reading = self.log.read(from, isolation, self.below(3000));
        if let Ok(fetched) = self.call("read", (from, isolation), reading).await
            && isolation == Isolation::Committed
        {
            for batch in parse(&fetched.bytes) {
                assert!(
                    self.quorum().committed.contains(batch.id),
                    "{:?} is read, but not committed",
                    batch.id
                );
            }
        }
    }

    pub(super) async fn answer_any_fetch(&self) {
        let end_offset = self.any_offset();
        let epoch = self.log.epoch_at(end_offset - 1).filter(|_| self.one_in(2));
        let asked = EpochEnd { epoch: epoch.unwrap_or_else(|| self.any_epoch()), end_offset };

        let _ = self.call("answer_fetch", asked, self.log.answer_fetch(asked, self.below(3000))).await;
    }

    /// The calls that only answer from memory. None may panic, also not after a close.
    pub(super) fn look(&self) {
        let (log, offset, epoch) = (&self.log, self.any_offset(), self.any_epoch());
        let _ = (log.validate(offset, epoch), log.end_offset_for_epoch(epoch), log.last_epoch());
        let _ = (log.voters(), log.voters_at(offset), log.kraft_version());
        let _ = (log.earliest_snapshot(), log.snapshot_due(), log.metrics().counters());

        let (known, committed) =
            (log.committed_end().max(log.high_watermark()), self.quorum().committed.end());
        assert!(known <= committed, "the log takes offset {known} as committed, but only {committed} is");
        if let Some(conflict) = log.conflict() {
            assert!(conflict.reason == OWN_CONFLICT, "a record stops the loader: {conflict}");
        }
        self.trace.count("the calls that answer from memory");
    }

    /// From now on, the log writes no snapshots and keeps all records.
    pub(super) fn report_conflict(&self) {
        self.trace.event("report_conflict");
        let (record, reason) = ("a record".to_owned(), OWN_CONFLICT.to_owned());
        self.log.report_conflict(ReplayConflict { offset: self.any_offset(), record, reason });
    }

    pub(super) async fn wait(&self) {
        let offset = self.any_offset();
        let mut watch = self.log.watch();

        match self.below(4) {
            0 => {
                let rules = Rules { waits: true, ..Rules::default() };
                let _ = self.call_with(rules, "committed", offset, self.log.committed(offset)).await;
            }
            1 => {
                let waiting = async { watch.changed().await.ok_or(LogError::Closed) };
                let _ = self.call_with(WAITS, "watch.changed", (), waiting).await;
            }
            2 => {
                let waiting =
                    async { watch.wait_for(|ends| ends.end > offset).await.ok_or(LogError::Closed) };
                let _ = self.call_with(WAITS, "watch.wait_for", offset, waiting).await;
            }
            _ => {}
        }
    }

    /// Replays until the state has all committed records, or a call fails. The state is kept for `activate` in either case.
    pub(super) async fn replay_to_end(&self) -> ReplayedState {
        let old = self.take_any(&mut self.held().subscribers);
        let Subscriber { mut replay, mut state } =
            old.unwrap_or_else(|| Subscriber { replay: self.log.replay(None), state: ReplayedState::new() });

        let replaying = async {
            loop {
                let step = replay.next().await?;
                if let Err(error) = state.apply(&step) {
                    panic!("a record stops the loader of the caller: {}", chain(&error));
                }
                if matches!(step, Replayed::CaughtUp(_)) {
                    return Ok::<_, LogError>(());
                }
            }
        };
        let rules = Rules { waits: true, ..Rules::default() };
        let _ = self.call_with(rules, "replay.next", (), replaying).await;

        self.keep_state(state.clone());
        if self.one_in(2) {
            self.held().subscribers.push(Subscriber { replay, state: state.clone() });
        }
        state
    }

    fn keep_state(&self, state: ReplayedState) {
        let mut states = self.world.states.borrow_mut();
        if !states.contains(&state) {
            states.push(state);
        }
    }

    /// Starts a loader if there is none, and calls it or drops it.
    pub(super) async fn use_loader(&self) {
        let running = self.held().loader.clone();
        let Some(mut loader) = running else {
            let starting = async { Loader::start_without_node(&self.log) };
            self.held().loader = self.call_with(WAITS, "loader.start", (), starting).await.ok();
            return;
        };

        let end = self.any_offset().min(self.log.high_watermark() + 1);
        match self.below(7) {
            0 | 1 => {
                if let Ok(state) = self.call_with(WAITS, "loader.replayed", end, loader.replayed(end)).await {
                    self.keep_state(state);
                }
            }
            2 => drop(self.call_with(WAITS, "loader.wait_for", end, loader.wait_for(end)).await),
            3 => drop(self.call_with(WAITS, "loader.caught_up", (), loader.caught_up()).await),
            4 => drop(self.call_with(WAITS, "loader.next", (), loader.next()).await),
            5 => drop(self.call_with(WAITS, "loader.write_snapshot", (), loader.write_snapshot()).await),
            _ => {
                let finishing = async {
                    loader.finish_snapshots().await;
                    Ok::<_, LoadError>(())
                };
                let _ = self.call_with(WAITS, "loader.finish_snapshots", (), finishing).await;
                self.held().loader = None;
            }
        }

        if let Some(error @ (LoadError::Conflict { .. } | LoadError::History(_))) = loader.status().stopped {
            panic!("a record stops the loader: {}", chain(&error));
        }
    }
}
