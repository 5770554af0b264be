//! `restore --join` on a broker, and its undo.

use super::failure::failure;
use super::node::Node;
use crate::base::exit::{Exit, Failure};
use crate::base::output::{Output, say};
use crate::base::progress::with_bar;
use crate::base::quoting::{program, quote_absolute};
use crate::options::plan;
use crate::views::lists::counted;
use kraftlog_io::{EntryKind, rt};
use kraftlog_tools::restore::{
    BROKER_FILE_PREFIX, BrokerJoin, BrokerTask, JoinState, ReplicaAction, RestoreError, is_join_interrupted,
};
use serde::Serialize;
use std::collections::HashSet;
use std::path::{Path, PathBuf};

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct JoinView<'a> {
    restored: bool,
    epoch: i32,
    tasks: &'a [BrokerTask],
    kept_in: Vec<PathBuf>,
    old_log_in: Option<PathBuf>,
    command: String,
    undo: String,
}

#[derive(Serialize)]
struct UndoView {
    undone: bool,
    epoch: i32,
    command: String,
}

pub(super) fn join(node: &Node, out: &mut Output) -> Result<Exit, Failure> {
    let restored = restored_log(node)?;
    let join = with_bar(|bar| rt::block_on(BrokerJoin::make(&*node.disk, &node.config, restored, bar)))?;
    refuse_other_plan(node, &join)?;
    warn_of_torn(&join);
    if node.args.yes {
        execute(node, &join)?;
    }

    let id = node.config.node_id();
    let epoch = join.epoch().0;
    let is_done = node.args.yes || join.state() == JoinState::Done;
    out.line(match (join.state(), is_done) {
        (JoinState::Done, _) => format!("Broker {id} has already joined this restore."),
        (_, true) => format!("Broker {id} has joined the restore of epoch {epoch}."),
        (_, false) => format!(
            "The partitions of broker {id} are those of its survey. To join the restore of epoch {epoch}:"
        ),
    })?;
    for line in lines(&join) {
        out.line(format_args!("  - {line}"))?;
    }

    let command = node.command_of(join.plan(), out);
    let undo = undo_command(node);
    if is_done {
        out.line(
            "Start it when the plan of the restore says so. Until then, this command takes the join back:",
        )?;
        out.line(&undo)?;
    } else {
        out.line("Nothing was changed. This command joins:")?;
        out.line(&command)?;
    }

    let old_log_in = join.old_log_in().filter(|dir| !is_done || dir.exists());
    out.object(&JoinView {
        restored: is_done,
        epoch,
        tasks: join.tasks(),
        kept_in: join.kept_in(),
        old_log_in,
        command,
        undo,
    })?;
    Ok(Exit::SOUND)
}

pub(super) fn undo(node: &Node, out: &mut Output) -> Result<Exit, Failure> {
    let node_id = node.config.node_id();
    let join = rt::block_on(BrokerJoin::last(&*node.disk, &node.config))?
        .ok_or(RestoreError::NothingToUndo { node_id })?;
    let epoch = join.epoch().0;
    let command = node.command(out);

    if node.args.yes {
        let undone = node.write(|event| rt::block_on(join.undo(&*node.disk, &*node.rt, event)));
        undone.map_err(|failure| with_advice_if_stuck(node, failure))?;
        out.line(format_args!(
            "Broker {node_id} is as in its survey again. Do not start it before it has joined a restore."
        ))?;
    } else {
        rt::block_on(join.check_undo(&*node.disk))?;
        out.line(format_args!("Nothing was changed. This command takes back the join of epoch {epoch}:"))?;
        out.line(&command)?;
    }

    out.object(&UndoView { undone: node.args.yes, epoch, command })?;
    Ok(Exit::SOUND)
}

pub(super) fn execute(node: &Node, join: &BrokerJoin) -> Result<(), Failure> {
    let done = node.write(|event| rt::block_on(join.execute(&*node.disk, &*node.rt, event)));
    done.map_err(|failure| with_advice_if_stuck(node, failure))
}

/// True if a join or its undo was interrupted. What is wrong with the directory itself is reported by the checks of the restore.
pub(super) fn is_stuck(node: &Node) -> bool {
    rt::block_on(is_join_interrupted(&*node.disk, node.metadata_dir())).unwrap_or(false)
}

