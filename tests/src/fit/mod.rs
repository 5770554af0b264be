//! Tests the fit of a restore.

#[cfg(test)]
mod replica_tests;
