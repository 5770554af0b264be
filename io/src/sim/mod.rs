//! A simulated machine that loses power on demand, to test what a node finds afterwards (feature `sim`).
//!
//! A [`Machine`] has a [`SimDisk`], a clock, and one thread on which lanes and clients take turns. A seed
//! decides everything that is random, so the same seed repeats a run exactly. Before each step the disk can
//! be [copied](SimDisk::fork) or [crashed](SimDisk::crash) while the run continues, and each step can
//! [fail](Fault).
//!
//! # What a sync covers
//!
//! A sync covers what was written before it began, and takes effect at its end. A power cut while it runs
//! leaves any part of it. What is written while it runs waits for the next sync. This needs a
//! [`Latency`]: without one, a sync ends at the instant at which it begins.
//! [`on_sync_end`](SimDisk::on_sync_end) shows the disk at the last moment of each sync.
//!
//! - A sync of a file makes its content and length durable, but not its name.
//! - A sync of a directory makes the names in it durable, but not the directory's own name in its parent.
//! - [`append_and_sync`](crate::File::append_and_sync) without `written` makes only the appended bytes and the
//!   length durable, as a write with `RWF_DSYNC` does.
//! - [`write_out`](crate::File::write_out) is a step as a sync, and can fail as one, but makes nothing durable.
//!
//! # What a crash leaves
//!
//! On a [weak](FileSystem::Weak) file system only syncs order changes. Each 512-byte sector, each file length,
//! and each name in a directory has the value of the last sync or any later one, independently of all others.
//! For example, a new length may be durable without the bytes (they read as zeros), one half of a rename
//! without the other half, and a third write without the first. [`Ext4`](FileSystem::Ext4) is stricter. A
//! program that passes on the weak file system does not depend on the rules of ext4.
//!
//! # What the disk assumes
//!
//! - A failed sync can lose content, but no names or truncated lengths, because a file system stops if it cannot write its
//!   journal.
//! - New space in a file reads as zeros. If a real disk shows old content there, a voter may refuse it as corruption.
//! - A rename, removal, or truncation that returns an error has not happened.
//! - A misdirected write leaves zeros, so within one group it looks like a torn write.
//!
//! # Example: a node that loses power
//!
//! ```
//! use kraftlog_io::sim::{AllCrashes, Machine};
//! use kraftlog_io::{Disk, OpenHow, Rt, atomic, disk};
//! use std::path::Path;
//!
//! let machine = Machine::new(7);
//! let file = Path::new("/vote");
//! machine.disk().write(file, b"for 1").unwrap();
//!
//! // The node votes for 3, in a lane of its own. We copy the disk before each step.
//! let (copies, copied) = std::sync::mpsc::channel();
//! machine.disk().on_step(move |disk, _step| {
//!     copies.send(disk.fork(0)).unwrap();
//!     None
//! });
//! machine.rt().spawn_lane("voter", Path::new("/"), Box::new(move |disk| Box::pin(async move {
//!     atomic::replace(&*disk, file, b"for 3", 0o644).await.unwrap();
//! }))).unwrap();
//! machine.run_until_idle();
//! machine.disk().clear_hook();
//!
//! // A power cut before any step leaves one vote or the other, never a part of one.
//! let mut crashes = 0;
//! for copy in copied {
//!     let mut all = AllCrashes::default();
//!     while let Some(found) = copy.next_crash(&mut all, 0) {
//!         let vote = found.read(file).expect("the vote is never lost");
//!         assert!(vote == b"for 1" || vote == b"for 3");
//!         crashes += 1;
//!     }
//! }
//! assert!(crashes > 10);
//! // After the answer, every power cut leaves the new vote.
//! let mut all = AllCrashes::default();
//! while let Some(found) = machine.disk().next_crash(&mut all, 0) {
//!     assert_eq!(found.read(file).unwrap(), b"for 3");
//! }
//! ```

mod clock;
mod crash;
mod disk;
mod fault;
mod image;
mod inode;
mod lane_disk;
mod machine;
mod versions;

pub use clock::Latency;
pub use crash::AllCrashes;
pub use disk::{SimDisk, StepHook};
pub use fault::{Fault, Step};
pub use image::FileSystem;
pub use inode::SECTOR_BYTES;
pub use machine::Machine;
/// The errors that a [`Fault`] can return.
pub use rustix::io::Errno;
