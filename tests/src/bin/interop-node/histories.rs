//! Writes the random histories for Kafka's image, and prints what our image makes of them.

use kraftlog_tests::image::digest::{self, SEEDS};
use kraftlog_tests::image::history::History;
use std::io::{self, Write};
use std::path::Path;

#[expect(clippy::disallowed_methods, reason = "these files need not survive a power cut")]
pub(crate) fn write(dir: &Path) -> io::Result<()> {
    for seed in SEEDS {
        let history = History::new(seed);
        std::fs::write(dir.join(format!("{seed}.log")), history.batches.concat())?;
        std::fs::write(dir.join(format!("{seed}.conflicts")), history.conflicts.concat())?;
        writeln!(io::stdout(), "{}", digest::line(seed, &history))?;
    }
    Ok(())
}
