//! What open does with the files that it finds.
//!
//! The thread of the log lane runs this code before it serves any caller, so it takes no lock.
//!
//! | found | what open does |
//! | --- | --- |
//! | another kind of log, by the table in `read/dir_kind.rs` | `WrongKind`, nothing is changed |
//! | a store whose state record is missing, damaged in both copies, or older than `kraftlog.state` says | `StateRecordLost` |
//! | a store with segments before its start or after an unfinished truncation, or a snapshot that its state record does not name | removed |
//! | a store whose state record has the intent to reset the log | all segments are removed |
//! | a store that 0.2.0 or an earlier release wrote | it gets a state record, and loses the files that only Kafka reads |
//! | bad batch that lacks its end or a sector, nothing valid after it, not more data than one group | torn write: truncated, a copy kept in `kraftlog.cut/` |
//! | bad batch that lacks a sector, valid batches after it, all within one group, not below the durable end | torn write: truncated |
//! | bad batch that has all its bytes | `CorruptBatch`, nothing is changed |
//! | bad batch, but 61 or more bytes that are neither zeros nor the expected header, there or where the next batch begins | `CorruptBatch`, nothing is changed |
//! | bad batch, anything else after it | `CorruptBatch`, nothing is changed |
//! | complete batch whose base offset begins with zeros, in a sector that is zero from there | judged like a bad batch |
//! | zeros after the data | preallocated space: truncated |
//! | empty segment that begins inside of the segment before it | a roll that failed: removed |
//! | end below the recorded durable end or high watermark, or below a snapshot's end | `LostRecords`, `LostTail` |
//! | end before an offset that another file proves, by the table in `decide/lost_end.rs` | `LostRecords`; an observer continues, and reports it |
//! | end before an offset in a file that a crash can leave so | reported; the file is corrected |
//! | complete batch at a wrong offset, or of a lower epoch; segments that do not meet | refused |
//! | complete batch of another epoch than `kraftlog.state` or the epoch checkpoint has for it | `WrongEpoch` |
//! | batch that raises the epoch without a leader change, against the files in `read/epoch_witnesses.rs` | `WrongEpoch` |
//! | gap below a complete snapshot, or anywhere in a log that a snapshot replaces | an unfinished delete: the segments before the gap are removed |
//! | complete segments before the recorded log start | an unfinished delete: they stay until the next cleaning |
//! | any of these cases, and the node is an observer | truncated at the first bad batch; the node fetches the rest again |
//! | `kraftlog.has-log`, but no segment and no snapshot of records | `LogVanished`, unless the node is an observer |
//! | log start above zero without a snapshot that covers it, in a KRaft log | `MissingSnapshot` |
//! | snapshot beyond the end, with our intent, or after Kafka has used the directory | the snapshot replaces the log, unless the node cannot have fetched it |
//! | closed cleanly, all files as recorded | only the last batch is read |
//! | not closed | everything after the last durable batch is read and synced; the last group is first written again with the same bytes |
//! | state file that depends on a lost snapshot, or does not say on which | the log after the newest snapshot is also searched for voters and kraft.version |
//! | no state file, or one from before Kafka used the directory | everything is read and written again |
//! | state file that says that a read has found damage | an observer reads everything |
//! | unfinished migration from ZooKeeper | `MigrationUnfinished`, unless this log has appended the record |
//! | link to a regular file | used as that file |
//! | index file missing, short, stale, or damaged | rebuilt |
//! | epoch checkpoint that disagrees with the batches | rebuilt; an unknown version is refused |
//! | quorum-state empty or damaged | refused; missing, or older than the log: reported |
//! | `.part`, `.deleted`, `.tmp` | removed durably, after all checks |
//! | no free space | the log can be read; the files that were not written are reported |
//!
//! Recovery has three parts, and `run` calls them. Each part imports only from those before it.
//!
//! | folder | what it does |
//! | --- | --- |
//! | `read` | lists the directory, and reads small files, indexes, and batches |
//! | `decide` | says what to read next, and applies the table above. It may refuse the log; then no file has changed |
//! | `apply` | changes the files. A crash here leaves a directory that the next open handles by the same table |

pub(crate) mod apply;
pub(crate) mod decide;
pub(crate) mod read;
pub(crate) mod run;
