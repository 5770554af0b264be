//! The directory of a copy, and the start of a node in it.
//!
//! It is the metadata directory of a broker, with one more file: the empty `kraftlog.observer`. That file is durable before
//! `meta.properties` exists. So a directory with an identity and without it belongs to another node, whose id the observer must not use.

use crate::config::ObserverConfig;
use crate::error::ObserveError;
use kraftlog_core::codecs::meta_properties::MetaProperties;
use kraftlog_core::codecs::names::{META_PROPERTIES, METADATA_PARTITION_DIR, Name};
use kraftlog_core::internal::wrong_kind;
use kraftlog_core::io::access::FILE_MODE;
use kraftlog_core::io::{
    BackendChoice, BackendError, BackendReport, Disk, IoError, IoErrorKind, Op, Rt, ThreadRt, atomic, disk,
};
use kraftlog_core::node::{Node, NodeConfig, StartOptions};
use kraftlog_core::{ErrorKind, NodeId};
use kraftlog_tools::restore::OBSERVER_MARKER;
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(crate) const SMALL_FILE_BYTES_MAX: usize = 1 << 20;

pub(crate) struct Directory {
    pub(crate) path: PathBuf,
    pub(crate) rt: Arc<dyn Rt>,
    pub(crate) backend: BackendReport,
}

pub(crate) enum Restarted {
    Copy(Box<Node>),
    /// It needs a first start, with this node id. One that was interrupted may have stored the id already.
    New(Option<NodeId>),
}

impl Directory {
    /// A directory of this machine. Only its owner can read a new one, because the metadata contains credentials.
    pub(crate) async fn create(path: &Path) -> Result<Directory, ObserveError> {
        let failed = |cause| io_failed(IoError::new(Op::CreateDir, path, cause));
        let parent = disk::parent(path);
        if !parent.exists() {
            let (rt, _) =
                ThreadRt::from_env_or_portable(path, BackendChoice::Portable).map_err(no_backend)?;
            atomic::create_dir_all_durably(&*rt.disk(), &parent).await.map_err(io_failed)?;
        }
        DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(failed)?;
        let path = path.canonicalize().map_err(failed)?;
        let opened =
            BackendChoice::from_env_or(BackendChoice::Auto).and_then(|choice| ThreadRt::open(&path, choice));
        let (rt, backend) = opened.map_err(no_backend)?;
        Ok(Directory { path, rt, backend })
    }

    /// Starts the node of an earlier run, if there was one.
    pub(crate) async fn restart(&self, config: &ObserverConfig) -> Result<Restarted, ObserveError> {
        let (meta, has_log, is_marked) = self
            .on_disk(async |disk, dir| {
                let meta = disk::read_file(disk, &dir.join(META_PROPERTIES), SMALL_FILE_BYTES_MAX).await?;
                let has_log = disk.stat(&dir.join(METADATA_PARTITION_DIR)).await?.is_some();
                Ok((meta, has_log, disk.stat(&dir.join(OBSERVER_MARKER)).await?.is_some()))
            })
            .await?;
        if !is_marked && (meta.is_some() || has_log) {
            let store = self
                .on_disk(async |disk, dir| wrong_kind(disk, &dir.join(METADATA_PARTITION_DIR)).await)
                .await?;
            return Err(match store {
                Some(cause) => ObserveError::storage(cause.kind(), cause),
                None => ObserveError::NotACopy(self.path.clone()),
            });
        }
        let Some(meta) = meta else { return Ok(Restarted::New(config.node_id)) };
        // The start explains a file that has no valid id.
        let stored = MetaProperties::parse(&meta).ok().and_then(|meta| meta.node_id).unwrap_or(0).max(0);
        let id = config.node_id.unwrap_or(NodeId(stored));
        let node = self.start(id, config.cluster_id.clone()).await?;
        Ok(if node.cluster_id().get().is_some() {
            Restarted::Copy(Box::new(node))
        } else {
            Restarted::New(Some(id))
        })
    }

    /// Gives the directory its identity, durably.
    pub(crate) async fn first_start(&self, node: NodeId, cluster_id: String) -> Result<Node, ObserveError> {
        if !cluster_id.is_ascii() {
            return Err(ObserveError::ClusterIdNotAscii(cluster_id));
        }
        self.on_disk(async |disk, dir| {
            atomic::create_dir_durably(disk, dir).await?;
            atomic::replace(disk, &dir.join(OBSERVER_MARKER), b"", FILE_MODE).await
        })
        .await?;
        self.start(node, Some(cluster_id)).await
    }

    /// The size of all segments.
    pub(crate) async fn log_bytes(&self) -> Result<u64, ObserveError> {
        let files =
            self.on_disk(async |disk, dir| disk.list(&dir.join(METADATA_PARTITION_DIR)).await).await?;
        Ok(files
            .iter()
            .filter(|file| matches!(Name::parse(&file.name), Name::Segment(_)))
            .map(|file| file.len)
            .sum())
    }

    async fn start(&self, node: NodeId, cluster_id: Option<String>) -> Result<Node, ObserveError> {
        let config = NodeConfig::of_copy(node, &self.path)
            .map_err(|cause| ObserveError::storage(ErrorKind::Invalid, cause))?;
        let mut options = StartOptions::default();
        options.cluster_id = cluster_id;
        options.runtime = Some((Arc::clone(&self.rt), self.backend.clone()));
        Node::start_with(config, options).await.map_err(|cause| ObserveError::storage(cause.kind(), cause))
    }

    pub(crate) async fn on_disk<T: Send + 'static>(
        &self,
        work: impl AsyncFnOnce(&dyn Disk, &Path) -> Result<T, IoError> + Send + 'static,
    ) -> Result<T, ObserveError> {
        self.on_lane(async |disk, dir| work(disk, dir).await.map_err(io_failed)).await
    }

    /// Runs `work` on a thread that may block.
    pub(crate) async fn on_lane<T: Send + 'static>(
        &self,
        work: impl AsyncFnOnce(&dyn Disk, &Path) -> Result<T, ObserveError> + Send + 'static,
    ) -> Result<T, ObserveError> {
        let ((answer, done), dir) = (tokio::sync::oneshot::channel(), self.path.clone());
        self.rt
            .spawn_lane(
                "kraftlog-copy",
                &self.path,
                Box::new(|disk| Box::pin(async move { drop(answer.send(work(&*disk, &dir).await)) })),
            )
            .map_err(io_failed)?;
        done.await.map_err(|cause| ObserveError::storage(ErrorKind::Fenced, cause))?
    }
}

pub(crate) fn io_failed(cause: IoError) -> ObserveError {
    let may_pass = cause.kind() == IoErrorKind::NoSpace || cause.is_shortage();
    ObserveError::storage(if may_pass { ErrorKind::Retry } else { ErrorKind::Invalid }, cause)
}

fn no_backend(cause: BackendError) -> ObserveError {
    ObserveError::storage(if cause.is_shortage() { ErrorKind::Retry } else { ErrorKind::Unsupported }, cause)
}
