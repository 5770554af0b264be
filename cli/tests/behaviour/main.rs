//! The behaviour of the `kraftlog` binary, one module for each topic.
//!
//! All tests are one program, because every test program links the complete engine.

#![allow(clippy::unwrap_used, reason = "a test stops at the first error")]
#![allow(clippy::disallowed_methods, reason = "tests prepare files without the engine")]

#[cfg(feature = "observe")]
mod stores;
mod support;
mod system_calls;

mod agreement;
#[cfg(feature = "observe")]
mod backup;
mod bench;
mod check_start;
mod check_start_settings;
mod check_start_table;
mod config_providers;
mod damage_table;
mod demo;
mod diff;
mod dump_damage;
mod dump_of_kafka;
mod dump_options;
mod dump_running;
#[cfg(feature = "observe")]
mod earlier_rescues;
mod earlier_versions;
mod fit;
mod format;
mod format_order;
mod history_points;
mod history_unknown;
mod identity_warnings;
mod info;
mod kafka_storage_texts;
mod log_and_partitions;
mod machine_limits;
mod manual;
#[cfg(feature = "observe")]
mod manual_commands;
mod members;
mod migrated;
mod new_voter_advice;
mod not_understood;
#[cfg(feature = "observe")]
mod observe;
mod older_copy_advice;
mod one_verdict;
mod open_after_loss;
mod other_nodes;
mod other_records;
#[cfg(all(feature = "observe", target_os = "linux"))]
mod released_output;
mod renamed_files;
mod repair;
mod repair_copies;
mod repair_identity;
mod repair_keep_in;
mod repair_plan;
mod repair_ways;
mod restore;
mod restore_plans;
mod restore_refusals;
mod restore_rows;
mod restore_steps;
mod saved_reports;
#[cfg(feature = "observe")]
mod secrets;
mod shell;
mod shell_terminal;
mod shell_typing;
mod typed_files;
mod undo;
mod upgraded;
mod vanished_log;
mod verify;
mod verify_field_cases;
mod without_uring;
