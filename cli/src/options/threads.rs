//! The option of all commands that load a snapshot.

use clap::Args;
use std::num::NonZeroUsize;

#[derive(Args, Clone, Copy)]
pub(crate) struct Threads {
    /// Load a snapshot into memory on at most this many threads (verify does so with --deep). Default: one for each processor.
    #[arg(long = "threads", value_name = "COUNT", value_parser = parse)]
    pub(crate) limit: Option<NonZeroUsize>,
}

impl Threads {
    pub(crate) fn count(self) -> NonZeroUsize {
        self.limit.or_else(|| std::thread::available_parallelism().ok()).unwrap_or(NonZeroUsize::MIN)
    }
}

fn parse(text: &str) -> Result<NonZeroUsize, &'static str> {
    text.parse().map_err(|_| "give a number of at least 1, or leave the option out to use all processors")
}
