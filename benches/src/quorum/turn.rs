//! One measurement of clients that are tasks, with the work that is left after their last commit.

use super::Row;
use crate::clock::{self, Spent, shown};
use crate::pairs::quantile;
use crate::runtime::Runtime;
use std::fmt;
use std::rc::Rc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// When the clients stop.
#[derive(Debug, Clone, Copy)]
pub enum Length {
    /// After this time.
    Time(Duration),
    /// Each one after this many appends.
    Appends(u64),
}

/// The result of a measurement.
#[derive(Debug, Clone, Copy)]
pub struct Turn {
    /// The time and the CPU time of the whole turn, and the p99 from an append to its commit.
    pub spent: Spent,
    /// The median time from an append to its commit.
    pub median: Duration,
    /// The appends of all clients.
    pub appends: usize,
    /// The records in them.
    pub records: usize,
    /// The snapshots that all nodes together have written.
    pub snapshots: usize,
}

impl Turn {
    /// Repeats `append` in each task of the row, and then waits for `finish`, which counts too.
    pub fn measure(
        runtime: &Runtime,
        row: Row,
        length: Length,
        append: impl AsyncFn() + 'static,
        finish: impl Future,
    ) -> Turn {
        let work = async {
            let (append, start) = (Rc::new(append), clock::now());
            let mut clients = JoinSet::new();
            for _ in 0..row.tasks {
                clients.spawn_local(repeat(Rc::clone(&append), start, length));
            }

            let seconds = clients.join_all().await;
            finish.await;
            seconds
        };
        let (spent, seconds) = clock::once(|| runtime.block_on(work));

        let appends = seconds.iter().map(Vec::len).sum();
        let [median, p99] =
            [50, 99].map(|percent| Duration::from_secs_f64(quantile(seconds.concat(), percent)));
        let spent = Spent { p99: Some(p99), ..spent };
        Turn { spent, median, appends, records: appends * row.records, snapshots: 0 }
    }

    /// The share of one append.
    pub fn each(&self) -> Spent {
        let [wall, cpu] = [self.spent.wall, self.spent.cpu].map(|time| time.div_f64(self.appends as f64));
        Spent { wall, cpu, ..self.spent }
    }
}

impl fmt::Display for Turn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rate = self.records as f64 / self.spent.wall.as_secs_f64();
        let cpu_us = self.spent.cpu.as_secs_f64() * 1e6 / self.records as f64;
        let [median, p99] = [self.median, self.spent.p99.unwrap_or_default()].map(shown);

        write!(f, "{rate:>8.0} records/s, {cpu_us:>7.2} us of CPU each, ")?;
        write!(f, "median {median:>8}, p99 {p99:>8}, {} snapshots", self.snapshots)
    }
}

/// Returns the seconds of each append. The first counts from `start`, which shows a task that begins late.
async fn repeat(append: Rc<impl AsyncFn()>, start: Instant, length: Length) -> Vec<f64> {
    let (mut seconds, mut begun) = (Vec::new(), start);
    loop {
        append().await;
        let now = clock::now();
        seconds.push((now - begun).as_secs_f64());
        begun = now;

        let is_done = match length {
            Length::Time(time) => now - start >= time,
            Length::Appends(appends) => seconds.len() as u64 >= appends,
        };
        if is_done {
            return seconds;
        }
    }
}
