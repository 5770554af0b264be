//! The kinds of lock that the program can have taken on a lock file itself.

/// An `fcntl` lock of this process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(
    not(target_os = "linux"),
    expect(dead_code, reason = "only Linux reports the locks of this process")
)]
pub(super) enum ProgramLock {
    /// A write lock on the whole file, as Kafka takes it.
    Exclusive,
    /// A read lock, or a lock on a part. Our lock would merge with it, and end when the program closes its file.
    Weaker,
}
