//! The responses that an observer and a revert decode: extra bytes after a response do not change the
//! result, and a host name is safe to print.
//! That code is private, so the checks are in its crate.
#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| kraftlog_replica::fuzzing::responses(bytes));
