//! From the committed log to [images](crate::image::Image) of the cluster, and from images to snapshots: the metadata publishing
//! pipeline of KIP-1262.
//!
//! ```no_run
//! use kraftlog::loader::Loader;
//! use kraftlog::node::{Node, NodeConfig};
//!
//! # fn replicate(_: kraftlog::MetadataLog) {}
//! async fn run(config: NodeConfig) -> Result<(), Box<dyn std::error::Error>> {
//!     let node = Node::start(config).await?;
//!     let (log, _) = node.open_log().await?;
//!     let mut loader = Loader::start(&node, &log)?;
//!     replicate(log); // your task, which leads or follows, and closes the log at the end
//!     while let Some(image) = loader.next().await? {
//!         println!("{} topics", image.topics().len());
//!     }
//!     Ok(())
//! }
//! ```
//!
//! After an open, only the newest snapshot is known to be committed, so later images wait for the quorum. A node answers clients
//! only after [`Loader::caught_up`], and [`Loader::status`] has leader and voters for an image. To look at a copy of a
//! directory that no node will use, call `log.update_high_watermark(log.end_offset())` first.
//!
//! A leader decides on records that are not committed yet. After [`activate`](crate::MetadataLog::activate), it waits for the
//! image at the log end, makes a [`Replayer`](crate::image::Replayer) of it, and applies each record that it appends. It drops that
//! replayer when it resigns. A [`Leadership`](crate::quorum::Leadership) keeps such an image for you.
//!
//! If space, file handles, or threads are short, the loader tries again each second. After a disk error in a snapshot, it waits at
//! least a minute before the next one.
//!
//! The thread `kraftlog-loader` applies records, and `kraftlog-image` encodes a snapshot. Both use the handle of the log. Their own
//! lock guards what is published, and they take no other lock while they hold it. Up to
//! [`load_threads`](crate::LogConfig::load_threads) threads `kraftlog-snapshot-read` load a snapshot.

mod demand;
mod error;
mod follow;
mod handle;
mod load;
mod old_images;
mod published;
mod snapshot_pause;
mod snapshots;
mod state;
mod status;

pub use error::LoadError;
#[doc(alias("apply loop"))]
pub use handle::Loader;
pub(crate) use published::Position;
pub use status::LoaderStatus;
