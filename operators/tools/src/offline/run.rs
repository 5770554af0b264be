//! Verifies all targets, and again if running nodes may have caused what was found.

use super::finding::Finding;
use super::judge::node;
use super::place::{Place, Target};
use super::progress::{OnProgress, Progress};
use super::report::Report;
use super::request::{Job, VerifyError, VerifyOptions};
use super::{compare, older_voter};
use kraftlog_core::internal::file_changed_error;
use kraftlog_io::{Disk, IoError, IoErrorKind, Rt};
use std::collections::HashSet;
use std::time::Duration;

const ATTEMPTS_MAX: u32 = 8;
/// Time for a node to complete a change of several files.
const PAUSE: Duration = Duration::from_millis(250);

/// Reads all files of the metadata logs of `targets`, and compares them. Nothing is written.
///
/// Memory does not grow with the number of records, unless [`deep`](VerifyOptions::deep) is set.
///
/// # Errors
/// [`VerifyError`]. Everything that is wrong with the content is in the report.
///
/// # Cancel safety
/// Dropping the future has no effect.
pub async fn verify(
    disk: &dyn Disk,
    rt: &dyn Rt,
    targets: &[Target],
    options: VerifyOptions,
    progress: &(dyn Fn(Progress) + Sync),
) -> Result<Report, VerifyError> {
    let mut places = Vec::new();
    for target in targets {
        places.push(Place::of(disk, target).await?);
    }
    if !options.live {
        places.iter().try_for_each(|place| place.refuse_if_locked(disk))?;
        let report = once(disk, &places, options, progress).await;
        // A node may have started meanwhile.
        places.iter().try_for_each(|place| place.refuse_if_locked(disk))?;
        return Ok(report?);
    }
    let mut attempts = Attempts::default();
    loop {
        let read = once(disk, &places, options, progress).await;
        if attempts.is_last(read.as_ref().map(Report::findings))? {
            return Ok(read?);
        }
        rt.sleep(PAUSE).await;
    }
}

/// The passes beside a running node. Damage stays at its place; what the node causes does not.
#[derive(Default)]
pub(super) struct Attempts {
    count: u32,
    earlier: Vec<Finding>,
}

impl Attempts {
    /// True if the result of this pass counts.
    pub(super) fn is_last<'a>(
        &mut self,
        pass: Result<impl Iterator<Item = &'a Finding>, &IoError>,
    ) -> Result<bool, IoError> {
        self.count += 1;
        let findings = match pass {
            Ok(findings) => Vec::from_iter(findings.cloned()),
            Err(error) => return Ok(error.kind() != IoErrorKind::NotFound || self.count >= ATTEMPTS_MAX),
        };
        let earlier = std::mem::replace(&mut self.earlier, findings);
        let known = HashSet::<_>::from_iter(earlier.iter().map(Finding::place));
        match self.earlier.iter().find(|finding| !known.contains(&finding.place())) {
            Some(new) if self.count >= ATTEMPTS_MAX => Err(file_changed_error(&new.path)),
            new => Ok(new.is_none()),
        }
    }
}

async fn once(
    disk: &dyn Disk,
    places: &[Place],
    options: VerifyOptions,
    progress: OnProgress<'_>,
) -> Result<Report, IoError> {
    let mut nodes = Vec::new();
    for place in places {
        nodes.push(node::check(Job { disk, place, options, progress }).await?);
    }
    let comparisons = compare::all(disk, &mut nodes, progress).await?;

    let mut report = Report { nodes, comparisons };
    older_voter::check(disk, places, &mut report).await?;
    Ok(report)
}
