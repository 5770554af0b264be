//! `diff`: prints what differs between two states of a cluster.

use crate::base::exit::{Exit, Failure};
use crate::base::output::Output;
use crate::options::point::{self, Point};
use crate::options::secrets::SecretArgs;
use crate::options::source::{Purpose, ReadArgs};
use crate::options::threads::Threads;
use crate::views::state::change::print_changes;
use crate::views::state::load::{load, require_whole};
use clap::Args;
use std::path::PathBuf;

const OUTPUT: &str = "Each line says what was added (+), removed (-), or changed (~), with the paths and values of `kraftlog shell`. With \
    --output json, each line is one object with `kind`, `path`, `before`, and `after`.";

#[derive(Args)]
#[command(after_help = point::HELP, after_long_help = format!("{}\n\n{OUTPUT}", point::long_help()))]
pub(crate) struct DiffArgs {
    /// The state before: a log directory, its __cluster_metadata-0, a snapshot, a backup, or a store.
    a: PathBuf,
    /// The state after. With --from, the default is A.
    #[arg(required_unless_present = "from")]
    b: Option<PathBuf>,
    /// Read A only up to this point.
    #[arg(long, value_name = "OFFSET|TIME")]
    from: Option<Point>,
    /// Read B only up to this point.
    #[arg(long, value_name = "OFFSET|TIME")]
    to: Option<Point>,
    #[command(flatten)]
    secrets: SecretArgs,
    #[command(flatten)]
    threads: Threads,
    #[command(flatten)]
    read: ReadArgs,
}

pub(crate) fn run(args: &DiffArgs, out: &mut Output) -> Result<Exit, Failure> {
    let b = args.b.as_ref().unwrap_or(&args.a);
    let mut sources = args.read.sources(&[&args.a, b], Purpose::Show)?;

    // The second name may be the same pipe, which is read only once while its source is kept.
    let first = sources.open(&args.a, args.from)?;
    let before = load(&first, args.from, args.threads)?;
    let after = load(&sources.open(b, args.to)?, args.to, args.threads)?;

    let exit = match print_changes(&before.image, &after.image, args.secrets.get(), |_| {}, out) {
        Ok(false) => Ok(Exit::SOUND),
        // Only a difference is printed, so there is one also if the printing has failed.
        printed => Exit::FINDINGS.after(printed.map(drop)),
    }?;

    exit.after(out.flush())?;
    require_whole(before.damaged_end().or(after.damaged_end())).map(|()| exit)
}
