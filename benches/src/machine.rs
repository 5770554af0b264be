//! The line that describes the machine of a measurement.

use crate::place::must;
use kraftlog_io::FileSystem;
use rustix::fs::{major, minor, stat};
use std::path::Path;

/// What the numbers depend on, for files in `dir`.
pub fn describe(dir: &Path) -> String {
    let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
    let kernel = read("/proc/sys/kernel/osrelease");
    let kernel = kernel.split(['-', '\n']).next().unwrap_or_default();

    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let processors = read("/proc/cpuinfo");
    let [name, family, model] = ["model name", "cpu family", "model"].map(|name| {
        let mut fields = processors.lines().filter_map(|line| line.split_once(':'));
        fields.find(|(key, _)| key.trim() == name).map_or("unknown", |(_, value)| value.trim())
    });

    let file_system = must(FileSystem::at(dir), dir).name;
    let journal = match has_journal(file_system, dir) {
        Some(true) => "with a journal",
        Some(false) => "without a journal",
        None => "(journal not known)",
    };
    format!(
        "{cores} cores of {name} (family {family}, model {model}), Linux {kernel}, {file_system} {journal}"
    )
}

/// xfs always has one. For ext4, the kernel names the thread that writes it.
fn has_journal(file_system: &str, dir: &Path) -> Option<bool> {
    if file_system == "xfs" {
        return Some(true);
    }

    let number = stat(dir).ok()?.st_dev;
    let device = std::fs::read_link(format!("/sys/dev/block/{}:{}", major(number), minor(number))).ok()?;
    let thread = Path::new("/sys/fs/ext4").join(device.file_name()?).join("journal_task");
    Some(std::fs::read_to_string(thread).ok()?.trim() != "<none>")
}
