//! `repair` and its undo, on a damaged directory of a real Kafka.
//!
//! The power fails before each step, and each step fails once. Whatever is left, the same repair comes to the same files, an undo
//! comes to the old bytes, and a node that starts too early refuses or has all records. What has returned `Ok` is durable.

#[cfg(test)]
mod bit_tests;
mod operator;
mod stories;
#[cfg(test)]
mod torn_tests;

use super::exhaustive::images;
use super::identity::faults_of;
use super::report::{Tally, Violation};
use kraftlog_io::sim::{Fault, SimDisk, Step};
use operator::{Command, Files, node_files};
use parking_lot::Mutex;
use std::sync::Arc;
use stories::{STORIES, Story};

/// Of the disks that one power cut can leave.
const IMAGES_MAX: usize = 6;

/// Explores every story.
pub fn explore(tally: &mut Tally) -> Option<Violation> {
    STORIES.iter().zip(0..).try_for_each(|(story, number)| explore_story(story, number, tally)).err()
}

struct Exploration<'a> {
    story: &'a Story,
    number: u64,
    damaged: Files,
    repaired: Files,
    tally: &'a mut Tally,
}

fn explore_story(story: &Story, number: u64, tally: &mut Tally) -> Result<(), Violation> {
    let (damaged, repaired) = (story.disk(), story.disk());
    let done = operator::run(&repaired, Command::Repair, story.options());
    let mut it =
        Exploration { story, number, damaged: node_files(&damaged), repaired: node_files(&repaired), tally };
    done.and_then(|()| require(it.damaged != it.repaired, "the repair has changed nothing"))
        .map_err(|what| it.violation(what, "no power cut", &repaired))?;
    it.interrupt(Command::Repair, &damaged)?;
    it.interrupt(Command::Undo, &repaired)
}

impl Exploration<'_> {
    fn interrupt(&mut self, command: Command, start: &SimDisk) -> Result<(), Violation> {
        let (disk, moments) = (start.fork(0), Arc::new(Mutex::new(Vec::<(Step, SimDisk)>::new())));
        let seen = Arc::clone(&moments);
        disk.on_step(move |disk, step| {
            seen.lock().extend(step.changes().then(|| (step.clone(), disk.fork(0))));
            None
        });
        let at = format!("after {command:?}");
        self.run_to_end(command, &disk).map_err(|what| self.violation(what, &at, &disk))?;
        for (step, disk) in std::mem::take(&mut *moments.lock()) {
            self.check_crashes(&disk, &format!("{command:?}, before {step}"))?;
            for fault in faults_of(step.op) {
                self.fail(command, start, &step, *fault)?;
            }
        }
        Ok(())
    }

    fn fail(
        &mut self,
        command: Command,
        start: &SimDisk,
        step: &Step,
        fault: Fault,
    ) -> Result<(), Violation> {
        let (disk, number, at) = (start.fork(0), step.number, format!("{command:?}, {fault:?} in {step}"));
        disk.on_step(move |_, step| (step.number == number).then_some(fault));
        self.tally.runs += 1;
        let ended = operator::run(&disk, command, self.story.options());
        disk.clear_hook();
        match ended {
            Ok(()) => self.is_durable(command, &disk),
            Err(what) if what.starts_with("panic") => Err(what),
            // The page cache may have more than the disk, so a second attempt is checked also if its files look known.
            Err(_) => self.run_to_end(command, &disk.fork(0)),
        }
        .map_err(|what| self.violation(what, &at, &disk))?;
        self.check_crashes(&disk, &at)
    }

    fn check_crashes(&mut self, disk: &SimDisk, at: &str) -> Result<(), Violation> {
        self.tally.moments += 1;
        for image in images(disk, IMAGES_MAX, 1).into_iter().chain([disk.fork(0)]) {
            self.tally.images += 1;
            if self.tally.seen.insert((image.fingerprint(), self.number)) {
                self.check(&image).map_err(|what| self.violation(what, at, &image))?;
            }
        }
        Ok(())
    }

    fn check(&self, image: &SimDisk) -> Result<(), String> {
        if let Some(end) = operator::start_node(&image.fork(0))? {
            require(end >= stories::END, &format!("a node starts with a log that ends at {end}"))?;
        }
        self.run_to_end(Command::Undo, &image.fork(0))?;
        let disk = image.fork(0);
        self.run_to_end(Command::Repair, &disk)?;
        // One undo takes back both attempts.
        self.run_to_end(Command::Undo, &disk)
    }

    fn run_to_end(&self, command: Command, disk: &SimDisk) -> Result<(), String> {
        operator::run(disk, command, self.story.options()).map_err(|what| format!("{command:?}: {what}"))?;
        disk.clear_hook();
        self.is_durable(command, disk)
    }

    fn is_durable(&self, command: Command, disk: &SimDisk) -> Result<(), String> {
        let expected = if command == Command::Repair { &self.repaired } else { &self.damaged };
        for image in images(disk, IMAGES_MAX, 2).iter().chain([disk]) {
            let mut found = node_files(image);
            // A second attempt may find the directory sound, and then leaves the old files that the first one would have removed.
            found.retain(|path, bytes| expected.contains_key(path) || self.damaged.get(path) != Some(bytes));
            let other =
                found.keys().chain(expected.keys()).find(|path| found.get(*path) != expected.get(*path));
            if let Some(path) = other {
                return Err(format!(
                    "{command:?} has returned, but {} is not as it should be",
                    path.display()
                ));
            }
        }
        Ok(())
    }

    fn violation(&self, what: String, at: &str, disk: &SimDisk) -> Violation {
        let (replay, history) = ("--repair".to_owned(), self.story.name.to_owned());
        Violation { what, replay, history, at: at.to_owned(), disk: disk.fork(0) }
    }
}

fn require(condition: bool, what: &str) -> Result<(), String> {
    if condition { Ok(()) } else { Err(what.to_owned()) }
}
