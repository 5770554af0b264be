//! The option of all commands that load a snapshot.

use clap::Args;
use std::num::NonZeroUsize;

#[derive(Args, Clone, Copy)]
pub(crate) struct Threads {
    /// Load a snapshot on at most this many threads. Each needs up to 9 MiB. Default: one for each processor.
    #[arg(long, value_name = "COUNT")]
    threads: Option<NonZeroUsize>,
}

impl Threads {
    pub(crate) fn count(self) -> NonZeroUsize {
        self.threads.or_else(|| std::thread::available_parallelism().ok()).unwrap_or(NonZeroUsize::MIN)
    }
}
