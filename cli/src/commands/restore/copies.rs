//! The copies of the metadata log that `restore` knows, newest first.

use crate::base::clock::time_and_age;
use crate::base::exit::{Failure, chain};
use crate::base::output::Output;
use crate::base::table::table;
use kraftlog_core::Epoch;
use kraftlog_tools::restore::{LogReport, OwnerRole, ReportFile, RestoreRequest};
use serde::Serialize;
use std::path::Path;

/// All copies.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Copies {
    /// Newest first.
    pub(crate) good: Vec<KnownCopy>,
    /// Copies that cannot be used.
    pub(crate) bad: Vec<BadCopy>,
    /// Logs on other machines that their reports could not read.
    pub(crate) unread: Vec<BadCopy>,
}

/// A copy that can be compared.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct KnownCopy {
    /// The argument of `--from`, or the metadata directory.
    pub(crate) name: String,
    /// False for the report of another machine.
    pub(crate) is_here: bool,
    /// True if a node uses this directory, false if it can be a saved copy.
    #[serde(skip)]
    pub(crate) is_used: bool,
    #[serde(flatten)]
    pub(crate) report: LogReport,
}

/// A copy that cannot be used.
#[derive(Debug, Serialize)]
pub(crate) struct BadCopy {
    pub(crate) name: String,
    pub(crate) problem: String,
}

impl Copies {
    /// Those of a request, and the reports of other machines.
    pub(crate) fn new(request: &RestoreRequest, files: &[ReportFile]) -> Copies {
        let unread = files.iter().filter_map(|file| {
            Some(BadCopy { name: file.path.display().to_string(), problem: file.log_problem.clone()? })
        });
        let unread = unread.collect();

        let elsewhere = files.iter().filter_map(|file| {
            Some(KnownCopy {
                name: file.path.display().to_string(),
                is_here: false,
                is_used: true,
                report: file.log.clone()?,
            })
        });
        let mut copies = Copies { good: elsewhere.collect(), bad: Vec::new(), unread };

        for found in &request.copies {
            let name = found.path.display().to_string();
            match &found.copy {
                Ok(copy) => {
                    let report = LogReport::of(copy, &request.machine_name);
                    // Every broker writes this file, and a copy of the metadata log does not need it. An archive is never in use,
                    // so this asks the machine, and not the disk with the unpacked files.
                    let is_used =
                        report.running || found.path.join("recovery-point-offset-checkpoint").exists();
                    copies.good.push(KnownCopy { name, is_here: true, is_used, report });
                }
                Err(error) => copies.bad.push(BadCopy { name, problem: chain(error) }),
            }
        }

        copies.good.sort_by_key(|copy| std::cmp::Reverse(copy.report.position()));
        copies
    }

    /// The copies that end before this epoch.
    pub(crate) fn before(&self, epoch: Epoch) -> Vec<KnownCopy> {
        self.good.iter().filter(|copy| copy.report.position().0 < epoch).cloned().collect()
    }

    /// Prints a table with a mark at the chosen copy, and what is wrong with the others.
    pub(crate) fn print(&self, chosen: Option<&Path>, now_ms: i64, out: &mut Output) -> Result<(), Failure> {
        let chosen = chosen.map(|path| path.display().to_string());
        let mut rows =
            vec![["", "NODE", "ROLE", "EPOCH", "END OFFSET", "NEWEST RECORD", "COPY"].map(str::to_owned)];

        for copy in &self.good {
            let report = &copy.report;
            let is_chosen = copy.is_here && chosen.as_ref() == Some(&copy.name);
            let place = if copy.is_here {
                copy.name.clone()
            } else {
                format!("{} (only compared; it is on {})", copy.name, report.host)
            };
            rows.push([
                if is_chosen { "->" } else { "" }.to_owned(),
                report.node_id.map_or("?".to_owned(), |id| id.to_string()),
                report.role.name().to_owned(),
                report.last_epoch.to_string(),
                report.end_offset.to_string(),
                report.newest_record_ms.map_or("none".to_owned(), |time| time_and_age(time, now_ms)),
                place,
            ]);
        }

        out.line("Copies of the metadata log, newest first:")?;
        if !self.good.is_empty() {
            for line in table(&rows) {
                out.line(format_args!("  {line}"))?;
            }
        }

        for KnownCopy { name, report, .. } in &self.good {
            if let Some(end) = report.lost_end_offset {
                out.line(format_args!("  {name} is not complete: its log had reached offset {end}"))?;
            }
        }
        for bad in &self.bad {
            out.line(format_args!("  {} cannot be used: {}", bad.name, bad.problem))?;
        }
        out.line("")
    }
}

impl KnownCopy {
    /// A plan may ask to empty the log of a broker, but never that of an observer.
    pub(crate) fn may_be_plain_broker(&self) -> bool {
        matches!(self.report.role, OwnerRole::Broker | OwnerRole::Unknown)
    }
}
