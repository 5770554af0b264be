//! Replaces the file with the state of the program.
//!
//! Order: `kraftlog.state`, if it lacks the high watermark, on which the state may depend; the file; `kraftlog.state` with the number of the
//! state, so that open notices a lost or older file. The last step waits for its usual time, except after the first state.

use crate::lane::shared::state::LogLane;
use crate::log_state::own_state::{OWN_STATE_FILE, OwnState};
use crate::sync::Ordering;
use crate::values::outcome::election_error::ElectionError;
use bytes::Bytes;

impl LogLane {
    /// The state is durable on return.
    pub(crate) async fn store_own_state(&mut self, bytes: Bytes) -> Result<(), ElectionError> {
        if self.shared.fenced().is_none() && !self.shared.is_commit_recorded.load(Ordering::SeqCst) {
            self.renew_state().await;
        }
        if let Some(fenced) = self.shared.fenced() {
            return Err(fenced.clone().into());
        }

        let state = OwnState { number: self.shared.own_state_number().saturating_add(1), bytes };
        let written = async {
            self.fence_if_segment_changed().await?;
            self.replace_or_free(OWN_STATE_FILE, &state.encode()).await
        };
        written.await.map_err(|cause| self.vote_failed(cause))?;

        let is_first = self.shared.own_state.lock().replace(state).is_none();
        self.state_file.changed(self.shared.rt.monotonic());
        if is_first {
            self.renew_state().await;
        }
        Ok(())
    }
}
