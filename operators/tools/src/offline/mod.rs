//! Reads a directory without opening it, and judges it. Every command of the binary that says something about a directory says it from here.
//!
//! | question | answer |
//! | --- | --- |
//! | Where are its parts, and who holds the lock? | [`Place`] |
//! | Which records exist, and what is wrong? | [`Directory`], with its [`NodeReport`] |
//! | What do the other files prove about the end of the log? | [`NodeReport::lost_end`], [`NodeReport::reached`] |
//! | Which bytes does a copy of a part of it need? | [`Directory::excerpt`] |
//! | What is the state at an offset or a time? | [`state_at`] |
//! | What has changed, and when? | [`ChangeReader`] |
//! | What do the disks of a broker have of the topics? | [`Survey`] |
//! | How are two logs related? | [`relation`]; without their files, [`History::relation`] |
//!
//! All tools read a snapshot and then the log through `load` and `chain`. Only `dump` has a reader of its own, which shows damaged bytes.
//!
//! The code runs on the caller's thread, and blocks it with reads and checksums: under tokio, use `spawn_blocking`. It writes nothing and holds
//! no lock.
//!
//! ```no_run
//! use kraftlog_core::io::{PortableDisk, rt::block_on};
//! use kraftlog_tools::offline::{Directory, Target, VerifyOptions, relation};
//!
//! let disk = &*PortableDisk::new();
//! let read = |path: &str| block_on(Directory::read(disk, &Target::dir(path), VerifyOptions::default(), &|_progress| {}));
//! let (node, backup) = (read("/var/lib/kafka")?, read("/backup")?);
//! node.report.doubts().for_each(|doubt| println!("{doubt}"));
//! if let Some(both) = block_on(relation(disk, &node.report, &backup.report, &|_| {}))? {
//!     println!("{:?}", both.relation);
//! }
//! block_on(node.records(disk, |offset, record| println!("{offset:?}: {record:?}")))?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

// Where the rules are:
// - `kind`: what each finding means; `unknown`: what is not understood, and so no damage;
// - `state_files`: whether a renamed file is a segment or a snapshot;
// - `history` relates two logs by their epochs, and `compare` by their batches;
// - `truncation`, and `replaces_committed` in `compare`: a log has lost records, and then continued;
// - `older_voter`: another log shows that an only voter has lost records, or confirms its end;
// - `missing_replicas`: the partitions that a broker lacks. The engine's `Mismatch::refuses` judges them.

mod age;
pub(crate) mod chain;
mod changes;
pub(crate) mod compare;
pub(crate) mod content;
mod directory;
mod excerpt;
pub(crate) mod finding;
pub(crate) mod fit_file;
pub(crate) mod history;
pub(crate) mod judge;
mod kind;
pub(crate) mod load;
pub(crate) mod log_map;
pub(crate) mod missing_replicas;
mod older_voter;
pub(crate) mod place;
pub(crate) mod progress;
pub(crate) mod replay;
mod report;
pub(crate) mod request;
pub(crate) mod run;
mod state;
mod state_files;
mod store;
mod store_excerpt;
pub(crate) mod survey;
pub(crate) mod truncation;
pub(crate) mod unknown;
pub(crate) mod walk;

pub use age::Age;
pub use changes::{ChangeOptions, ChangeReader, Passage};
pub use compare::relation;
pub use directory::Directory;
pub use excerpt::{Excerpt, ExcerptFile};
pub use finding::Finding;
pub use history::{EPOCH_DISTANCE, EpochStart, History, LastRestore, Relation};
pub use kind::{Kind, Remedy, Verdict};
#[doc(alias("resolved path"))]
pub use place::Place;
pub use place::Target;
pub use progress::{Progress, Task};
pub use report::{Agreement, Comparison, LogSummary, NodeReport, Report};
pub use request::{VerifyError, VerifyOptions};
pub use state::{Point, State, StateError, snapshot_image, state_at, state_at_with_threads};
pub use store::StoreSummary;
pub use survey::{
    Authorization, BrokerSettings, CoordinatedProducer, CoordinatedTransaction, InternalTopic,
    OpenTransaction, Replica, ReplicaEpoch, ReplicaSum, ReplicaTransactions, Survey, SurveyError, SurveyPool,
    SurveyedDir, TransactionOutcome, TransactionState,
};
