//! Ends an observer at a signal, also if nobody reads its output.

use crate::base::exit::Exit;
use crate::base::signals::{ABORTING, STOPPING, is_ignored};
use crate::base::temporary_dir::remove_on_signal;
use kraftlog_io::{Rt, rt};
use signal_hook::consts::SIGHUP;
use signal_hook::iterator::Signals;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

const LAST_MESSAGE_WAIT: Duration = Duration::from_secs(2);

/// The first signal asks for a clean stop. A second one ends the process, for example if its disk does not answer.
///
/// A signal such as SIGQUIT ends the process without a last backup, but removes the files of a backup that is being made.
pub(crate) fn at_signal() -> io::Result<watch::Sender<bool>> {
    remove_on_signal(&ABORTING)?;

    let wanted = STOPPING.into_iter().filter(|signal| *signal != SIGHUP || !is_ignored(*signal));
    let mut signals = Signals::new(wanted)?;
    let stop = watch::Sender::new(false);
    let asked = stop.clone();
    std::thread::Builder::new().name("signals".to_owned()).spawn(move || {
        for (earlier, signal) in signals.forever().enumerate() {
            asked.send_replace(true);
            // systemd may send SIGHUP directly after SIGTERM.
            if earlier > 0 && signal != SIGHUP {
                let _ = signal_hook::low_level::emulate_default_handler(signal);
            }
        }
    })?;
    Ok(stop)
}

/// Ends the process soon, also if its last message waits for a reader.
pub(crate) fn exit_soon(exit: Exit, clock: Arc<dyn Rt>) {
    let wait = move || {
        rt::block_on(clock.sleep(LAST_MESSAGE_WAIT));
        exit.now()
    };
    if std::thread::Builder::new().name("exit".to_owned()).spawn(wait).is_err() {
        exit.now();
    }
}
