//! Keys and values in memory. Their snapshot is a file beside the log.

use crate::{LogId, Types};
use atomic_write_file::AtomicWriteFile;
use futures_util::{Stream, TryStreamExt};
use openraft::EntryPayload;
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::type_config::alias::{SnapshotMetaOf, SnapshotOf, StoredMembershipOf};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, Error, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::Mutex;

/// The only command. Its answer is the previous value.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Set {
    /// The key.
    pub key: String,
    /// Its new value.
    pub value: String,
}

impl fmt::Display for Set {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.key, self.value)
    }
}

/// All keys, with their values.
pub type Pairs = BTreeMap<String, String>;

#[derive(Clone, Default, Serialize, Deserialize)]
struct State {
    meta: SnapshotMetaOf<Types>,
    pairs: Pairs,
}

impl From<State> for SnapshotOf<Types, Pairs> {
    fn from(state: State) -> Self {
        Self { meta: state.meta, snapshot: state.pairs }
    }
}

/// Clones share the state.
#[derive(Clone)]
pub struct StateMachine {
    state: Arc<Mutex<State>>,
    path: PathBuf,
    /// The last entry of the snapshot in the file. Its lock is held while the file is written.
    stored: Arc<Mutex<Option<LogId>>>,
}

impl StateMachine {
    /// Begins with the snapshot in the file `path`, if it exists. openraft applies the entries after it.
    pub async fn open(path: PathBuf) -> io::Result<StateMachine> {
        let state = load(&path).await?.unwrap_or_default();
        let stored = Arc::new(Mutex::new(state.meta.last_log_id));
        Ok(StateMachine { state: Arc::new(Mutex::new(state)), path, stored })
    }

    /// What this node has applied. The leader may have more.
    pub async fn pairs(&self) -> Pairs {
        self.state.lock().await.pairs.clone()
    }

    /// Replaces the file, atomically and durably. After that, openraft may purge the log.
    async fn store(&self, state: &State) -> io::Result<()> {
        let (path, last) = (self.path.clone(), state.meta.last_log_id);
        let bytes = postcard::to_stdvec(state).map_err(Error::other)?;
        let mut stored = Arc::clone(&self.stored).lock_owned().await;
        // The snapshot of a leader can overtake one that this node builds.
        if last < *stored {
            return Ok(());
        }
        let write = move || {
            let mut file = AtomicWriteFile::open(path)?;
            file.write_all(&bytes)?;
            file.commit()?;
            *stored = last;
            Ok(())
        };
        tokio::task::spawn_blocking(write).await?
    }
}

async fn load(path: &Path) -> io::Result<Option<State>> {
    match tokio::fs::read(path).await {
        Ok(bytes) => postcard::from_bytes(&bytes).map_err(Error::other).map(Some),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotData = Pairs;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembershipOf<Types>)> {
        let meta = self.state.lock().await.meta.clone();
        Ok((meta.last_log_id, meta.last_membership))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            let mut state = self.state.lock().await;
            state.meta.last_log_id = Some(entry.log_id);
            let previous = match entry.payload {
                EntryPayload::Blank => None,
                EntryPayload::Normal(Set { key, value }) => state.pairs.insert(key, value),
                EntryPayload::Membership(members) => {
                    state.meta.last_membership =
                        StoredMembershipOf::<Types>::new(Some(entry.log_id), members);
                    None
                }
            };
            if let Some(responder) = responder {
                responder.send(previous);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        SnapshotBuilder { state: self.state.lock().await.clone(), machine: self.clone() }
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMetaOf<Types>, pairs: Pairs) -> io::Result<()> {
        let state = State { meta: meta.clone(), pairs };
        self.store(&state).await?;
        *self.state.lock().await = state;
        tracing::info!(last = ?meta.last_log_id, "installed the leader's snapshot");
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<Types, Pairs>>> {
        Ok(load(&self.path).await?.map(Into::into))
    }
}

/// A copy of the state, which another task stores.
pub struct SnapshotBuilder {
    state: State,
    machine: StateMachine,
}

impl RaftSnapshotBuilder<Types> for SnapshotBuilder {
    type SnapshotData = Pairs;

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<Types, Pairs>> {
        self.machine.store(&self.state).await?;
        tracing::info!(last = ?self.state.meta.last_log_id, "built a snapshot");
        Ok(self.state.clone().into())
    }
}
