//! Starts a leader, and observers of it.

use crate::support::{ID, Place, Ran};
use kraftlog_codecs::properties::Properties;
use kraftlog_core::node::NodeConfig;
use kraftlog_tests::leader::OnlyVoter;
use rustix::process::{Pid, Signal, kill_process};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

/// Only a test that fails waits this long.
const SILENCE_MAX: Duration = Duration::from_secs(120);

pub(crate) fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (listener, address)
}

/// Formats and starts a quorum in `dir`. The file `F` is its configuration.
pub(crate) fn quorum(place: &Place, dir: &str) -> OnlyVoter {
    quorum_with(place, dir, &[], ID)
}

/// `more` has arguments for the format. The cluster id is written as in a properties file.
pub(crate) fn quorum_with(place: &Place, dir: &str, more: &[&str], cluster_id: &str) -> OnlyVoter {
    start(place, dir, more, cluster_id, listen())
}

/// A quorum that advertises this address. Also returns the one on which it listens.
pub(crate) fn quorum_behind(place: &Place, advertised: &str) -> (OnlyVoter, String) {
    let (listener, address) = listen();
    (start(place, "leader", &[], ID, (listener, advertised.to_owned())), address)
}

/// Starts the stored quorum in `dir` on a new port. The file `F` is its configuration.
#[cfg(feature = "observe")]
pub(crate) fn resume(place: &Place, dir: &str) -> OnlyVoter {
    use crate::support::control_batch;
    use kraftlog_codecs::control::ControlRecord;

    // The fixtures get older, and that must cause neither a deletion nor a snapshot.
    let timeless = "metadata.max.retention.ms=-1\nmetadata.log.max.snapshot.interval.ms=0\n";
    let (listener, address) = listen();
    let config = configure(place, dir, &address, timeless);

    // A leader advertises the port that its log has at its start, so a first epoch only records the new one.
    let first = OnlyVoter::start(config.clone()).unwrap();
    let mut voters = first.log().voters().unwrap();
    voters.voters[0].endpoints[0].port = listener.local_addr().unwrap().port();

    let end = first.image().unwrap().provenance();
    first.append(control_batch(0, end.epoch, end.timestamp_ms, ControlRecord::Voters(voters))).unwrap();
    first.log().clone().close_blocking().unwrap();
    drop(first);

    let leader = OnlyVoter::start(config).unwrap();
    leader.serve(listener);
    leader
}

fn start(
    place: &Place,
    dir: &str,
    more: &[&str],
    cluster_id: &str,
    (listener, address): (TcpListener, String),
) -> OnlyVoter {
    let config = configure(place, dir, &address, "");
    assert_eq!(place.format(&[&["--standalone"], more].concat()).code, 0);
    let meta = format!("{dir}/meta.properties");
    place.write(&meta, String::from_utf8(place.read(&meta)).unwrap().replace(ID, cluster_id));
    let leader = OnlyVoter::start(config).unwrap();
    leader.create_topic(dir).unwrap();
    leader.serve(listener);
    leader
}

/// Writes the file `F`, with the lines of `more` at its end.
fn configure(place: &Place, dir: &str, address: &str, more: &str) -> NodeConfig {
    let config = format!(
        "process.roles=controller\nnode.id=1\nlisteners=C://{address}\ncontroller.listener.names=C\n\
        controller.quorum.bootstrap.servers={address}\nlog.dirs={}\n{more}",
        place.path(dir).display()
    );
    place.write("F", &config);

    NodeConfig::from_properties(&Properties::parse(config.as_bytes()).unwrap()).unwrap()
}

pub(crate) fn once(place: &Place, more: &[&str]) -> Ran {
    place.run(&[&["observe", "-c", "F", "--dir", "copy", "--once"], more].concat())
}

pub(crate) struct Observing(Child, Receiver<String>);

impl Observing {
    /// Also returns the address of its status listener.
    pub(crate) fn start(place: &Place, more: &[&str]) -> (Observing, String) {
        let mut command = place.command(&["observe", "--dir", "copy", "--status-listener", "127.0.0.1:0"]);
        command.args(more);
        let mut observing = Observing::spawn(command);
        let address = observing.wait_for("serving /metrics and /ready on ");
        (observing, address)
    }

    /// Standard output is a pipe that nobody reads.
    pub(crate) fn spawn(mut command: Command) -> Observing {
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(child.stderr.take().unwrap()).lines();
        let (sender, receiver) = channel();
        std::thread::spawn(move || lines.map_while(Result::ok).try_for_each(|line| sender.send(line)));
        Observing(child, receiver)
    }

    pub(crate) fn output(&mut self) -> ChildStdout {
        self.0.stdout.take().unwrap()
    }

    /// Returns the rest of the line.
    pub(crate) fn wait_for(&mut self, start: &str) -> String {
        let mut lines = std::iter::from_fn(|| self.1.recv_timeout(SILENCE_MAX).ok());
        lines.find_map(|line| line.strip_prefix(start).map(str::to_owned)).expect(start)
    }

    pub(crate) fn wait_for_text(&mut self, text: &str) {
        std::iter::from_fn(|| self.1.recv_timeout(SILENCE_MAX).ok())
            .find(|line| line.contains(text))
            .expect(text);
    }

    pub(crate) fn signal(&mut self, signal: Signal) -> Option<i32> {
        kill_process(Pid::from_child(&self.0), signal).unwrap();
        self.wait()
    }

    /// Returns the exit status.
    pub(crate) fn wait(&mut self) -> Option<i32> {
        until(|| self.0.try_wait().unwrap().is_some());
        self.0.wait().unwrap().code()
    }

    /// The messages that nobody has waited for, up to the end of the process.
    pub(crate) fn other_messages(&self) -> Vec<String> {
        self.1.iter().collect()
    }
}

pub(crate) fn until(mut is_true: impl FnMut() -> bool) {
    let end = Instant::now() + SILENCE_MAX;
    while !is_true() {
        assert!(Instant::now() < end, "it has not happened");
        std::thread::sleep(Duration::from_millis(20));
    }
}

impl Drop for Observing {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

pub(crate) fn get(address: &str, path: &str) -> String {
    let (mut stream, mut response) = (TcpStream::connect(address).unwrap(), String::new());
    write!(stream, "GET {path} HTTP/1.1\r\nHost: test\r\n\r\n").unwrap();
    stream.read_to_string(&mut response).unwrap();
    response
}
