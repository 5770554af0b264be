//! What holds for an open log at every moment.

use super::logs::starts_with;
use super::{Checked, Known, Ledger, index};
use crate::crash::quorum::records::Voters;
use crate::crash::quorum::view::View;
use kraftlog::bare_log::Validity;
use kraftlog::{Epoch, EpochEnd, Leader, NodeId, Offset};

impl Ledger {
    /// The log of this node may start before its first snapshot: one was damaged, or a full disk may keep it from recording its start.
    pub(crate) fn allow_early_start(&mut self, node: NodeId) {
        self.known(node).may_start_early = true;
    }

    pub(crate) fn allow_no_snapshot(&mut self, node: NodeId) {
        self.known(node).may_lack_snapshot = true;
    }

    pub(crate) fn allow_fence(&mut self, node: NodeId) {
        self.known(node).may_be_fenced = true;
    }

    pub(crate) fn look(&mut self, node: NodeId, view: View) -> Checked {
        let may_be_fenced = self.known(node).may_be_fenced;
        require!(may_be_fenced || !view.ends.is_fenced, "its log is fenced, although no sync has failed");
        self.look_at_election(node, &view)?;

        let known = self.known(node);
        known.durable = Some(view.durable);
        let before = known.view.take();

        self.look_at_offsets(node, before.as_ref().unwrap_or(&view), &view)?;
        self.look_at_voters(node, &view)?;
        self.look_at_snapshots(node, &view)?;

        self.known(node).view = Some(view);
        Ok(())
    }

    /// The node has activated its leadership.
    pub(crate) fn activated(&mut self, node: NodeId, epoch: Epoch) -> Checked {
        let known = self.known(node);
        known.activation = known.view.as_ref().map(|view| (epoch, view.loaded_snapshot));

        self.names(Leader { node, epoch })?;
        require!(
            self.committed.iter().any(|record| record.epoch == epoch),
            "it is active before a record of its epoch {epoch} is committed"
        );
        Ok(())
    }

    fn look_at_offsets(&mut self, node: NodeId, before: &View, view: &View) -> Checked {
        let (old, new) = (before.ends.high_watermark, view.ends.high_watermark);
        require!(new >= old, "its high watermark falls from {old} to {new}");
        require!(new <= view.ends.end, "its high watermark {new} is beyond its log");

        if new > self.committed_end() {
            self.commit(node, view, before.ends.end)?;
        }
        require!(
            starts_with(&self.committed, &self.log_at(view.position)?[..index(new)]),
            "it has records below its high watermark {new} that the quorum has not committed"
        );

        if view.ends.start > before.ends.end {
            self.events.push(("snapshot received", view.ends.start));
        } else if view.ends.end < before.ends.end {
            self.events.push(("truncation", view.ends.end));
        }
        Ok(())
    }

    fn look_at_voters(&self, node: NodeId, view: &View) -> Checked {
        let log = self.log_at(view.position)?;
        let voters = self.voters_of(log);

        let is_new_observer = self.setup.is_dynamic && log.is_empty() && !voters.contains(node);
        let voters = if is_new_observer { Voters::default() } else { voters };

        // The format of a broker does not know the kind of the quorum.
        let is_dynamic = self.is_dynamic(log) && !(is_new_observer && self.setup.is_broker(node));
        let expected = (voters, i16::from(is_dynamic));
        let found = (view.voters.clone(), view.kraft_version);
        require!(
            found == expected,
            "voters and kraft.version are {found:?}, but its records have {expected:?}"
        );
        Ok(())
    }

    fn look_at_snapshots(&self, node: NodeId, view: &View) -> Checked {
        for (id, validity) in &view.snapshots {
            let position = EpochEnd { epoch: id.epoch, end_offset: id.end_offset };
            require!(self.is_committed(position), "its snapshot {id} does not end at a committed record");
            require!(*validity == Validity::Valid, "a fetch after its snapshot {id} gets {validity:?}");
        }

        let Known { may_start_early, may_lack_snapshot, .. } = self.nodes[&node];
        let (start, first) = (view.ends.start, view.snapshots.first().map(|(id, _)| id.end_offset));
        require!(
            start == Offset::ZERO
                || first == Some(start)
                || (may_start_early && first > Some(start))
                || (may_lack_snapshot && first.is_none()),
            "its log starts at {start}, but its first snapshot ends at {first:?}"
        );

        if let Some((epoch, loaded)) = self.nodes[&node].activation
            && view.election.known_leader() == Some(Leader { node, epoch })
        {
            require!(
                view.loaded_snapshot == loaded,
                "it has loaded a snapshot as the leader of epoch {epoch}"
            );
        }
        Ok(())
    }
}
