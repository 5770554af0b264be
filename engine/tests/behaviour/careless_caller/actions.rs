//! What a task does next. Each action is possible at any time; the node's role only makes some more likely.

use super::caller::{Caller, Ground, Phase, Rules};
use super::outcome::NoResult;
use crate::support::sim_node::used_bytes;
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault};
use std::sync::atomic::Ordering;

#[derive(Debug, Clone, Copy)]
enum Action {
    Campaign,
    LeadAnyEpoch,
    AnswerCandidate,
    WriteState,
    ReadState,
    FollowNobody,
    Resign,
    Append,
    AppendMarker,
    AppendVoters,
    AppendLeaderChange,
    WaitForOldTicket,
    Activate,
    ServeFollower,
    RaiseHighWatermark,
    ElectAnother,
    LetAnotherWork,
    CatchUp,
    ObeyDeposedLeader,
    ApplyOldAnswer,
    ApplyAnswersOutOfOrder,
    FetchAsKafka,
    TruncateCommitted,
    StoreSnapshot,
    ContinueTransfer,
    CreateSnapshot,
    ContinueSnapshot,
    RemoveOldRecords,
    ReadSnapshot,
    Read,
    Look,
    Wait,
    Replay,
    UseLoader,
    Flush,
    BreakDisk,
    MendDisk,
}

/// Each action with its weight while the node has won the newest epoch, and with its weight at other times.
const WEIGHTS: [(Action, usize, usize); 37] = [
    (Action::Campaign, 2, 14),
    (Action::LeadAnyEpoch, 3, 3),
    (Action::AnswerCandidate, 2, 3),
    (Action::WriteState, 2, 3),
    (Action::ReadState, 1, 1),
    (Action::FollowNobody, 1, 1),
    (Action::Resign, 1, 1),
    (Action::Append, 30, 2),
    (Action::AppendMarker, 6, 1),
    (Action::AppendVoters, 2, 1),
    (Action::AppendLeaderChange, 2, 1),
    (Action::WaitForOldTicket, 6, 3),
    (Action::Activate, 8, 2),
    (Action::ServeFollower, 12, 2),
    (Action::RaiseHighWatermark, 2, 2),
    (Action::ElectAnother, 4, 3),
    (Action::LetAnotherWork, 1, 10),
    (Action::CatchUp, 2, 24),
    (Action::ObeyDeposedLeader, 1, 3),
    (Action::ApplyOldAnswer, 2, 5),
    (Action::ApplyAnswersOutOfOrder, 1, 3),
    (Action::FetchAsKafka, 2, 8),
    (Action::TruncateCommitted, 1, 1),
    (Action::StoreSnapshot, 1, 2),
    (Action::ContinueTransfer, 1, 3),
    (Action::CreateSnapshot, 6, 6),
    (Action::ContinueSnapshot, 2, 2),
    (Action::RemoveOldRecords, 3, 3),
    (Action::ReadSnapshot, 2, 2),
    (Action::Read, 2, 2),
    (Action::Look, 2, 2),
    (Action::Wait, 4, 4),
    (Action::Replay, 4, 6),
    (Action::UseLoader, 6, 6),
    (Action::Flush, 2, 2),
    (Action::BreakDisk, 5, 2),
    (Action::MendDisk, 4, 4),
];

