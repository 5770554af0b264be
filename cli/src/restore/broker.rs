//! `restore --join` on a broker, and its undo.

use super::args::RestoreArgs;
use super::failure::failure;
use super::names::counted;
use super::progress::Watch;
use super::shell::{program, quote_absolute};
use crate::exit::{Exit, Failure};
use crate::output::Output;
use crate::verify::progress::with_bar;
use kraftlog::node::{NodeConfig, ProcessRole};
use kraftlog::restore::{
    BrokerJoin, FitSummary, JoinState, ReplicaAction, RestoreError, RestoreEvent, is_join_interrupted,
};
use kraftlog_io::{Disk, Rt, rt};
use serde_json::json;
use std::ops::ControlFlow;

/// One run of the command on a broker.
pub(crate) struct Broker<'a> {
    pub(crate) disk: &'a dyn Disk,
    pub(crate) rt: &'a dyn Rt,
    pub(crate) config: &'a NodeConfig,
    pub(crate) args: &'a RestoreArgs,
}

impl Broker<'_> {
    /// False for a node that must get the restored log of a static quorum. Its plan has the part of the broker, too.
    pub(crate) fn joins_as_broker(&self) -> Result<bool, Failure> {
        if !self.args.join || !self.config.has_role(ProcessRole::Broker) {
            return Ok(false);
        } else if !self.config.has_role(ProcessRole::Controller) {
            return Ok(true);
        }
        let read = |dir| rt::block_on(FitSummary::read(self.disk, dir)).map_err(|error| failure(&error));
        let Some(from) = self.args.from.first().filter(|from| from.is_dir()) else { return Ok(false) };
        let Some(restored) = read(from)? else { return Ok(false) };
        Ok(!restored.is_static
            || read(self.config.metadata_dir())?.is_some_and(|own| own.epoch == restored.epoch))
    }

    pub(crate) fn join(&self, out: &mut Output) -> Result<Exit, Failure> {
        let ([from], true) = (&self.args.from[..], self.args.from.iter().all(|from| !from.is_file())) else {
            let sentence =
                "a broker joins with exactly one copy: the log of the restored controller".to_owned();
            return Err(Failure { sentence, ..failure(&RestoreError::NotOneCopy) });
        };
        let made = with_bar(|bar| rt::block_on(BrokerJoin::make(self.disk, self.config, from, bar)));
        let join = made.map_err(|error| failure(&error))?;
        let (id, command) = (self.config.node_id(), self.args.command(out.is_json(), &["--yes"]));
        if self.args.yes {
            self.write(|event| rt::block_on(join.execute(self.disk, self.rt, event)))?;
        }
        let is_done = self.args.yes || join.state() == JoinState::Done;
        out.line(match (join.state(), is_done) {
            (JoinState::Done, _) => format!("Broker {id} has already joined this restore."),
            (_, true) => format!("Broker {id} has joined the restore of epoch {}.", join.epoch()),
            (_, false) => format!(
                "The partitions of broker {id} are those of its survey. To join the restore of epoch {}:",
                join.epoch()
            ),
        })?;
        lines(&join).iter().try_for_each(|line| out.line(format_args!("  - {line}")))?;
        if is_done {
            out.line("Start it when the plan of the restore says so. Until then, this command takes the join back:")?;
            out.line(self.undo_command())?;
        } else {
            out.line("Nothing was changed. This command joins:")?;
            out.line(&command)?;
        }
        out.object(&json!({
            "restored": is_done,
            "epoch": join.epoch().0,
            "tasks": join.tasks(),
            "keptIn": join.kept_in(),
            "oldLogIn": join.old_log_in().filter(|dir| !is_done || dir.exists()),
            "command": command,
            "undo": self.undo_command(),
        }))?;
        Ok(Exit::SOUND)
    }

    pub(crate) fn undo(&self, out: &mut Output) -> Result<Exit, Failure> {
        let (disk, node_id) = (self.disk, self.config.node_id());
        let join = self.last()?.ok_or_else(|| failure(&RestoreError::NothingToUndo { node_id }))?;
        let command = self.args.command(out.is_json(), &["--yes"]);
        if self.args.yes {
            self.write(|event| rt::block_on(join.undo(disk, self.rt, event)))?;
            out.line(format_args!(
                "Broker {node_id} is as in its survey again. Do not start it before it has joined a restore."
            ))?;
        } else {
            rt::block_on(join.check_undo(disk)).map_err(|error| failure(&error))?;
            out.line(format_args!(
                "Nothing was changed. This command takes back the join of epoch {}:",
                join.epoch()
            ))?;
            out.line(&command)?;
        }
        out.object(&json!({ "undone": self.args.yes, "epoch": join.epoch().0, "command": command }))?;
        Ok(Exit::SOUND)
    }

    /// Finishes a join that was interrupted, if there is one. The command ends if that needs `--yes` first.
    pub(crate) fn resume_join(&self, out: &mut Output) -> Result<ControlFlow<Exit>, Failure> {
        // What is wrong with the directory itself is reported by the checks of the restore.
        let is_interrupted =
            matches!(rt::block_on(is_join_interrupted(self.disk, self.config.metadata_dir())), Ok(true));
        let Some(join) = is_interrupted.then(|| self.last()).transpose()?.flatten() else {
            return Ok(ControlFlow::Continue(()));
        };
        if self.args.yes {
            self.write(|event| rt::block_on(join.execute(self.disk, self.rt, event)))?;
            out.line("The interrupted join is finished.")?;
            return Ok(ControlFlow::Continue(()));
        }
        let command = self.args.command(out.is_json(), &["--yes"]);
        out.line(
            "An earlier join of this broker, or its undo, was interrupted. This command takes the join back:",
        )?;
        out.line(self.undo_command())?;
        out.line("Nothing was changed now. This command finishes it:")?;
        out.line(&command)?;
        out.object(&json!({ "restored": false, "interrupted": true, "command": command, "undo": self.undo_command() }))?;
        Ok(ControlFlow::Break(Exit::SOUND))
    }

    fn last(&self) -> Result<Option<BrokerJoin>, Failure> {
        rt::block_on(BrokerJoin::last(self.disk, self.config)).map_err(|error| failure(&error))
    }

    fn write(
        &self,
        work: impl FnOnce(&mut dyn FnMut(RestoreEvent<'_>)) -> Result<(), RestoreError>,
    ) -> Result<(), Failure> {
        let mut watch = Watch::new(self.config.metadata_dir());
        let done = work(&mut |event| watch.event(&event));
        watch.finish();
        let is_stuck =
            || rt::block_on(is_join_interrupted(self.disk, self.config.metadata_dir())).unwrap_or(false);
        let next = "the broker cannot start now; remove the cause, and run the same command again";
        done.map_err(|error| failure(&error).with(is_stuck().then(|| next.to_owned())))
    }

    fn undo_command(&self) -> String {
        format!("{} restore -c {} --join --undo --yes", program(), quote_absolute(&self.args.config))
    }
}

/// What a join does.
pub(crate) fn lines(join: &BrokerJoin) -> Vec<String> {
    let (mut moved, mut renamed, mut cut) = (Vec::new(), Vec::new(), Vec::new());
    for task in join.tasks() {
        match &task.action {
            ReplicaAction::Use { new_name, cut_from, cut_before } => {
                renamed.extend(new_name);
                cut.extend(cut_from.or(*cut_before).map(|_| new_name.as_ref().unwrap_or(&task.name)));
            }
            _ => moved.push(&task.name),
        }
    }
    let about = |what: &str, names: &[&String]| {
        (!names.is_empty()).then(|| format!("{what}: {}", counted(names, "replica")))
    };
    let kept = join.kept_in().into_iter().map(|dir| Some(format!("Kept in: {}", dir.display())));
    let log =
        join.old_log_in().map(|dir| format!("The old metadata log, if there is one: {}", dir.display()));
    let lines = [
        about("In use again", &renamed),
        about("Moved to a folder that Kafka ignores", &moved),
        about("Kafka will truncate these, so their ends are copied", &cut),
    ];
    lines.into_iter().chain(kept).chain([log]).flatten().collect()
}
