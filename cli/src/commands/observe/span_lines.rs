//! The changes of one span as lines. Its batches give each change its own offset and time; without them, all have those of its end.

use super::span::Span;
use crate::base::exit::Failure;
use crate::base::output::Output;
use crate::base::secrets::Secrets;
use crate::views::sentences::narrator::{At, Narrator};
use crate::views::state::change::{locate, print_changes};
use kraftlog_image::Image;
use kraftlog_replica::ChangeSteps;
use std::collections::HashMap;

/// As `history` does. True if there is a line.
pub(super) fn sentences(
    before: &Image,
    span: &Span,
    narrator: &mut Narrator,
    out: &mut Output,
) -> Result<bool, Failure> {
    let (lines, mut told) = (narrator.lines, Ok(()));
    let has_all = ChangeSteps::new(before, &span.to, &span.batches).events(|offset, time_ms, event| {
        if told.is_ok() {
            told = narrator.tell(At { offset, time_ms }, &event, out);
        }
    });
    told?;
    if !has_all {
        narrator.tell_net(before, &span.to, out)?;
    }
    narrator.flush(out).map(|()| narrator.lines > lines)
}

/// As `diff` does. True if there is a line.
pub(super) fn differences(
    before: &Image,
    span: &Span,
    secrets: Secrets,
    out: &mut Output,
) -> Result<bool, Failure> {
    let places = if out.is_json() { last_batches(before, span) } else { HashMap::new() };
    let complete = |object: &mut serde_json::Value| {
        let place = object["path"].as_str().and_then(|path| places.get(path));
        place.copied().unwrap_or(end_of(&span.to)).add_fields(object);
        if let Some(arrival) = span.time {
            (object["time"], object["endOffset"]) =
                (arrival.to_string().into(), span.to.provenance().end_offset.into());
        }
    };
    print_changes(before, &span.to, secrets, complete, out)
}

/// For each path, the end of the last batch that has changed it. Empty if only the last batch of the span has changes.
fn last_batches(before: &Image, span: &Span) -> HashMap<String, At> {
    let mut places = HashMap::new();
    ChangeSteps::new(before, &span.to, &span.batches).images(|earlier, later| {
        if !places.is_empty() || later.provenance().end_offset < span.to.provenance().end_offset {
            places.extend(
                earlier
                    .differences(later)
                    .map(|difference| (locate(difference, Secrets::Hidden).0, end_of(later))),
            );
        }
    });
    places
}

fn end_of(image: &Image) -> At {
    At { offset: image.provenance().end_offset - 1, time_ms: image.provenance().timestamp_ms }
}
