//! Replaces the file with the state of the program.
//!
//! After the first time, `kraftlog.state` says that the file exists, so that open notices its loss.

use crate::lane::shared::state::LogLane;
use crate::log_state::own_state::{self, OWN_STATE_FILE};
use crate::values::outcome::election_error::ElectionError;
use bytes::Bytes;

impl LogLane {
    /// The state is durable on return.
    pub(crate) async fn store_own_state(&mut self, state: Bytes) -> Result<(), ElectionError> {
        if let Some(fenced) = self.shared.fenced() {
            return Err(fenced.clone().into());
        }

        let written = async {
            self.fence_if_segment_changed().await?;
            self.replace_or_free(OWN_STATE_FILE, &own_state::encode(&state)).await
        };
        written.await.map_err(|cause| self.vote_failed(cause))?;

        let is_first = self.shared.own_state.lock().replace(state).is_none();
        if is_first {
            self.renew_state().await;
        }
        Ok(())
    }
}
