//! A restore with the surveys of the brokers, on files that a test writes. `operators/tests/interop/drill` has the same with a live Kafka.

mod branches;
mod closing;
mod cluster;
mod compare;
mod deleted_topic;
mod doubts;
mod effects;
mod guard;
mod join;
mod modes;
mod old_files;
mod open_transactions;
mod plan;
mod repetition;
mod rules;
mod script;
mod series;
mod sources;
mod split_acls;
mod stopped;
mod survey;
mod transactions;
mod unread_logs;
