//! `diff`: prints what differs between two states of a cluster.

use crate::backup::sources::{ReadArgs, Sources};
use crate::exit::{Exit, Failure};
use crate::output::Output;
use crate::secrets::Secrets;
use crate::state::change::print_changes;
use crate::state::load::load;
use crate::state::point::{self, Point};
use crate::state::threads::Threads;
use clap::Args;
use std::path::PathBuf;

#[derive(Args)]
#[command(after_help = point::HELP)]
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
    /// Also print passwords and keys.
    #[arg(long)]
    show_secrets: bool,
    #[command(flatten)]
    threads: Threads,
    #[command(flatten)]
    read: ReadArgs,
}

pub(crate) fn run(args: &DiffArgs, out: &mut Output) -> Result<Exit, Failure> {
    let mut sources = Sources::to_show(&args.read);
    let before = load(&sources.dir(&args.a, args.from)?, args.from, args.threads)?;
    let after = load(&sources.dir(args.b.as_ref().unwrap_or(&args.a), args.to)?, args.to, args.threads)?;
    let differs = print_changes(&before, &after, Secrets::shown_if(args.show_secrets), |_| {}, out)?;
    Ok(if differs { Exit::FINDINGS } else { Exit::SOUND })
}
