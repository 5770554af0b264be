//! `restore`: brings back a lost quorum from a copy of the metadata log. The engine decides and writes.
//!
//! Without `--yes` it prints the plan and writes nothing, except for `--discard-old`.
//!
//! - `args`: the options, and the [`Action`] that they ask for; `usage`: the options that it lacks; `node`: what each action works with;
//! - the actions: `controller`; `static_join` and `broker` for `--join`; `ends`; `discard`. `interrupted` comes before the first three;
//! - `planning`: from the options to a plan or a refusal; `failure`: exit status and advice for each error; `doubts`,
//!   `doubts_json`: the refusals of the fit;
//! - `report`: a plan as text or as JSON. Its parts: `copies`, `first_screen` (what comes back), `effects` (what clients
//!   will see), `transactions`, `taken_back` (the later changes), `loss`, `outlook` (the kind of quorum, and what an old copy costs), `warnings`, `new_dir`, `steps/`, and `wrap`. `steps_left`: the steps for a log that is restored already;
//! - `owner`: gives new files to the user who runs Kafka.

mod args;
mod broker;
mod controller;
mod copies;
mod discard;
mod doubts;
mod doubts_json;
mod effects;
mod ends;
mod failure;
mod first_screen;
mod interrupted;
mod loss;
mod new_dir;
mod node;
mod outlook;
mod owner;
mod planning;
mod report;
mod static_join;
mod steps;
mod steps_left;
mod taken_back;
mod transactions;
mod usage;
mod warnings;
mod wrap;

pub(crate) use args::RestoreArgs;
pub(crate) use usage::usage_sentence;

use crate::base::exit::{Exit, Failure};
use crate::base::output::Output;
use args::Action;
use kraftlog_io::rt;
use kraftlog_tools::restore::BrokerJoin;
use node::Node;
use std::ops::ControlFlow;

pub(crate) fn run(args: &RestoreArgs, out: &mut Output) -> Result<Exit, Failure> {
    args.check()?;
    let node = Node::open(args)?;

    match args.action() {
        Action::Restore => after_interruption(&node, controller::restore, out),
        Action::Join => after_interruption(&node, join, out),
        Action::UndoJoin => broker::undo(&node, out),
        Action::CompareEnds(input) => ends::compare(&node, input, out),
        Action::DiscardOld => discard::discard(&node, out),
    }
}

/// Takes an action that reads copies, unless an earlier run must be finished in its place.
fn after_interruption(
    node: &Node,
    action: fn(&Node, &mut Output) -> Result<Exit, Failure>,
    out: &mut Output,
) -> Result<Exit, Failure> {
    match interrupted::finish(node, out)? {
        ControlFlow::Break(exit) => Ok(exit),
        ControlFlow::Continue(()) => action(&node.with_sources()?, out),
    }
}

fn join(node: &Node, out: &mut Output) -> Result<Exit, Failure> {
    let restored = node.args.from.first().expect("--join requires --from or --undo");
    let suffices = rt::block_on(BrokerJoin::suffices(&*node.disk, &node.config, restored))?;

    if suffices { broker::join(node, out) } else { static_join::join(node, out) }
}
