//! Makes the metadata of a cluster fit the disks of its brokers: from an image and surveys to records. No I/O.
//!
//! - `input`: what the fit gets; `replica_log`: one replica of a survey; `disks`: all of them by topic; `brokers`: who has no survey;
//!   `comparison`: who must read all batches;
//! - `identity`: which topic gets a name; `pair`: what two replicas have in common; `leader`: which one has all
//!   committed records; `placement`: the other replicas; `directories`: what becomes of each directory;
//! - `configs`: the settings that must not delete anything; `later_settings`: those of a later state; `transactions`: how open ones end;
//! - `matching`: which record of a coordinator is about an open transaction. If none is, the program asks
//!   the operator, in its module `commands::restore::doubts`;
//! - `guard`, `guard_ids`: what keeps a broker out before its join; `cautions`: what the restored state lacks;
//! - `partition`, `topic`, `run`: all of this for one partition, one topic, and the cluster; `fitter`: what they add to;
//! - `records`, `tasks`, `report`: the results; `doubt`: the refusals.
//!
//! The rules:
//!
//! - **Leaders.** The replica that has all committed records leads, and is at first alone in the ISR. Leader epochs and high watermarks
//!   decide, not only the length. For example, `orders-0` on broker 1 ends at offset 105 in epoch 3, with the high watermark 100. Broker 2
//!   took over at offset 100 in epoch 4, and has committed up to 103. Broker 2 leads, and the join of broker 1 saves its five uncommitted
//!   records. Replicas in set-aside and `*-future` directories count, too. Each leader epoch rises by at least 1,000,000. If the operator
//!   must choose and names only a broker, a damaged replica is never taken.
//! - **New topics and partitions.** A topic or partition that is on the disks, but not in the copy, is added with its topic id. A new topic
//!   gets its last configs if a log has them: a newer copy, the records after the restored point, or those before the deletion of a topic
//!   that returns. A report has no configs. If the disks have only the partitions 0 and 2 of a topic, partition 1 is created empty.
//! - **Replicas.** A partition keeps the order and the number of its replicas, but is assigned to the brokers that have its files. If the
//!   copy says `1,2,3` and the partition has since moved from broker 2 to broker 4, it gets `1,4,3`.
//!   - If too few brokers have files, others get an empty replica: first the surveyed brokers in the copy's list. After them, a rack that
//!     the partition does not use yet is preferred, and then the broker with the fewest replicas.
//!   - If more brokers have files, each broker stays whose replica is current and not set aside, so the list can grow. A replica is current
//!     if it can follow the leader, and ends at the same offset or in the same leader epoch. Other brokers stay only as far as the number
//!     needs them.
//!   - A reassignment that was running in the copy is not continued. Its target gives the order and the number. For a move from `1,2,3` to
//!     `1,2`, the partition gets `1,2,3` if all three replicas are current.
//! - **Kafka's own topics** get their number of partitions and their settings from the copy. If the copy lacks them, these come from the
//!   configuration of the brokers. The suspension turns off their unclean elections, but not their retention and compaction.
//!
//! "What no survey shows" in `docs/restore-reference.md` has the cases in which these rules give a wrong result.

mod brokers;
mod cautions;
mod comparison;
mod configs;
mod directories;
mod disks;
mod doubt;
mod fitter;
mod guard;
mod guard_ids;
mod identity;
mod input;
mod later_settings;
mod leader;
mod matching;
mod pair;
mod partition;
mod placement;
mod records;
mod replica_log;
mod report;
mod run;
mod tasks;
mod topic;
mod transactions;

pub use configs::{EarlierSettings, SUSPENDED_SETTINGS};
pub(super) use configs::{TopicConfigs, configs_in, copy_of, suspended};
pub use doubt::{Doubt, FitError, ReplicaSide, TopicSide};
pub(super) use guard_ids::{GuardRequest, NewDirectoryId};
pub(super) use input::LastFit;
pub use input::{DeletedTopic, FitChoices, FitInput, ReplicaChoice, TopicPreference, TransactionChoice};
pub use report::{
    EndedBy, FitReport, FittedTopic, FittedTransaction, KeptReplica, LastTransaction, OpenTopics,
    TransactionFacts,
};
pub use run::{Fit, fit};
pub use tasks::{AddedMarker, BrokerTask, ReplicaAction};
