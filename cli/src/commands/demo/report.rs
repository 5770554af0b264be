//! The report of the demo: a line for each step and each check, and the same as JSON.

use super::error::Result;
use crate::base::output::Output;
use serde::Serialize;

/// Reports each step when it ends.
pub(crate) struct Report<'o> {
    out: &'o mut Output,
    /// The finished steps, for `--output json`.
    pub(crate) steps: Vec<StepView>,
    /// Number of checks that failed.
    pub(crate) failed: usize,
}

#[derive(Serialize)]
pub(crate) struct StepView {
    #[serde(flatten)]
    figures: Figures,
    text: String,
    checks: Vec<CheckView>,
}

/// The name of a step, and what it has measured.
#[derive(Serialize)]
#[serde(tag = "name", rename_all = "lowercase", rename_all_fields = "camelCase")]
pub(crate) enum Figures {
    Format {
        cluster_id: String,
        directory_id: String,
    },
    Open {
        backend: &'static str,
        reason: Option<String>,
    },
    Lead {
        epoch: i32,
        end_offset: i64,
    },
    Append {
        tasks: u64,
        records: u64,
        batches: u64,
        seconds: f64,
        syncs: u64,
        append_median_ms: f64,
        append_99_ms: f64,
    },
    Freeze {
        id: String,
        bytes: u64,
        records: usize,
    },
    Kill {
        acknowledged: usize,
        closed_clean: bool,
    },
    Recover {
        open_ms: f64,
        acknowledged: usize,
        missing: u64,
        torn_bytes: u64,
        rewritten_bytes: u64,
        end_offset: i64,
    },
    Load {
        topics: usize,
        partitions: usize,
        ms: f64,
    },
    Close {
        batches_read: u64,
        end_offset: i64,
    },
    Identity {
        cluster_id: Option<String>,
    },
    Bootstrap {
        users: usize,
        batch_bytes: Vec<usize>,
        ms: f64,
    },
    Image {
        bytes: u64,
        users: usize,
        ms: f64,
    },
    Task(TaskFigures),
    /// As `Task`, with the other back end.
    Alternative(TaskFigures),
}

/// The appends through one back end.
#[derive(Default, Serialize)]
pub(crate) struct TaskFigures {
    /// `None` if the step could not append.
    pub(crate) backend: Option<&'static str>,
    pub(crate) reason: Option<String>,
    pub(crate) records: u64,
    pub(crate) seconds: f64,
    pub(crate) syncs: u64,
}

#[derive(Serialize)]
struct CheckView {
    check: &'static str,
    holds: bool,
}

impl<'o> Report<'o> {
    pub(crate) fn new(out: &'o mut Output) -> Report<'o> {
        Report { out, steps: Vec::new(), failed: 0 }
    }

    /// Reports a finished step: a sentence for people, figures for programs, and its checks.
    pub(crate) fn step(
        &mut self,
        text: String,
        figures: Figures,
        checks: &[(&'static str, bool)],
    ) -> Result<()> {
        let number = self.steps.len() + 1;
        self.out.line(format_args!("{number:>2}. {text}")).map_err(|f| f.sentence)?;
        for (check, passed) in checks {
            let mark = if *passed { "ok" } else { "FAILED" };
            self.out.line(format_args!("    {mark}: {check}")).map_err(|f| f.sentence)?;
            self.failed += usize::from(!passed);
        }
        self.out.flush().map_err(|f| f.sentence)?;

        let checks = checks.iter().map(|&(check, holds)| CheckView { check, holds }).collect();
        self.steps.push(StepView { figures, text, checks });
        Ok(())
    }
}
