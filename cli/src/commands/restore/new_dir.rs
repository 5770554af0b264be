//! Warns if a restore creates the log directory. That is right on a new disk, but a wrong mount or configuration looks the same.

use kraftlog_tools::restore::RestorePlan;

/// Call it before the plan is executed.
pub(crate) fn warning(plan: &RestorePlan) -> Option<String> {
    let dir = plan.metadata_dir();
    let id = plan.voter().id;
    matches!(dir.try_exists(), Ok(false)).then(|| {
        format!(
            "{} does not exist, so the restore creates it. Check that this is the log directory of node {id}, and that its disk is mounted: with another one, the node starts without the restored log.",
            dir.display()
        )
    })
}
