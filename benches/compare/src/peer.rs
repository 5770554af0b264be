//! A Java process with Kafka's classes, which answers each line of its standard input with one line.

use kraftlog_benches::place::must;
use std::ffi::OsStr;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};

pub(crate) struct Peer(Child);

impl Peer {
    pub(crate) fn start(version: &str, arguments: &[&OsStr]) -> Peer {
        let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("kafka/run");
        let mut command = Command::new(&program);
        command.arg(version).args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped());
        Peer(must(command.spawn(), &program))
    }

    /// `None` if the process has ended. It has then printed the reason.
    pub(crate) fn ask(&mut self, line: &str) -> Option<String> {
        writeln!(self.0.stdin.as_mut()?, "{line}").ok()?;
        // The process writes one line and waits, so the reader never holds more than the answer.
        BufReader::new(self.0.stdout.as_mut()?).lines().next()?.ok()
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        // It may work on a line whose answer nobody reads.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
