//! Votes, epochs, and leaderships on the bare log. `member/` has the elections of a whole quorum.

mod activation;
mod election;
mod epoch_order;
mod leadership;
mod quorum_state;
mod races;
mod role;
mod unseen_failure;
