//! The syntax of JAAS: a parsed text is written with quotes and comments, and parses to the same result.
//! That code is private, so the checks are in its crate.
#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| kraftlog_replica::fuzzing::jaas(text));
