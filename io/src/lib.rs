//! Writes files so that they survive a crash, with portable system calls or with io_uring.
//!
//! | type | use |
//! | --- | --- |
//! | [`BackendChoice`] | Chooses the back end: portable system calls, io_uring, or an automatic choice. |
//! | [`ThreadRt`] | Starts the threads that do I/O with that back end. |
//! | [`LocalExecutor`] | Your executor, on which a log can append as a task. |
//! | [`PortableDisk`] | A disk on the calling thread, for a program that needs no such threads. |
//! | [`DirLock`] | Locks a directory, also against a JVM. |
//! | [`Disk`], [`File`] | The operations on directories and files. |
//! | [`IoError`] | A failed operation, with its path and cause. |
//!
//! This crate does not depend on Kafka.
//!
//! A **lane** is a future that owns a [`Disk`] and serves a queue. [`Rt`] starts it, and is its only clock
//! and source of random numbers.
//!
//! - [`ThreadRt`] gives each lane a thread and one of two back ends: [portable](PortableDisk) system calls,
//!   or io_uring (Linux with glibc, feature `uring`). Both pass the same list of tests (`conformance`, feature
//!   `testing`), so the choice affects speed, not behaviour.
//! - [`together()`] keeps several operations in flight.
//! - [`atomic`] replaces, creates, and removes files so that a crash cannot leave a part of a change.
//! - [`DirLock`] prevents that a JVM and this process use a directory at the same time.
//! - `sim` (feature `sim`) is a simulated machine that crashes on demand, for tests.
//!
//! ```
//! use kraftlog_io::{BackendChoice, PortableDisk, ThreadRt, atomic, disk, rt};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let dir = tempfile::tempdir()?;
//! let path = dir.path().join("vote");
//!
//! // A tool without lanes: a disk on the calling thread.
//! let disk = PortableDisk::new();
//! rt::block_on(atomic::replace(&*disk, &path, b"for 3", 0o644))?;
//! assert_eq!(rt::block_on(disk::read_file(&*disk, &path, 100))?.as_deref(), Some(&b"for 3"[..]));
//!
//! // A lane with a thread of its own.
//! let (rt, report) = ThreadRt::open(dir.path(), BackendChoice::from_env_or(BackendChoice::Auto)?)?;
//! println!("back end: {report}");
//! let (answer, answered) = std::sync::mpsc::channel();
//! let lane_dir = dir.path().to_path_buf();
//! rt.spawn_lane("my-lane", dir.path(), Box::new(move |disk| Box::pin(async move {
//!     let _ = answer.send(disk.list(&lane_dir).await);
//! })))?;
//! assert_eq!(answered.recv()??.len(), 1);
//! # Ok(())
//! # }
//! ```
#![deny(unsafe_code)]

// Everything below is for Unix only, so that this is the only error on other systems.
#[cfg(not(unix))]
compile_error!("kraftlog runs on Linux, macOS, and FreeBSD; on Windows, build it in WSL 2");

#[cfg(unix)]
#[doc(hidden)]
pub mod access;
pub mod atomic;
#[cfg(unix)]
#[doc(hidden)]
pub mod buf;
#[cfg(all(unix, feature = "testing"))]
pub mod conformance;
#[cfg(unix)]
pub mod disk;
#[cfg(unix)]
pub mod error;
#[cfg(unix)]
#[doc(hidden)]
pub mod heap;
#[cfg(unix)]
#[doc(hidden)]
pub mod kept_files;
#[cfg(unix)]
pub mod lock;
#[cfg(unix)]
pub mod probe;
#[cfg(unix)]
pub mod rt;
#[cfg(all(unix, feature = "sim"))]
pub mod sim;
#[cfg(unix)]
pub mod task;

#[cfg(unix)]
mod executor;
#[cfg(unix)]
mod file_system;
#[cfg(unix)]
mod refusal;
#[cfg(unix)]
mod registry;
#[cfg(unix)]
mod runs_on;
#[cfg(unix)]
mod sync;
#[cfg(unix)]
mod system;
#[cfg(unix)]
mod thread_rt;
#[cfg(unix)]
mod ticks;
#[cfg(unix)]
mod timer;
#[cfg(unix)]
mod together;
#[cfg(all(target_os = "linux", target_env = "gnu", feature = "uring"))]
mod uring;
#[cfg(not(all(target_os = "linux", target_env = "gnu", feature = "uring")))]
#[path = "uring/absent.rs"]
#[cfg(unix)]
mod uring;

#[cfg(unix)]
pub use disk::{Allocate, AppendSyncError, BoxFuture, Disk, Entry, EntryKind, File, OpenHow};
#[cfg(unix)]
pub use error::{IoError, IoErrorKind, Op};
#[cfg(unix)]
pub use file_system::FileSystem;
#[cfg(unix)]
pub use lock::{DirId, DirLock, HeldLock, LockError, LockHolder};
#[cfg(unix)]
pub use probe::{BackendChoice, BackendError, BackendReport, UringRefusal};
#[cfg(unix)]
pub use rt::{LaneFn, LocalFuture, Rt};
#[cfg(unix)]
pub use system::SystemDisk as PortableDisk;
#[cfg(unix)]
pub use task::LocalExecutor;
#[cfg(unix)]
pub use thread_rt::ThreadRt;
#[cfg(unix)]
pub use together::{TOGETHER_MAX, together};
