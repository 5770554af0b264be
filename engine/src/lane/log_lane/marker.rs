//! Writes and removes the marker of a log that must not vanish. `recover/decide/vanished_log.rs` has its meaning.
//!
//! The lane updates it at open, before it acknowledges a change of the voters, and at close. A voter that has got others must lose its
//! marker, because it can fetch a lost log from them. The marker of a store also names its kind.

use crate::files::steps::FILE_MODE;
use crate::lane::shared::state::LogLane;
use crate::recover::decide::membership::{Membership, voter_ids};
use crate::recover::read::marker::{LOG_MARKER, missing_marker};
use crate::values::config::Role;
use crate::values::error::{fences, reason};
use crate::values::target::target;
use kraftlog_io::task::move_to_helper;
use kraftlog_io::{IoError, atomic};

impl LogLane {
    /// The change is durable on return. Only an unknown outcome is an error, and fences the log. After another failure, such as a full
    /// disk, the log works with the marker that it has, and the next update tries again.
    pub(crate) async fn update_marker(&mut self) -> Result<(), IoError> {
        let Some(is_needed) = self.needs_marker().filter(|is_needed| Some(*is_needed) != self.has_marker)
        else {
            return Ok(());
        };

        move_to_helper().await;
        match self.set_marker(is_needed).await {
            Ok(()) => self.has_marker = Some(is_needed),
            Err(cause) if fences(&cause) => return Err(self.shared.fence(cause).cause),
            Err(cause) => {
                tracing::warn!(target: target!(), %cause, reason = reason(&cause), "{LOG_MARKER} is updated later");
            }
        }
        Ok(())
    }

    /// `None` if the log does not know its voters, or its node.
    fn needs_marker(&self) -> Option<bool> {
        let config = &self.shared.config;
        if config.kind.is_store() || config.role == Role::Observer {
            return Some(config.kind.is_store());
        }

        let voters = self.shared.log_state.with(|log_state| {
            voter_ids(log_state.control().last_voters().map(|(_, set)| set), config, self.vote.state())
        });
        let membership = Membership { node_id: self.node_id, voters: &voters };
        membership.is_voter().map(|_| membership.is_only_voter())
    }

    async fn set_marker(&self, is_needed: bool) -> Result<(), IoError> {
        let (disk, dir) = (&*self.disk, &self.shared.dir);
        let path = dir.join(LOG_MARKER);

        if is_needed && let Some(text) = missing_marker(disk, dir, self.shared.config.kind).await? {
            self.fence_if_other_dir().await?;
            atomic::replace(disk, &path, text.as_bytes(), FILE_MODE).await?;
        }
        if !is_needed && disk.stat(&path).await?.is_some() {
            self.fence_if_other_dir().await?;
            atomic::remove_durably(disk, &path).await?;
        }
        Ok(())
    }
}
