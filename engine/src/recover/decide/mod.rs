//! The second part of recovery: decides where the log starts and ends, or refuses it. Writes nothing.
//!
//! `decision` has the steps, and `scan_result` those that the first three rows name.
//!
//! | file | its question, in the order of an open |
//! | --- | --- |
//! | `log_scan` | Does each segment continue the one before? |
//! | `damage` | Is a bad batch a torn write, or corruption? |
//! | `choose_snapshot`, `snapshot_plan` | Which snapshot does the log start from, and does a snapshot replace the log? |
//! | `store_start` | The same for a WAL and a Raft store, which can start without a snapshot. |
//! | `voters`, `membership` | Who are the voters, and is this node one of them? |
//! | `lost_end`, `crash_states` | Does another file prove that the log has lost its last records? |
//! | `vanished_log` | Is a directory without a log new, or has it lost the only copy of its records? |
//! | `node_id` | Does the directory belong to this node? |
//! | `outdated_vote` | Is `quorum-state` older than the log? |

pub(crate) mod choose_snapshot;
pub(crate) mod crash_states;
pub(crate) mod damage;
pub(crate) mod decision;
pub(crate) mod log_scan;
pub(crate) mod lost_end;
pub(crate) mod membership;
pub(crate) mod node_id;
pub(crate) mod outdated_vote;
pub(crate) mod scan_result;
pub(crate) mod snapshot_plan;
pub(crate) mod store_start;
pub(crate) mod vanished_log;
pub(crate) mod voters;
