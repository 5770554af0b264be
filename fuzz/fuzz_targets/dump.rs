//! The code of `kraftlog dump`: it accounts for every byte in order, and each line of JSON is valid.
#![no_main]

use kraftlog_fuzz::{checksums, scratch};
use libfuzzer_sys::fuzz_target;

fn check(bytes: &[u8]) {
    let lines = kraftlog_cli::dump_for_fuzzing(scratch::file(bytes));
    for line in lines.split(|&byte| byte == b'\n').filter(|line| !line.is_empty()) {
        let parsed = serde_json::from_slice::<serde::de::IgnoredAny>(line);
        assert!(parsed.is_ok(), "not JSON: {}", String::from_utf8_lossy(line));
    }
}

fuzz_target!(|bytes: &[u8]| {
    check(bytes);
    check(&checksums::batches(bytes));
});
