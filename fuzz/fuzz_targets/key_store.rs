//! PEM, PKCS12, JKS, and JCEKS: an accepted key belongs to its certificate, and no message has a control
//! character.
//! That code is private, so the checks are in its crate.
#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| kraftlog_replica::fuzzing::key_store(bytes));
