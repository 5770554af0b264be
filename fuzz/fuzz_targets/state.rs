//! kraftlog.state: a parsed file is written and parsed again with the same result.
#![no_main]

use kraftlog_fuzz::checksums;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    kraftlog_core::fuzzing::state(bytes);
    kraftlog_core::fuzzing::state(&checksums::state(bytes));
});
