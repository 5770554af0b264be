//! Java properties: any bytes are parsed without a panic, and the number of entries is bounded by their length.
#![no_main]

use kraftlog_codecs::properties::Properties;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let Ok(properties) = Properties::parse(bytes) else { return };
    assert!(properties.len() <= bytes.len() / 2 + 1);
});
