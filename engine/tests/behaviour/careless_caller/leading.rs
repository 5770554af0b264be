//! The calls of a leader: appends, tickets, the activation, and the answers to fetches.

use super::audit::read_history;
use super::caller::{Caller, Phase, Rules, check_not_outdated};
use super::history::{BatchId, Serial, data_batch, numbered_record};
use super::ledger::{Round, Series};
use super::outcome::{NoResult, Outcome};
use super::quorum::{ME, voters_batch};
use crate::support::{NO_OP, records};
use kraftlog::bare_log::Ticket;
use kraftlog::{Epoch, FetchAnswer, Offset};
use std::rc::Rc;

/// A ticket, and what its answer means for the ledger.
pub(super) struct HeldTicket {
    pub(super) ticket: Ticket,
    pub(super) batches: Vec<BatchId>,
    pub(super) round: Round,
    /// `None` for the append of a follower, which may be repeated with the same batches.
    pub(super) series: Option<Series>,
}

impl Caller<'_> {
    /// Mostly the last epoch that the node has begun.
    pub(super) fn leaders_epoch(&self) -> Epoch {
        let led = self.held().led;
        led.filter(|_| !self.one_in(10)).unwrap_or_else(|| self.any_epoch())
    }

    /// A few appends in a row, as for a topic and its partitions.
    pub(super) async fn append_some(&self) {
        let epoch = self.leaders_epoch();
        for _ in 0..=self.below(4) {
            self.append(epoch).await;
            if self.one_in(2) {
                self.pause().await;
            }
        }
    }

    async fn append(&self, epoch: Epoch) {
        let serial = self.new_serial();
        let mut records = vec![NO_OP.to_vec(); self.below(3)];
        records.push(numbered_record(serial, self.below([100, 1500][self.below(2)])));
        if self.one_in(30) {
            // A record of a type that does not exist.
            records.push(vec![1, 127, 0, 0]);
        }
        let batch = data_batch(Offset::ZERO, Epoch::ZERO, &records);

        let (log, arguments) = (&self.log, (epoch, serial));
        let stored = self.ledger().election.epoch;
        let outcome = match self.below(6) {
            0 => self.call("append_records", arguments, async { log.append_records(epoch, records) }).await,
            1 => self.call("append_as_leader", arguments, async { log.append_as_leader(epoch, batch) }).await,
            2 => {
                let appending = log.append_records_when_possible(epoch, records);
                self.call("append_records_when_possible", arguments, appending).await
            }
            3 => return self.append_and_wait(epoch, serial, batch).await,
            4 => return self.append_at(serial, batch).await,
            _ => {
                let end = self.ledger().series.last.map_or(log.end_offset(), |(_, end)| end);
                self.call("append_records_after", arguments, log.append_records_after(epoch, end, records))
                    .await
            }
        };

        if outcome.is_ok() {
            check_not_outdated("an append", epoch, stored);
        }
        self.note_ticket(epoch, Some(serial), outcome).await;
    }

    async fn append_and_wait(&self, epoch: Epoch, serial: Serial, batch: Vec<u8>) {
        let series = self.ledger().series;
        let round = self.ledger().round;
        let stored = self.ledger().election.epoch;
        let rules = Rules { must_finish: true, ..Rules::default() };

        let appending = self.log.append_and_wait_as_task(epoch, batch);
        match self.call_with(rules, "append_and_wait", (epoch, serial), appending).await {
            Ok(appended) => {
                check_not_outdated("an append", epoch, stored);
                self.ledger().accepted(series, epoch, appended.first, appended.end());
                self.ledger()
                    .acknowledge(BatchId { epoch, end: appended.end(), serial: Some(serial) }, round);
            }
            Err(NoResult::Fenced) => {}
            Err(why) => self.note_refusal(Some(serial), why),
        }
    }

    /// Appends after the last ticket, as a caller does that numbers its records itself.
    async fn append_at(&self, serial: Serial, batch: Vec<u8>) {
        // This call leaves it to the caller that the epoch has not ended.
        let epoch = self.quorum().newest;
        let last = self.ledger().series.last.filter(|(last, _)| *last == epoch);
        let Some((_, base)) = last.filter(|_| self.held().led == Some(epoch)) else { return };

        let appending = async { self.log.append_at(base, epoch, batch) };
        let outcome = self.call("append_at", (base, epoch, serial), appending).await;
        self.note_ticket(epoch, Some(serial), outcome).await;
    }

    /// Begins or ends a transaction. That is valid only directly after the records that the caller has read.
    pub(super) async fn append_marker(&self) {
        let Some(history) = read_history(&self.log, self.world).await else { return };
        let (state, epoch, end) = (history.state(), history.position().epoch, history.end());
        if !state.has_version || self.quorum().leader_of(epoch) != Some(ME) {
            return;
        }
        if self.one_in(2) {
            self.pause().await;
        }

        let serial = self.new_serial();
        let marker = match (state.is_in_transaction, self.one_in(2)) {
            (false, _) => records::begin(),
            (true, false) => records::end(),
            (true, true) => records::abort(),
        };
        let records = [marker, numbered_record(serial, 0)];

        let appending = self.log.append_records_after(epoch, end, records);
        let outcome = self.call("append_records_after", (epoch, end, serial, state), appending).await;
        if outcome.is_ok() {
            self.trace.count("the caller begins or ends a transaction");
        }
        self.note_ticket(epoch, Some(serial), outcome).await;
    }

    pub(super) async fn append_voters(&self) {
        if self.quorum().is_dynamic {
            let epoch = self.leaders_epoch();
            let appending = async { self.log.append_as_leader(epoch, voters_batch(Offset::ZERO, epoch)) };
            let outcome = self.call("append_as_leader", (epoch, "voters"), appending).await;
            self.note_ticket(epoch, None, outcome).await;
        }
    }

    /// Enters the answer to a leader's append into the ledger. No other task may have run since that answer.
    pub(super) async fn note_ticket(&self, epoch: Epoch, serial: Option<Serial>, outcome: Outcome<Ticket>) {
        let ticket = match outcome {
            Ok(ticket) => ticket,
            Err(why) => return self.note_refusal(serial, why),
        };
        let (first, end) = (Offset(*ticket.offsets().start()), Offset(*ticket.offsets().end() + 1));
        self.trace.step(format!("    ticket {:?}", ticket.offsets()));

        let before = self.ledger().series;
        if self.ledger().accepted(before, epoch, first, end) {
            self.trace.count("an append follows a failure that was received");
        }

        let series = Some(self.ledger().series);
        let round = self.ledger().round;
        self.hold(HeldTicket { ticket, batches: vec![BatchId { epoch, end, serial }], round, series }).await;
    }

    /// An append has no ticket. If the reason is a failed write, the caller has now received it.
    fn note_refusal(&self, serial: Option<Serial>, why: NoResult) {
        let mut ledger = self.ledger();
        if let Some(serial) = serial {
            ledger.must_be_absent(serial);
        }
        if why == NoResult::Failed {
            self.trace.count("a refusal delivers a failure");
            let series = ledger.series;
            ledger.failure_received(series);
        }
    }

    /// Waits for a new ticket, keeps it for later, or drops it.
    pub(super) async fn hold(&self, ticket: HeldTicket) {
        match self.below(5) {
            0 => self.trace.count("a ticket is dropped"),
            1 | 2 => self.held().tickets.push(Rc::new(ticket)),
            _ => self.wait_for(&ticket).await,
        }
    }

    /// Waits for a ticket of any age, perhaps once more, or beside another task.
    pub(super) async fn wait_for_old_ticket(&self) {
        let Some(ticket) = self.take_any(&mut self.held().tickets) else { return };
        if self.one_in(3) {
            self.held().tickets.push(Rc::clone(&ticket));
        }
        self.wait_for(&ticket).await;
    }

    pub(super) async fn wait_for(&self, held: &HeldTicket) {
        let rules = Rules { outlives_log: true, ..Rules::default() };
        let offsets = held.ticket.offsets();

        let outcome = if self.one_in(4) {
            let watch = self.log.watch();
            self.call_with(rules, "ticket.readable", offsets, held.ticket.readable(&watch)).await
        } else {
            let durable = self.call_with(rules, "ticket.durable", offsets, held.ticket.durable()).await;
            if durable.is_ok() {
                held.batches.iter().for_each(|id| self.ledger().acknowledge(*id, held.round));
            }
            durable
        };

        if let (Err(NoResult::Failed | NoResult::Refused), Some(series)) = (outcome, held.series) {
            let mut ledger = self.ledger();
            ledger.failure_received(series);
            held.batches.iter().filter_map(|id| id.serial).for_each(|serial| ledger.must_be_absent(serial));
        }
    }

    /// Activates with a state of any age. The audit shows whether the loader accepts what this writes.
    pub(super) async fn activate(&self) {
        let mut states = self.world.states.borrow().clone();
        let state = match self.below(4) {
            0 => self.take_any(&mut states),
            // These make the log write a record.
            1 => {
                states.retain(|state| state.open_transaction().is_some());
                self.recent(&states)
            }
            _ => {
                self.serve_follower().await;
                Some(self.replay_to_end().await)
            }
        };
        let state = state.unwrap_or_default();

        let epoch = self.leaders_epoch();
        let stored = self.ledger().election.epoch;
        let round = self.ledger().round;
        // A bootstrap has several batches, and another task may come between them.
        let rules = Rules { has_steps: !self.is_alone.get(), ..Rules::default() };

        match self.call_with(rules, "activate", (epoch, &state), self.log.activate(epoch, &state, 1)).await {
            Ok(activated) => {
                check_not_outdated("activate", epoch, stored);
                let event = match (activated.bootstrapped, state.open_transaction()) {
                    (true, _) => "activate writes the bootstrap records",
                    (false, Some(_)) => "activate aborts a transaction",
                    (false, None) => return,
                };
                self.trace.count(event);
                self.ledger().acknowledge(BatchId { epoch, end: activated.end_offset, serial: None }, round);
            }
            Err(why) => self.note_refusal(None, why),
        }
    }

    /// A follower fetches from the node. If the node leads the newest epoch, the quorum commits what the follower gets.
    pub(super) async fn serve_follower(&self) {
        let epoch = self.quorum().newest;
        if self.held().led != Some(epoch) {
            return self.answer_any_fetch().await;
        }

        let asked = self.quorum().log_of(epoch).position();
        let answer = self.call("answer_fetch", asked, self.log.answer_fetch(asked, 1 << 20)).await;
        let is_current = self.quorum().newest == epoch && self.quorum().log_of(epoch).position() == asked;
        if !is_current || self.phase.get() != Phase::Open {
            return;
        }

        match answer {
            Ok(FetchAnswer::Records { bytes, .. }) => self.quorum().replicate(epoch, &bytes),
            Ok(other) => panic!("a follower at {asked:?} has the leader's records, but gets {other:?}"),
            Err(_) => return,
        }
        if !self.one_in(3) {
            self.quorum().commit(epoch);
            self.raise_high_watermark();
        }
    }

    /// Gives the log a high watermark of any age.
    pub(super) fn raise_high_watermark(&self) {
        let ends: Vec<Offset> = self.quorum().committed.batches().iter().map(|batch| batch.id.end).collect();

        // This call leaves it to the caller that the log agrees with the leader's.
        if let Some(end) = self.recent(&ends).filter(|end| self.has_committed(*end)) {
            self.trace.step(format!("> update_high_watermark {end}"));
            self.trace.count("update_high_watermark");
            self.log.update_high_watermark(end);
        }
    }
}
