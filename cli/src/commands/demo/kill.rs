//! The child process that is killed during its appends: the code of the parent and of the child.
//!
//! The child becomes leader of an epoch and prints one line for each durable append. The parent counts
//! the lines, sends SIGKILL, and reads until the pipe ends. Every complete line is an acknowledgement
//! that a client may have seen.

use super::error::Result;
use super::node;
use super::workload::{self, Ack, Load};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::Epoch;
use kraftlog_io::rt::block_on;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Command, Stdio};

const SIGKILL: i32 = 9;

/// Starts the child in a directory that no process has open, and kills it after `acks_before_kill`
/// acknowledgements. Returns all its acknowledgements, sorted by offset.
pub(super) fn run_and_kill(
    dir: &Path,
    epoch: Epoch,
    directory_id: Uuid,
    tasks: u64,
    acks_before_kill: usize,
) -> Result<Vec<Ack>> {
    let mut child = Command::new(std::env::current_exe()?)
        .arg("demo-child")
        .arg(format!("--epoch={epoch}"))
        .arg(format!("--tasks={tasks}"))
        .arg(format!("--directory-id={directory_id}"))
        .arg("--dir")
        .arg(dir)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()?;

    let pipe = child.stdout.take().ok_or("the child process has no standard output")?;
    let mut acks = Vec::new();
    for line in BufReader::new(pipe).lines() {
        acks.extend(parse(&line?));
        if acks.len() == acks_before_kill {
            child.kill()?;
        }
    }

    let status = child.wait()?;
    if status.signal() != Some(SIGKILL) {
        return Err(format!(
            "the child process ended before it was killed ({status}), after {} appends",
            acks.len()
        )
        .into());
    }

    acks.sort_unstable();
    Ok(acks)
}

/// Reads one line; an incomplete one is not an acknowledgement.
fn parse(line: &str) -> Option<Ack> {
    let mut numbers = line.strip_suffix('.')?.split(' ').map(str::parse::<i64>);
    let mut next = || numbers.next()?.ok();
    Some(Ack {
        offset: next()?,
        epoch: i32::try_from(next()?).ok()?,
        task: u64::try_from(next()?).ok()?,
        number: u64::try_from(next()?).ok()?,
    })
}

/// The code of the child: appends until it is killed.
pub(crate) fn append_until_killed(dir: &Path, epoch: Epoch, directory_id: Uuid, tasks: u64) -> Result<()> {
    let member = node::start_controller(dir)?;
    if member.key().directory_id != directory_id || member.election().epoch >= epoch {
        return Err(format!("{} is not as the demo has left it", dir.display()).into());
    }

    let leadership = block_on(node::lead(&member))?;
    block_on(workload::append(&member, &leadership, Load { tasks, appends: u64::MAX }, &|ack| {
        let line = format!("{} {} {} {}.\n", ack.offset, ack.epoch, ack.task, ack.number);
        let mut out = std::io::stdout().lock();
        // One write per line: a pipe does not split a write that is this short.
        out.write_all(line.as_bytes())?;
        Ok(out.flush()?)
    }))?;
    Err("this process was not killed".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_incomplete_line_is_not_an_acknowledgement() {
        let ack = Ack { offset: 120, epoch: 2, task: 3, number: 4 };
        assert_eq!(parse("120 2 3 4."), Some(ack));
        for incomplete in ["", "120", "120 2 3 4", "120 2 3 ", "12x 2 3 4."] {
            assert_eq!(parse(incomplete), None, "{incomplete}");
        }
    }
}
