//! `--discard-old`: deletes the old files that a restore has kept. If nothing is lost with them, it needs no `--yes`, because scripts use it
//! without one.

use super::node::Node;
use crate::base::exit::{Exit, Failure};
use crate::base::output::Output;
use crate::options::plan;
use kraftlog_io::rt;
use kraftlog_tools::PlanId;
use kraftlog_tools::restore::{OldFilesRisk, discard_old_files, old_files_id, old_files_risk};
use serde::Serialize;

const OPTION: &str = "--discard-old";

#[derive(Serialize)]
struct DiscardView {
    deleted: Vec<String>,
}

pub(super) fn discard(node: &Node, out: &mut Output) -> Result<Exit, Failure> {
    let dir = node.metadata_dir();
    let id = rt::block_on(old_files_id(&*node.disk, dir))?;
    if let Some(id) = id {
        node.args.plan.check(id, || node.args.command(out.is_json(), &[OPTION]))?;

        if !node.args.yes
            && let Some(risk) = rt::block_on(old_files_risk(&*node.disk, dir))?
        {
            return Err(refusal(&risk, id, node, out));
        }
    }

    let paths = rt::block_on(discard_old_files(&*node.disk, dir))?;
    let deleted: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();

    for path in &deleted {
        out.line(format_args!("Deleted {path}."))?;
    }
    if deleted.is_empty() {
        out.line(format_args!("{} has no old files of a restore.", dir.display()))?;
    }

    out.object(&DiscardView { deleted })?;
    Ok(Exit::SOUND)
}

fn refusal(risk: &OldFilesRisk, id: PlanId, node: &Node, out: &Output) -> Failure {
    let sentence = format!("the old files may be the only good copy: {risk}; nothing was deleted");
    let advice = "keep them until the restored cluster works. Then copy the folders kraftlog.old-* to a place outside of log.dirs, and run:";
    let command = node.args.command(out.is_json(), &[OPTION, &plan::words(id), "--yes"]);

    Failure::new(Exit::REFUSED, "Refused", sentence).with([advice.to_owned(), command])
}
