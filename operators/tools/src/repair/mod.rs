//! Repairs what [`verify`](crate::verify) has found, if that loses nothing, and keeps all bytes for an undo.
//!
//! The code runs on the caller's thread, and blocks it as [`verify`](crate::verify) does. Plans only ask who has `.lock` of each directory; their `apply` holds these locks.
//!
//! A plan is made on a view of the disk that shows the files as they would be. That view is verified, with a replay, before anything is
//! written. If damage remains, the plan has no changes. `plan.rs` chooses the repair for each finding, and
//! `apply.rs` has the order of the writes.
//!
//! To apply only what a person has read, keep the `id()` of the [`RepairPlan`], [`UndoPlan`], or [`Kept`] that you have shown. Later, make the plan
//! again, and apply it only if `is_within(id)` is true.
//!
//! ```no_run
//! use kraftlog_core::io::{BackendChoice, PortableDisk, ThreadRt, rt::block_on};
//! use kraftlog_tools::repair::{Kept, RepairOptions, RepairPlan};
//! use kraftlog_tools::verify::Target;
//!
//! let (rt, _) = ThreadRt::open("/var/lib/kafka".as_ref(), BackendChoice::Portable)?;
//! let (disk, target, mut options) = (PortableDisk::new(), Target::dir("/var/lib/kafka"), RepairOptions::default());
//! options.from.push("/backup/copy".into());
//! let plan = block_on(RepairPlan::new(&*disk, &*rt, &target, &options, &|_| {}))?;
//! block_on(plan.apply(&*disk, &*rt, &|_| {}))?;
//!
//! // Before a node has run, the repair can be undone.
//! let kept = block_on(Kept::find(&*disk, &target, None))?;
//! let undo = block_on(kept.plan_undo(&*disk, &|_| {}))?;
//! block_on(undo.apply(&*disk, &*rt, &|_| {}))?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod apply;
mod change;
mod error;
mod from_copy;
mod identity;
mod journal;
mod lock;
mod old_files;
mod owner;
mod plan;
mod plan_id;
mod store;
mod transfer;
mod undo;
mod view;
mod view_disk;

pub use change::{Action, Change};
pub use error::RepairError;
pub use plan::{RepairOptions, RepairPlan};
pub use undo::{Kept, UndoPlan};
