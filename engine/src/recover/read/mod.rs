//! The first part of recovery: reads the files, and writes nothing. `decide` says what the results mean.
//!
//! | file | what it reads, in the order of an open |
//! | --- | --- |
//! | `directory` | calls the next two rows, and refuses a directory of another kind |
//! | `found_dir`, `small_file`, `kafka_signs`, `store_state` | the listing and the small files; whether Kafka has used the directory; the state of a store |
//! | `dir_kind`, `marker` | the kind of the directory; `kraftlog.has-log` |
//! | `scan_start`, `purged_prefix` | the batch at which the scan can begin, by `kraftlog.state`, or by the log start of a store |
//! | `scan`, `batch_reader`, `index_files` | the batches and indexes of one segment. The results are in `known_segment` and `log_extent` |
//! | `epoch_witnesses` | the other files that know the epoch of a batch |
//! | `bad_batch`, `foreign_bytes`, `after_bad_batch` | a bad batch, and the rest of its segment |
//! | `snapshot_places` | the batch headers of a snapshot that is to replace the log |

pub(crate) mod after_bad_batch;
pub(crate) mod bad_batch;
pub(crate) mod batch_reader;
pub(crate) mod dir_kind;
pub(crate) mod directory;
pub(crate) mod epoch_witnesses;
pub(crate) mod foreign_bytes;
pub(crate) mod found_dir;
pub(crate) mod index_files;
pub(crate) mod kafka_signs;
pub(crate) mod known_segment;
pub(crate) mod log_extent;
pub(crate) mod marker;
pub(crate) mod purged_prefix;
pub(crate) mod scan;
pub(crate) mod scan_start;
pub(crate) mod small_file;
pub(crate) mod snapshot_places;
mod store_state;
