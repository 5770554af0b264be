//! A task and its helper in every order. A lost lane or wake-up shows as loom's `deadlock`. `.ci/background` has the command.

use super::handoff::CHECKS_UNTIL_TAKEOVER;
use super::lane::{Task, places};
use super::mailbox::Mailbox;
use crate::runs_on::{self, RunsOn, move_to_helper, move_to_task};
use futures_util::FutureExt;
use loom::future::block_on;
use loom::thread;
use std::sync::{Arc, mpsc};
use std::task::Context;

/// Runs a lane that moves to its task twice. Returns its place after each move. The helper checks the task whenever it waits, up to `checks` times.
fn moves(mut checks: u32, executor: impl FnOnce(Task)) -> Vec<Option<RunsOn>> {
    let (helper, task) = places(None);
    let (note, noted) = mpsc::channel();
    let lane = async move {
        move_to_task().await;
        note.send(runs_on::current()).unwrap();
        move_to_helper().await;
        note.send(runs_on::current()).unwrap();
        move_to_task().await;
        note.send(runs_on::current()).unwrap();
    };

    let is_check_due = move |_: &mut Context<'_>| checks.checked_sub(1).map(|left| checks = left).is_some();
    let helper = thread::spawn(move || block_on(helper.run(Box::pin(lane), is_check_due)));
    executor(task);
    helper.join().unwrap();
    noted.try_iter().collect()
}

fn model(run: impl Fn() + Sync + Send + 'static) {
    let mut builder = loom::model::Builder::new();
    builder.preemption_bound.get_or_insert(3);
    builder.check(run);
}

#[test]
fn a_lane_runs_where_it_asks_to_and_its_task_ends_with_it() {
    model(|| {
        assert_eq!(
            moves(0, |task| block_on(task.run())),
            [RunsOn::Task, RunsOn::Helper, RunsOn::Task].map(Some)
        )
    });
}

#[test]
fn a_lane_reaches_its_end_whenever_its_task_is_dropped() {
    for polls in 0..4 {
        model(move || {
            let moves = moves(0, |task| {
                let mut task = Box::pin(task.run().fuse());
                for _ in 0..polls {
                    task.as_mut().now_or_never();
                }
            });
            assert!(matches!(moves[..], [Some(_), Some(RunsOn::Helper), Some(_)]), "{moves:?}");
        });
    }
}

#[test]
fn a_lane_reaches_its_end_whenever_the_helper_takes_it_from_its_task() {
    model(|| {
        let moves = moves(CHECKS_UNTIL_TAKEOVER, |task| block_on(task.run()));
        assert!(matches!(moves[..], [Some(_), Some(RunsOn::Helper), Some(_)]), "{moves:?}");
    });
}

#[test]
fn a_value_that_meets_the_close_is_with_its_sender_or_with_the_closer() {
    model(|| {
        let mailbox = Mailbox::new();
        let other = Arc::clone(&mailbox);
        let sender = thread::spawn(move || other.send(7));

        let mut found = mailbox.close();
        found.extend(sender.join().unwrap().err());
        assert_eq!(found, [7]);
    });
}
