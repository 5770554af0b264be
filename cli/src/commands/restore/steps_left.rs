//! What the operator still has to do for a log that is restored already.

use super::args::Action;
use super::copies::Copies;
use super::node::Node;
use super::report::print_steps;
use super::steps::{Situation, Step, own_address, steps, steps_after_join};
use crate::base::exit::{Exit, Failure};
use crate::base::output::{Output, say};
use crate::base::quoting::absolute;
use crate::views::findings;
use kraftlog_io::rt;
use kraftlog_tools::restore::{FitSummary, LogCopy, RestoreError, old_files};
use serde::Serialize;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct StepsView<'a> {
    restored: bool,
    text: &'a str,
    steps: Vec<&'a Step>,
    later_steps: Vec<&'a Step>,
}

/// `sentence` says what has happened.
pub(super) fn print_steps_left(
    node: &Node,
    copies: &Copies,
    sentence: &str,
    out: &mut Output,
) -> Result<Exit, Failure> {
    let Node { args, config, disk, .. } = node;
    let dir = config.metadata_dir();
    let copy = rt::block_on(LogCopy::read(&**disk, dir)).map_err(RestoreError::Copy)?;
    let old = rt::block_on(old_files(&**disk, dir))?;
    let fit = rt::block_on(FitSummary::read(&**disk, dir))?;
    let missing = rt::block_on(copy.missing_partitions(&**disk, config))?;
    for doubt in copy.report.doubts().chain(&missing) {
        say(format_args!("warning: {}", findings::sentence(doubt)));
    }

    let endpoints = copy.voters.iter().flat_map(|set| &set.voters).flat_map(|voter| &voter.endpoints);
    let restore = copy.last_restore();
    // Brokers that follow the restored controller need no step.
    let copies = restore.map_or_else(Vec::new, |restore| copies.before(restore.epoch));
    let about = Situation {
        args,
        config,
        config_path: absolute(&args.config),
        cluster_id: copy.identity.as_ref().and_then(|props| props.cluster_id.as_deref()).unwrap_or_default(),
        address: own_address(config, config.controller_endpoint(endpoints)),
        is_static: copy.kraft_version == 0,
        copy: &copy,
        fit: fit.as_ref(),
        end: restore.map_or(copy.end, |restore| restore.copy_end),
        epoch: restore.map_or(copy.last_epoch, |restore| restore.copy_epoch),
        copies: &copies,
        has_old_files: !old.is_empty(),
        command: node.command(out),
    };
    let all = if args.action() == Action::Join { steps_after_join(&about) } else { steps(&about) };

    out.line(format_args!("{sentence} These steps are left:"))?;
    out.line("")?;
    print_steps(&all, true, out)?;

    let (later_steps, steps) = all.iter().partition(|step| step.is_later);
    out.object(&StepsView { restored: true, text: sentence, steps, later_steps })?;
    Ok(Exit::SOUND)
}
