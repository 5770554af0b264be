//! From the options to the plan of the engine, or to a refusal with the command that can do better.

use super::args::{Action, RestoreArgs};
use super::copies::{BadCopy, Copies, KnownCopy};
use super::doubts;
use super::doubts_json::DoubtView;
use super::failure::failure;
use super::node::Node;
use crate::base::clock::now_ms;
use crate::base::exit::Failure;
use crate::base::machine::host_name;
use crate::base::output::Output;
use crate::base::progress::with_bar;
use crate::base::quoting::{absolute, quote_absolute};
use crate::views::report_file::warn_if_running;
use kraftlog_io::rt;
use kraftlog_tools::restore::{ReportFile, RestoreError, RestorePlan, RestoreRequest};
use serde::Serialize;
use std::path::Path;

pub(super) enum Planned {
    Plan(Box<RestorePlan>),
    /// The node has the result already. The sentence says so.
    NotNeeded(String),
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct RefusedView<'a> {
    restored: bool,
    copies: &'a [KnownCopy],
    unusable_copies: &'a [BadCopy],
    #[serde(skip_serializing_if = "Vec::is_empty")]
    doubts: Vec<DoubtView<'a>>,
}

/// Reads all copies, reports, and surveys.
pub(super) fn request(node: &Node) -> Result<(RestoreRequest, Vec<ReportFile>), Failure> {
    let args = &node.args;
    let (mut request, files) =
        rt::block_on(RestoreRequest::read(&*node.disk, node.config.clone(), &args.inputs(), host_name()))?;
    files.iter().for_each(warn_if_running);

    request.quorum = args.quorum;
    request.join = args.action() == Action::Join;
    request.accept_loss = args.accept_loss;
    request.cluster_id = args.cluster_id.clone();
    request.choices = args.choices();
    request.config_file = Some(absolute(&args.config));
    request.program = std::env::current_exe().ok();

    Ok((request, files))
}

/// Before a refusal, it prints the copies.
pub(super) fn plan(
    node: &Node,
    request: &RestoreRequest,
    copies: &Copies,
    out: &mut Output,
) -> Result<Planned, Failure> {
    let random = || node.rt.random();

    match with_bar(|bar| rt::block_on(RestorePlan::make_with_progress(&*node.disk, request, random, bar))) {
        Ok(plan) => Ok(Planned::Plan(Box::new(plan))),
        Err(RestoreError::NotNeeded { node_id, dir }) => {
            let is_static = request.own_copy().is_some_and(|own| own.kraft_version == 0);
            let state = if is_static {
                "already has the restored log"
            } else {
                "is already the only controller of the newest log"
            };
            Ok(Planned::NotNeeded(format!(
                "Nothing to restore: node {node_id} {state}, in {}.",
                dir.display()
            )))
        }
        Err(error) => {
            print_refused_copies(copies, &error, out)?;
            Err(refusal(&error, node.metadata_dir(), &node.args, out.is_json()))
        }
    }
}

fn print_refused_copies(copies: &Copies, error: &RestoreError, out: &mut Output) -> Result<(), Failure> {
    if !copies.good.is_empty() || !copies.bad.is_empty() {
        copies.print(None, now_ms(), out)?;
    }

    let doubts = if let RestoreError::Fit(refusal) = error { &refusal.doubts[..] } else { &[] };
    let doubts = doubts.iter().map(DoubtView::of).collect();
    out.object(&RefusedView { restored: false, copies: &copies.good, unusable_copies: &copies.bad, doubts })?;
    out.flush()
}

fn refusal(error: &RestoreError, own: &Path, args: &RestoreArgs, is_json: bool) -> Failure {
    if let (RestoreError::NothingLeft { dir }, Some(at)) = (error, args.at) {
        return Failure::usage(format_args!(
            "{} has no metadata of a cluster at {at}; name a later point",
            dir.display()
        ));
    }

    let mut failure = failure(error);
    if let RestoreError::TwoClusters { first, .. } = error
        && *first == own.display().to_string()
    {
        failure.details.extend(set_own_dir_aside(own));
    }
    if let RestoreError::Fit(refusal) = error {
        failure
            .details
            .extend(doubts::command_with_answers(&refusal.doubts, |more| args.command(is_json, more)));
    }

    let is_correction = matches!(error, RestoreError::AlreadyRestored { .. });
    if args.action() == Action::Restore && (args.older_copy.is_none() || is_correction) {
        // Only one copy can be the chosen one. The one that was named is still compared.
        let mut args = args.clone();
        args.from.extend(args.older_copy.take());

        for (what, dir) in error.older_copies(own, args.at.is_some()) {
            failure.details.push(format!("{what} {}:", dir.display()));
            failure.details.push(args.command(is_json, &["--older-copy", &quote_absolute(dir)]));
        }
    }
    failure
}

/// For a controller that a new installation has formatted with another cluster id.
fn set_own_dir_aside(own: &Path) -> [String; 2] {
    let dir = quote_absolute(own);
    [
        format!(
            "{} is the directory of this node. If it was formatted again, and you need nothing of that new cluster, move its content away, and run this command again. Set SAVE_IN to a directory outside of log.dirs; do the same for each other log directory of this node:",
            own.display()
        ),
        format!(
            r#"TO=$(mktemp -d "${{SAVE_IN:?}}/other-cluster-XXXXXX") && find {dir}/ -mindepth 1 -maxdepth 1 ! -name lost+found -exec mv -t "$TO" {{}} +"#
        ),
    ]
}
