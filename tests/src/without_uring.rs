//! Runs a command without io_uring, as if the machine or its container did not allow it.
//!
//! This process installs the obstacle and then executes the command: a seccomp filter and a limit stay in force
//! after an exec. A filter cannot be removed, so a test starts another process for it.

use std::convert::Infallible;
use std::io;
use std::process::Command;

/// Why io_uring is not available.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Obstacle {
    /// `io_uring_setup` answers `EPERM`, as under the seccomp profile of a container.
    Forbidden,
    /// `io_uring_setup` answers `ENOSYS`, as on a kernel without io_uring.
    NoKernelSupport,
    /// `io_uring_setup` answers `ENOMEM`, as on an old kernel that counts rings as locked memory.
    NoMemory,
    /// `io_uring_setup` ends the process, as under `SystemCallFilter=` of systemd.
    Killed,
    /// A ring can be created, but the kernel takes no entries from it.
    Silent,
    /// A ring does nothing as soon as two entries are pushed at once.
    SilentPairs,
    /// No locked memory. The command runs as another user, because the limit has no effect for root.
    NoLockedMemory,
}

impl Obstacle {
    /// All of them.
    pub const ALL: [Obstacle; 7] = [
        Obstacle::Killed,
        Obstacle::Forbidden,
        Obstacle::NoKernelSupport,
        Obstacle::NoMemory,
        Obstacle::Silent,
        Obstacle::SilentPairs,
        Obstacle::NoLockedMemory,
    ];

    /// The name in the arguments of the binary `without-uring`.
    pub fn name(self) -> &'static str {
        match self {
            Obstacle::Forbidden => "eperm",
            Obstacle::NoKernelSupport => "enosys",
            Obstacle::NoMemory => "enomem",
            Obstacle::Killed => "kill",
            Obstacle::Silent => "silent",
            Obstacle::SilentPairs => "silent-pairs",
            Obstacle::NoLockedMemory => "memlock",
        }
    }

    /// The obstacle of that name.
    pub fn named(name: &str) -> Option<Obstacle> {
        Obstacle::ALL.into_iter().find(|obstacle| obstacle.name() == name)
    }
}

/// Installs the obstacle and executes the command in place of this process. Returns only after an error.
///
/// # Errors
/// Those of the kernel. `Unsupported` if this machine cannot install the obstacle.
pub fn exec(obstacle: Obstacle, command: &mut Command) -> io::Result<Infallible> {
    imp::exec(obstacle, command)
}

#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
mod imp {
    use super::Obstacle;
    use rustix::process::{Resource, Rlimit, geteuid, setrlimit};
    use seccompiler::{
        BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
        SeccompRule, TargetArch, apply_filter,
    };
    use std::collections::BTreeMap;
    use std::convert::Infallible;
    use std::io;
    use std::os::unix::process::CommandExt;
    use std::process::Command;

    // Numbers of the architecture.
    const IO_URING_SETUP: i64 = 425;
    const IO_URING_ENTER: i64 = 426;
    const NOBODY: u32 = 65534;

    pub(super) fn exec(obstacle: Obstacle, command: &mut Command) -> io::Result<Infallible> {
        let errno = |errno: rustix::io::Errno| SeccompAction::Errno(errno.raw_os_error() as u32);
        match obstacle {
            Obstacle::Forbidden => answer(IO_URING_SETUP, errno(rustix::io::Errno::PERM), None)?,
            Obstacle::NoKernelSupport => answer(IO_URING_SETUP, errno(rustix::io::Errno::NOSYS), None)?,
            Obstacle::NoMemory => answer(IO_URING_SETUP, errno(rustix::io::Errno::NOMEM), None)?,
            Obstacle::Killed => answer(IO_URING_SETUP, SeccompAction::KillProcess, None)?,
            // No error and nothing done: zero entries taken.
            Obstacle::Silent => answer(IO_URING_ENTER, SeccompAction::Errno(0), None)?,
            Obstacle::SilentPairs => answer(IO_URING_ENTER, SeccompAction::Errno(0), Some(2))?,
            Obstacle::NoLockedMemory => {
                if !geteuid().is_root() {
                    return Err(io::Error::new(io::ErrorKind::Unsupported, "only root can change the user"));
                }
                setrlimit(Resource::Memlock, Rlimit { current: Some(0), maximum: Some(0) })?;
                command.uid(NOBODY).gid(NOBODY);
            }
        }
        Err(command.exec())
    }

    /// From now on the system call has this result; with `entries_min`, only if it submits at least this many entries.
    fn answer(call: i64, action: SeccompAction, entries_min: Option<u64>) -> io::Result<()> {
        const SUBMITTED: u8 = 1;

        let failed = |error: String| io::Error::new(io::ErrorKind::Unsupported, error);
        let mut rules = Vec::new();
        if let Some(min) = entries_min {
            let (len, op) = (SeccompCmpArgLen::Dword, SeccompCmpOp::Ge);
            let condition = SeccompCondition::new(SUBMITTED, len, op, min);
            let rule = condition.and_then(|condition| SeccompRule::new(vec![condition]));
            rules.push(rule.map_err(|e| failed(e.to_string()))?);
        }
        let filter = SeccompFilter::new(
            BTreeMap::from([(call, rules)]),
            SeccompAction::Allow,
            action,
            TargetArch::x86_64,
        );
        let program: BpfProgram = filter.and_then(TryInto::try_into).map_err(|e| failed(e.to_string()))?;
        apply_filter(&program).map_err(|e| failed(e.to_string()))
    }
}

#[cfg(not(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64")))]
mod imp {
    use super::Obstacle;
    use std::convert::Infallible;
    use std::io;
    use std::process::Command;

    pub(super) fn exec(_: Obstacle, _: &mut Command) -> io::Result<Infallible> {
        Err(io::Error::new(
            io::ErrorKind::Unsupported,
            "obstacles are put up on Linux with glibc on x86_64 only",
        ))
    }
}
