//! A log directory with any files: its survey ends, writes nothing, passes its own check, and is fitted.
#![no_main]

use kraftlog_fuzz::{broker, fit};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| broker::surveys(bytes).chunks(1).for_each(fit::check));
