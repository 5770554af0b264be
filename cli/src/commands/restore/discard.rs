//! `--discard-old`: deletes the old files that a restore has kept. It needs no `--yes`, because scripts use it without one.

use super::failure::failure;
use super::node::Node;
use crate::base::exit::{Exit, Failure};
use crate::base::output::Output;
use kraftlog_io::rt;
use kraftlog_tools::restore::discard_old_files;
use serde::Serialize;

#[derive(Serialize)]
struct DiscardView {
    deleted: Vec<String>,
}

pub(super) fn discard(node: &Node, out: &mut Output) -> Result<Exit, Failure> {
    let dir = node.metadata_dir();
    let paths = rt::block_on(discard_old_files(&*node.disk, dir)).map_err(|error| failure(&error))?;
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
