//! The report of the demo: a line for each step and each check, and the same as JSON.

use super::error::Result;
use crate::base::output::Output;
use serde_json::Value;

/// Reports each step when it ends.
pub(crate) struct Report<'o> {
    out: &'o mut Output,
    /// The finished steps, for `--output json`.
    pub(crate) steps: Vec<Value>,
    /// Number of checks that failed.
    pub(crate) failed: usize,
}

impl<'o> Report<'o> {
    pub(crate) fn new(out: &'o mut Output) -> Report<'o> {
        Report { out, steps: Vec::new(), failed: 0 }
    }

    /// Reports a finished step: its name, a sentence for people, an object for programs, and its checks.
    pub(crate) fn step(
        &mut self,
        name: &str,
        text: String,
        mut figures: Value,
        checks: &[(&str, bool)],
    ) -> Result<()> {
        let number = self.steps.len() + 1;
        self.out.line(format_args!("{number:>2}. {text}")).map_err(|f| f.sentence)?;
        for (check, passed) in checks {
            let mark = if *passed { "ok" } else { "FAILED" };
            self.out.line(format_args!("    {mark}: {check}")).map_err(|f| f.sentence)?;
            self.failed += usize::from(!passed);
        }
        self.out.flush().map_err(|f| f.sentence)?;
        let checks: Vec<Value> = checks
            .iter()
            .map(|(check, passed)| serde_json::json!({ "check": check, "holds": passed }))
            .collect();
        if let Value::Object(figures) = &mut figures {
            figures.insert("name".to_owned(), name.into());
            figures.insert("text".to_owned(), text.into());
            figures.insert("checks".to_owned(), checks.into());
        }
        self.steps.push(figures);
        Ok(())
    }
}
