//! Runs the binary in a temporary directory and compares directory trees.

use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::control::{ControlRecord, LeaderChange, LeaderVoters};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::collections::BTreeMap;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

pub(crate) const ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
pub(crate) const OTHER_ID: &str = "UxKV8_q9Td6gUtqlso_yHw";
pub(crate) const DIR_A: &str = "Y0_TxaqAQb2tTuW2MXphaA";
pub(crate) const DIR_B: &str = "FNu1jmuxSF2vc8q95hCkCQ";

/// A controller of a dynamic quorum with the log dir `d1`.
pub(crate) const DYNAMIC: &str = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://ctrl-1.example:9093\n\
    controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=ctrl-1.example:9093\n\
    log.dirs=d1\n";
/// A controller of a static quorum with the log dir `d1`.
pub(crate) const STATIC: &str = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://ctrl-1.example:9093\n\
    controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@ctrl-1.example:9093\nlog.dirs=d1\n";
/// A broker and controller of a static quorum with the log dirs `d1` and `d2`.
pub(crate) const TWO_DIRS: &str = "process.roles=broker,controller\nnode.id=1\n\
    listeners=PLAINTEXT://ctrl-1.example:9092,CONTROLLER://ctrl-1.example:9093\n\
    controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@ctrl-1.example:9093\nlog.dirs=d1,d2\n";

/// An output that nobody reads.
pub(crate) fn closed_pipe() -> std::io::PipeWriter {
    let (_reader, writer) = std::io::pipe().unwrap();
    writer
}

/// The result of a run of the binary.
pub(crate) struct Ran {
    pub(crate) code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl From<Output> for Ran {
    fn from(output: Output) -> Ran {
        Ran {
            code: output.status.code().unwrap_or(-1),
            out: String::from_utf8(output.stdout).unwrap(),
            err: String::from_utf8(output.stderr).unwrap(),
        }
    }
}

impl Ran {
    /// Asserts the exit status, and a text in one of the two streams.
    #[track_caller]
    pub(crate) fn expect(self, code: i32, text: &str) -> Ran {
        let Ran { out, err, .. } = &self;
        assert!(self.code == code && (out.contains(text) || err.contains(text)), "{}: {out}{err}", self.code);
        self
    }

    /// The lines of `--output json` with this `kind`.
    pub(crate) fn lines(&self, kind: &str) -> Vec<Value> {
        let lines = self.out.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        lines.filter(|line| line["kind"] == kind).collect()
    }
}

/// The binary under test.
pub(crate) fn kraftlog() -> Command {
    Command::new(env!("CARGO_BIN_EXE_kraftlog"))
}

/// The words before a command to which permissions must apply, also if root runs the tests.
pub(crate) fn as_user() -> &'static str {
    let is_root = rustix::process::geteuid().is_root();
    if is_root { "setpriv --bounding-set=-dac_override,-dac_read_search" } else { "env" }
}

/// The binary in `KRAFTLOG_BIN`, or that of this build. For tests that can also judge another release.
pub(crate) fn binary() -> PathBuf {
    let path = std::env::var_os("KRAFTLOG_BIN").unwrap_or(env!("CARGO_BIN_EXE_kraftlog").into());
    std::path::absolute(path).unwrap()
}

/// A temporary directory in which the binary runs.
pub(crate) struct Place {
    pub(crate) root: tempfile::TempDir,
}

impl Place {
    /// An empty directory.
    pub(crate) fn empty() -> Place {
        Place { root: tempfile::tempdir().unwrap() }
    }

    /// A directory with the configuration file `F`.
    pub(crate) fn new(config: &str) -> Place {
        let place = Place::empty();
        place.write("F", config);
        place
    }

