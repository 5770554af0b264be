//! The module `quorum`, one rule in each test. Its random histories are in `tests/src/crash/quorum`.

mod addresses;
mod all_voters;
mod appends;
mod cluster_id;
mod configuration;
mod elections;
mod events;
mod following;
mod leading;
mod lost_disks;
mod lost_log;
mod new_voters;
pub(crate) mod nodes;
mod old_clusters;
mod older_copy;
mod own_registration;
mod refused_records;
mod restarts;
mod running;
mod settings;
mod slow_disks;
mod subscriptions;
mod vanished_log;
mod voter_changes;
