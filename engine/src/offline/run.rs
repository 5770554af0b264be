//! Verifies all targets, and again if running nodes may have caused what was found.

use super::compare;
use super::judge::node;
use super::place::{Place, Target};
use super::progress::{OnProgress, Progress};
use super::report::Report;
use super::request::{Job, VerifyError, VerifyOptions};
use kraftlog_io::{Disk, IoError, IoErrorKind, Rt};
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
        places.iter().try_for_each(Place::refuse_if_locked)?;
        let report = once(disk, &places, options, progress).await;
        // A node may have started meanwhile.
        places.iter().try_for_each(Place::refuse_if_locked)?;
        return Ok(report?);
    }
    // Damage stays at its place. What a running node causes does not.
    let (mut earlier, mut attempts) = (Vec::new(), 0);
    loop {
        attempts += 1;
        match once(disk, &places, options, progress).await {
            Ok(report) => {
                let Some(new) =
                    report.findings().find(|finding| !earlier.iter().any(|old| finding.is_same_as(old)))
                else {
                    return Ok(report);
                };
                if attempts >= ATTEMPTS_MAX {
                    return Err(super::walk::changed(&new.path).into());
                }
                earlier = report.findings().cloned().collect();
            }
            Err(error) if error.kind() == IoErrorKind::NotFound && attempts < ATTEMPTS_MAX => {}
            Err(error) => return Err(error.into()),
        }
        rt.sleep(PAUSE).await;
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
    Ok(Report { nodes, comparisons })
}
