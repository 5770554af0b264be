//! The signals that concern all commands.

use signal_hook::consts::{
    SIGABRT, SIGALRM, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGXCPU, SIGXFSZ,
};
use std::sync::Arc;

/// The signals that ask for a stop: Ctrl-C, a service manager, and a closed terminal.
pub(crate) const STOPPING: [i32; 3] = [SIGINT, SIGTERM, SIGHUP];

/// The other signals that end a process, and that a person or a supervisor sends: Ctrl-\, a watchdog, a timer, the rotation of a log
/// file, and `ulimit -t`. The signals of a fault, such as SIGSEGV, and those of a profiler keep their handlers.
pub(crate) const ABORTING: [i32; 6] = [SIGQUIT, SIGABRT, SIGALRM, SIGUSR1, SIGUSR2, SIGXCPU];

/// Lets a write beyond `ulimit -f` fail with "File too large". By default, its signal ends the process, without a message or a cleanup.
pub(crate) fn survive_file_size_limit() {
    // Nobody reads the flag: a handler is the way to ignore a signal without unsafe code. Only an invalid signal is refused.
    let _ = signal_hook::flag::register(SIGXFSZ, Arc::default());
}

/// True if this process was started to ignore the signal, such as SIGHUP with `nohup`. Only Linux reports that.
pub(crate) fn is_ignored(signal: i32) -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .is_some_and(|mask| mask >> (signal - 1) & 1 == 1)
}