impl Caller<'_> {
    /// The work of one task.
    pub(super) async fn act(&self, actions: usize) {
        for _ in 0..actions {
            // The future of an action is large.
            Box::pin(self.perform(self.choose())).await;
            if self.one_in(2) {
                self.pause().await;
            }
        }
    }

    /// Closes one clone of the handle. The other tasks go on.
    pub(super) async fn close(&self) {
        if self.phase.get() == Phase::Open {
            self.phase.set(Phase::Closing);
        }
        let closed = self.call_with(Rules::default(), "close", (), self.log.clone().close()).await;
        if !matches!(closed, Err(NoResult::Dropped | NoResult::Closed)) {
            self.phase.set(Phase::Closed);
        }
    }

    fn choose(&self) -> Action {
        let has_won = self.has_won();
        let weights = WEIGHTS.map(|(action, leader, other)| (action, if has_won { leader } else { other }));

        let mut left = self.below(weights.iter().map(|(_, weight)| weight).sum());
        for (action, weight) in weights {
            if left < weight {
                return action;
            }
            left -= weight;
        }
        unreachable!("the number is below the sum of the weights")
    }

    async fn perform(&self, action: Action) {
        match action {
            Action::Campaign => self.campaign().await,
            Action::LeadAnyEpoch => self.lead_any_epoch().await,
            Action::AnswerCandidate => self.answer_candidate().await,
            Action::WriteState => self.write_state().await,
            Action::ReadState => self.read_state().await,
            Action::FollowNobody => self.follow_nobody().await,
            Action::Resign => {
                self.trace.event("resign");
                self.log.resign();
            }

            Action::Append => self.append_some().await,
            Action::AppendMarker => self.append_marker().await,
            Action::AppendVoters => self.append_voters().await,
            Action::AppendLeaderChange => self.append_leader_change(self.leaders_epoch()).await,
            Action::WaitForOldTicket => self.wait_for_old_ticket().await,
            Action::Activate => self.activate().await,
            Action::ServeFollower => self.serve_follower().await,
            Action::RaiseHighWatermark => self.raise_high_watermark(),

            Action::ElectAnother => self.elect_another(),
            Action::LetAnotherWork => match self.any_leader() {
                Some(leader) => self.let_work(leader),
                None => self.elect_another(),
            },
            Action::CatchUp => self.catch_up().await,
            Action::ObeyDeposedLeader => self.obey_deposed_leader().await,
            Action::ApplyOldAnswer => self.apply_old_answer().await,
            Action::ApplyAnswersOutOfOrder => self.apply_answers_out_of_order().await,
            Action::FetchAsKafka => self.fetch_as_kafka().await,
            Action::TruncateCommitted => self.truncate_committed().await,
            Action::StoreSnapshot => {
                if let Some(leader) = self.any_leader() {
                    self.store_snapshot(leader).await;
                }
            }
            Action::ContinueTransfer => self.continue_transfer().await,

            Action::CreateSnapshot => self.create_snapshot().await,
            Action::ContinueSnapshot => self.continue_snapshot().await,
            Action::RemoveOldRecords => self.remove_old_records().await,
            Action::ReadSnapshot => self.read_snapshot().await,

            Action::Read => self.read().await,
            Action::Look if self.one_in(10) => self.report_conflict(),
            Action::Look => self.look(),
            Action::Wait => self.wait().await,
            Action::Replay => drop(self.replay_to_end().await),
            Action::UseLoader => self.use_loader().await,
            Action::Flush => self.flush().await,

            Action::BreakDisk => self.break_disk(),
            Action::MendDisk => self.mend_disk(),
        }
    }

    async fn flush(&self) {
        if self.one_in(2) {
            if self.call("flush", (), self.log.flush()).await == Err(NoResult::Failed) {
                let mut ledger = self.ledger();
                let series = ledger.series;
                ledger.failure_received(series);
            }
        } else {
            let _ = self.call("record_committed", (), self.log.record_committed()).await;
        }
    }

    fn break_disk(&self) {
        if let Ground::Real(faults) = self.ground {
            let (event, fault) = if self.one_in(20) {
                ("a sync fails", &faults.sync_fails)
            } else {
                ("a write finds no space", &faults.full)
            };
            self.trace.event(event);
            return fault.store(true, Ordering::SeqCst);
        }

        let disk = self.machine().disk();
        let (event, ops, fault): (_, &[Op], _) = match self.below(20) {
            0..8 => {
                self.trace.event("the disk is nearly full");
                return disk.set_capacity(Some(used_bytes(disk) + self.below(1500) as u64));
            }
            8..16 => ("a write finds no space", &[Op::Write, Op::Allocate], Fault::Fails(Errno::NOSPC)),
            16..19 => ("a write fails", &[Op::Write], Fault::Fails(Errno::IO)),
            _ => ("a sync fails", &[Op::Sync], Fault::LostSync { cache_keeps: self.one_in(2) }),
        };
        self.trace.event(event);

        let mut countdown = 0..=self.below(4);
        disk.on_step(move |_, step| {
            (ops.contains(&step.op) && countdown.next_back() == Some(0)).then_some(fault)
        });
    }

    pub(super) fn mend_disk(&self) {
        self.trace.step("the disk works and has space".to_owned());
        match self.ground {
            Ground::Sim(machine) => {
                machine.disk().set_capacity(None);
                machine.disk().clear_hook();
            }
            Ground::Real(faults) => {
                faults.full.store(false, Ordering::SeqCst);
                faults.sync_fails.store(false, Ordering::SeqCst);
            }
        }
    }
}
