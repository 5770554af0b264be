//! The lock on a directory, within one process and between two.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use kraftlog_io::lock::LOCK_FILE;
use kraftlog_io::{DirLock, IoErrorKind, LockError, LockHolder};
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

/// Expects that the directory is locked, and returns the holder.
fn locked(dir: &Path) -> (Option<u32>, bool) {
    match DirLock::acquire(dir) {
        Err(LockError::Locked { path, holder_pid, this_process }) => {
            assert_eq!(path, dir);
            (holder_pid, this_process)
        }
        other => panic!("{} should be locked: {other:?}", dir.display()),
    }
}

/// Another process: this test binary, running only the test `child` below.
struct Other {
    child: Child,
    stdin: ChildStdin,
    stdout: BufReader<ChildStdout>,
}

impl Other {
    fn start(dir: &Path) -> Other {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args(["child", "--exact", "--nocapture", "--test-threads=1"])
            .env("KRAFTLOG_TEST_LOCK_DIR", dir)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let stdin = child.stdin.take().unwrap();
        let stdout = BufReader::new(child.stdout.take().unwrap());
        Other { child, stdin, stdout }
    }

    /// Sends a command and waits for its answer.
    fn ask(&mut self, command: &str) -> String {
        writeln!(self.stdin, "{command}").unwrap();
        loop {
            let mut line = String::new();
            assert_ne!(self.stdout.read_line(&mut line).unwrap(), 0, "the other process died");
            // The test harness prints on the same line.
            if let Some((_, answer)) = line.split_once("answer: ") {
                return answer.trim_end().to_owned();
            }
        }
    }

