//! Progress bars on standard error.

use indicatif::{ProgressBar, ProgressStyle};
use kraftlog_tools::verify::{Progress, Task};

/// Shows one bar for the tasks of `work` while it runs, if standard error is a terminal.
pub(crate) fn with_bar<T>(work: impl FnOnce(&(dyn Fn(Progress) + Sync)) -> T) -> T {
    with_bar_at_hand(|_, progress| work(progress))
}

/// The same for work that prints, and must hide the bar for that.
pub(crate) fn with_bar_at_hand<T>(work: impl FnOnce(&ProgressBar, &(dyn Fn(Progress) + Sync)) -> T) -> T {
    let bar = ProgressBar::no_length();
    if let Ok(style) =
        ProgressStyle::with_template("{prefix}{msg:11} {bar:30} {bytes}/{total_bytes} {bytes_per_sec} {eta}")
    {
        bar.set_style(style);
    }

    let result = work(&bar, &|progress| match progress {
        Progress::Begin(task, bytes) => {
            bar.reset();
            bar.set_length(bytes);
            bar.set_message(match task {
                Task::Replay => "replaying",
                Task::Compare => "comparing",
                Task::Write => "writing",
                Task::Upload => "uploading",
                Task::Download => "downloading",
                _ => "reading",
            });
        }
        Progress::Bytes(bytes) => bar.inc(bytes),
    });

    bar.finish_and_clear();
    result
}

/// A progress bar for this many bytes on standard error, if that is a terminal.
pub(crate) fn bytes_bar(size: u64) -> ProgressBar {
    let bar = ProgressBar::new(size);
    if let Ok(style) = ProgressStyle::with_template("{bar:40} {bytes}/{total_bytes} {bytes_per_sec} {eta}") {
        bar.set_style(style);
    }
    bar
}
