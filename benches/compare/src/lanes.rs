//! The rows that compare the places of the log lane, on idle and on busy processors.

use crate::shape::Shape;
use crate::table::{Table, Unit};
use crate::tasks::{RIVAL, Side, our_turn, task_sides, their_turn};
use kraftlog_benches::input::{self, SMALL_BATCH_BYTES};
use kraftlog_benches::place::{in_new_dir, must};
use kraftlog_benches::subject::{Subject, refusal};
use kraftlog_benches::{pairs, sustained};
use kraftlog_io::BackendChoice;
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// With this argument, the program only keeps one processor busy.
pub(crate) const BUSY_LOOP: &str = "--busy-loop";

const IDLE_SHAPES: [&str; 7] =
    ["1x1x64", "1x1x4096", "8x1x64", "8x1x4096", "64x1x64", "64x1x4096", "2048x1x64"];
const BUSY_SHAPES: [&str; 3] = ["1x1x64", "8x1x64", "64x1x64"];
const AUTO: Side = Side::Thread(BackendChoice::Auto);
/// With two, three, or four sides, each one starts equally often.
const ROUNDS: usize = 12;

pub(crate) fn compare(table: &mut Table<'_>, base: &Path) {
    let rounds = table.rounds(ROUNDS);
    let parse = |text| Shape::parse(text).expect("a valid shape");
    let ours = |shape, side| in_new_dir(base, |dir| our_turn(dir, shape, side));

    let mut ways = task_sides();
    for shape in IDLE_SHAPES.map(parse) {
        let sides = ways.iter().map(|(name, side)| (format!("idle {shape}, {name}"), *side));
        table.add_sides(sides.collect(), "auto", Unit::Rate(1), |sides| {
            pairs::rotate(rounds, sides, |side| ours(shape, *side), || ours(shape, AUTO))
        });
    }

    ways.push(("auto", AUTO));
    for shape in BUSY_SHAPES.map(parse) {
        let sides = ways.iter().map(|(name, side)| (format!("busy {shape}, {name}"), *side));
        table.add_sides(sides.collect(), RIVAL, Unit::Rate(1), |sides| {
            let _loops = BusyLoop::on_each_processor();
            pairs::rotate(
                rounds,
                sides,
                |side| ours(shape, *side),
                || in_new_dir(base, |dir| their_turn(dir, shape)),
            )
        });
    }

    one_blocking_client(table, base, rounds);
}

fn one_blocking_client(table: &mut Table<'_>, base: &Path, rounds: usize) {
    if let Some(reason) =
        refusal(base, BackendChoice::Uring).or_else(|| refusal(base, BackendChoice::Portable))
    {
        return println!("uring beside portable: skipped, {reason}");
    }

    let batch = input::batch_of(SMALL_BATCH_BYTES);
    let turn = |choice| {
        in_new_dir(base, |dir| {
            let subject = Subject::create(dir, "log", choice);
            let spent = sustained::alone(|| subject.append_durably(batch.clone()));
            subject.close();
            spent
        })
    };
    table.add("append 100 B, 1 client, uring", "portable", Unit::Rate(1), || {
        pairs::without_rests(rounds, || turn(BackendChoice::Uring), || turn(BackendChoice::Portable))
    });
}

/// A process, so that its CPU time does not count for the appends.
struct BusyLoop(Child);

impl BusyLoop {
    fn on_each_processor() -> Vec<BusyLoop> {
        let program = std::env::current_exe().expect("the path of this program");
        let start =
            |_| BusyLoop(must(Command::new(&program).arg(BUSY_LOOP).stdin(Stdio::piped()).spawn(), &program));
        (0..std::thread::available_parallelism().map_or(1, usize::from)).map(start).collect()
    }
}

impl Drop for BusyLoop {
    fn drop(&mut self) {
        // This first closes the input of the process.
        let _ = self.0.wait();
    }
}

/// Computes until the standard input ends, so that it cannot outlive the measurement.
pub(crate) fn busy_loop() {
    std::thread::spawn(|| (0..u64::MAX).map(std::hint::black_box).max());
    let _ = std::io::stdin().read_line(&mut String::new());
}
