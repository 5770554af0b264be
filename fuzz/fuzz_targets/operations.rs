//! Histories of a node on a simulated machine, with power failures, failed operations, and many clients:
//! every acknowledged append is there, no refused one is, and the node can start again.
#![no_main]

use kraftlog_tests::crash::program;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    if let Err(wrong) = program::run(bytes) {
        panic!("{wrong}");
    }
});