    /// A directory with the configuration file `F`, on a disk. The system's temporary directory may be in memory.
    pub(crate) fn on_disk(config: &str) -> Place {
        let place = Place { root: tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap() };
        place.write("F", config);
        place
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    /// Writes a file, and creates its directory if necessary.
    pub(crate) fn write(&self, name: &str, text: impl AsRef<[u8]>) -> PathBuf {
        let path = self.path(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, text).unwrap();
        path
    }

    pub(crate) fn read(&self, name: &str) -> Vec<u8> {
        std::fs::read(self.path(name)).unwrap()
    }

    /// Value of a key in a directory's meta.properties.
    pub(crate) fn meta(&self, dir: &str, key: &str) -> Option<String> {
        let text = String::from_utf8(self.read(&format!("{dir}/meta.properties"))).unwrap();
        let prefix = format!("{key}=");
        text.lines().find_map(|line| line.strip_prefix(&prefix)).map(str::to_owned)
    }

    /// Puts the files of a real Kafka (see `tests/fixtures`) into a new directory.
    pub(crate) fn unpack(&self, capture: &str, dir: &str) {
        std::fs::create_dir(self.path(dir)).unwrap();
        kraftlog_tests::fixtures::capture(capture).unpack_into(&self.path(dir)).unwrap();
    }

    pub(crate) fn command(&self, args: &[&str]) -> Command {
        let mut command = kraftlog();
        command.args(args).current_dir(self.root.path()).env_remove("KRAFTLOG_IO");
        command
    }

    pub(crate) fn run(&self, args: &[&str]) -> Ran {
        self.command(args).output().unwrap().into()
    }

    /// The exit code of a command whose output nobody reads.
    pub(crate) fn status_with_closed_pipe(&self, args: &[&str]) -> Option<i32> {
        self.command(args).stdout(closed_pipe()).output().unwrap().status.code()
    }

    /// Runs a line that was printed for the user's shell.
    pub(crate) fn shell(&self, line: &str) -> Ran {
        Command::new("sh").args(["-c", line]).current_dir(self.root.path()).output().unwrap().into()
    }

    /// Runs `format -c F -t ID` with more arguments.
    pub(crate) fn format(&self, more: &[&str]) -> Ran {
        self.run(&[&["format", "-c", "F", "-t", ID], more].concat())
    }

    /// All directories and files below the root, with their modes and bytes.
    pub(crate) fn tree(&self) -> BTreeMap<String, (u32, Option<Vec<u8>>)> {
        let mut tree = BTreeMap::new();
        walk(self.root.path(), self.root.path(), &mut tree);
        tree
    }

    /// Runs a command that must fail with exit status 1 and change nothing.
    pub(crate) fn refused(&self, args: &[&str]) -> Ran {
        let before = self.tree();
        let ran = self.run(args);
        assert_eq!(ran.code, 1, "{args:?} printed {} {}", ran.out, ran.err);
        assert_eq!(self.tree(), before, "{args:?} changed something");
        ran
    }
}

fn walk(root: &Path, dir: &Path, tree: &mut BTreeMap<String, (u32, Option<Vec<u8>>)>) {
    use std::os::unix::fs::PermissionsExt;
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        let meta = std::fs::symlink_metadata(&path).unwrap();
        let name = path.strip_prefix(root).unwrap().to_str().unwrap().to_owned();
        // This process loses a lock if it closes any descriptor of the lock file, so do not open it.
        let readable = meta.is_file() && !path.ends_with(".lock");
        let content = readable.then(|| std::fs::read(&path).unwrap());
        tree.insert(name, (meta.permissions().mode() & 0o7777, content));
        if meta.is_dir() {
            walk(root, &path, tree);
        }
    }
}

/// The bytes of a `.hex` file in `tests/cases`.
pub(crate) fn case_bytes(name: &str) -> Vec<u8> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/cases").join(name);
    let text = std::fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()));
    let digits: String = text
        .lines()
        .filter(|line| !line.starts_with('#'))
        .flat_map(|line| line.chars())
        .filter(char::is_ascii_hexdigit)
        .collect();
    (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap()).collect()
}

/// A batch with one control record.
pub(crate) fn control_batch(offset: i64, epoch: i32, time_ms: i64, record: ControlRecord<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut batch = BatchBuilder::new(&mut bytes, BatchOptions::control(offset, epoch, time_ms));
    batch.append_control(&record).unwrap();
    batch.finish();
    bytes
}

/// The leader change with which the first of these voters begins an epoch.
pub(crate) fn election_batch(offset: i64, epoch: i32, time_ms: i64, voters: &[i32]) -> Vec<u8> {
    let (leader_id, voters) = (voters[0], LeaderVoters::from_ids(voters));
    let change = LeaderChange { leader_id, voters, granting_voters: voters, ..Default::default() };
    control_batch(offset, epoch, time_ms, ControlRecord::LeaderChange(change))
}

/// A running command in a [`Place`], which is killed when the value is dropped.
pub(crate) struct Running(Child);

impl Running {
    /// Starts a command, and waits until its temporary directory in `parent` has files.
    pub(crate) fn start(command: &mut Command, parent: &Path) -> Running {
        let mut running = Running(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
        while !left_overs(parent).iter().any(|dir| std::fs::read_dir(dir).unwrap().next().is_some()) {
            assert_eq!(running.0.try_wait().unwrap(), None, "the command has ended");
            std::thread::sleep(Duration::from_millis(5));
        }
        running
    }

    pub(crate) fn send(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.0), signal).unwrap();
    }

    /// Waits for the end, and returns the signal that has ended the process.
    pub(crate) fn ended_by(mut self) -> Option<i32> {
        self.0.wait().unwrap().signal()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The signals after Ctrl-C, of a service manager, and of a closed terminal. Without those that this process ignores, because its
/// commands then do, too: a shell starts programs in the background like this.
pub(crate) fn ending_signals() -> Vec<Signal> {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).unwrap_or("0");
    let ignored = u64::from_str_radix(ignored.trim(), 16).unwrap();
    let (ignored, wanted): (Vec<_>, Vec<_>) = [Signal::INT, Signal::TERM, Signal::HUP]
        .into_iter()
        .partition(|signal| ignored >> (signal.as_raw() - 1) & 1 == 1);
    if !ignored.is_empty() {
        kraftlog_not_run::not_run!("{ignored:?} (ignored here)");
    }
    wanted
}

/// The temporary directories of commands.
pub(crate) fn left_overs(parent: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(parent).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.file_name().unwrap().to_str().unwrap().starts_with("kraftlog.tmp-")).collect()
}
