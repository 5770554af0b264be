//! The only module that reads the time. The other crates get their clock as an argument.

use rustix::time::{ClockId, clock_gettime};
use std::time::{Duration, Instant};

/// What some work took.
#[derive(Debug, Clone, Copy, Default)]
pub struct Spent {
    /// The time that passed.
    pub wall: Duration,
    /// CPU time of all threads of this process.
    pub cpu: Duration,
    /// The time within which 99 of 100 operations ended, if each one was timed.
    pub p99: Option<Duration>,
}

/// The time of the monotonic clock.
#[expect(clippy::disallowed_methods, reason = "a bench measures the time of the real machine")]
pub fn now() -> Instant {
    Instant::now()
}

/// The duration of `work`.
pub fn time(work: impl FnOnce()) -> Duration {
    let from = now();
    work();
    from.elapsed()
}

/// The duration of one of the operations of `work`, which returns their number.
pub fn each(work: impl FnOnce() -> usize) -> Spent {
    let (cpu, from) = (cpu_time(), now());
    let operations = work() as f64;
    let (wall, cpu) = (from.elapsed(), cpu_time().saturating_sub(cpu));
    Spent { wall: wall.div_f64(operations), cpu: cpu.div_f64(operations), p99: None }
}

/// What `work` took, and its result.
pub fn once<T>(work: impl FnOnce() -> T) -> (Spent, T) {
    let mut result = None;
    let spent = each(|| {
        result = Some(work());
        1
    });
    (spent, result.expect("the work has run"))
}

/// A duration as the tables print it.
pub fn shown(time: Duration) -> String {
    let us = time.as_secs_f64() * 1e6;
    match us {
        ..100.0 => format!("{us:.1} us"),
        100.0..10_000.0 => format!("{us:.0} us"),
        _ => format!("{:.1} ms", us / 1000.0),
    }
}

/// In this time, the log writes its zeros ahead (`PAUSE` in `engine/src/lane/log_lane/zeros.rs` is shorter), so that the other side does not
/// pay for it.
pub const REST_AFTER_BURST: Duration = Duration::from_millis(40);

/// Does nothing for this time.
#[expect(clippy::disallowed_methods, reason = "a bench measures the time of the real machine")]
pub fn rest(time: Duration) {
    std::thread::sleep(time);
}

fn cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    Duration::new(time.tv_sec.unsigned_abs(), u32::try_from(time.tv_nsec).unwrap_or_default())
}
