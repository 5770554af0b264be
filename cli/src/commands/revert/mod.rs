//! `revert`: brings topics, configs, ACLs, and quotas of a running cluster back to an earlier state.
//!
//! `kraftlog_replica::revert` decides. `copy` keeps the state before the revert, and `args` makes the command that goes back to it.
//! `summary`, `items`, and `remarks` print.

mod args;
mod copy;
mod failure;
mod items;
mod remarks;
mod summary;

pub(crate) use args::RevertArgs;

use crate::base::exit::{Exit, Failure, chain};
use crate::base::output::{Output, say};
use crate::base::quoting::printable;
use crate::options::source::Purpose;
use crate::views::state::load::load;
use copy::ClusterCopy;
use indicatif::{ProgressBar, ProgressFinish};
use items::Items;
use kraftlog::ErrorKind;
use kraftlog_image::Image;
use kraftlog_replica::revert::{Plan, Revert, Standing, Subject, live_state};
use kraftlog_replica::{Notice, ObserverConfig};
use std::time::Duration;
use summary::{print_kept, print_outcome, print_plan, print_states, print_undo};
use tokio::runtime::Runtime;

/// The cluster, as it was when the plan was made.
struct Cluster {
    runtime: Runtime,
    config: ObserverConfig,
    patience: Duration,
    copy: ClusterCopy,
    image: Image,
}

pub(crate) fn run(args: &RevertArgs, out: &mut Output) -> Result<Exit, Failure> {
    args.check()?;
    let (connection, _) = args.connection.read()?;
    let opened = args.read.open(std::slice::from_ref(&args.source), args.at, Purpose::Change)?;
    let source = load(&opened.sources[0], args.at, args.threads)?;

    let selects = |subject: Subject<'_>| args.selects(subject);
    let mut revert = Revert::from_state(&source, args.destination(), &selects)
        .map_err(|error| failure::of_source(&error, args))?;
    revert.accepted = args.accepted();

    let mut config = ObserverConfig::new("", connection);
    config.cluster_id = revert.cluster_id.map(str::to_owned);
    config.log.load_threads = args.threads.limit;
    let cluster = Cluster::read(args, config)?;

    let comes_near = |subject: Subject<'_>| args.comes_near(subject);
    let mut near = revert;
    near.selects = &comes_near;
    let plan = revert.plan(&cluster.image);
    let items = Items::new(&plan, args.secrets.get(), revert.accepted);
    let printed = remarks::print(&plan, &near.plan(&cluster.image), args.other_cluster, out)
        .and_then(|()| print_states(args, &source.image, &cluster.image, out));

    if !args.yes || plan.items.iter().all(|item| item.is_held) {
        let exit = if args.yes && !plan.items.is_empty() { Exit::FINDINGS } else { Exit::SOUND };
        return exit.after(printed.and_then(|()| print_plan(args, &revert, &plan, &items, out)));
    }

    // A closed pipe is no success here.
    Exit::FINDINGS.after(printed.and_then(|()| out.flush()))?;
    cluster.apply(args, &revert, &plan, &items, out)
}

impl Cluster {
    fn read(args: &RevertArgs, mut config: ObserverConfig) -> Result<Cluster, Failure> {
        let copy = ClusterCopy::create(args.yes.then_some(&args.keep_in))?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| Failure::of(Exit::IO, "IoError", &error))?;

        config.dir = copy.dir();
        let patience = Duration::from_secs(args.timeout.into());
        let mut warned = 0;
        let bar = ProgressBar::no_length().with_finish(ProgressFinish::AndClear);

        let read = runtime.block_on(live_state(config.clone(), patience, |notice| match notice {
            Notice::Retrying(error)
                if error.kind() == ErrorKind::Retry && warned < config.connection.controllers.len() =>
            {
                warned += 1;
                say(format_args!(
                    "warning: {}; trying for {} seconds",
                    printable(&chain(error)),
                    args.timeout
                ));
            }
            // The changes must go to the cluster of the plan, also if any cluster was allowed.
            Notice::Opened { cluster_id, .. } => config.cluster_id = Some(cluster_id.to_owned()),
            Notice::Status(status) => status.transfer.into_iter().for_each(|transfer| {
                bar.set_length(transfer.bytes);
                bar.set_position(transfer.bytes_received);
            }),
            _ => {}
        }));
        drop(bar);

        let image = read.map_err(|error| failure::of_cluster(&error, args))?;
        if let Some(incomplete) = image.incomplete() {
            say(format_args!("warning: the cluster: {incomplete}"));
        }
        Ok(Cluster { runtime, config, patience, copy, image })
    }

    fn apply(
        self,
        args: &RevertArgs,
        revert: &Revert<'_>,
        plan: &Plan,
        items: &Items<'_>,
        out: &mut Output,
    ) -> Result<Exit, Failure> {
        let Cluster { runtime, config, patience, copy, image: before } = self;
        let dir = copy.keep()?;
        let kept = dir.to_string_lossy();
        let again = args.apply_command(revert.earlier);

        let mut undo = Revert::new(&before, revert.selects);
        undo.accepted = plan.risks_of_undo();
        let command = args.undo_command(&dir, &before, undo.accepted);
        Exit::FINDINGS.after(print_kept(&kept, &again, &command, out))?;

        let count = plan.items.iter().filter(|item| !item.is_held).count();
        let bar = ProgressBar::new(count as u64).with_finish(ProgressFinish::AndClear);
        let outcome =
            runtime.block_on(revert.apply(plan, config, patience, |accepted| bar.inc(accepted as u64)));
        drop(bar);
        // The lookup of a host name may still run.
        runtime.shutdown_background();

        let is_done = outcome.items.iter().all(|(_, standing)| matches!(standing, Standing::Done));
        let exit = if is_done { Exit::SOUND } else { Exit::FINDINGS };
        let undo = outcome.read_back.as_ref().map(|after| undo.plan(after)).unwrap_or_default();
        exit.after(
            print_outcome(&outcome, items, revert.accepted, &again, out)
                .and_then(|()| print_undo(&undo, &command, &kept, out)),
        )
    }
}
