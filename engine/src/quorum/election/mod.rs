//! Who may lead: a campaign and its rounds, the answers of a voter, and the reasons to stay out.
//! The targets of its events leave out this folder, because the filters of released programs name them.

mod candidacy;
mod lost_log;
mod new_voter;
mod older_copy;
mod round;
mod voting;
