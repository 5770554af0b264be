//! Logs that Kafka has written or used, and Kafka's own tests of a log.

mod after_kafka;
mod after_kafka_snapshots;
mod log_tests;
mod real_logs;
