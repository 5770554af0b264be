//! Gets the state of a source from the engine, and says what it lacks.

use crate::base::clock::utc;
use crate::base::exit::{Exit, Failure, chain, io_failure};
use crate::base::output::say;
use crate::base::progress::with_bar;
use crate::base::quoting::printable;
use crate::options::point::{Point, name_or_end, or_end};
use crate::options::source::Source;
use crate::options::threads::Threads;
use crate::views::findings::{first_ones, sentence};
use kraftlog_core::Offset;
use kraftlog_image::Image;
use kraftlog_tools::offline::{Finding, State, StateError};
use std::path::Path;

/// The state at a point, or at the end. Says on standard error what it lacks.
pub(crate) fn load(source: &Source, at: Option<Point>, threads: Threads) -> Result<State, Failure> {
    let path = source.path();
    require_files(source)?;

    let state = with_bar(|bar| source.state_at(or_end(at), threads.count(), bar));
    let state = state.map_err(|error| failure(path, at, &error))?;

    let State { image, end, open_transaction, is_at_point, stopped_at, doubts, .. } = &state;
    let newest = image.provenance().timestamp_ms;
    let warnings = [
        // Otherwise a copy that nobody updates would say that nothing has changed.
        matches!(at, Some(Point::Time(time)) if !is_at_point && (0..time).contains(&newest)).then(|| {
            format!("the newest record is from {}; later changes are not in these files", utc(newest))
        }),
        stopped_at.as_ref().map(|damage| format!("{}; the state ends before offset {end}", no_batch(damage))),
        open_transaction
            .map(|offset| format!("the transaction from offset {offset} has not ended and is left out")),
        image.incomplete().map(|incomplete| incomplete.to_string()),
        (*image == Image::default()).then(|| "there are no metadata records up to this point".to_owned()),
    ];

    for warning in first_ones(doubts.iter().map(sentence)).into_iter().chain(warnings.into_iter().flatten()) {
        say(format_args!("warning: {}: {}", path.display(), printable(&warning)));
    }
    Ok(state)
}

/// For a command that has printed its result. It fails if damage has ended the log early.
pub(crate) fn require_whole(damaged_end: Option<&Finding>) -> Result<(), Failure> {
    let Some(damage) = damaged_end else { return Ok(()) };
    let text = format!("{}, so the output lacks the changes from there on", no_batch(damage));
    let next = "use the log of another node, or a backup; or name a point before the damage";

    Err(Failure::new(Exit::IO, "DamagedEnd", printable(&text)).with([next.to_owned()]))
}

/// For a name that does not exist, this has a better message than the engine.
pub(crate) fn require_files(source: &Source) -> Result<(), Failure> {
    source.local_path().metadata().map(drop).map_err(|error| io_failure(source.path(), "open", &error))
}

fn no_batch(damage: &Finding) -> String {
    format!(
        "{} has no valid batch at byte {} ({})",
        damage.path.display(),
        damage.position,
        damage.kind.name()
    )
}

pub(crate) fn failure(path: &Path, at: Option<Point>, error: &StateError) -> Failure {
    let unavailable = |why: String| {
        let at = name_or_end(at);
        Failure::new(
            Exit::USAGE,
            "PointNotAvailable",
            format!("{} does not have the state at {at}: {why}", path.display()),
        )
    };
    let damaged = |text: String| {
        let next =
            "`kraftlog dump` shows what the file contains, and `kraftlog verify` what helps".to_owned();
        Failure::new(Exit::IO, "StateNotReadable", printable(&text)).with([next])
    };
    match error {
        StateError::NoFiles { doubts, .. } => {
            Failure::new(Exit::IO, "NoMetadata", error).with(doubts.iter().map(sentence))
        }
        StateError::TooEarly { last, time_ms } => unavailable(format!(
            "its oldest state is at offset {last}, {}; name a later point",
            utc(*time_ms)
        )),
        StateError::TooLate { stopped_at, .. } => {
            unavailable(error.to_string()).with(stopped_at.as_deref().map(no_batch))
        }
        StateError::Missing { offsets, damage, .. } => {
            let advice = match offsets.start {
                Offset::ZERO => "name a directory with a snapshot that contains them".to_owned(),
                next => format!("the state up to offset {} can be shown, with --at or --to", next - 1),
            };
            damaged(format!("{error}; {advice}")).with(damage.as_deref().map(no_batch))
        }
        StateError::WrongKind(_) => Failure::new(Exit::IO, "WrongKind", error)
            .with(["it has no metadata of a cluster; `kraftlog dump` and `kraftlog info` show what it has"
                .to_owned()]),
        StateError::Io(_) => Failure::of(Exit::IO, "IoError", error),
        _ => damaged(chain(error)),
    }
}
