//! Three controllers and a broker, which are numbered from 0 here.

use crate::client::ask_leader;
use crate::messages::{Call, Reply};
use crate::tcp::Pool;
use kraftlog::codecs::quorum::QuorumState;
use rustix::process::{Pid, Signal, kill_process};
use std::collections::BTreeMap;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tempfile::TempDir;
use tokio::net::TcpSocket;
use tokio::time::{sleep, timeout};

pub(super) const CONTROLLERS: usize = 3;
pub(super) const NODES: usize = 4;
pub(super) const TOPIC: &str = "keys";
const BROKER: usize = 3;
const BROKER_ID: i32 = 4;

pub(super) struct Nodes {
    folder: TempDir,
    /// Bound, but they do not listen. So no other program gets the port of a node that is down.
    ports: Vec<TcpSocket>,
    /// For each node, the addresses at which it reaches the controllers.
    pub(super) routes: Vec<Vec<String>>,
    processes: BTreeMap<usize, Child>,
}

impl Nodes {
    /// Chooses the ports, and starts nothing.
    pub(super) fn new() -> Nodes {
        let ports = (0..NODES).map(|_| reserve_port()).collect();
        let folder = tempfile::tempdir().unwrap();
        let mut nodes = Nodes { folder, ports, routes: Vec::new(), processes: BTreeMap::new() };
        nodes.routes = vec![nodes.controllers(); NODES];
        nodes
    }

    pub(super) fn address(&self, node: usize) -> String {
        self.ports[node].local_addr().unwrap().to_string()
    }

    pub(super) fn controllers(&self) -> Vec<String> {
        (0..CONTROLLERS).map(|node| self.address(node)).collect()
    }

    /// Formats and starts all nodes, registers the broker, and creates the topic.
    pub(super) async fn begin(&mut self) {
        for node in 0..NODES {
            assert!(self.command("format", node).status().unwrap().success());
            self.start(node);
        }

        assert_eq!(self.insist(&Call::RegisterBroker(BROKER_ID)).await, Reply::Done);
        let created = self.insist(&Call::CreateTopic(TOPIC.to_owned())).await;
        assert!(matches!(created, Reply::Done | Reply::Refused(_)), "{created:?}");
    }

    /// The kernel ends a stopped process whose own group has lost its parent. A running one ends with its input.
    pub(super) fn start(&mut self, node: usize) {
        let process = self.command("run", node).stdin(Stdio::piped()).process_group(0).spawn().unwrap();
        assert!(self.processes.insert(node, process).is_none());
    }

    pub(super) fn kill(&mut self, node: usize) {
        self.assert_none_has_ended();
        let mut process = self.processes.remove(&node).unwrap();
        process.kill().unwrap();
        process.wait().unwrap();
    }

    pub(super) fn signal(&self, node: usize, signal: Signal) {
        kill_process(Pid::from_child(&self.processes[&node]), signal).unwrap();
    }

    pub(super) fn assert_none_has_ended(&mut self) {
        for (node, process) in &mut self.processes {
            assert_eq!(process.try_wait().unwrap(), None, "node {} has ended by itself", node + 1);
        }
    }

    /// The highest epoch that a controller has stored, and its leader if one is known.
    pub(super) fn election(&self) -> (i32, Option<usize>) {
        let stored = |node: usize| {
            let file = self.folder.path().join(format!("{}/__cluster_metadata-0/quorum-state", node + 1));
            let state = QuorumState::parse(&std::fs::read(file).ok()?).unwrap();
            Some((state.leader_epoch, state.leader_id.map(|id| usize::try_from(id - 1).unwrap())))
        };
        (0..CONTROLLERS).filter_map(stored).max().unwrap()
    }

    /// Repeats the call until its outcome is known.
    pub(super) async fn insist(&self, call: &Call) -> Reply {
        let (pool, mut controllers) = (Pool::default(), self.controllers());
        let attempts = async {
            loop {
                match ask_leader(&pool, &mut controllers, call).await {
                    Reply::Unknown(_) => {}
                    reply => return reply,
                }
            }
        };
        patiently("an answer of a leader", attempts).await
    }

    /// Fences the broker, and waits until it knows that.
    pub(super) async fn assert_broker_follows(&self) {
        assert_eq!(self.insist(&Call::FenceBroker(BROKER_ID)).await, Reply::Done);

        let (pool, address) = (Pool::default(), self.address(BROKER));
        let expected = BTreeMap::from([0, 1].map(|partition| (format!("{TOPIC}-{partition}"), -1)));
        let heard = async {
            while pool.call(&address, &()).await.ok().as_ref() != Some(&expected) {
                sleep(Duration::from_millis(50)).await;
            }
        };
        patiently("the broker", heard).await;
    }

    fn command(&self, action: &str, node: usize) -> Command {
        let program = std::env::var_os("CLUSTER_BIN").expect("tests/cluster/run sets CLUSTER_BIN");
        let id = (node + 1).to_string();

        let mut command = Command::new(program);
        command.args([action, &id]).arg(self.folder.path().join(&id));
        command.arg(self.address(node)).args(&self.routes[node]);
        command
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        for process in self.processes.values_mut() {
            let _ = process.kill().and_then(|()| process.wait());
        }
    }
}

pub(super) async fn patiently<T>(what: &str, future: impl Future<Output = T>) -> T {
    let limit = Duration::from_secs(60);
    timeout(limit, future).await.unwrap_or_else(|_| panic!("waited for {what} for {limit:?}"))
}

/// On Linux, a node can still listen there, because both sockets have `SO_REUSEADDR`.
fn reserve_port() -> TcpSocket {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    socket
}
