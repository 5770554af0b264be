//! What the kernel counts for a process: bytes read, and memory.

use crate::clock;
use crate::place::must;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

/// Runs `work`. Returns its result, and the number of bytes that this process read meanwhile, also from the page cache.
/// Reads through io_uring are not counted.
pub fn bytes_read<T>(work: impl FnOnce() -> T) -> (T, u64) {
    let count = || field("/proc/self/io", "rchar:");
    let before = count();
    let result = work();
    (result, count() - before)
}

/// Runs `work`. Returns its result, and the most bytes of memory that this process had meanwhile.
pub fn peak_memory<T>(work: impl FnOnce() -> T) -> (T, u64) {
    // 5: the kernel forgets the earlier peak.
    let path = Path::new("/proc/self/clear_refs");
    let mut reset = must(std::fs::OpenOptions::new().write(true).open(path), path);
    must(reset.write_all(b"5"), path);
    let result = work();
    (result, field("/proc/self/status", "VmHWM:") * 1024)
}

/// The bytes of memory that this process has now.
pub fn memory() -> u64 {
    field("/proc/self/status", "VmRSS:") * 1024
}

/// Runs another program under GNU time, without its output. Returns the seconds, and the peak memory in KiB.
///
/// # Panics
/// If it fails.
pub fn run_timed(dir: &Path, command: &[&str]) -> (f64, f64) {
    let began = clock::now();
    let output = must(
        Command::new("time")
            .args(["-f", "%M"])
            .args(command)
            .current_dir(dir)
            .env("TMPDIR", dir)
            .stdout(Stdio::null())
            .output(),
        dir,
    );
    let (seconds, messages) = (began.elapsed().as_secs_f64(), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{command:?}: {messages}");
    (seconds, must(messages.lines().last().unwrap_or_default().parse(), dir))
}

/// The number after `name` in a file of the kernel.
fn field(path: &str, name: &str) -> u64 {
    let text = must(std::fs::read_to_string(path), Path::new(path));
    let value =
        text.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next()?.parse().ok());
    must(value.ok_or_else(|| format!("no number after {name}")), Path::new(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_and_memory_of_the_work_are_counted() {
        let program = std::env::current_exe().unwrap();
        let (bytes, read) = bytes_read(|| std::fs::read(&program).unwrap().len() as u64);
        assert!((bytes..bytes + 65_536).contains(&read), "{read} for {bytes}");
        let (_, with) = peak_memory(|| std::hint::black_box(vec![1u8; 64 << 20]).len());
        let (_, without) = peak_memory(|| ());
        assert!(with >= without + (48 << 20), "{with} and {without}");
    }
}
