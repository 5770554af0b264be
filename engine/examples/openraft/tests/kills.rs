//! Three nodes, each a process, keep every acknowledged write through 50 rounds of `SIGKILL`.
//!
//! `SEED=7` makes other choices. `KEEP=DIRECTORY` puts the nodes and their events in that new directory, and leaves it.
//!
//! A kill loses what a node has not written, but not what it has not synced. The engine's own tests cut the power.

use kraftlog::{RaftStore, raft_store::RaftStoreOptions};
use kraftlog_openraft::network::Client;
use kraftlog_openraft::start_node;
use kraftlog_openraft::state_machine::{Pairs, Set};
use openraft::{Config, SnapshotPolicy};
use std::error::Error;
use std::fs::{self, File};
use std::net::{SocketAddr, TcpListener};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::{ExitStatusExt, parent_id};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use std::{env, io};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

const ROUNDS: usize = 50;
const WRITERS: usize = 8;
const SNAPSHOT_EVERY: u64 = 50;
/// After so many writes, the leader has usually purged what a stopped node needs.
const LONG_ABSENCE: usize = 3 * SNAPSHOT_EVERY as usize;
const POLL: Duration = Duration::from_millis(5);
/// Only ends a test that hangs.
const PATIENCE: Duration = Duration::from_secs(120);

#[tokio::main(worker_threads = 2)]
async fn main() -> Outcome {
    let arguments: Vec<String> = env::args().skip(1).collect();
    match arguments.as_slice() {
        [flag, id, dir, addresses @ ..] if flag == "--node" => {
            let addresses = addresses.iter().map(|address| address.parse()).collect::<Result<Vec<_>, _>>()?;
            node(id.parse()?, Path::new(dir), &addresses).await
        }
        _ => test().await,
    }
}

/// Runs until it is killed, fails, or the test is gone. Its standard input is its listener.
async fn node(id: u64, dir: &Path, addresses: &[SocketAddr]) -> Outcome {
    let test = parent_id();
    let events = tracing_subscriber::filter::Targets::new()
        .with_default(tracing::Level::INFO)
        .with_target("openraft", tracing::Level::ERROR);
    {
        use tracing_subscriber::prelude::*;
        tracing_subscriber::fmt().with_writer(io::stderr).finish().with(events).init();
    }

    let listener = TcpListener::from(io::stdin().as_fd().try_clone_to_owned()?);
    listener.set_nonblocking(true)?;
    let raft_config = Config {
        heartbeat_interval: 150,
        election_timeout_min: 400,
        election_timeout_max: 800,
        install_snapshot_timeout: 5000,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(SNAPSHOT_EVERY),
        max_in_snapshot_log_to_keep: 20,
        ..Config::default()
    };
    let mut options = RaftStoreOptions::default();
    options.segment_bytes_max = 4096;
    let raft = start_node(id, dir, listener.try_into()?, addresses, raft_config, &options).await?;

    while parent_id() == test {
        raft.is_initialized().await?; // fails if the node has stopped
        sleep(Duration::from_millis(50)).await;
    }
    Ok(())
}

/// A node, as the test sees it.
struct Node {
    command: Command,
    process: Option<Child>,
    events: PathBuf,
}

impl Node {
    /// The test keeps the listener, so that no other program gets the port while the node is down.
    fn new(id: usize, root: &Path, listener: TcpListener, addresses: &[SocketAddr]) -> Outcome<Node> {
        let (dir, events) = (root.join(format!("node-{id}")), root.join(format!("node-{id}.events")));
        let mut command = Command::new(env::current_exe()?);
        command.args(["--node", &id.to_string()]).arg(dir).args(addresses.iter().map(ToString::to_string));
        command
            .stdin(OwnedFd::from(listener))
            .stderr(File::options().create(true).append(true).open(&events)?);
        Ok(Node { command, process: None, events })
    }

