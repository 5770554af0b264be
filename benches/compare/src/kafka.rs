//! Kafka's own classes, which run in a process of their own and get each burst as a line on their standard input.

use crate::logs::OURS;
use crate::peer::Peer;
use crate::rows::{BURST, alternate, burst, new_dir};
use crate::table::{Table, Unit};
use kraftlog_benches::clock::{self, Spent};
use kraftlog_benches::input::{self, Records};
use kraftlog_benches::place::must;
use kraftlog_benches::subject::{self, Subject};
use kraftlog_io::BackendChoice;
use std::ffi::OsStr;
use std::path::Path;
use std::time::Duration;

/// Time in which the JVM compiles the code that is used most. It does not count.
const WARM_UP: Duration = Duration::from_secs(4);

struct Kafka(Peer);

/// Adds the rows for a Kafka release. Returns false if it does not run here; the script has then printed the reason.
pub(crate) fn compare(table: &mut Table, base: &Path, version: &str) -> bool {
    let name = format!("Kafka {version}");
    for (bytes, size) in [(512, "512 B"), (4096, "4 KiB")] {
        let (our_dir, their_dir) = (new_dir(base), new_dir(base));
        let batch = input::batch_of(bytes);
        let (file, log_dir) = (their_dir.path().join("batch"), their_dir.path().join("__cluster_metadata-0"));
        write(&file, &batch);
        must(std::fs::create_dir(&log_dir), &log_dir);
        let arguments = ["append".as_ref(), log_dir.as_os_str(), file.as_os_str()];
        let Some(mut theirs) = Kafka::start(version, &arguments) else { return false };
        let ours = OURS(our_dir.path());
        let rounds = table.rounds(12);
        table.add(&format!("append {size}, 1 client"), &name, Unit::Append, || {
            alternate(rounds, || burst(&*ours, &batch, 1), || theirs.burst(BURST))
        });
        ours.close();
    }
    let dir = new_dir(base);
    let log = Subject::create(dir.path(), "log", BackendChoice::Auto);
    log.append_durably(input::batch_of(512));
    let checkpoint = log.write_checkpoint(&Records::topics(input::checkpoint_bytes()));
    let arguments = ["load".as_ref(), checkpoint.path.as_os_str()];
    let Some(mut theirs) = Kafka::start(version, &arguments) else { return false };
    let rounds = table.rounds(8);
    table.add("load a snapshot", &name, Unit::Records, || {
        let ours = || clock::each(|| subject::load(&checkpoint.path) as usize);
        alternate(rounds, ours, || theirs.burst(Duration::ZERO))
    });
    log.close();
    true
}

impl Kafka {
    /// Starts the process and waits until it is warm. `None` if it ends before.
    fn start(version: &str, arguments: &[&OsStr]) -> Option<Kafka> {
        let mut kafka = Kafka(Peer::start(version, arguments));
        kafka.work(WARM_UP).map(|_| kafka)
    }

    fn burst(&mut self, duration: Duration) -> Spent {
        clock::each(|| match self.work(duration) {
            Some(done) => done,
            None => panic!("the Kafka process has ended"),
        })
    }

    /// Returns the number of operations, or `None` if the process has ended.
    fn work(&mut self, duration: Duration) -> Option<usize> {
        self.0.ask(&duration.as_millis().to_string())?.parse().ok()
    }
}

#[expect(clippy::disallowed_methods, reason = "this file need not survive a power cut")]
fn write(path: &Path, bytes: &[u8]) {
    must(std::fs::write(path, bytes), path);
}
