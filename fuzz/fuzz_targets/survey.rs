//! The report of a broker: what `Survey::from_report` accepts is written and read again, and is fitted.
//! If the fit refuses, it gives a reason, and each choice that it offers ends that doubt. The records of a
//! fit can be replayed.
#![no_main]

use kraftlog::offline::Survey;
use kraftlog_fuzz::fit;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    // One report on each line.
    let reports = bytes.split(|byte| *byte == b'\n').filter_map(|json| Survey::from_report(json).ok()?);
    fit::check(&Vec::from_iter(reports));
});
