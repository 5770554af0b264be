//! Compares the metadata image with Kafka's: for random histories, and for the directories of real Kafkas.

#[cfg(test)]
mod access_tests;
#[cfg(test)]
mod broker_tests;
pub(crate) mod dice;
#[cfg(test)]
mod difference_tests;
pub mod digest;
#[cfg(test)]
mod fixtures_tests;
pub mod history;
#[cfg(test)]
mod history_tests;
#[cfg(test)]
mod journal_tests;