    fn kill(mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

/// The code of the other process. It does nothing unless a test started it.
#[test]
fn child() {
    let Some(dir) = std::env::var_os("KRAFTLOG_TEST_LOCK_DIR") else { return };
    let dir = Path::new(&dir);
    let (mut held, mut held_as_jvm) = (None, None);
    for command in std::io::stdin().lines() {
        let answer = match command.unwrap().as_str() {
            "lock" => match DirLock::acquire(dir) {
                Ok(lock) => {
                    held = Some(lock);
                    "locked".to_owned()
                }
                Err(error) => error.to_string(),
            },
            // The system call of `FileChannel.tryLock`.
            "lock as jvm" => {
                let file = std::fs::File::options().append(true).create(true).open(dir.join(LOCK_FILE));
                let how = rustix::fs::FlockOperation::NonBlockingLockExclusive;
                let is_locked = rustix::fs::fcntl_lock(held_as_jvm.insert(file.unwrap()), how).is_ok();
                if is_locked { "locked" } else { "refused" }.to_owned()
            }
            "unlock" => {
                drop(held.take());
                "unlocked".to_owned()
            }
            "probe" => format!("{:?}", DirLock::probe(dir).unwrap().map(|h| h.pid)),
            other => panic!("{other}"),
        };
        println!("answer: {answer}");
    }
}

#[test]
fn a_directory_cannot_be_locked_twice_by_different_names() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("dir");
    std::fs::create_dir(&dir).unwrap();
    let link = home.path().join("link");
    std::os::unix::fs::symlink(&dir, &link).unwrap();
    let dotted = home.path().join("dir/../dir/.");
    // A path relative to the current directory of the tests.
    let up = "../".repeat(std::env::current_dir().unwrap().components().count());
    let relative = Path::new(&up).join(dir.strip_prefix("/").unwrap());

    let lock = DirLock::acquire(&link).unwrap();
    let me = Some(std::process::id());
    for name in [&dir, &link, &dotted, &relative] {
        assert_eq!(locked(name), (me, true), "{}", name.display());
        assert_eq!(DirLock::probe(name).unwrap(), Some(LockHolder { pid: me, this_process: true }));
    }
    let text = DirLock::acquire(&dir).unwrap_err().to_string();
    assert!(text.contains("this process") && text.contains("dir"), "{text}");
    assert!(lock.is_intact());
    drop(lock);
    for name in [&dir, &link, &dotted, &relative] {
        assert_eq!(DirLock::probe(name).unwrap(), None);
        drop(DirLock::acquire(name).unwrap());
    }
}

#[test]
fn two_directories_have_two_locks() {
    let (a, b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let _a = DirLock::acquire(a.path()).unwrap();
    let _b = DirLock::acquire(b.path()).unwrap();
}

#[test]
fn another_process_cannot_lock_the_directory_and_learns_the_holder() {
    let dir = tempfile::tempdir().unwrap();
    let mut other = Other::start(dir.path());
    let lock = DirLock::acquire(dir.path()).unwrap();
    let me = std::process::id();
    assert_eq!(other.ask("probe"), format!("Some(Some({me}))"));
    assert!(other.ask("lock").contains(&format!("in use by process {me}")));
    // Reading the holder and a refused attempt must not release the lock of this process.
    DirLock::probe(dir.path()).unwrap();
    locked(dir.path());
    assert!(other.ask("lock").contains("in use by process"));
    drop(lock);
    assert_eq!(other.ask("probe"), "None");
    assert_eq!(other.ask("lock"), "locked");
    assert_eq!(locked(dir.path()), (Some(other.child.id()), false));
    let holder = DirLock::probe(dir.path()).unwrap();
    assert_eq!(holder, Some(LockHolder { pid: Some(other.child.id()), this_process: false }));
    assert_eq!(other.ask("unlock"), "unlocked");
    drop(DirLock::acquire(dir.path()).unwrap());
    other.kill();
}

#[test]
fn a_lock_ends_with_its_process_and_the_remaining_file_does_not_lock() {
    let dir = tempfile::tempdir().unwrap();
    let mut other = Other::start(dir.path());
    assert_eq!(other.ask("lock"), "locked");
    other.kill();
    assert!(dir.path().join(LOCK_FILE).exists(), "a killed process leaves the file");
    assert_eq!(DirLock::probe(dir.path()).unwrap(), None);
    drop(DirLock::acquire(dir.path()).unwrap());
}

#[test]
fn the_lock_file_is_deleted_with_the_lock() {
    let dir = tempfile::tempdir().unwrap();
    let lock = DirLock::acquire(dir.path()).unwrap();
    assert!(dir.path().join(LOCK_FILE).exists());
    drop(lock);
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
}

#[test]
fn a_lock_detects_that_its_file_was_deleted_and_does_not_delete_a_new_one() {
    let dir = tempfile::tempdir().unwrap();
    let lock = DirLock::acquire(dir.path()).unwrap();
    let path = dir.path().join(LOCK_FILE);
    std::fs::remove_file(&path).unwrap();
    assert!(!lock.is_intact());
    let mut other = Other::start(dir.path());
    assert_eq!(other.ask("lock"), "locked");
    drop(lock);
    assert!(path.exists(), "the other's lock file was deleted");
    assert_eq!(locked(dir.path()), (Some(other.child.id()), false));
    other.kill();
}

#[test]
fn two_processes_never_hold_a_lock_at_the_same_time() {
    const ROUNDS: usize = 300;
    let dir = tempfile::tempdir().unwrap();
    let mut other = Other::start(dir.path());
    for round in 0..ROUNDS {
        assert_eq!(other.ask("lock"), "locked", "round {round}");
        // The other process releases the lock meanwhile. One attempt succeeds, and then only this process has
        // it.
        writeln!(other.stdin, "unlock").unwrap();
        let lock = loop {
            match DirLock::acquire(dir.path()) {
                Ok(lock) => break lock,
                Err(LockError::Locked { .. }) => std::thread::yield_now(),
                Err(error) => panic!("round {round}: {error:?}"),
            }
        };
        assert!(lock.is_intact(), "round {round}");
        assert_eq!(other.ask("probe"), "unlocked", "round {round}");
        let mut line = String::new();
        other.stdout.read_line(&mut line).unwrap();
        assert!(line.contains(&format!("{:?}", Some(Some(std::process::id())))), "round {round}: {line}");
    }
    other.kill();
}

#[test]
fn reading_the_holder_writes_nothing() {
    let dir = tempfile::tempdir().unwrap();
    assert_eq!(DirLock::probe(dir.path()).unwrap(), None);
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
}

#[test]
fn locking_a_path_that_is_not_a_directory_is_an_error_with_the_path() {
    let dir = tempfile::tempdir().unwrap();
    let gone = dir.path().join("gone");
    let file = dir.path().join("file");
    std::fs::OpenOptions::new().write(true).create_new(true).open(&file).unwrap();
    for (path, kind) in [(&gone, IoErrorKind::NotFound), (&file, IoErrorKind::NotADirectory)] {
        match DirLock::acquire(path) {
            Err(LockError::Io(error)) => assert_eq!((&error.path, error.kind()), (path, kind)),
            other => panic!("{other:?}"),
        }
        assert_eq!(DirLock::probe(path).unwrap_err().kind(), kind);
    }
    std::fs::create_dir(dir.path().join(LOCK_FILE)).unwrap();
    match DirLock::acquire(dir.path()) {
        Err(LockError::Io(error)) => assert_eq!(error.path, dir.path().join(LOCK_FILE)),
        other => panic!("{other:?}"),
    }
}

/// Linux reports the process id -1 for the lock of an open file description. This caused a panic.
#[cfg(target_os = "linux")]
#[test]
fn a_lock_without_a_process_id_is_reported_as_that_of_another_process() {
    use std::os::fd::AsRawFd;
    let dir = tempfile::tempdir().unwrap();
    let file = std::fs::File::create_new(dir.path().join(LOCK_FILE)).unwrap();
    // SAFETY: `flock` has only integers. Zeros mean the complete file.
    let mut lock: libc::flock = unsafe { std::mem::zeroed() };
    lock.l_type = libc::F_WRLCK as libc::c_short;
    // SAFETY: the descriptor is open, and `lock` is valid during the call.
    assert_eq!(unsafe { libc::fcntl(file.as_raw_fd(), libc::F_OFD_SETLK, &raw const lock) }, 0);
    assert_eq!(locked(dir.path()), (None, false));
    assert_eq!(DirLock::probe(dir.path()).unwrap(), Some(LockHolder { pid: None, this_process: false }));
}

/// A program copied its own directory for a backup. Then Kafka could start in it.
#[cfg(target_os = "linux")]
#[test]
fn a_lock_stays_when_other_code_of_the_process_reads_the_lock_file() {
    let dir = tempfile::tempdir().unwrap();
    let mut other = Other::start(dir.path());
    let lock = DirLock::acquire(dir.path()).unwrap();
    assert_eq!(other.ask("lock as jvm"), "refused");
    std::fs::read(dir.path().join(LOCK_FILE)).unwrap();
    assert_eq!(other.ask("lock as jvm"), "refused");
    assert!(other.ask("lock").contains("is in use"));
    assert_ne!(other.ask("probe"), "None");
    drop(lock);
    assert_eq!(other.ask("lock as jvm"), "locked");
    assert_eq!(locked(dir.path()), (Some(other.child.id()), false));
    other.kill();
}

#[test]
fn a_lock_of_the_program_is_never_released_by_us() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join(LOCK_FILE);
    let mut other = Other::start(dir.path());
    assert!(matches!(DirLock::assume_held(dir.path()), Err(LockError::Io(_))), "there is no lock file");

    let file = std::fs::File::options().append(true).create(true).open(&path).unwrap();
    rustix::fs::fcntl_lock(&file, rustix::fs::FlockOperation::NonBlockingLockExclusive).unwrap();
    let lock = DirLock::assume_held(dir.path()).unwrap();
    assert!(lock.is_intact());

    // Each of these would release the lock if it opened the file.
    assert_eq!(locked(dir.path()), (Some(std::process::id()), true));
    assert!(matches!(DirLock::assume_held(dir.path()), Err(LockError::Locked { .. })));
    assert!(DirLock::probe(dir.path()).unwrap().unwrap().this_process);
    drop(lock);
    assert_eq!(other.ask("lock as jvm"), "refused");

    let again = DirLock::assume_held(dir.path()).unwrap();
    std::fs::remove_file(&path).unwrap();
    assert!(!again.is_intact());
    other.kill();
}

// A check of the directory before the open, or an open without `assume_held`, left the directory unlocked.
#[cfg(target_os = "linux")]
#[test]
fn a_lock_of_the_program_stays_also_if_we_were_not_told_of_it() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join(LOCK_FILE);
    let mut other = Other::start(dir.path());
    let file = std::fs::File::create_new(&path).unwrap();
    rustix::fs::fcntl_lock(&file, rustix::fs::FlockOperation::NonBlockingLockExclusive).unwrap();

    for _ in 0..3 {
        assert!(DirLock::probe(dir.path()).unwrap().unwrap().this_process);
        assert!(DirLock::acquire(dir.path()).unwrap().is_intact());
        assert_eq!(other.ask("lock as jvm"), "refused");
    }

    let target = |entry: std::io::Result<std::fs::DirEntry>| std::fs::read_link(entry.ok()?.path()).ok();
    let open_files = std::fs::read_dir("/proc/self/fd").unwrap().filter_map(target);
    let path = path.canonicalize().unwrap();
    assert_eq!(open_files.filter(|open| *open == path).count(), 2, "that of the program, and one of ours");

    // Without the lock of the program, the next lock is our own.
    drop(file);
    assert_eq!(DirLock::probe(dir.path()).unwrap(), None);
    let _lock = DirLock::acquire(dir.path()).unwrap();
    assert_eq!(other.ask("lock as jvm"), "refused");
    other.kill();
}
