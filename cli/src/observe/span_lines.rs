//! The changes of one span as lines. Its batches give each change its own offset and time; without them, all have those of its end.

use super::changes::Span;
use crate::exit::Failure;
use crate::history::narrator::{At, Narrator};
use crate::output::Output;
use crate::secrets::Secrets;
use crate::state::change::{locate, print_changes};
use kraftlog_codecs::batch::{Batch, Batches};
use kraftlog_image::{Image, Journal, Replayer};
use std::collections::HashMap;

/// As `history` does. True if there is a line.
pub(super) fn sentences(
    before: &Image,
    span: &Span,
    narrator: &mut Narrator,
    out: &mut Output,
) -> Result<bool, Failure> {
    let (lines, end) = (narrator.lines, span.to.provenance().end_offset);
    let (mut journal, mut told) = (Journal::new(before.clone()), Ok(()));
    let has_all = batches(span).all(|batch| {
        let time_ms = batch.header().max_timestamp;
        let applied = journal.tell(&batch, |offset, event| {
            if told.is_ok() && offset < end {
                told = narrator.tell(At { offset, time_ms }, &event, out);
            }
        });
        applied.is_ok()
    });
    told?;
    if !has_all || journal.next_offset() < end {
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
    let (mut replayer, mut places) = (Replayer::new(before.clone()), HashMap::new());
    for batch in
        batches(span).take_while(|batch| batch.header().base_offset < span.to.provenance().end_offset)
    {
        let (earlier, is_last) =
            (replayer.image().clone(), batch.header().next_offset() >= span.to.provenance().end_offset);
        if (is_last && places.is_empty()) || replayer.apply_batch(&batch).is_err() {
            return HashMap::new();
        }
        let later = replayer.image();
        places.extend(
            earlier
                .differences(later)
                .map(|difference| (locate(difference, Secrets::Hidden).0, end_of(later))),
        );
    }
    places
}

fn batches(span: &Span) -> impl Iterator<Item = Batch<'_>> {
    Batches::new(&span.batches).map_while(|(_, batch)| batch.ok())
}

fn end_of(image: &Image) -> At {
    At { offset: image.provenance().end_offset - 1, time_ms: image.provenance().timestamp_ms }
}
