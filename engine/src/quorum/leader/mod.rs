//! What a leader does: it checks and queues appends, serves fetches and reads, and changes the voters.

// First, so that rustdoc begins with the writes.
pub(super) mod writes;

mod controller_rules;
mod encoded;
mod fetches;
mod image_lock;
mod leader_image;
pub(super) mod leader_state;
pub(super) mod leadership;
mod owners;
mod pauses;
mod read_numbers;
mod reads;
mod room;
mod tenure;
mod unreadable;
mod upgrades;
mod voter_changes;
