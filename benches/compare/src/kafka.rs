//! Kafka's own classes, which run in a process of their own and measure themselves. `kafka/KafkaPeer.java` has the commands.

use crate::peer::Peer;
use kraftlog_benches::clock::{self, Spent};
use kraftlog_benches::place::in_new_dir;
use kraftlog_benches::sustained;
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Before its first turn, a command runs for this time, in which the JVM compiles the code that is used most.
const WARM_UP: Duration = Duration::from_secs(5);

/// Each method is one turn in a new directory.
pub(crate) struct Kafka {
    peer: Peer,
    version: String,
    base: PathBuf,
    warm: HashSet<&'static str>,
}

impl Kafka {
    /// Returns `None` if this release does not run here. The script has then printed the reason.
    pub(crate) fn start(version: &str, base: &Path) -> Option<Kafka> {
        let mut peer = Peer::start(version, &["log".as_ref()]);
        peer.ask("ready")?;
        Some(Kafka { peer, version: version.to_owned(), base: base.to_path_buf(), warm: HashSet::new() })
    }

    pub(crate) fn name(&self) -> String {
        format!("Kafka {}", self.version)
    }

    pub(crate) fn append(&mut self, batch: &[u8]) -> Spent {
        let hex = String::from_iter(batch.iter().map(|byte| format!("{byte:02x}")));
        let [warm_up, measured] = [sustained::WARM_UP, sustained::MEASURED].map(|time| time.as_millis());
        self.turn("append", &format!("{hex}\t{warm_up}\t{measured}"))
    }

    pub(crate) fn swap(&mut self, dirs: usize) -> Spent {
        self.turn("swap", &dirs.to_string())
    }

    pub(crate) fn bootstrap(&mut self, checkpoint: &Path) -> Spent {
        self.turn("bootstrap", &checkpoint.to_string_lossy())
    }

    pub(crate) fn load(&mut self, checkpoint: &Path) -> Spent {
        self.turn("load", &checkpoint.to_string_lossy())
    }

    fn turn(&mut self, command: &'static str, arguments: &str) -> Spent {
        if self.warm.insert(command) {
            let begun = clock::now();
            while begun.elapsed() < WARM_UP {
                self.run(command, arguments);
            }
        }
        self.run(command, arguments)
    }

    fn run(&mut self, command: &str, arguments: &str) -> Spent {
        let answer = in_new_dir(&self.base, |dir| {
            self.peer.ask(&format!("{command}\t{}\t{arguments}", dir.display()))
        });
        let answer = answer.expect("the Kafka process runs");

        let mut times = answer.split(' ').map_while(|nanos| nanos.parse().ok()).map(Duration::from_nanos);
        let (Some(wall), Some(cpu)) = (times.next(), times.next()) else {
            panic!("Kafka has answered: {answer}")
        };
        Spent { wall, cpu, p99: times.next() }
    }
}
