//! The real driver, protocol, and engine on a simulated machine, with a model of a Kafka quorum.

mod earlier_states;
mod faulty_answers;
mod histories;
mod long_runs;
mod other_quorum;
mod quorum;
mod snapshots;
mod world;
