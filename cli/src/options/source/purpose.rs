//! What a command does with the logs that it reads.

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Of several lines, it takes the latest one that has the point, with a warning. `-` is an archive on standard input.
    Show,
    /// It changes something by what it reads, and prints a command that reads it again. It refuses a store with several lines.
    Change,
}
