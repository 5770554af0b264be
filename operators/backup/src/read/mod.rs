//! The one way from a name to a log: a directory is read in place, and an archive or a backup of a store is unpacked.
//!
//! A backup is unpacked into a temporary directory. Its `Source` has a disk that shows these files under the name of the backup, so that
//! findings and plans name the backup.
//!
//! `open` gives the log with the state at a point, `series` all backups of a line in their order, and `verify` the verdict. Each backup
//! of a store is read with its manifest. What keeps it from being read is an `Obstacle` of `error.rs`:
//!
//! | obstacle | `open` | `series` | verdict |
//! | --- | --- | --- | --- |
//! | no manifest | the archive does not count; warns if it is the newest one | the same | does not count |
//! | damaged manifest | warns, and relies on the hash in the name | the same | corrupt |
//! | damaged or missing archive | takes another one with the same state, or fails | leaves a gap; fails if it is the last one | corrupt |
//! | wrong key | as for damage | as for damage | wrong key |
//! | no key | as for damage | fails: with the key, there would be no gap | not replayed; the hash is compared |
//! | newer format | fails | fails | not sound |
//! | its directory was not sound | takes an intact one with the same end, or warns | warns | not sound |
//!
//! For a line with the backups of several clusters, see `store/mixed_line.rs`.
//!
//! Any other error, such as a file that this user may not read, ends the call. Only the verdict goes on, if the error is in a line that
//! has ended, or if a backup is in cold storage.
//!
//! `damage_rules` has the first two columns, and `store_check` the third. No older state is ever taken in the place of one that cannot be read.

mod damage_rules;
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
mod wrong_clock;

pub use error::ReadError;
pub use event::{OnRead, ReadEvent, StoredArchive};
pub use kind::is_archive_or_store;
pub use open::Reader;
pub use options::ReadOptions;
pub use series::{Series, SeriesPart};
pub use store_report::{LineReport, Problem, StoreReport, StoreVerdict};
pub use summary::LineSummary;
pub use verify::{OverallVerdict, Verification, VerifyRequest};
