//! The results of an exploration.

use super::expect::Expect;
use kraftlog_io::sim::SimDisk;
use std::collections::{BTreeMap, HashSet};
use std::fmt;
use std::io;
use std::path::Path;

/// A broken promise, with everything that is needed to repeat it.
pub struct Violation {
    /// What is wrong.
    pub what: String,
    /// The arguments of the `crash` binary that repeat the run.
    pub replay: String,
    /// What the node did.
    pub history: String,
    /// The moment of the power cut or fault, such as "before step 7: ...".
    pub at: String,
    /// The disk that was checked.
    pub disk: SimDisk,
}

impl fmt::Debug for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "violation: {}", self.what)?;
        writeln!(f, "  history: {}", self.history)?;
        writeln!(f, "  moment: {}", self.at)?;
        write!(f, "  replay: crash {}", self.replay)
    }
}

impl Violation {
    /// Writes the files of the disk to a directory of this machine.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn save(&self, to: &Path) -> io::Result<()> {
        for (path, content) in self.disk.files() {
            let path = to.join(path.strip_prefix("/").unwrap_or(&path));
            if let Some(above) = path.parent() {
                std::fs::create_dir_all(above)?;
            }
            io::Write::write_all(
                &mut std::fs::File::options().create(true).write(true).truncate(true).open(&path)?,
                &content,
            )?;
        }
        Ok(())
    }
}

/// How much was tried.
#[derive(Debug, Default)]
pub struct Tally {
    /// Disks that a crash can leave.
    pub images: u64,
    /// Moments at which the power failed.
    pub moments: u64,
    /// Runs of a node.
    pub runs: u64,
    /// How often each event happened in the histories of a quorum.
    pub events: BTreeMap<&'static str, u64>,
    /// The disks that were checked, each as a fingerprint and a hash of what was expected.
    pub(crate) seen: HashSet<(u64, u64)>,
}

impl Tally {
    /// The number of disks that were checked. Disks with the same content and the same promises count once.
    pub fn distinct(&self) -> usize {
        self.seen.len()
    }

    /// Whether a disk with these promises has not been checked with this configuration.
    pub(crate) fn is_new(&mut self, fingerprint: u64, config: usize, expect: &Expect) -> bool {
        self.seen.insert((fingerprint, expect.version ^ config as u64))
    }

    /// Adds the results of another thread.
    pub fn add(&mut self, other: Tally) {
        self.images += other.images;
        self.moments += other.moments;
        self.runs += other.runs;
        for (name, count) in other.events {
            *self.events.entry(name).or_default() += count;
        }
        self.seen.extend(other.seen);
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} runs, {} moments, {} disks, {} of them different",
            self.runs,
            self.moments,
            self.images,
            self.distinct()
        )
    }
}
