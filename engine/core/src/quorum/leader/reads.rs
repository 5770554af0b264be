//! Linearizable reads.
//!
//! A leader may have a successor of which it has not heard. So a read waits for the commit of a record that
//! was appended after the read began. All records that any leader has acknowledged before are earlier in the
//! log than that one. This needs no clock, and no message that Kafka lacks.
//!
//! A read first waits for the records that are queued. So the reads that come during one commit share the
//! next record, and they append none if another client has.

use super::draft::Draft;
use super::leadership::Leadership;
use crate::error::EngineError;
use crate::sync::turn::let_others_run;
use crate::values::error::ErrorKind;
use crate::values::ids::Offset;
use kraftlog_image::Image;

impl Leadership {
    /// The committed state of the cluster, with each record that any leader has acknowledged before this
    /// call: a linearizable read.
    ///
    /// It waits for one or two commits. If nobody else appends meanwhile, it appends a `NoOpRecord`, which
    /// concurrent reads share. An only voter appends nothing.
    ///
    /// # Errors
    /// The leadership is not active, or has ended first; ask the next leader.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing.
    #[doc(alias = "read_index", alias = "barrier", alias = "linearizable")]
    pub async fn read(&self) -> Result<Image, EngineError> {
        let end = self.with_draft(|draft| Ok(draft.end())).await?;
        self.confirm(end).await?;
        self.unless_ended(self.member().loader().wait_for(end)).await?.map_err(Into::into)
    }

    /// For a call that has seen the draft end at `end`: waits until that state is committed, and until it is
    /// certain that no other leader had committed anything newer by then.
    pub(super) async fn confirm(&self, end: Offset) -> Result<(), EngineError> {
        let term = self.term();
        let_others_run().await;
        term.committed(end).await?;

        let proof = loop {
            match self.with_draft(|draft| self.end_of_proof(draft, end)).await {
                Err(error) if error.kind() == ErrorKind::Retry => self.room().await?,
                proof => break proof?,
            }
        };
        term.committed(proof).await
    }

    /// What must be committed for a read that has begun at `end`. The records below `end` are.
    fn end_of_proof(&self, draft: &mut Draft, end: Offset) -> Result<Offset, EngineError> {
        if draft.end() > end {
            Ok(end + 1)
        } else if self.member().is_only_voter() {
            // That voter set is committed, so nobody else can be elected.
            Ok(end)
        } else {
            draft.append_no_op(self.term())
        }
    }
}
