//! Independent pieces of work at the end of a load, which several threads can share.

use std::num::NonZeroUsize;
use std::sync::Mutex;

/// Fewer entries are sorted in less time than a thread needs to start.
const ENTRIES_FOR_A_THREAD_MIN: usize = 2048;

/// Each job with the number of its entries.
#[derive(Default)]
pub(crate) struct Jobs<'a>(Vec<(usize, Box<dyn FnOnce() + Send + 'a>)>);

impl<'a> Jobs<'a> {
    /// A job without entries is left out.
    pub(crate) fn add(&mut self, entries: usize, job: impl FnOnce() + Send + 'a) {
        if entries > 0 {
            self.0.push((entries, Box::new(job)));
        }
    }

    /// Runs all jobs, the largest first. Uses up to this many threads including this one, and fewer if the system has no more.
    pub(crate) fn run(mut self, threads: NonZeroUsize) {
        self.0.sort_by_key(|(entries, _)| *entries);
        let large = self.0.iter().filter(|(entries, _)| *entries >= ENTRIES_FOR_A_THREAD_MIN).count();

        let waiting = Mutex::new(self.0);
        let take = || waiting.lock().expect("no job runs under the lock").pop();
        let work = || std::iter::from_fn(take).for_each(|(_, job)| job());

        std::thread::scope(|scope| {
            for _ in 1..large.min(threads.get()) {
                drop(std::thread::Builder::new().name("kraftlog-sort".to_owned()).spawn_scoped(scope, work));
            }
            work();
        });
    }
}
