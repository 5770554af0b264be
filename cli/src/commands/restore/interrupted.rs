//! Finishes a join or a restore that was interrupted while it moved files.
//!
//! The id of `--plan` is not compared here: an interrupted run is finished, whichever plan it had.

use super::broker;
use super::copies::Copies;
use super::node::Node;
use super::planning;
use super::steps_left::print_steps_left;
use crate::base::exit::{Exit, Failure};
use crate::base::output::{Output, say};
use kraftlog_io::rt;
use kraftlog_tools::restore::{BrokerJoin, RestoreError, finish_interrupted, is_interrupted};
use serde::Serialize;
use std::ops::ControlFlow;

#[derive(Serialize)]
struct InterruptedView {
    restored: bool,
    interrupted: bool,
    command: String,
    /// Only a join has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    undo: Option<String>,
}

/// The command ends if this needs `--yes` first, and after a restore that is finished now.
pub(super) fn finish(node: &Node, out: &mut Output) -> Result<ControlFlow<Exit>, Failure> {
    if broker::is_stuck(node)
        && let Some(join) = rt::block_on(BrokerJoin::last(&*node.disk, &node.config))?
    {
        if !node.args.yes {
            return offer_join(node, out).map(ControlFlow::Break);
        }
        broker::execute(node, &join)?;
        out.line("The interrupted join is finished.")?;
    }

    if !rt::block_on(is_interrupted(&*node.disk, node.metadata_dir())).map_err(RestoreError::Io)? {
        return Ok(ControlFlow::Continue(()));
    }
    let exit = if node.args.yes { finish_restore(node, out)? } else { offer_restore(node, out)? };
    Ok(ControlFlow::Break(exit))
}

fn offer_join(node: &Node, out: &mut Output) -> Result<Exit, Failure> {
    let undo = broker::undo_command(node);
    out.line(
        "An earlier join of this broker, or its undo, was interrupted. This command takes the join back:",
    )?;
    out.line(&undo)?;

    let command = node.command(out);
    out.line("Nothing was changed now. This command finishes it:")?;
    out.line(&command)?;

    out.object(&InterruptedView { restored: false, interrupted: true, command, undo: Some(undo) })?;
    Ok(Exit::SOUND)
}

fn offer_restore(node: &Node, out: &mut Output) -> Result<Exit, Failure> {
    let dir = node.metadata_dir().display();
    out.line(format_args!("An earlier restore of {dir} was interrupted. Its new log is complete."))?;
    out.line("To restore another copy, finish this restore first; then run the command with --older-copy.")?;

    let command = node.command(out);
    out.line("Nothing was changed now. This command finishes the restore:")?;
    out.line(&command)?;

    out.object(&InterruptedView { restored: false, interrupted: true, command, undo: None })?;
    Ok(Exit::SOUND)
}

fn finish_restore(node: &Node, out: &mut Output) -> Result<Exit, Failure> {
    node.write(|event| rt::block_on(finish_interrupted(&*node.disk, &*node.rt, &node.config, event)))?;

    // The restore is complete, also if a copy is gone by now.
    let copies = match node.with_sources().and_then(|node| planning::request(&node)) {
        Ok((request, files)) => Copies::new(&request, &files),
        Err(failure) => {
            say(format_args!(
                "warning: {}; steps for the node of that copy may be missing",
                failure.sentence
            ));
            Copies::default()
        }
    };

    let sentence = format!("The interrupted restore of {} is finished.", node.metadata_dir().display());
    print_steps_left(node, &copies, &sentence, out)
}
