//! Appends without rests: each client waits for its own append, and then begins the next one.
//!
//! The measured time follows the warm-up at once. So a log cannot prepare anything outside of that time, such as the zeros for later
//! appends. Use a new log for each turn and close it, or it would do that work during the turn of the other side.

use crate::clock::{self, Spent};
use crate::pairs::quantile;
use crate::runtime::Runtime;
use std::rc::Rc;
use std::time::{Duration, Instant};
use tokio::task::spawn_local;

/// The first part of a turn, which does not count.
pub const WARM_UP: Duration = Duration::from_millis(200);
/// The second part of a turn.
pub const MEASURED: Duration = Duration::from_millis(800);

/// One turn of clients that are threads. `append` gets the number of its client.
pub fn threads(clients: usize, append: impl Fn(usize) + Sync) -> Spent {
    let append = &append;
    turn(|end| {
        std::thread::scope(|scope| {
            let spawn = |client| scope.spawn(move || repeat(end, || append(client)));
            let running: Vec<_> = (0..clients).map(spawn).collect();
            running.into_iter().flat_map(|thread| thread.join().expect("the client has not failed")).collect()
        })
    })
}

/// One turn of this thread as the only client.
pub fn alone(mut append: impl FnMut()) -> Spent {
    turn(|end| repeat(end, &mut append))
}

/// One turn of clients that are tasks of tokio, all on this thread.
pub fn tasks(clients: usize, append: impl AsyncFn() + 'static) -> Spent {
    tasks_on(&Runtime::tokio(), clients, append)
}

/// One turn of clients that are tasks of `runtime`.
pub fn tasks_on(runtime: &Runtime, clients: usize, append: impl AsyncFn() + 'static) -> Spent {
    let append = Rc::new(append);

    turn(|end| {
        runtime.block_on(async {
            let spawn = |_| spawn_local(repeat_as_task(end, Rc::clone(&append)));
            let running: Vec<_> = (0..clients).map(spawn).collect();

            let mut seconds = Vec::new();
            for task in running {
                seconds.extend(task.await.expect("the client has not failed"));
            }
            seconds
        })
    })
}

/// `run_until` returns the seconds of each append.
fn turn(mut run_until: impl FnMut(Instant) -> Vec<f64>) -> Spent {
    run_until(clock::now() + WARM_UP);

    let mut seconds = Vec::new();
    let spent = clock::each(|| {
        seconds = run_until(clock::now() + MEASURED);
        seconds.len()
    });
    Spent { p99: Some(Duration::from_secs_f64(quantile(seconds, 99))), ..spent }
}

fn repeat(end: Instant, mut append: impl FnMut()) -> Vec<f64> {
    let mut laps = Laps::start();
    loop {
        append();
        if laps.lap() >= end {
            return laps.seconds;
        }
    }
}

async fn repeat_as_task(end: Instant, append: Rc<impl AsyncFn()>) -> Vec<f64> {
    let mut laps = Laps::start();
    loop {
        append().await;
        if laps.lap() >= end {
            return laps.seconds;
        }
    }
}

/// The durations of the appends of one client.
struct Laps {
    begun: Instant,
    seconds: Vec<f64>,
}

impl Laps {
    fn start() -> Laps {
        Laps { begun: clock::now(), seconds: Vec::new() }
    }

    /// Ends one append and begins the next one. Returns the time.
    fn lap(&mut self) -> Instant {
        let now = clock::now();
        self.seconds.push((now - self.begun).as_secs_f64());
        self.begun = now;
        now
    }
}
