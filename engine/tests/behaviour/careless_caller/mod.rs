//! A careless caller: several tasks make any public calls in any order, on one node with a simulated disk. `in_task.rs` has a real one.
//!
//! They use old epochs, old answers, and old states. They drop futures and tickets, and go on after a close. The disk fills or
//! fails, the power is cut, and the next open may find an outdated `quorum-state`, or none. Each call is refused without a change,
//! or these hold:
//!
//! - No acknowledged vote is lost. An acknowledged record is removed only by order of a leader that is not outdated.
//! - No record of a leader follows a failed append before a caller has received that failure.
//! - No record that the engine writes stops the loader.
//! - Each call ends, and after a close the calls of the log return `Closed`.
//!
//! The caller is careless, but it does not lie. Each leader, answer, and high watermark was true at some time in `quorum.rs`. It
//! also keeps the rules that the documentation leaves to it; a comment at the call names each. The `_blocking` twins are not called,
//! because a task of a simulated machine cannot block.
//!
//! `SEEDS=0..1000` tries more seeds. A failure prints its steps and its seed.
//! `.ci/long mistakes-caller` shows that planted mistakes are found.

mod actions;
mod audit;
mod caller;
mod coverage;
mod elections;
mod following;
mod history;
mod in_task;
mod leading;
mod ledger;
mod outcome;
mod quorum;
mod reading;
mod run;
mod snapshots;
mod trace;

use crate::support::{self, Way};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use trace::Trace;

const DEFAULT_SEEDS: u64 = 40;

fn try_seeds(seeds: Range<u64>, run: impl Fn(u64, &Trace)) -> Trace {
    let trace = Trace::default();

    for seed in seeds {
        let ran = catch_unwind(AssertUnwindSafe(|| run(seed, &trace)));
        let steps = trace.take_steps();

        if let Err(panic) = ran {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let why = text.or(panic.downcast_ref::<&str>().copied()).unwrap_or("a panic");
            println!("{}", steps.join("\n"));
            panic!("violation: SEEDS={seed}: {why}");
        }
    }
    trace
}

#[test]
fn a_careless_caller_loses_nothing() {
    let seeds = support::seeds(0..DEFAULT_SEEDS);
    let trace = try_seeds(seeds.clone(), run::run);

    // A few other seeds may miss a rare outcome.
    if seeds.start == 0 && seeds.end >= DEFAULT_SEEDS {
        coverage::check(&trace.counts());
    }
}

in_both_tasks! {
    fn a_careless_task_loses_nothing(way: Way) {
        try_seeds(support::seeds(0..3), |seed, trace| in_task::run(way, seed, trace));
    }
}
