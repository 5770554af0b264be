//! What happens while the engine writes: a progress bar, and new files get their owner.

use super::owner::Owner;
use crate::base::output::say;
use crate::base::quoting::quote_path;
use indicatif::{ProgressBar, ProgressStyle};
use kraftlog_tools::restore::RestoreEvent;
use std::path::Path;

/// Shows the progress, and gives new files to the user who runs Kafka.
pub(crate) struct Watch {
    bar: ProgressBar,
    owner: Option<Owner>,
}

impl Watch {
    /// For a restore of `dir`.
    pub(crate) fn new(dir: &Path) -> Watch {
        let bar = ProgressBar::no_length();
        if let Ok(style) =
            ProgressStyle::with_template("{bar:40} {bytes}/{total_bytes} {bytes_per_sec} {eta}")
        {
            bar.set_style(style);
        }
        Watch { bar, owner: Owner::of(dir) }
    }

    pub(crate) fn event(&mut self, event: &RestoreEvent<'_>) {
        match event {
            RestoreEvent::Copied { bytes, total } => {
                self.bar.set_length(*total);
                self.bar.set_position(*bytes);
            }
            RestoreEvent::Created(path) => {
                if let Some(owner) = self.owner
                    && let Err((path, error)) = owner.give(path)
                {
                    say(format_args!(
                        "warning: could not change the owner of {}: {error}; do this before you start Kafka",
                        quote_path(&path)
                    ));
                }
            }
            _ => {}
        }
    }

    /// Removes the progress bar.
    pub(crate) fn finish(&self) {
        self.bar.finish_and_clear();
    }
}
