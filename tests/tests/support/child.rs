//! The node as the parent process sees it. The parent starts this test binary again as a node, reads its output,
//! and stops, continues, or kills it. When the test ends, also by a panic, the node is killed.

use super::Way;
use super::acknowledged::Acknowledged;
use super::node::{NODE_BACKEND, NODE_DIR};
use rustix::fs::OFlags;
use rustix::process::{Pid, Signal};
use std::io::{ErrorKind, Read};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Duration;

/// Time between two reads of the pipe.
const LOOK_EVERY: Duration = Duration::from_micros(200);
/// A node without output for this many reads is reported as hanging.
const LOOKS_MAX: u32 = 300_000;
const STOP_LOOKS_MAX: u32 = 100;

/// A running node.
pub(crate) struct Node {
    child: Child,
    out: ChildStdout,
    /// The first part of a line whose end was not read yet.
    begun: Vec<u8>,
    /// The first word of the last line that says what the node does now.
    doing: String,
    /// The word that `hear_until` waits for; empty after it was read.
    awaited: String,
}

impl Node {
    /// Starts the node of this test binary; its test must have the name `node`.
    pub(crate) fn start(dir: &Path, way: Way) -> Node {
        Node::start_with(Command::new(std::env::current_exe().expect("this test")), dir, way)
    }

    /// Starts it with a command that passes its last arguments to this test binary.
    pub(crate) fn start_with(mut command: Command, dir: &Path, way: Way) -> Node {
        let mut child = command
            .args(["--exact", "node", "--nocapture", "--test-threads=1"])
            .env(NODE_DIR, dir)
            .env(NODE_BACKEND, format!("{way:?}"))
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the node starts");
        let out = child.stdout.take().expect("a pipe");
        let flags = rustix::fs::fcntl_getfl(&out).expect("the flags of a pipe");
        rustix::fs::fcntl_setfl(&out, flags | OFlags::NONBLOCK).expect("a pipe need not block");
        Node { child, out, begun: Vec::new(), doing: "starting".to_owned(), awaited: String::new() }
    }

    /// Reads what is in the pipe now. An incomplete last line waits for its end. False if the pipe is closed.
    pub(crate) fn hear(&mut self, acknowledged: &mut Acknowledged) -> bool {
        let mut piece = [0; 64 << 10];
        let open = loop {
            match self.out.read(&mut piece) {
                Ok(0) => break false,
                Ok(n) => self.begun.extend_from_slice(&piece[..n]),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => break true,
                Err(error) => panic!("the pipe cannot be read: {error}"),
            }
        };
        let Some(end) = self.begun.iter().rposition(|byte| *byte == b'\n') else { return open };
        let rest = self.begun.split_off(end + 1);
        let whole = std::mem::replace(&mut self.begun, rest);
        for line in String::from_utf8_lossy(&whole).lines() {
            acknowledged.hear(line);
            match line.split(' ').next() {
                Some("appended" | "refused" | "") | None => {}
                Some(word) => {
                    word.clone_into(&mut self.doing);
                    if word == self.awaited {
                        self.awaited.clear();
                    }
                }
            }
        }
        open
    }

    /// Reads for some time. If the node ends during this time, the test fails.
    pub(crate) fn hear_for(&mut self, time: Duration, acknowledged: &mut Acknowledged) {
        for _ in 0..=time.as_micros() / LOOK_EVERY.as_micros() {
            self.look(acknowledged);
        }
    }

    /// Reads until the node says that it does this now.
    pub(crate) fn hear_until(&mut self, doing: &str, acknowledged: &mut Acknowledged) {
        if self.doing == doing {
            return;
        }
        doing.clone_into(&mut self.awaited);
        for _ in 0..LOOKS_MAX {
            self.look(acknowledged);
            if self.awaited.is_empty() {
                return;
            }
        }
        panic!("the node hangs in {:?}; expected was {doing:?}", self.doing);
    }

    fn look(&mut self, acknowledged: &mut Acknowledged) {
        if !self.hear(acknowledged) {
            panic!("the node ended by itself: {}", self.stderr());
        }
        std::thread::sleep(LOOK_EVERY);
    }

    /// What it does, by its last output: `opening`, `opened`, `vote`, `freezing`, `frozen`, `closing`.
    pub(crate) fn doing(&self) -> &str {
        &self.doing
    }

    /// Kills the node. Returns what it did until then.
    pub(crate) fn kill(mut self, acknowledged: &mut Acknowledged) -> String {
        self.child.kill().expect("SIGKILL");
        self.child.wait().expect("it was killed");
        while self.hear(acknowledged) {}
        std::mem::take(&mut self.doing)
    }

    /// Sends SIGSTOP and waits until all threads are stopped, but not for ever.
    ///
    /// A thread that is ending may wait in the kernel for a stopped one and is then never reported as stopped.
    /// If a test needs certainty, it must check that the disk does not change.
    pub(crate) fn stop(&mut self) {
        self.signal(Signal::STOP);
        let tasks = format!("/proc/{}/task", self.child.id());
        for _ in 0..STOP_LOOKS_MAX {
            if std::fs::read_dir(&tasks).expect("its threads").flatten().all(|task| is_stopped(&task.path()))
            {
                return;
            }
            std::thread::sleep(LOOK_EVERY);
        }
    }

    /// Sends SIGCONT.
    pub(crate) fn go_on(&mut self) {
        self.signal(Signal::CONT);
    }

    fn signal(&self, signal: Signal) {
        let id = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw).expect("a process id");
        rustix::process::kill_process(id, signal).expect("the node is there");
    }

    fn stderr(&mut self) -> String {
        let mut text = String::new();
        if let Some(pipe) = &mut self.child.stderr {
            let _ = pipe.read_to_string(&mut text);
        }
        text
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // An error means that the node has ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Whether a thread of a stopped process is stopped or has ended.
fn is_stopped(task: &Path) -> bool {
    let Ok(stat) = std::fs::read_to_string(task.join("stat")) else { return true };
    // The name in parentheses may contain any text; the state follows the last parenthesis.
    let state = stat.rsplit_once(") ").and_then(|(_, rest)| rest.chars().next());
    matches!(state, Some('T' | 't' | 'Z' | 'X'))
}
