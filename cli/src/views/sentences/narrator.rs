//! Prints the selected events, each with its time and its offset.

use super::at::{At, AtView};
use super::event_json::Details;
use super::event_text::{Sentence, moves_replicas};
use super::leader_sum::{LeaderSum, SumView};
use super::unknown_sum::UnknownSum;
use crate::base::clock::local_time;
use crate::base::exit::Failure;
use crate::base::output::Output;
use crate::base::secrets::Secrets;
use crate::options::selection::{About, Kind, Selection};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Broker, Change, Difference, Event, Image, Leadership};
use serde::Serialize;
use std::collections::HashMap;
use std::fmt::Display;

/// A log can name any number of topics that no longer exist.
const REMEMBERED_TOPICS_MAX: usize = 1 << 18;

pub(crate) struct Narrator {
    selection: Selection,
    secrets: Secrets,
    /// Changes of leaders and ISRs are counted.
    has_sums: bool,
    /// Whether each topic is selected. To look up and match its name takes longer than to apply a record.
    topics: HashMap<Uuid, bool>,
    /// The bursts that have ended, and wait for their line.
    earlier: Option<LeaderSum>,
    burst: Option<LeaderSum>,
    /// The line of a broker that begins to shut down. It waits for the end of its burst.
    cause: Option<BrokerLine>,
    /// The unknown records since the last line. JSON has an object for each of them instead.
    unknown: Option<UnknownSum>,
    /// While the net result of several records is told: the offset of the first one.
    net_from: Option<i64>,
    /// The text of the last second that was printed.
    second: (i64, String),
    pub(crate) lines: u64,
}

struct BrokerLine {
    at: At,
    text: String,
    details: Details,
}

/// What the JSON of a line has beside its text and its place.
#[derive(Serialize)]
struct Content {
    kind: String,
    #[serde(flatten)]
    details: Details,
    #[serde(flatten)]
    sum: Option<SumView>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LineView {
    #[serde(flatten)]
    content: Content,
    text: String,
    #[serde(flatten)]
    at: AtView,
    #[serde(skip_serializing_if = "Option::is_none")]
    first_offset: Option<i64>,
}

impl Narrator {
    pub(crate) fn new(selection: Selection, secrets: Secrets) -> Narrator {
        let is_of_topics = selection.principal.is_empty() && selection.group.is_empty();
        Narrator {
            has_sums: is_of_topics && selection.has_kind(Kind::Broker) && !selection.has_kind(Kind::Leader),
            selection,
            secrets,
            topics: HashMap::new(),
            earlier: None,
            burst: None,
            cause: None,
            unknown: None,
            net_from: None,
            second: (i64::MIN, String::new()),
            lines: 0,
        }
    }

    /// A line may wait for later events, or for [`flush`](Narrator::flush).
    #[inline]
    pub(crate) fn tell(&mut self, at: At, event: &Event<'_>, out: &mut Output) -> Result<(), Failure> {
        match event {
            Event::Leadership(_) if !self.has_sums => Ok(()),
            Event::Leadership(change) => {
                let is_selected = self.selection.topic.is_empty() || self.has_topic_of(change);
                self.count(at, is_selected.then_some((change.leader, change.changes_isr)), out)
            }
            Event::UnknownRecord(api_key) if !out.is_json() => {
                self.unknown.get_or_insert_with(|| UnknownSum::at(at)).count(*api_key, at.offset);
                Ok(())
            }
            _ => self.tell_other(at, event, out),
        }
    }

    /// Tells what differs between two states, if the records between them are not available.
    pub(crate) fn tell_net(
        &mut self,
        before: &Image,
        after: &Image,
        out: &mut Output,
    ) -> Result<(), Failure> {
        self.flush(out)?;

        let at = At::end_of(after);
        self.net_from = Some(before.provenance().end_offset.min(at.offset));

        let mut told = Ok(());
        before.events(after, |event| {
            if told.is_ok() {
                told = self.tell(at, &event, out);
            }
        });
        let told = told.and_then(|()| self.flush(out));
        self.net_from = None;
        told
    }

    /// Prints the lines that wait.
    pub(crate) fn flush(&mut self, out: &mut Output) -> Result<(), Failure> {
        self.flush_leaders(out)?;
        self.print_unknown(out)
    }

    fn flush_leaders(&mut self, out: &mut Output) -> Result<(), Failure> {
        self.end_burst(out)?;
        self.print_earlier(out)
    }

    fn tell_other(&mut self, at: At, event: &Event<'_>, out: &mut Output) -> Result<(), Failure> {
        let mut subject = About::event(event);
        match (event, &mut subject) {
            (Event::Difference(Difference::Partition(_, _, change)), Some((kind, about))) => {
                let before = change.before.unwrap_or_default();
                let after = change.after.unwrap_or_default();
                let moved = (Some(after.leader).filter(|id| *id != before.leader), before.isr != after.isr);
                if !moves_replicas(&before, &after) {
                    if self.has_sums || moved == (None, false) {
                        return self.count(
                            at,
                            self.selection.has(Kind::Broker, *about).then_some(moved),
                            out,
                        );
                    }
                    *kind = Kind::Leader;
                } else if !self.selection.has_kind(Kind::Topic) && moved != (None, false) {
                    *kind = Kind::Leader;
                }
            }
            (Event::Difference(Difference::Broker(_, change)), _)
                if self.has_sums && self.net_from.is_none() =>
            {
                return self.tell_broker(at, event, *change, out);
            }
            _ => {}
        }
        if subject.is_some_and(|(kind, about)| !self.selection.has(kind, about)) {
            return Ok(());
        }
        self.flush_leaders(out)?;

        let secrets = self.secrets;
        let content = || Content {
            kind: subject.map_or("unknown".to_owned(), |(kind, _)| kind.name()),
            details: Details::of(event, secrets),
            sum: None,
        };
        self.print(at, Sentence(event, secrets), content, out)
    }

