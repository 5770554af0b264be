//! `history`: prints each change of a cluster as a sentence.

use crate::base::clock::{age, local_time, local_zone_name, now_ms};
use crate::base::exit::{Exit, Failure, chain};
use crate::base::output::{Output, say};
use crate::base::progress::with_bar_at_hand;
use crate::base::quoting::printable;
use crate::options::point::{Point, Until, or_end};
use crate::options::secrets::SecretArgs;
use crate::options::selection::{Kind, Selection};
use crate::options::source::{Purpose, ReadArgs, Source};
use crate::options::threads::Threads;
use crate::views::findings::sentence;
use crate::views::sentences::at::{At, AtView};
use crate::views::sentences::narrator::Narrator;
use crate::views::state::load::{failure, require_files, require_whole};
use clap::Args;
use indicatif::ProgressDrawTarget;
use kraftlog_codecs::error::DecodeError;
use kraftlog_core::Offset;
use kraftlog_image::Conflict;
use kraftlog_image::Provenance;
use kraftlog_io::rt;
use kraftlog_tools::offline::{ChangeOptions, ChangeReader, Passage, StateError};
use serde::Serialize;
use std::io::IsTerminal;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

const POINTS: &str = "OFFSET|TIME is an offset, a time (2026-11-30T22:00Z; without a zone it is local time), or an age (90m, 12h, 2d).";
const FILTERS: &str = "\
A change must match each filter that you give: --topic payments --kind acl shows only the ACLs of that topic. The filters also select \
the ACLs that apply by a prefix or by *. To select the name * itself, write '\\*'. A record of an unknown type, from a newer Kafka or \
another distribution, passes all filters but --since and --until.

Of a store, the latest line of backups is read, unless you name the folder of another one.";
const JSON: &str = "\
With --output json, each line is one object with kind, offset, timestamp (milliseconds), time (UTC), and text. The other fields depend \
on kind:
  acl, ...    One change, with a value of --kind: action (added, changed, removed, elected), the
              exact values before and after (not for elections and voters), and names such as topic,
              group, principal, name. The net result of missing records also has firstOffset.
  leader-sum  A sum of changes of leaders and ISRs: leadersMoved, leadersLost, isrsChanged,
              lastOffset. The kind broker has these, too, if its text has such a sum.
  begin       offset is where the reading began, and the time is that of the record before it.
              Without such a record, timestamp is -1 and time is null. isComplete is true if the
              files reach back to --since, or to the first record of the cluster.
  gap         Missing records: lastOffset and lastTimestamp are those of the last one.
  end         The last record that was read, with the counts changes and damages. It is missing
              after an error.
  unknown     One record of an unknown type.";
const REACHES_SINCE: &str = "the available history reaches back to --since";
const DOUBTS_MAX: usize = 5;

#[derive(Args)]
#[command(after_help = POINTS, after_long_help = format!("{POINTS}\n\n{FILTERS}\n\n{JSON}"))]
pub(crate) struct HistoryArgs {
    /// A log directory, its __cluster_metadata-0, a backup, or a store.
    source: PathBuf,
    /// Begin with the record at this point.
    #[arg(long, value_name = "OFFSET|TIME")]
    since: Option<Point>,
    /// End with the record at this point. A time includes all of its second, minute, or day.
    #[arg(long, value_name = "OFFSET|TIME")]
    until: Option<Until>,
    #[command(flatten)]
    secrets: SecretArgs,
    #[command(flatten)]
    threads: Threads,
    #[command(flatten)]
    read: ReadArgs,
    #[command(flatten)]
    selection: Selection,
}

impl HistoryArgs {
    fn until(&self) -> Option<Point> {
        self.until.map(|Until(point)| point)
    }
}

struct Teller<'a> {
    args: &'a HistoryArgs,
    narrator: Narrator,
    out: &'a mut Output,
    doubts: usize,
    /// The beginning of a history that reaches back to `--since`. It is told when it is known whether the log has that point.
    untold_begin: Option<At>,
}

/// A line of the JSON output that is no change.
#[derive(Serialize)]
struct LineView<'a> {
    #[serde(flatten)]
    note: &'a NoteView<'a>,
    #[serde(flatten)]
    at: AtView,
}

