//! The directories and processes of a quorum of three.

use kraftlog::format::{FormatRequest, format_blocking};
use kraftlog::io::{BackendChoice, BackendReport};
use kraftlog::node::NodeConfig;
use kraftlog::settings::Settings;
use rustix::process::{Pid, Signal, kill_process};
use std::collections::BTreeMap;
use std::fs::File;
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use tokio::net::TcpSocket;

/// Only a test that fails waits this long.
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);

pub(crate) const NODES: [usize; 3] = [0, 1, 2];
pub(crate) const CLUSTER_ID: &str = "Q3Bu0TqZTxKyZfXkL9b2Hg";

pub(crate) struct Quorum {
    dir: TempDir,
    /// These sockets are bound, but do not listen. They keep other tests from getting the ports.
    ports: [TcpSocket; 3],
    running: BTreeMap<usize, Child>,
}

impl Quorum {
    /// Returns `None` if this machine cannot run the voter.
    pub(crate) fn format() -> Option<Quorum> {
        let dir = tempfile::tempdir().unwrap();
        if let Err(error) = BackendReport::expected(dir.path(), BackendChoice::Uring) {
            kraftlog_not_run::not_run!("{error}");
            return None;
        }

        let quorum = Quorum { dir, ports: NODES.map(|_| reserve_port()), running: BTreeMap::new() };
        for node in NODES {
            quorum.configure(node, "");
            format_blocking(&quorum.format_request(node)).unwrap();
        }
        Some(quorum)
    }

    pub(crate) fn format_request(&self, node: usize) -> FormatRequest {
        let settings = Settings::read(self.path(node, "properties")).unwrap();
        FormatRequest::new(NodeConfig::from_settings(&settings).unwrap(), CLUSTER_ID)
    }

    /// Writes the usual configuration, and then `lines`.
    pub(crate) fn configure(&self, node: usize, lines: &str) {
        let voters = NODES.map(|node| format!("{node}@{}", self.address(node))).join(",");
        let text = format!(
            "process.roles=controller
             node.id={node}
             log.dirs={}
             listeners=CONTROLLER://{}
             controller.listener.names=CONTROLLER
             controller.quorum.voters={voters}
             controller.quorum.request.timeout.ms=30000
             {lines}",
            self.path(node, "data").display(),
            self.address(node),
        );
        std::fs::write(self.path(node, "properties"), text).unwrap();
    }

    pub(crate) fn start(&mut self, node: usize, options: &[&str]) {
        let output = File::create(self.path(node, "out")).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_kraftlog-voter"));
        command.arg(self.path(node, "properties")).args(options);
        command.stdout(output.try_clone().unwrap()).stderr(output);

        self.running.insert(node, command.spawn().unwrap());
    }

    pub(crate) fn end(&mut self, node: usize, signal: Signal) -> ExitStatus {
        kill_process(Pid::from_child(&self.running[&node]), signal).unwrap();
        self.wait(node)
    }

    pub(crate) fn wait(&mut self, node: usize) -> ExitStatus {
        let status = eventually(|| self.running.get_mut(&node)?.try_wait().unwrap());
        self.running.remove(&node);
        status
    }

    /// What the node has printed since its last start.
    pub(crate) fn output(&self, node: usize) -> String {
        std::fs::read_to_string(self.path(node, "out")).unwrap_or_default()
    }

    /// Waits until a running node has printed `text`, and returns that node.
    pub(crate) fn node_that_says(&self, text: &str) -> usize {
        eventually(|| self.running.keys().copied().find(|node| self.output(*node).contains(text)))
    }

    /// As [`node_that_says`](Quorum::node_that_says), for what is printed from now on.
    pub(crate) fn next_node_that_says(&self, text: &str) -> usize {
        let seen = NODES.map(|node| self.output(node).len());
        eventually(|| {
            self.running.keys().copied().find(|node| self.output(*node)[seen[*node]..].contains(text))
        })
    }

    /// Waits until a node has been active in a later epoch than this one. Returns the last such epoch, with its leader.
    pub(crate) fn leader_after(&self, epoch: u32) -> (u32, usize) {
        let last_epoch = |node| {
            let output = self.output(node);
            output.lines().rev().find_map(|line| line.strip_prefix("is active in epoch ")?.parse().ok())
        };
        eventually(|| {
            NODES
                .iter()
                .filter_map(|node| Some((last_epoch(*node)?, *node)))
                .max()
                .filter(|last| last.0 > epoch)
        })
    }

    pub(crate) fn connect(&self, node: usize) -> TcpStream {
        let stream = eventually(|| TcpStream::connect(self.address(node)).ok());
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        stream
    }

    /// It includes memory that was allocated, but never touched.
    pub(crate) fn peak_virtual_kib(&self, node: usize) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.running[&node].id())).unwrap();
        status.split_whitespace().skip_while(|word| *word != "VmPeak:").nth(1).unwrap().parse().unwrap()
    }

    pub(crate) fn path(&self, node: usize, extension: &str) -> PathBuf {
        self.dir.path().join(format!("{node}.{extension}"))
    }

    pub(crate) fn address(&self, node: usize) -> SocketAddr {
        self.ports[node].local_addr().unwrap()
    }
}

impl Drop for Quorum {
    fn drop(&mut self) {
        for child in self.running.values_mut() {
            let _ = child.kill();
            let _ = child.wait();
        }

        // The harness shows this if the test has failed.
        for node in NODES {
            println!("node {node}:\n{}", self.output(node));
        }
    }
}

#[track_caller]
pub(crate) fn eventually<T>(mut look: impl FnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    while begun.elapsed() < PATIENCE {
        match look() {
            Some(found) => return found,
            None => std::thread::sleep(Duration::from_millis(20)),
        }
    }
    panic!("it has not happened");
}

fn reserve_port() -> TcpSocket {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    socket
}