pub(super) fn undo_command(node: &Node) -> String {
    format!("{} restore -c {} --join --undo --yes", program(), quote_absolute(&node.args.config))
}

pub(super) fn warn_of_torn(join: &BrokerJoin) {
    if !join.torn_replicas().is_empty() {
        let replicas = counted(join.torn_replicas(), "replica");
        say(format_args!(
            "warning: a transaction is open before the torn end of {replicas}, as a crash can leave it\n  if the plan said `Nothing ends`, aborted records can be read: start no broker, survey all brokers with this release, and restore again"
        ));
    }
}

fn restored_log(node: &Node) -> Result<&Path, Failure> {
    let is_other_file = |path: &Path| {
        let is_file =
            matches!(rt::block_on(node.disk.stat(path)), Ok(Some(entry)) if entry.kind == EntryKind::File);
        is_file
            && !path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(BROKER_FILE_PREFIX))
    };

    match &node.args.from[..] {
        [from] if !is_other_file(from) => Ok(from),
        _ => {
            let sentence = format!(
                "a broker joins with exactly one copy: the log of the restored controller, or only the file {BROKER_FILE_PREFIX}{} of it",
                node.config.node_id()
            );
            Err(Failure { sentence, ..failure(&RestoreError::NotOneCopy) })
        }
    }
}

fn refuse_other_plan(node: &Node, join: &BrokerJoin) -> Result<(), Failure> {
    match node.args.plan.id {
        Some(read) if Some(read) != join.plan() => {
            let advice = format!(
                "these files are from another restore, of epoch {}; copy {BROKER_FILE_PREFIX}{} from the restored controller again, and start no broker before it has joined",
                join.epoch(),
                node.config.node_id()
            );
            Err(plan::changed(read).with([advice]))
        }
        _ => Ok(()),
    }
}

fn with_advice_if_stuck(node: &Node, failure: Failure) -> Failure {
    let next = "the broker cannot start now; remove the cause, and run the same command again";
    failure.with(is_stuck(node).then(|| next.to_owned()))
}

/// What a join does.
pub(crate) fn lines(join: &BrokerJoin) -> Vec<String> {
    let mut moved = Vec::new();
    let mut renamed = Vec::new();
    let mut cut = Vec::new();
    for task in join.tasks() {
        match &task.action {
            ReplicaAction::Use { new_name, cut_from, cut_before } => {
                renamed.extend(new_name);
                cut.extend(cut_from.or(*cut_before).map(|_| new_name.as_ref().unwrap_or(&task.name)));
            }
            _ => moved.push(task.name.clone()),
        }
    }
    let taken: HashSet<&String> = renamed.iter().copied().collect();
    for name in moved.iter_mut().filter(|name| taken.contains(&**name)) {
        *name = format!("the directory that had the name {name}");
    }

    let named = |task: &BrokerTask| match &task.action {
        ReplicaAction::Use { new_name: Some(name), .. } => name.clone(),
        _ => task.name.clone(),
    };
    let marked: Vec<_> = join.tasks().iter().filter(|task| !task.markers.is_empty()).map(named).collect();
    let copied: Vec<_> = join.tasks().iter().filter(|task| task.is_copied).map(named).collect();
    let renewed = join.renewed_dirs().into_iter().map(|dir| {
        Some(format!("A new directory.id, with which the broker can register: {}", dir.display()))
    });

    let about = |what: &str, names: &[&String]| {
        (!names.is_empty()).then(|| format!("{what}: {}", counted(names, "replica")))
    };
    let kept = join.kept_in().into_iter().map(|dir| Some(format!("Kept in: {}", dir.display())));
    let log =
        join.old_log_in().map(|dir| format!("The old metadata log, if there is one: {}", dir.display()));

    let lines = [
        about("In use again", &renamed),
        about("Moved to a folder that Kafka ignores", &moved.iter().collect::<Vec<_>>()),
        about("Kafka will truncate these, so their ends are copied", &cut),
        about("Open transactions get their markers in", &marked.iter().collect::<Vec<_>>()),
        about("Copied, in case a broker starts without its join", &copied.iter().collect::<Vec<_>>()),
    ];
    lines.into_iter().chain(renewed).chain(kept).chain([log]).flatten().collect()
}
