//! The step in which a broker starts without a format, and learns its cluster id (KIP-1262).

use super::error::Result;
use super::node;
use super::report::{Figures, Report};
use kraftlog_core::node::{ControllerAnswer, LearnedClusterId};
use kraftlog_io::rt::block_on;
use std::fs::{self, File};
use std::io;
use std::path::Path;

/// `dir` does not exist yet. The demo has no network, so it gives the broker the answer that the controller would send.
pub(super) fn learn_cluster_id(dir: &Path, cluster_id: &str, report: &mut Report<'_>) -> Result<()> {
    let config = node::broker_config(dir)?;
    let broker = node::start(config.clone())?;
    let id_at_start = broker.cluster_id().get();

    // A reader that has the file open would see each write to it, but does not see a rename.
    let path = dir.join("meta.properties");
    let old_text = fs::read_to_string(&path)?;
    let old_file = File::open(&path)?;

    let answer = ControllerAnswer { controller: node::ADDRESS.to_owned(), cluster_id: cluster_id.to_owned() };
    block_on(broker.learn_cluster_id(&LearnedClusterId::Answers(vec![answer])))?;
    let is_swapped =
        io::read_to_string(old_file)? == old_text && fs::read_to_string(&path)?.contains(cluster_id);

    node::close(broker)?;
    let broker = node::start(config)?;
    let id_after_restart = broker.cluster_id().get();
    node::close(broker)?;

    report.step(
        format!(
            "started a broker without a format; it learned the cluster id {cluster_id}, and stored it by an \
             atomic swap of meta.properties"
        ),
        Figures::Identity { cluster_id: id_after_restart.as_deref().map(str::to_owned) },
        &[
            ("it had no cluster id at its start", id_at_start.is_none()),
            ("a new file has replaced the old one, which was not changed", is_swapped),
            ("it has the cluster id after a restart", id_after_restart.as_deref() == Some(cluster_id)),
        ],
    )
}
