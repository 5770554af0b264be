//! Changes a store: adds a backup, and removes old ones.
//!
//! `writer` joins the steps. `previous` and `continuation` find the line, and `add` uploads. `retention` says which backups are old, and
//! `removal` removes them. They all work on a `listing`, which a writer keeps from one backup to the next.

mod add;
mod continuation;
mod inventory;
mod previous;
mod removal;
mod retention;
mod writer;

pub use add::Backup;
pub use retention::{Retention, RetentionStop, StopCause};
pub use writer::{Writer, Written};
