//! Repairs what [`verify`](crate::verify) has found, if that loses nothing, and keeps all bytes for an undo.
//!
//! The code runs on the caller's thread. Plans only ask who has `.lock` of each directory; their `apply` holds these locks.
//!
//! A plan is made on a view of the disk that shows the files as they would be. That view is verified, with a replay, before anything is
//! written. If damage remains, the plan has no changes. `docs/durability.md` has the order of the writes.
//!
//! ```no_run
//! use kraftlog::repair::{RepairOptions, RepairPlan};
//! use kraftlog::verify::Target;
//! # async fn repair(rt: &kraftlog::io::ThreadRt) -> Result<(), kraftlog::repair::RepairError> {
//! let (disk, mut options) = (rt.disk(), RepairOptions::default());
//! options.from.push("/backup/copy".into());
//! let plan = RepairPlan::new(&*disk, rt, &Target::dir("/var/lib/kafka"), &options, &|_| {}).await?;
//! if plan.is_possible() {
//!     plan.apply(&*disk, rt, &|_| {}).await?;
//! }
//! # Ok(())
//! # }
//! ```

mod apply;
mod change;
mod error;
mod from_copy;
mod identity;
mod journal;
mod lock;
mod old_files;
mod plan;
mod store;
mod transfer;
mod undo;
mod view;
mod view_disk;

pub use change::{Action, Change};
pub use error::RepairError;
pub use plan::{RepairOptions, RepairPlan};
pub use undo::{Kept, UndoPlan};