#[derive(Serialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
enum NoteView<'a> {
    Begin { text: &'a str, is_complete: bool },
    Gap { text: &'a str, last_offset: i64, last_timestamp: i64 },
    End { text: &'a str, changes: u64, damages: usize },
}

pub(crate) fn run(args: &HistoryArgs, out: &mut Output) -> Result<Exit, Failure> {
    if let (Some(Point::Offset(since)), Some(Point::Offset(until)))
    | (Some(Point::Time(since)), Some(Point::Time(until))) = (args.since, args.until())
        && since > until
    {
        return Err(Failure::usage("--since is after --until; exchange them"));
    }

    let mut reader = ChangeReader::new(ChangeOptions {
        since: args.since.map(Into::into),
        until: or_end(args.until()),
        compares_partitions: args.selection.has_kind(Kind::Leader),
        threads: args.threads.count(),
    });

    let narrator = Narrator::new(args.selection.clone(), args.secrets.get());
    let mut teller = Teller { args, narrator, out, doubts: 0, untold_begin: None };
    let mut sources = args.read.sources(&[&args.source], Purpose::Show)?;
    let read = sources.each_part(&args.source, args.since, |source, end| {
        teller.read(&mut reader, source, end)?;
        Ok(if reader.is_done() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    });

    if read.is_err() {
        teller.tell_begin(REACHES_SINCE)?;
    }
    teller.flush()?;
    read?;

    teller.end(&reader)?;
    teller.flush()?;
    require_whole(reader.damaged_end()).map(|()| Exit::SOUND)
}

impl Teller<'_> {
    /// With `end`, a later backup follows.
    fn read(
        &mut self,
        reader: &mut ChangeReader,
        source: &Source,
        end: Option<Offset>,
    ) -> Result<(), Failure> {
        require_files(source)?;
        let dir = source.path();

        let mut printed = Ok(());
        let mut covers_lines = std::io::stdout().is_terminal();
        let read = with_bar_at_hand(|bar, progress| {
            rt::block_on(reader.read(&*source.disk(), dir, end, progress, |passage| {
                if std::mem::take(&mut covers_lines) {
                    bar.finish_and_clear();
                    bar.set_draw_target(ProgressDrawTarget::hidden());
                }
                let is_news = matches!(passage, Passage::Change { .. } | Passage::Gap { .. });
                if is_news && self.untold_begin.is_some() {
                    printed = bar.suspend(|| self.tell_begin(REACHES_SINCE));
                    if printed.is_err() {
                        return ControlFlow::Break(());
                    }
                }

                let told = match passage {
                    Passage::Change { offset, time_ms, ref event, .. } => {
                        self.narrator.tell(At { offset: offset.0, time_ms }, event, self.out)
                    }
                    other => bar.suspend(|| self.passage(other, dir)),
                };
                let Err(failure) = told else { return ControlFlow::Continue(()) };
                printed = Err(failure);
                ControlFlow::Break(())
            }))
        });
        printed?;

        match read {
            Err(error) if end.is_some() => self.warn(dir, &printable(&chain(&error))),
            Err(error @ (StateError::Missing { .. } | StateError::Replay { .. }))
                if reader.position().is_some() =>
            {
                let is_other_frame = matches!(&error, StateError::Replay { source, .. } if source.conflict == Conflict::BadRecord(DecodeError::BadFrameVersion));
                let advice = if is_other_frame {
                    "the history ends there, and later changes are missing; a newer Kafka or another program may have written this record, and `kraftlog verify` says more"
                } else {
                    "the history ends there, and later changes are missing; use the log of another node, or a backup"
                };
                Err(Failure::new(Exit::IO, "HistoryIncomplete", printable(&chain(&error)))
                    .with([advice.to_owned()]))
            }
            read => read.map_err(|error| failure(dir, None, &error)),
        }
    }

    /// All but a change.
    fn passage(&mut self, passage: Passage<'_>, dir: &Path) -> Result<(), Failure> {
        match passage {
            Passage::Begin { state, older_records, .. } => self.begin(state, older_records),
            Passage::Gap { from, before, after, .. } => {
                self.gap(from, after.provenance(), before.is_some())?;
                before.map_or(Ok(()), |before| self.narrator.tell_net(before, after, self.out))
            }
            Passage::Doubt(finding) => {
                self.doubts += 1;
                match self.doubts {
                    ..=DOUBTS_MAX => self.warn(dir, &sentence(finding)),
                    count if count == DOUBTS_MAX + 1 => {
                        self.warn(dir, "there is more damage; `kraftlog verify` lists it")
                    }
                    _ => Ok(()),
                }
            }
            Passage::Skipped(error) => self.warn(dir, &printable(&chain(error))),
            _ => Ok(()),
        }
    }

    fn begin(&mut self, state: Provenance, older_records: Option<Offset>) -> Result<(), Failure> {
        let offset = state.end_offset;
        let time = local_time(state.timestamp_ms);
        let is_complete = offset == 0
            || match self.args.since {
                Some(Point::Offset(since)) => offset <= since,
                Some(Point::Time(since)) => state.timestamp_ms < since,
                None => false,
            };
        let at = At { offset, time_ms: state.timestamp_ms };
        if is_complete && offset > 0 {
            self.untold_begin = Some(at);
            return Ok(());
        }

        let mut text = if is_complete {
            "the history begins with the first record of the cluster".to_owned()
        } else {
            format!(
                "the available history begins at offset {offset}, after {time}; earlier changes are not shown"
            )
        };
        if let Some(first) = older_records.filter(|_| !is_complete) {
            text += &format!(
                ". The log has records from offset {first} on, but no state before them; `kraftlog dump` shows them"
            );
        }
        self.note(&text);
        self.object(&NoteView::Begin { text: &text, is_complete }, at)
    }

    fn tell_begin(&mut self, text: &str) -> Result<(), Failure> {
        let Some(at) = self.untold_begin.take() else { return Ok(()) };
        self.note(text);
        self.object(&NoteView::Begin { text, is_complete: true }, at)
    }

    /// For a history that was read to its end. Digits alone are an offset, but people also write dates and times like that.
    fn check_offsets(&mut self, end_offset: i64) -> Result<(), Failure> {
        let after_end = |point| match point {
            Some(Point::Offset(offset)) if offset >= end_offset => Some(offset),
            _ => None,
        };
        let since = after_end(self.args.since);
        let until = after_end(self.args.until());
        self.tell_begin(if since.is_some() {
            "the available history ends before --since"
        } else {
            REACHES_SINCE
        })?;

        for (option, offset) in [("--since", since), ("--until", until)] {
            let Some(offset) = offset else { continue };
            self.flush()?;
            say(format_args!(
                "warning: {option} {offset} is an offset after the end of the available history; write a time as 2026-11-30 or 2026-11-30T22:00"
            ));
        }
        Ok(())
    }

    fn gap(&mut self, from: Provenance, to: Provenance, has_net_result: bool) -> Result<(), Failure> {
        self.narrator.flush(self.out)?;
        let first = from.end_offset;
        let last = to.end_offset - 1;
        let what = if first > last {
            "an election has replaced the last records before this line".to_owned()
        } else {
            format!(
                "the records from offset {first} to {last}, up to {}, are not available",
                local_time(to.timestamp_ms)
            )
        };
        let rest = if has_net_result {
            "the net result of all of them follows"
        } else {
            "what has changed is not known"
        };
        let text = format!("gap: {what}; {rest}");

        self.out.line(format_args!("{}   offset {first}   {text}", local_time(from.timestamp_ms)))?;
        let view = NoteView::Gap { text: &text, last_offset: last, last_timestamp: to.timestamp_ms };
        self.object(&view, At { offset: first, time_ms: from.timestamp_ms })
    }

    fn end(&mut self, reader: &ChangeReader) -> Result<(), Failure> {
        let Provenance { end_offset, timestamp_ms, .. } = reader.position().unwrap_or_default();
        if reader.is_done() {
            self.tell_begin(REACHES_SINCE)?;
        } else {
            self.check_offsets(end_offset)?;
        }

        let mut sentences =
            Vec::from_iter((self.narrator.lines == 0).then(|| "no change matches".to_owned()));
        if !reader.is_done() && end_offset > 0 {
            let time = local_time(timestamp_ms);
            let age = age(timestamp_ms, now_ms());
            sentences
                .push(format!("the available history ends at offset {}, {time} ({age})", end_offset - 1));
            let open = reader.open_transaction();
            sentences.extend(
                open.map(|offset| {
                    format!("the transaction from offset {offset} has not ended and is left out")
                }),
            );
        }
        if !self.out.is_json() {
            sentences.push(format!("times are in {}", local_zone_name()));
        }
        let text = format!("{}. Kafka does not record who made a change", sentences.join("; "));
        let text = text.trim_start_matches(". ");

        self.note(text);
        let view = NoteView::End { text, changes: self.narrator.lines, damages: self.doubts };
        self.object(&view, At { offset: end_offset - 1, time_ms: timestamp_ms })
    }

    /// JSON has the text in its object.
    fn note(&self, text: &str) {
        if !self.out.is_json() {
            say(format_args!("note: {text}"));
        }
    }

    fn object(&mut self, note: &NoteView<'_>, at: At) -> Result<(), Failure> {
        self.out.object(&LineView { note, at: at.view() })
    }

    fn warn(&mut self, dir: &Path, text: &str) -> Result<(), Failure> {
        self.flush()?;
        say(format_args!("warning: {}: {text}", dir.display()));
        Ok(())
    }

    fn flush(&mut self) -> Result<(), Failure> {
        self.narrator.flush(self.out).and_then(|()| self.out.flush())
    }
}
