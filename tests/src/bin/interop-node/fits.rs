//! Writes the results of fits on random histories, for Kafka's image.

use kraftlog_tests::fit::case::Case;
use std::io;
use std::ops::Range;
use std::path::Path;

const SEEDS: Range<u64> = 0..200;

#[expect(clippy::disallowed_methods, reason = "these files need not survive a power cut")]
pub(crate) fn write(dir: &Path) -> io::Result<()> {
    for seed in SEEDS {
        let case = Case::new(seed);
        std::fs::write(dir.join(format!("{seed}.log")), case.log())?;
        std::fs::write(dir.join(format!("{seed}.image")), case.snapshot())?;
    }
    Ok(())
}
