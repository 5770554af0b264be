//! Shows what a reader tells while it works.

use super::lines::{mixed_line, time_jump, unsound_origin, without_manifest};
use crate::base::exit::chain;
use crate::base::output::say;
use crate::base::progress::with_bar_at_hand;
use kraftlog_backup::{OnRead, ReadEvent};

/// Shows a progress bar and the warnings of `work`.
pub(crate) fn with_events<T>(work: impl FnOnce(OnRead<'_>) -> T) -> T {
    with_bar_at_hand(|bar, progress| {
        work(&|event| match event {
            ReadEvent::Progress(step) => progress(step),
            ReadEvent::Checked { done, all, .. } => bar.set_prefix(format!("{} of {all}: ", done + 1)),
            other => {
                if let Some(text) = message(other) {
                    bar.suspend(|| say(text));
                }
            }
        })
    })
}

fn message(event: ReadEvent<'_>) -> Option<String> {
    Some(match event {
        ReadEvent::Picked(name) => format!("note: reading {name}"),
        ReadEvent::PassedOver(error) => format!("warning: {}", chain(error)),
        ReadEvent::WithoutManifest(archive) => format!("warning: {}", without_manifest(archive)),
        ReadEvent::OneOfSeveralLines { line, lines, .. } => format!(
            "warning: the store has {lines} lines, each with another history, and this is {line}; `kraftlog verify` lists them"
        ),
        ReadEvent::UnsureTime(jump) => format!(
            "warning: this may not be the state that the cluster had at this time, because {}.\n  `kraftlog history` shows the offset of \
             each change; name an offset instead of the time",
            time_jump(&jump)
        ),
        ReadEvent::UnsoundOrigin(origin) => format!("warning: {}", unsound_origin(origin).join("\n")),
        ReadEvent::MixedLine { line, cluster, .. } => {
            let read = cluster
                .map(|id| format!("\n  only the backups of cluster {id} count; check that this is yours"));
            format!("warning: {}{}", mixed_line(line), read.unwrap_or_default())
        }
        _ => return None,
    })
}
