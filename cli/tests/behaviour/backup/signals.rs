//! Signals that end a command while it has the credentials of a backup in a temporary directory.

use super::{back_up, place};
use crate::observe::quorum::{Observing, listen, quorum};
use crate::support::{Place, Running, binary, left_overs};
use rustix::process::Signal;
use std::process::Command;

/// An operator saw: "After Ctrl-\, the decrypted log was still in /tmp."
#[test]
fn each_signal_of_a_person_or_a_supervisor_removes_the_unpacked_backup() {
    let place = place();
    back_up(&place, "late --to store");
    let tmp = place.path("tmp");
    std::fs::create_dir_all(&tmp).unwrap();
    place.shell("mkfifo unread").expect(0, "");

    let stopping = [Signal::INT, Signal::TERM, Signal::HUP];
    let aborting = [Signal::QUIT, Signal::ABORT, Signal::ALARM, Signal::USR1, Signal::USR2, Signal::XCPU];
    for signal in stopping.into_iter().chain(aborting) {
        if is_ignored(signal) {
            kraftlog_not_run::not_run!("{signal:?} (ignored here)");
            continue;
        }

        // The output does not fit into a pipe, so `dump` waits for a reader, and keeps the backup unpacked meanwhile.
        let mut command = Command::new("sh");
        command.args(["-c", r#"ulimit -c 0; exec "$0" dump store 1<>unread"#]).arg(binary());
        command.current_dir(place.path("")).env("TMPDIR", &tmp);

        let dump = Running::start(&mut command, &tmp);
        dump.send(signal);
        assert_eq!(dump.ended_by(), Some(signal.as_raw()));
        assert!(left_overs(&tmp).is_empty(), "{signal:?}");
    }
}

#[test]
fn an_observer_that_is_ended_at_once_removes_the_backup_that_it_makes() {
    if is_ignored(Signal::USR1) {
        return kraftlog_not_run::not_run!("SIGUSR1 (ignored here)");
    }
    let place = Place::empty();
    let _leader = quorum(&place, "leader");
    let (silent_store, address) = listen();

    let mut command = place.command(&["observe", "-c", "F", "--dir", "copy"]);
    command.args(["--backup-to", "s3://bucket/prod", "--no-encryption"]).env_clear();
    command.env("AWS_ENDPOINT_URL", format!("http://{address}"));
    command.env("AWS_METADATA_ENDPOINT", format!("http://{address}"));
    command.env("AWS_ACCESS_KEY_ID", "test").env("AWS_SECRET_ACCESS_KEY", "test");
    let mut observer = Observing::spawn(command);
    observer.wait_for("caught up at offset");

    let _unanswered = silent_store.accept().unwrap();
    let work = place.path("copy/.backup");
    assert_eq!(left_overs(&work).len(), 1);

    assert_eq!(observer.signal(Signal::USR1), None);
    assert!(left_overs(&work).is_empty());
}

/// The commands of this process then ignore it, too.
fn is_ignored(signal: Signal) -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).unwrap_or("0");
    u64::from_str_radix(mask.trim(), 16).unwrap() >> (signal.as_raw() - 1) & 1 == 1
}
