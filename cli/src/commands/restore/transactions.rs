//! The words for open transactions: how they end, and what their coordinators have recorded.

use crate::views::lists::counted;
use jiff::Timestamp;
use kraftlog_tools::offline::OpenTransaction;
use kraftlog_tools::offline::TransactionOutcome::{self, Abort, Commit};
use kraftlog_tools::restore::{EndedBy, FitReport, FittedTransaction, TransactionFacts};

/// A warning explains this many choices.
const EXPLAINED_MAX: usize = 5;
/// A producer gives a record its time before it begins the transaction at the coordinator.
const USUAL_DELAY_MS_MAX: i64 = 100;

/// For "Comes back".
pub(super) fn ended_transactions(report: &FitReport) -> Vec<String> {
    let kinds = [
        (EndedBy::Decision, Some(Commit), "The join commits each, as its coordinator has decided."),
        (EndedBy::Decision, Some(Abort), "The join aborts each, as its coordinator has decided."),
        (EndedBy::Choice, Some(Commit), "The join commits each, as you have chosen."),
        (EndedBy::Choice, Some(Abort), "The join aborts each, as you have chosen."),
        (EndedBy::Coordinator, None, "Its coordinator ends each when the cluster runs."),
    ];

    let line = |(ended_by, outcome, sentence): (EndedBy, Option<TransactionOutcome>, &str)| {
        let is_meant = |one: &&FittedTransaction| one.ended_by == ended_by && one.outcome == outcome;
        let meant: Vec<_> = report.transactions.iter().filter(is_meant).collect();
        (!meant.is_empty()).then(|| format!("{}. {sentence}", open_transactions(meant)))
    };
    kinds.into_iter().filter_map(line).collect()
}

/// `2 open transactions (producer 7 in orders-3, ...)`.
pub(super) fn open_transactions<'a>(all: impl IntoIterator<Item = &'a FittedTransaction>) -> String {
    let name =
        |one: &FittedTransaction| format!("producer {} in {}", one.transaction.producer_id, one.partition);
    let names: Vec<String> = all.into_iter().map(name).collect();

    counted(&names, "open transaction")
}

/// The facts for a question.
pub(super) fn fact_lines(open: &OpenTransaction, facts: &TransactionFacts) -> Vec<String> {
    let mut lines = vec![format!("its last record has the time {}", time(open.last_batch_ms))];
    lines.extend(last_here(open, facts));
    lines.push(last_state(facts));
    lines
}

/// The warning about choices that differ from the facts.
pub(super) fn against(all: &[FittedTransaction]) -> String {
    let explained = all.iter().take(EXPLAINED_MAX).filter_map(|one| {
        let facts = one.against.as_deref()?;
        let name =
            facts.producer.as_ref().map_or_else(String::new, |one| format!(" ({:?})", one.transactional_id));
        let choice = if one.outcome == Some(Commit) { "a commit" } else { "an abort" };
        let fact = last_here(&one.transaction, facts).unwrap_or_else(|| last_state(facts));

        Some(format!(
            "You have chosen {choice} for producer {}{name} in {}, but {fact}.",
            one.transaction.producer_id, one.partition
        ))
    });

    let mut sentences: Vec<String> = explained.collect();
    if all.len() > EXPLAINED_MAX {
        sentences.push(format!("--output json has {} more.", all.len() - EXPLAINED_MAX));
    }
    sentences.push("If that is the same transaction, a wrong commit shows aborted records, and a wrong abort hides committed ones.\nStop a producer that has not ended its transaction before the brokers start, so that it cannot commit.".to_owned());
    sentences.join("\n")
}

fn last_here(open: &OpenTransaction, facts: &TransactionFacts) -> Option<String> {
    let last = facts.last_here?;
    let end = match last.outcome {
        Some(Commit) => format!("was committed at {}", time(last.update_ms)),
        Some(Abort) => format!("was aborted at {}", time(last.update_ms)),
        None => "is still open".to_owned(),
    };

    let delay_ms = last.start_ms.saturating_sub(open.last_batch_ms);
    let later = match delay_ms {
        ..0 => "",
        0..=USUAL_DELAY_MS_MAX => {
            ". A record gets its time just before its transaction begins, so the times fit"
        }
        _ => ". It began after the time of the open one's last record, so it may be a later one",
    };
    Some(format!(
        "the producer's last transaction in this partition began at {}, and {end}{later}",
        time(last.start_ms)
    ))
}

fn last_state(facts: &TransactionFacts) -> String {
    match &facts.producer {
        Some(producer) => format!(
            "the coordinator's last state is {:?}, since {}",
            producer.state,
            time(producer.update_ms)
        ),
        None => "no survey has its transactional.id".to_owned(),
    }
}

/// With milliseconds, because many transactions are shorter than a second.
fn time(time_ms: i64) -> String {
    Timestamp::from_millisecond(time_ms)
        .ok()
        .filter(|_| time_ms >= 0)
        .map_or_else(|| "unknown".to_owned(), |time| format!("{time:.3}"))
}
