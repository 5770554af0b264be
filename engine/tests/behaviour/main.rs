//! The behaviour of the engine through its public API, one module for each topic.
//!
//! All of it is one program, because each further test program costs a link of the whole engine.

#![allow(clippy::unwrap_used, reason = "a test stops at the first surprise")]
#![allow(clippy::disallowed_methods, reason = "tests prepare files without the engine")]

use kraftlog_tests::support;

#[macro_use]
mod back_ends;

mod activation;
mod after_close;
mod after_kafka;
mod after_kafka_snapshots;
mod append_and_wait;
mod bootstrap_files;
mod careless_caller;
mod careless_neighbour;
mod close;
mod cluster_id_record;
mod crash_findings;
mod damage_found;
mod dir_replaced;
mod earlier_api;
mod election;
mod embedding;
mod fence;
mod fetch_answer;
mod fetch_position;
mod field_faults;
mod follower_example;
mod follower_faults;
mod format_interrupted;
mod format_kafka_bytes;
mod format_size;
mod in_flight;
mod inspect;
mod kafka_log_tests;
mod lane_panics;
mod leadership;
mod leadership_races;
mod linked_files;
mod loader;
mod loader_faults;
mod loader_memory;
mod loader_status;
mod loader_threads;
mod loader_transactions;
mod lock_lost;
mod lock_of_program;
mod lock_undeclared;
mod log_again;
mod log_append;
mod log_epoch_order;
mod log_failures;
mod log_follower;
mod log_full_disk;
mod log_groups;
mod log_limits;
mod log_lost_sector;
mod log_of_kafka;
mod log_properties;
mod log_quorum_state;
mod log_read;
mod log_readable;
mod log_recovery;
mod log_retention;
mod log_sparse_file;
mod log_state_file;
mod log_truncate;
mod log_wrong_epoch;
mod log_zeros;
mod lost_end;
mod lost_end_after_crash;
mod lost_segment;
mod member;
mod model;
mod new_cluster;
mod node_cluster_id;
mod node_role;
mod node_rules;
mod node_start;
mod observability;
mod offset_limits;
mod open_again;
mod other_process;
mod power_cut_in_sync;
mod prepared_space;
mod quorum;
#[cfg(target_os = "linux")]
#[rustfmt::skip]
mod released_paths;
mod removed_files;
mod replay;
mod reported_faults;
mod shortages;
mod snapshot_beside_log;
mod snapshot_content;
mod snapshot_damaged;
mod snapshot_encoder;
mod snapshot_log;
mod snapshot_lost;
mod snapshot_of_kafka;
mod snapshot_order;
mod snapshot_receive;
mod snapshot_received_content;
mod snapshot_streams;
mod task_ends;
mod task_never_waits;
mod unseen_failure;
