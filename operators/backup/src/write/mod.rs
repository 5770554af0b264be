//! Changes a store: adds a backup, and removes old ones.
//!
//! `writer` joins the steps. They all work on a `listing`, which its `inventory` keeps from one backup to the next.
//!
//! 1. `origin.rs` judges the directory. It begins again if a running node has removed a file meanwhile.
//! 2. `previous` and `continuation` find the backup line that this log continues. The new backup must reach back to its end.
//! 3. `Directory::excerpt` chooses the snapshot and the bytes of the log. `archive/make.rs` packs them, unpacks and replays the result,
//!    and then encrypts it.
//! 4. `add` uploads the archive, reads it back, and uploads the manifest. A backup counts only when it has its manifest.
//! 5. `retention` says which backups are old, and `removal` removes them. In a full store, this comes before step 4.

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
