//! What the operators' crates and the tests need beyond the public API. It can change in any release, so these crates ask for exactly
//! this version. The same holds for each method or field with `#[doc(hidden)]`.
//!
//! Each item is a rule or a name that must exist only once.

mod in_order;
mod log_end;
mod snapshots;
mod stores;

// Names, limits, and modes of files.
pub use crate::files::steps::{RECORDS_MODE, SNAPSHOT_MODE, mode_of, protect_records};
pub use crate::log_state::state::STATE_FILE;
pub use crate::log_state::state_record::{STATE_RECORD_FILE, STATE_RECORD_FILE_BYTES_MAX};
pub use crate::log_state::vote::OLDER_COPY;
pub use crate::node::ensemble::{JOIN_JOURNAL, META_PROPERTIES_BYTES_MAX};
pub use crate::recover::apply::full_disk::BLOCK_BYTES;
pub use crate::recover::read::found_dir::{RESTORE_MARKS, RESTORE_STAGE_DIR};
pub use crate::recover::read::marker::LOG_MARKER;
pub use crate::values::config::SEGMENT_BYTES_MAX;
pub use crate::values::outcome::control::KRAFT_VERSION_MAX;

// Readers.
pub use crate::files::snapshot::inspect::inspect as inspect_snapshot;
pub use crate::files::snapshot::without_log::file_changed_error;
pub use crate::files::zeros::{is_zero, len_before_zeros};
pub use crate::inspect::indexes::BadIndex;
pub use crate::inspect::log_files::{LogFiles, RecordedState};
pub use crate::inspect::reader::{DAMAGED_PLACES_MAX, ReadOptions, SegmentsRead, read_segments};
pub use crate::inspect::resume::intact_batch;
pub use crate::inspect::visitor::{DamagedPlace, SegmentVisitor};
pub use crate::node::mismatch::{Eligibility, Lack, Mismatch, RESTORE_EPOCH_DISTANCE, Standing, Trace};
pub use crate::node::partitions::{TopicId, partition_names, partitions_in_use};
pub use crate::node::unknown_partitions::{UnknownPartition, UnknownPartitions};
pub use crate::recover::decide::snapshot_plan::SnapshotPlan;
pub use crate::recover::read::after_bad_batch::data_len;
pub use crate::recover::read::batch_reader::BatchReader;
pub use crate::recover::read::found_dir::FoundSegment;
pub use crate::recover::read::log_extent::LogExtent;
pub use crate::recover::read::small_file::small_file;
pub use in_order::read_in_order;
pub use snapshots::plan_if_snapshot_unusable;

// Rules of recovery.
pub use crate::log_state::control::check_kraft_version;
pub use crate::log_state::epochs::epoch_at;
pub use crate::recover::apply::derived_files::{
    agrees as epochs_agree, difference as epochs_difference, starting_at as epochs_from,
};
pub use crate::recover::decide::choose_snapshot::is_redundant;
pub use crate::recover::decide::lost_end::Sign;
pub use crate::recover::decide::membership::{Membership, voter_ids};
pub use crate::recover::decide::outdated_vote::outdated_vote;
pub use crate::recover::decide::scan_result::refuse_migration;
pub use crate::recover::decide::vanished_log::check_not_vanished;
pub use crate::recover::decide::voters::check_static_voters;
pub use crate::recover::read::snapshot_places::is_in_place;
pub use crate::values::snapshot::head::Inspected;
pub use log_end::{End, EndVerdict, judge_end};

// The identity and the settings of a node.
pub use crate::files::steps::{now_ms, write_meta_properties};
pub use crate::node::cluster_id::fault as cluster_id_fault;
pub use crate::node::ensemble::{DirState, Ensemble, JOINING_IDENTITY, LogDir};
pub use crate::node::findings::misplaced_log;
pub use crate::node::findings::{StartFindings, StartRole, check_log};
pub use crate::node::listeners::{host_and_port, is_host, parse as parse_listener};
pub use crate::node::loopback::LoopbackVoter;
pub use crate::node::plan::{PlannedFile, StartPlan, StartWarning};
pub use crate::node::timers::refused_timers;
pub use crate::settings::file::{UnreadableFile, read_file};
pub use crate::settings::providers::Unresolved;
pub use crate::settings::saved_text::{SavedText, read_text};

// The first records of a cluster.
pub use crate::bootstrap::activate::records_of_leader;
pub use crate::bootstrap::kafka_split::check_kafka_limits;
pub use crate::bootstrap::upgrade::metadata_version_upgrade;
pub use crate::bootstrap::writes::WRITE_RECORDS_MAX;
pub use crate::format::checkpoint::{CheckpointTimes, zero_checkpoint};
pub use crate::format::levels::ReleaseVersion;
pub use crate::format::options::first_records;
pub use crate::scram::{ITERATIONS_MAX, ITERATIONS_MIN, ScramCredential, ScramMechanism};

// Snapshots.
pub use crate::files::snapshot::encode::{Head, SnapshotEncoder};
pub use crate::log_state::catalog::{Catalog, checkpoint_path};

// Errors.
pub use crate::node::ensemble::{JOIN_INTERRUPTED, USE_ONE_NAME};
pub use crate::values::error::{io_kind, with_causes};
pub use crate::values::outcome::open_error::{
    DAMAGED_RAFT_STORE, DAMAGED_WAL, VANISHED_OF_NODE, VANISHED_OF_STORE,
};

// For the tests on a simulated machine.
pub use crate::quorum::follower::Follower;

// WALs and Raft stores.
pub use crate::inspect::store_state::StoreState;
pub use crate::node::other_kind::wrong_kind;
pub use crate::recover::decide::store_start::EMPTY_SNAPSHOT_BYTES;
pub use crate::recover::read::dir_kind::DirKind;
pub use crate::store::snapshot::METADATA_PREFIX;
pub use stores::{SPARE_FILE, config_for, log_of_raft_store, log_of_wal, open_raft_store, open_wal};
