//! How fast the bulk lane writes a snapshot beside the log.
//!
//! An append that is synced while a piece of a snapshot goes to the disk waits longer, by up to the duration of that write. So
//! while the log is used, a piece is as small as is needed to be written about as fast as an append, and after each piece the
//! disk belongs to the log for as long as the piece took. While nobody appends, pieces have their full size and follow each
//! other.

use crate::sync::{AtomicU64, Ordering};
use std::time::Duration;

/// Most bytes of a snapshot that are written and not on the disk.
pub(crate) const PIECE_BYTES_MAX: usize = 256 * 1024;
/// Smaller pieces do not reach the disk much faster.
const PIECE_BYTES_MIN: usize = 64 * 1024;
/// The log is used if it has committed something within this time.
const USED_WITHIN: Duration = Duration::from_secs(1);
/// Longest pause after a piece, in case one piece took very long.
const PAUSE_MAX: Duration = Duration::from_millis(200);

/// The fastest commit since the bulk lane has asked. The others may have waited for the snapshot.
#[derive(Debug)]
pub(crate) struct FastestCommit {
    nanos: AtomicU64,
}

impl FastestCommit {
    pub(crate) fn new() -> FastestCommit {
        FastestCommit { nanos: AtomicU64::new(u64::MAX) }
    }

    /// For the log lane: a group was written and synced in this time.
    pub(crate) fn add(&self, nanos: u64) {
        self.nanos.fetch_min(nanos, Ordering::Relaxed);
    }

    /// `None` if nothing was committed.
    pub(crate) fn take(&self) -> Option<Duration> {
        let nanos = self.nanos.swap(u64::MAX, Ordering::Relaxed);
        (nanos < u64::MAX).then(|| Duration::from_nanos(nanos))
    }
}

/// The size of the next piece, and what it depends on.
#[derive(Debug)]
pub(crate) struct Pace {
    piece_bytes: usize,
    /// How long a commit takes without a snapshot beside it, and when the last one was seen.
    commit: Option<(Duration, Duration)>,
}

impl Pace {
    pub(crate) fn new() -> Pace {
        Pace { piece_bytes: PIECE_BYTES_MAX, commit: None }
    }

    /// The number of bytes that go to the disk at once.
    pub(crate) fn piece_bytes(&self) -> usize {
        self.piece_bytes
    }

    /// A piece went to the disk in the time `took`, and `fastest` is the fastest commit since the last call. Returns how long the
    /// next piece has to wait.
    pub(crate) fn wrote_out(&mut self, took: Duration, fastest: Option<Duration>, now: Duration) -> Duration {
        if let Some(fastest) = fastest {
            // The estimate grows slowly, because even the fastest commit may have waited for the piece.
            let estimate = self.commit.map_or(fastest, |(before, _)| fastest.min(before + before / 8));
            self.commit = Some((estimate, now));
        }
        match self.commit {
            Some((commit, at)) if now.saturating_sub(at) < USED_WITHIN => {
                if took > commit * 2 {
                    self.piece_bytes = (self.piece_bytes / 2).max(PIECE_BYTES_MIN);
                } else if took < commit + commit / 2 {
                    self.piece_bytes = (self.piece_bytes * 2).min(PIECE_BYTES_MAX);
                }
                took.min(PAUSE_MAX)
            }
            _ => {
                *self = Pace::new();
                Duration::ZERO
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A disk that needs as long for a piece as for a commit, and 2 us more for each KiB.
    struct Disk {
        commit: Duration,
        pace: Pace,
        now: Duration,
        pause: Duration,
    }

    impl Disk {
        fn new(commit_us: u64) -> Disk {
            let commit = Duration::from_micros(commit_us);
            Disk { commit, pace: Pace::new(), now: Duration::ZERO, pause: Duration::ZERO }
        }

        /// Writes pieces, and returns the duration of the last one and the pause after it.
        fn write(&mut self, pieces: u32, is_log_used: bool) -> (Duration, Duration) {
            let mut took = Duration::ZERO;
            for _ in 0..pieces {
                took = self.commit + Duration::from_micros(2 * self.pace.piece_bytes() as u64 / 1024);
                self.now += self.pause + took;
                // A commit that does not fit into the pause waits for the piece.
                let fastest = if self.pause >= self.commit { self.commit } else { self.commit + took };
                self.pause = self.pace.wrote_out(took, is_log_used.then_some(fastest), self.now);
            }
            (took, self.pause)
        }
    }

    #[test]
    fn while_nobody_appends_pieces_have_their_full_size_and_no_pause() {
        let mut disk = Disk::new(100);
        assert_eq!(disk.write(100, false), (Duration::from_micros(100 + 512), Duration::ZERO));
        assert_eq!(disk.pace.piece_bytes(), PIECE_BYTES_MAX);
    }

    #[test]
    fn beside_appends_a_piece_takes_at_most_about_two_commits_and_half_of_the_time() {
        for commit_us in [200, 500, 2000, 20_000] {
            let mut disk = Disk::new(commit_us);
            disk.write(20, true);
            for _ in 0..20 {
                let (took, pause) = disk.write(1, true);
                assert!(took <= disk.commit * 5 / 2, "{took:?} beside commits of {commit_us} us");
                assert_eq!(pause, took);
            }
        }
        // This disk is limited by its syncs, so small pieces would only be slow.
        let mut disk = Disk::new(20_000);
        disk.write(20, true);
        assert_eq!(disk.pace.piece_bytes(), PIECE_BYTES_MAX);
    }

    #[test]
    fn the_pace_follows_the_disk_and_the_use_of_the_log() {
        let mut disk = Disk::new(100);
        disk.write(20, true);
        let fast = disk.pace.piece_bytes();
        disk.commit *= 50;
        disk.write(60, true);
        assert!(disk.pace.piece_bytes() > fast, "the disk has become slower");
        disk.commit /= 50;
        disk.write(20, true);
        assert_eq!(disk.pace.piece_bytes(), fast);
        disk.write(5000, false);
        assert_eq!((disk.pace.piece_bytes(), disk.pause), (PIECE_BYTES_MAX, Duration::ZERO));
    }

    #[test]
    fn the_fastest_commit_is_taken_once() {
        let commits = FastestCommit::new();
        commits.add(500);
        commits.add(300);
        commits.add(400);
        assert_eq!(commits.take(), Some(Duration::from_nanos(300)));
        assert_eq!(commits.take(), None);
    }
}
