//! The syntax of JAAS.
//! That code is private, so the checks are in its crate.
#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| kraftlog_replica::fuzzing::jaas(text));
