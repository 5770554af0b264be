//! Fetches and answers. Most of these mistakes would end the process of a Kafka node that receives them.

use super::logs::{end_of, starts_with};
use super::{Checked, Ledger, index};
use crate::crash::quorum::records;
use kraftlog::quorum::{Answer, FetchReply, FetchRequest, Refusal, Wanted};
use kraftlog::{Epoch, EpochEnd, FetchAnswer, Leader, NodeId, Offset};
use kraftlog_codecs::batch::Batches;

/// The answer of a node that is storing a newer epoch.
const BROKER_NOT_AVAILABLE: i16 = 8;
/// The confirmation of a read. Only a leader of kraftlog asks for it.
const ELECTION_NOT_NEEDED: i16 = 84;

impl Ledger {
    /// A node sends any answer.
    pub(crate) fn answers<R, T>(&self, answer: &Answer<R, T>) -> Checked {
        use Refusal::{Code, InvalidRequest, OtherCluster, OtherVoter};
        if let Err(refusal @ (InvalidRequest | OtherCluster | OtherVoter | Code { .. })) = &answer.result
            && ![BROKER_NOT_AVAILABLE, ELECTION_NOT_NEEDED].contains(&refusal.code())
        {
            return Err(format!(
                "it refuses the {} of a correct node with {refusal:?}",
                std::any::type_name::<R>()
            ));
        }
        answer.leader.map_or(Ok(()), |node| self.names(Leader { node, epoch: answer.epoch }))
    }

    /// A follower sends this request.
    pub(crate) fn fetches(&self, request: &FetchRequest) -> Checked {
        let Wanted::Records { position, .. } = request.wanted else { return Ok(()) };
        require!(
            self.is_durable_on(request.replica.id, self.log_at(position)?),
            "it fetches from {position:?}, which is not durable"
        );
        Ok(())
    }

    /// A node sends the answer to a fetch.
    pub(crate) fn serves(&mut self, node: NodeId, answer: &Answer<FetchRequest, FetchReply>) -> Checked {
        let Answer { request, result: Ok(reply), .. } = answer else { return Ok(()) };
        self.names(Leader { node, epoch: request.epoch })?;

        let log = &self.terms[&request.epoch].log;
        if !self.voters_of(log).contains(request.replica.id) {
            self.events.push(("observer served", end_of(log)));
        }

        match (request.wanted, reply) {
            (Wanted::Records { high_watermark, .. }, FetchReply::Log(FetchAnswer::Diverging(end))) => {
                require!(
                    end.end_offset >= high_watermark,
                    "it tells a follower with the high watermark {high_watermark} to truncate to {end:?}"
                );
                Ok(())
            }
            (Wanted::Records { .. }, FetchReply::Log(FetchAnswer::Snapshot(id))) => {
                let position = EpochEnd { epoch: id.epoch, end_offset: id.end_offset };
                require!(self.is_committed(position), "it offers the snapshot {id}, which is not committed");
                Ok(())
            }
            (Wanted::Records { position, .. }, FetchReply::Log(records)) => self.reads(position, records),
            (Wanted::Snapshot { id, position }, FetchReply::Snapshot(part))
                if part.id == id && part.position == position =>
            {
                Ok(())
            }
            (wanted, _) => Err(format!("it answers {wanted:?} with something else")),
        }
    }

    /// The records of an answer continue the follower's log, and those below its high watermark are committed.
    pub(crate) fn reads(&self, asked: EpochEnd, answer: &FetchAnswer) -> Checked {
        let FetchAnswer::Records { bytes, high_watermark } = answer else { return Ok(()) };

        let mut log = self.log_at(asked)?;
        for (_, batch) in Batches::new(bytes) {
            let batch = batch.map_err(|error| format!("the answer to {asked:?} is damaged: {error}"))?;
            let batch = records::decode(&batch);
            let longer = self.log_with(&batch)?;
            require!(
                batch.first == end_of(log) && starts_with(longer, log),
                "the answer to {asked:?} does not continue that log"
            );
            log = longer;
        }

        require!(
            starts_with(&self.committed, &log[..index(*high_watermark).min(log.len())]),
            "the answer to {asked:?} commits records below {high_watermark} that the quorum has not committed"
        );
        Ok(())
    }

    /// The highest high watermark that a leader has told this node, and the epoch of that leader.
    pub(crate) fn told(&self, node: NodeId) -> (Offset, Epoch) {
        self.nodes[&node].told
    }

    /// A follower gets the answer to a request. No leader tells it a lower high watermark than it was
    /// [`told`](Ledger::told) before it sent that request. The answer to a later request may arrive first.
    pub(crate) fn is_told(
        &mut self,
        (before, by): (Offset, Epoch),
        answer: &Answer<FetchRequest, FetchReply>,
    ) -> Checked {
        if let Ok(FetchReply::Log(FetchAnswer::Records { high_watermark, .. })) = answer.result
            && high_watermark != FetchAnswer::NO_HIGH_WATERMARK
        {
            let (node, epoch) = (answer.request.replica.id, answer.epoch);
            let told = &mut self.known(node).told;
            *told = (high_watermark, epoch).max(*told);
            require!(
                high_watermark >= before,
                "it was told the high watermark {before} in epoch {by}, and {high_watermark} in epoch {epoch}"
            );
        }
        Ok(())
    }
}