    fn tell_broker(
        &mut self,
        at: At,
        event: &Event<'_>,
        change: Change<&Broker>,
        out: &mut Output,
    ) -> Result<(), Failure> {
        let line = BrokerLine {
            at,
            text: Sentence(event, self.secrets).to_string(),
            details: Details::of(event, self.secrets),
        };
        let both = change.before.zip(change.after);
        let begins_shutdown = both
            .is_some_and(|(before, after)| after.in_controlled_shutdown && !before.in_controlled_shutdown);
        let can_move_leaders = both.is_none_or(|(before, after)| {
            before.epoch != after.epoch || before.fenced != after.fenced || before.log_dirs != after.log_dirs
        });

        let own =
            self.burst.take_if(|burst| can_move_leaders && self.cause.is_none() && burst.is_continued_by(at));
        self.flush_leaders(out)?;

        if begins_shutdown && own.is_none() {
            self.burst = Some(LeaderSum::at(at));
            self.cause = Some(line);
            return Ok(());
        }
        self.print_broker(line, own.unwrap_or_default(), out)
    }

    /// A change of another topic is not counted, but it continues a burst.
    #[inline]
    fn count(&mut self, at: At, moved: Option<(Option<i32>, bool)>, out: &mut Output) -> Result<(), Failure> {
        if self.burst.as_ref().is_some_and(|burst| !burst.is_continued_by(at)) {
            self.end_burst(out)?;
        }
        let burst = self.burst.get_or_insert_with(|| LeaderSum::at(at));
        burst.last = at;
        moved.into_iter().for_each(|(leader, changes_isr)| burst.count(leader, changes_isr));
        Ok(())
    }

    fn end_burst(&mut self, out: &mut Output) -> Result<(), Failure> {
        let Some(burst) = self.burst.take() else { return Ok(()) };
        match (self.cause.take(), &mut self.earlier) {
            (Some(line), _) => self.print_broker(line, burst, out)?,
            _ if burst.is_empty() => {}
            (None, Some(earlier)) if earlier.shares_line_with(burst.first) => earlier.add(burst),
            _ => {
                self.print_earlier(out)?;
                self.earlier = Some(burst);
            }
        }
        Ok(())
    }

    fn print_earlier(&mut self, out: &mut Output) -> Result<(), Failure> {
        let Some(sum) = self.earlier.take() else { return Ok(()) };

        let content =
            || Content { kind: "leader-sum".to_owned(), details: Details::None {}, sum: Some(sum.view()) };
        self.print(sum.first, sum.text(), content, out)
    }

    fn print_unknown(&mut self, out: &mut Output) -> Result<(), Failure> {
        self.unknown.take().map_or(Ok(()), |sum| self.print_text(sum.first, &sum, out))
    }

    fn print_broker(&mut self, line: BrokerLine, sum: LeaderSum, out: &mut Output) -> Result<(), Failure> {
        if sum.is_empty() && !self.selection.has(Kind::Broker, About::Cluster) {
            return Ok(());
        }

        let BrokerLine { at, text, details } = line;
        let sum = (!sum.is_empty()).then_some(sum);
        let text = match sum {
            Some(sum) => format!("{text}: {}", sum.text()),
            None => text,
        };

        let content = || Content { kind: Kind::Broker.name(), details, sum: sum.map(|sum| sum.view()) };
        self.print(at, text, content, out)
    }

    fn has_topic_of(&mut self, change: &Leadership<'_>) -> bool {
        if self.topics.len() == REMEMBERED_TOPICS_MAX {
            self.topics.clear();
        }
        let is_selected = |name| self.selection.has(Kind::Broker, About::Topic(name));
        *self.topics.entry(change.topic_id).or_insert_with(|| change.topic_name().is_some_and(is_selected))
    }

    fn print(
        &mut self,
        at: At,
        text: impl Display,
        content: impl FnOnce() -> Content,
        out: &mut Output,
    ) -> Result<(), Failure> {
        if out.is_json() {
            self.lines += 1;
            let first_offset = self.net_from;
            return out.object(&LineView {
                content: content(),
                text: text.to_string(),
                at: at.view(),
                first_offset,
            });
        }

        if self.unknown.as_ref().is_some_and(|sum| sum.first.offset < at.offset) {
            self.print_unknown(out)?;
        }
        self.print_text(at, text, out)
    }

    fn print_text(&mut self, at: At, text: impl Display, out: &mut Output) -> Result<(), Failure> {
        self.lines += 1;
        if self.second.0 != at.time_ms.div_euclid(1000) {
            self.second = (at.time_ms.div_euclid(1000), local_time(at.time_ms));
        }
        let time = &self.second.1;
        let offset = at.offset;
        match self.net_from {
            Some(first) => out.line(format_args!("{time}   offsets {first} to {offset}   {text}")),
            None => out.line(format_args!("{time}   offset {offset}   {text}")),
        }
    }
}
