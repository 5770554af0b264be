//! A directory with any files: the open of its log ends, and its result is consistent.
//! `src/open.rs` has the checks.
#![no_main]

use kraftlog_fuzz::dir::Dir;
use kraftlog_fuzz::open;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| open::check(&Dir::decode(bytes)));
