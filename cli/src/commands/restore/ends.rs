//! `restore --compare-ends`: has the running cluster every record that the surveys had?

use super::node::Node;
use crate::base::exit::{Exit, Failure};
use crate::base::output::{Output, say};
use crate::views::lists::count;
use kraftlog_core::internal::SavedText;
use kraftlog_io::rt;
use kraftlog_tools::restore::{ComparedEnds, FitSummary, ShortPartition};
use std::borrow::Cow;
use std::io::Read;
use std::path::Path;

/// A million partitions with the longest names fit into this.
const INPUT_BYTES_MAX: u64 = 300 << 20;
const LINES_MAX: usize = 20;

/// `input` has lines `topic:partition:offset`.
pub(super) fn compare(node: &Node, input: &Path, out: &mut Output) -> Result<Exit, Failure> {
    let dir = node.metadata_dir();
    let Some(fit) = rt::block_on(FitSummary::read(&*node.disk, dir))? else {
        return Err(Failure::usage(format_args!(
            "{} was not restored with surveys; run this with the configuration of the restored controller",
            dir.display()
        )));
    };

    let offsets = read(input).map_err(|error| {
        Failure::new(Exit::IO, "IoError", format!("could not read {}: {error}", input.display()))
    })?;
    let Some(compared) = fit.compare_ends(&offsets) else {
        let text = "the input has no line topic:partition:offset, so nothing was compared; run kafka-get-offsets.sh alone to see why";
        return Err(Failure::new(Exit::IO, "IoError", text));
    };

    if rt::block_on(fit.was_never_led(&*node.disk, dir)) {
        say(format_args!(
            "warning: no controller has led the log in {}, so these may be the surveys of an abandoned restore; run this with the configuration of the controller of the last restore",
            dir.display()
        ));
    }

    let exit = if compared.short.is_empty() { Exit::SOUND } else { Exit::FINDINGS };
    exit.after(print(&compared, out))
}

fn print(compared: &ComparedEnds, out: &mut Output) -> Result<(), Failure> {
    let ComparedEnds { partitions: all, short, .. } = compared;

    for ShortPartition { partition, surveyed_end, end, .. } in short.iter().take(LINES_MAX) {
        let found =
            end.map_or("the cluster has given no offset".to_owned(), |end| format!("it ends at {end}"));
        out.line(format_args!("{}: {found}, and its survey at {surveyed_end}", partition.escape_debug()))?;
    }

    if short.is_empty() {
        out.line(format_args!(
            "No partition is shorter than its survey: {} compared.",
            count(all, "partition")
        ))?;
    } else {
        out.line(format_args!(
            "Shorter than their surveys, or without an answer: {} of {}.",
            short.len(),
            count(all, "partition")
        ))?;
        out.line("An end moves only when enough replicas are in sync. Check that all brokers run, wait, and compare again.")?;
        out.line("If it stays, a broker may have started without --join. Stop all nodes, survey all brokers, and restore again.")?;
        out.line("If the joins have made copies, first bring them back in each log directory: cp -a kraftlog-kept-*/revived/* .")?;
    }

    out.object(compared)?;
    out.flush()
}

fn read(path: &Path) -> std::io::Result<String> {
    let input: Box<dyn Read> = if path == Path::new("-") {
        Box::new(std::io::stdin())
    } else {
        Box::new(std::fs::File::open(path)?)
    };
    let mut bytes = Vec::new();
    if input.take(INPUT_BYTES_MAX + 1).read_to_end(&mut bytes)? as u64 > INPUT_BYTES_MAX {
        return Err(std::io::Error::other(format!("it is larger than {} MiB", INPUT_BYTES_MAX >> 20)));
    }

    // The warnings of Kafka's tool can have any encoding. The name of a topic is ASCII.
    SavedText::decode(&bytes).tolerant().map(Cow::into_owned).map_err(std::io::Error::other)
}
