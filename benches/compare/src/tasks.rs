//! The async rows: tasks of tokio on one thread, beside the crate writeahead. Both logs have their default options and get the same records.
//!
//! `write_batch` of writeahead returns after a sync, which at most 64 appends share. Like our log, it writes zeros ahead of its data.

use crate::shape::Shape;
use crate::table::{Table, Unit};
use kraftlog_benches::clock::Spent;
use kraftlog_benches::place::{in_new_dir, must};
use kraftlog_benches::runtime::{NewRuntime, Runtime, TASK_WAYS};
use kraftlog_benches::subject::{Subject, available_backends};
use kraftlog_benches::{pairs, sustained};
use kraftlog_io::BackendChoice;
use std::path::Path;
use writeahead::{SimpleFile, WriteAhead, WriteAheadOptions};

pub(crate) const RIVAL: &str = "writeahead";
/// Each of the five sides starts two rounds.
const ROUNDS: usize = 10;

/// One way to use our log.
#[derive(Clone, Copy)]
pub(crate) enum Side {
    /// The log lane has a thread.
    Thread(BackendChoice),
    /// The log lane is a task beside the clients.
    Task(NewRuntime),
}

pub(crate) fn compare(table: &mut Table<'_>, base: &Path, shapes: &[Shape]) {
    let mut backends = available_backends(base);
    if backends.len() > 1 {
        // For appends, `auto` makes the calls of the portable back end.
        backends.retain(|(_, choice)| *choice != BackendChoice::Portable);
    }
    let (rounds, task_sides) = (table.rounds(ROUNDS), task_sides());

    for &shape in shapes {
        let mut sides = Vec::new();
        for &(backend, choice) in &backends {
            sides.push((format!("async {shape}, {backend}"), Side::Thread(choice)));
        }
        sides.extend(task_sides.iter().map(|(name, side)| (format!("async {shape}, {name}"), *side)));

        table.add_sides(sides, RIVAL, Unit::Rate(shape.records), |sides| {
            let ours = |side: &Side| in_new_dir(base, |dir| our_turn(dir, shape, *side));
            pairs::rotate(rounds, sides, ours, || in_new_dir(base, |dir| their_turn(dir, shape)))
        });
    }
}

/// The ways in which the lane can be a task on this machine. It prints what it leaves out.
pub(crate) fn task_sides() -> Vec<(&'static str, Side)> {
    let mut sides = Vec::new();
    for (name, new_runtime) in TASK_WAYS {
        match new_runtime() {
            Some(_) => sides.push((name, Side::Task(new_runtime))),
            None => println!("{name}: skipped, it is not available"),
        }
    }
    sides
}

pub(crate) fn our_turn(dir: &Path, shape: Shape, side: Side) -> Spent {
    let measure = |runtime: &Runtime, subject: &Subject| {
        let (log, epoch, records, dir) =
            (subject.log().clone(), subject.epoch(), shape.payload(), dir.to_path_buf());

        sustained::tasks_on(runtime, shape.tasks, async move || {
            let ticket = must(log.append_records(epoch, &records), &dir);
            must(ticket.durable().await, &dir);
        })
    };

    match side {
        Side::Thread(choice) => {
            let subject = Subject::create(dir, "log", choice);
            let spent = measure(&Runtime::tokio(), &subject);
            subject.close();
            spent
        }
        Side::Task(new_runtime) => {
            let runtime = new_runtime().expect("the runtime was available before");
            Subject::with_task(&runtime, dir, |subject| measure(&runtime, subject))
        }
    }
}

/// Dropping the log waits for its thread.
pub(crate) fn their_turn(dir: &Path, shape: Shape) -> Spent {
    let records = shape.payload();
    let options = WriteAheadOptions { log_dir: dir.to_path_buf(), ..WriteAheadOptions::default() };
    let mut log = WriteAhead::<SimpleFile>::with_options(options);
    must(log.start(), dir);

    let (writer, dir) = (must(log.writer(), dir), dir.to_path_buf());
    sustained::tasks(shape.tasks, async move || {
        must(writer.write_batch(records.clone()).await, &dir);
    })
}
