//! The one way from a name to a log: a directory stays one, and an archive or a backup of a store is unpacked.
//!
//! `open` gives the log with the state at a point, `series` all backups of a line in their order, and `verify` the verdict. Each backup
//! of a store is read with its manifest. What keeps it from being read is an `Obstacle` of `error.rs`:
//!
//! | obstacle | `open` | `series` | verdict |
//! | --- | --- | --- | --- |
//! | damaged manifest | warns, and relies on the hash in the name | the same | corrupt |
//! | damaged or missing archive | takes another one with the same state, or fails | leaves a gap; fails if it is the last one | corrupt |
//! | wrong key | as for damage | as for damage | wrong key |
//! | no key | as for damage | fails, because a gap is not needed | not replayed; the hash is compared |
//! | newer format | fails | fails | not sound |
//!
//! `attempts` has the first two columns, and `store_check` the third. No older state is ever taken in the place of one that cannot be read.

mod attempts;
mod error;
mod event;
mod kind;
mod lines;
mod open;
mod options;
mod series;
mod store_check;
mod store_report;
mod summary;
mod verify;

pub use error::ReadError;
pub use event::{OnRead, ReadEvent, StoredArchive};
pub use kind::is_backup;
pub use open::Reader;
pub use options::ReadOptions;
pub use series::{Series, SeriesPart};
pub use store_report::{LineReport, Problem, StoreReport, StoreVerdict};
pub use summary::LineSummary;
pub use verify::{Verification, VerifyRequest};
