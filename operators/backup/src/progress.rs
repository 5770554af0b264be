//! How long work reports its progress.

/// Gets the progress of long work.
pub type OnProgress<'a> = &'a (dyn Fn(kraftlog_tools::offline::Progress) + Sync);
