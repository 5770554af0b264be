//! The changes of one span as lines. Its batches give each change its own offset and time; without them, all have those of its end.
//!
//! A span has no batches if its changes came in a snapshot or were merged, if more than 16 MiB of records were committed together, or if more
//! than 32 MiB wait to be printed. It then has no sentences for its single steps.

use super::span::Span;
use crate::base::exit::Failure;
use crate::base::output::Output;
use crate::base::secrets::Secrets;
use crate::views::sentences::at::{At, AtView};
use crate::views::sentences::narrator::Narrator;
use crate::views::state::change::{locate, print_changes};
use kraftlog_image::Image;
use kraftlog_replica::ChangeSteps;
use serde::Serialize;
use std::collections::HashMap;

/// What a line has in addition to that of `diff`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PlaceView {
    #[serde(flatten)]
    at: AtView,
    /// Only with `--timestamps`. `time` is then that of the arrival.
    #[serde(skip_serializing_if = "Option::is_none")]
    end_offset: Option<i64>,
}

/// As `history` does. False if the batches of the span do not have all of its steps.
pub(super) fn tell_steps(
    before: &Image,
    span: &Span,
    narrator: &mut Narrator,
    out: &mut Output,
) -> Result<bool, Failure> {
    let mut told = Ok(());
    let has_all = ChangeSteps::new(before, &span.to, &span.batches).events(|offset, time_ms, event| {
        if told.is_ok() {
            told = narrator.tell(At { offset, time_ms }, &event, out);
        }
    });
    told?;
    narrator.flush(out).map(|()| has_all)
}

/// As `diff` does. True if there is a line.
pub(super) fn differences(
    before: &Image,
    span: &Span,
    secrets: Secrets,
    out: &mut Output,
) -> Result<bool, Failure> {
    let places = if out.is_json() { last_batches(before, span) } else { HashMap::new() };
    let place_of = |path: &str| {
        let at = places.get(path).copied().unwrap_or(At::end_of(&span.to));
        let mut view = PlaceView { at: at.view(), end_offset: None };

        if let Some(arrival) = span.time {
            view.at.time = Some(arrival.to_string());
            view.end_offset = Some(span.to.provenance().end_offset);
        }
        view
    };
    print_changes(before, &span.to, secrets, place_of, out)
}

/// For each path, the end of the last batch that has changed it. Empty if only the last batch of the span has changes.
fn last_batches(before: &Image, span: &Span) -> HashMap<String, At> {
    let mut places = HashMap::new();
    ChangeSteps::new(before, &span.to, &span.batches).images(|earlier, later| {
        if !places.is_empty() || later.provenance().end_offset < span.to.provenance().end_offset {
            places.extend(
                earlier
                    .differences(later)
                    .map(|difference| (locate(difference, Secrets::Hidden).0, At::end_of(later))),
            );
        }
    });
    places
}