    fn failure(&self) -> Box<dyn Error> {
        let events = fs::read_to_string(&self.events).unwrap_or_default();
        let lines: Vec<_> = events.lines().collect();
        eprintln!("{}", lines[lines.len().saturating_sub(15)..].join("\n"));
        format!("a node has ended by itself, after these lines of {}", self.events.display()).into()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if let Some(process) = &mut self.process {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

#[derive(Default)]
struct Acknowledged {
    pairs: Pairs,
    /// The node that has acknowledged the last write.
    leader: usize,
}

struct Cluster {
    nodes: Vec<Node>,
    acknowledged: Arc<Mutex<Acknowledged>>,
}

fn lock(acknowledged: &Mutex<Acknowledged>) -> MutexGuard<'_, Acknowledged> {
    acknowledged.lock().expect("no writer has panicked")
}

impl Cluster {
    fn start(&mut self, ids: &[usize]) -> Outcome {
        for &id in ids {
            self.nodes[id].process = Some(self.nodes[id].command.spawn()?);
        }
        Ok(())
    }

    /// Sends all signals before it waits for the first process.
    fn kill(&mut self, ids: &[usize]) -> Outcome {
        for &id in ids {
            self.nodes[id].process.as_mut().ok_or("the node is down")?.kill()?;
        }
        for &id in ids {
            if self.nodes[id].process.take().ok_or("the node is down")?.wait()?.signal() != Some(9) {
                return Err(self.nodes[id].failure());
            }
        }
        Ok(())
    }

    /// Waits until `probe` has an answer. Meanwhile, no node may end.
    async fn until<T>(&mut self, what: &str, mut probe: impl AsyncFnMut() -> Option<T>) -> Outcome<T> {
        let wait = async {
            loop {
                if let Some(answer) = probe().await {
                    return Ok(answer);
                }
                for node in &mut self.nodes {
                    if let Some(process) = &mut node.process
                        && process.try_wait()?.is_some()
                    {
                        return Err(node.failure());
                    }
                }
                sleep(POLL).await;
            }
        };
        timeout(PATIENCE, wait).await.map_err(|_| format!("the test hangs: it waits for {what}"))?
    }

    async fn after_writes(&mut self, count: usize) -> Outcome {
        let acknowledged = Arc::clone(&self.acknowledged);
        let wanted = lock(&acknowledged).pairs.len() + count;
        self.until("writes", async || (lock(&acknowledged).pairs.len() >= wanted).then_some(())).await
    }

    fn count_events(&self, text: &str) -> Outcome<usize> {
        self.nodes.iter().map(|node| Ok(fs::read_to_string(&node.events)?.matches(text).count())).sum()
    }
}

/// Each attempt has a new key, so that no later write can hide a lost one.
async fn write(writer: usize, addresses: Vec<SocketAddr>, acknowledged: Arc<Mutex<Acknowledged>>) {
    let mut clients: Vec<_> = addresses.into_iter().map(Client::new).collect();
    let mut node = 0;
    for attempt in 0.. {
        let (key, value) = (format!("{writer}/{attempt}"), format!("{attempt}").repeat(attempt % 9));
        let set = clients[node].set(Set { key: key.clone(), value: value.clone() });
        // A node that is down does not refuse the connection, because the test has its listener.
        if let Ok(Ok(_)) = timeout(Duration::from_millis(500), set).await {
            let mut acknowledged = lock(&acknowledged);
            acknowledged.pairs.insert(key, value);
            acknowledged.leader = node;
        } else {
            node = (node + 1) % clients.len();
            sleep(POLL * 4).await;
        }
    }
}

async fn test() -> Outcome {
    let seed = env::var("SEED").map_or(Ok(1), |seed| seed.parse())?;
    let mut random = fastrand::Rng::with_seed(seed);
    let temporary = tempfile::tempdir()?;
    let root = env::var_os("KEEP").map_or_else(|| temporary.path().to_owned(), PathBuf::from);
    fs::create_dir_all(&root)?;
    println!("seed {seed}, in {}", root.display());

    let listeners = (0..3).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<io::Result<Vec<_>>>()?;
    let addresses = listeners.iter().map(TcpListener::local_addr).collect::<io::Result<Vec<_>>>()?;
    let nodes =
        listeners.into_iter().enumerate().map(|(id, listener)| Node::new(id, &root, listener, &addresses));
    let mut cluster = Cluster { nodes: nodes.collect::<Outcome<_>>()?, acknowledged: Arc::default() };
    cluster.start(&[0, 1, 2])?;

    let mut writers = JoinSet::new();
    for writer in 0..WRITERS {
        writers.spawn(write(writer, addresses.clone(), Arc::clone(&cluster.acknowledged)));
    }

    let (mut leaders, mut followers, mut all) = (0, 0, 0);
    for _ in 0..ROUNDS {
        cluster.after_writes(random.usize(2 * WRITERS..100)).await?;
        let leader = lock(&cluster.acknowledged).leader;
        let (ids, count) = match random.u8(0..5) {
            0 => (vec![0, 1, 2], &mut all),
            1 | 2 => (vec![leader], &mut leaders),
            _ => (vec![(leader + random.usize(1..3)) % 3], &mut followers),
        };
        cluster.kill(&ids)?;
        *count += 1;
        // After a short absence, an old leader may have entries that the new one replaces.
        let absence = [0, 2 * WRITERS, LONG_ABSENCE][random.usize(0..3)];
        if ids.len() == 1 {
            cluster.after_writes(absence).await?;
        }
        cluster.start(&ids)?;
    }
    cluster.after_writes(2 * WRITERS).await?;
    writers.shutdown().await;

    // A node that has applied this write has applied all that were acknowledged before it.
    let mut clients: Vec<_> = addresses.iter().copied().map(Client::new).collect();
    let last = Set { key: "last".into(), value: String::new() };
    let mut next = (0..3).cycle();
    cluster.until("the last write", async || clients[next.next()?].set(last.clone()).await.ok()).await?;

    let acknowledged = lock(&cluster.acknowledged).pairs.clone();
    for (id, client) in clients.iter_mut().enumerate() {
        let has_last = async || client.pairs().await.ok().filter(|pairs| pairs.contains_key(&last.key));
        let pairs = cluster.until("a node to catch up", has_last).await?;
        let lost: Vec<_> =
            acknowledged.keys().filter(|key| pairs.get(*key) != acknowledged.get(*key)).collect();
        assert!(
            lost.is_empty(),
            "node {id} has lost {} acknowledged writes, such as {}",
            lost.len(),
            lost[0]
        );
    }
    cluster.kill(&[0, 1, 2])?;

    // A kill leaves preallocated zeros, at which Kafka's DumpLogSegments stops with an error. A close removes them.
    for id in 0..3 {
        RaftStore::open(root.join(format!("node-{id}"))).await?.close().await?;
    }

    println!("each node has all {} acknowledged writes", acknowledged.len());
    let kills = leaders + followers + 3 * all;
    println!(
        "{kills} kills in {ROUNDS} rounds: {leaders} of the leader, {followers} of a follower, {all} of all nodes"
    );
    for event in ["built a snapshot", "installed the leader's snapshot", "purged the log"] {
        let count = cluster.count_events(event)?;
        println!("{count} times, a node has {event}");
        assert!(count > 0, "no node has {event}");
    }
    // Whether a killed leader has an entry that no other node gets is a matter of timing.
    println!("{} times, a node has truncated the log", cluster.count_events("truncated the log")?);
    Ok(())
}
