//! `bootstrap.checkpoint`, in which `format` of a Kafka before 4.4 leaves the first records of a cluster.

use crate::offline::finding::{Finding, Fix};
use crate::offline::kind::Kind;
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use crate::offline::unknown::Unknown;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::names;
use kraftlog_core::bootstrap::{Bootstrap, BootstrapError, FileFault};
use kraftlog_io::IoError;

const ONLY_FOR_NEW_CLUSTER: &str =
    "the bytes are intact, and only the first leader of a new cluster uses them";

/// `is_bootstrapped` is true if the log has these records already.
pub(super) async fn check(
    job: Job<'_>,
    is_bootstrapped: bool,
    report: &mut NodeReport,
) -> Result<(), IoError> {
    let path = job.place.home.join(names::BOOTSTRAP_CHECKPOINT);

    let mut unknowns: Vec<Unknown> = Vec::new();
    let read = Bootstrap::visit_legacy(job.disk, &job.place.home, |value| {
        let unknown = Unknown::of_value(value);
        unknowns.extend(unknown.filter(|new| unknowns.iter().all(|known| known.kind() != new.kind())));
    });
    let fault = match read.await {
        Ok(()) => None,
        Err(BootstrapError::Invalid { fault, .. }) => Some(fault),
        Err(BootstrapError::Io(error)) => return Err(error),
        Err(other) => unreachable!("the file is only read, without a lane: {other}"),
    };

    if let Some(fault) = fault.filter(|fault| !unknowns.iter().any(|unknown| explains(unknown, *fault))) {
        let finding = Finding::new(Kind::BootstrapInvalid, path, "the bootstrap records", fault);
        report.add(if is_bootstrapped { finding.fixed_by(Fix::Remove) } else { finding });
        return Ok(());
    }

    // Every Kafka node reads the metadata.version in this file. The other records count when they are in the log.
    for unknown in unknowns {
        let finding = unknown.finding(&path);
        let is_about_version = fault.is_some() || matches!(unknown, Unknown::MetadataVersion(_));
        report.add(if is_about_version { finding } else { finding.as_note(ONLY_FOR_NEW_CLUSTER) });
    }
    Ok(())
}

/// True if an intact file with such a record has this fault.
fn explains(unknown: &Unknown, fault: FileFault) -> bool {
    match fault {
        FileFault::NoMetadataVersion => {
            unknown.kind() == Kind::UnknownRecordType || unknown.kind() == Kind::OtherDistribution
        }
        FileFault::BadRecord { cause: DecodeError::BadFrameVersion, .. } => {
            unknown.kind() == Kind::UnknownRecordType
        }
        _ => false,
    }
}
