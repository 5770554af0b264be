//! Kills, pauses, and broken links beside concurrent clients. The seed chooses the faults and the calls; the
//! machine chooses their timing.

use super::history::{Client, History, KEYS, Outcome, config};
use super::nodes::{CONTROLLERS, NODES, Nodes};
use super::proxy::{Link, Proxy};
use crate::messages::Call;
use futures_util::future::join_all;
use rustix::process::Signal;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio::time::sleep;

const TIME_MIN: Duration = Duration::from_secs(120);
const CLIENTS_PER_CONTROLLER: usize = 5;
const WRITERS_PER_CONTROLLER: usize = 3;

/// A run with less has shown too little.
const ANSWERS_OF_EACH_KIND_MIN: usize = 200;
const LEADER_CHANGES_MIN: usize = 8;
const ROUNDS_MIN: usize = 2;

/// Each round has these, in a random order.
const FAULTS: [Fault; 10] = [
    Fault::Kill(Target::Leader),
    Fault::Kill(Target::Other),
    Fault::KillAll,
    Fault::Pause(Target::Leader),
    Fault::Pause(Target::Other),
    Fault::Isolate(Target::Leader, Link::Cut),
    Fault::Isolate(Target::Leader, Link::Silent),
    Fault::Isolate(Target::Leader, Link::Silent),
    Fault::Isolate(Target::Other, Link::Silent),
    Fault::BreakSomeLinks,
];

#[derive(Debug, Clone, Copy)]
enum Fault {
    Kill(Target),
    KillAll,
    Pause(Target),
    /// From the other nodes. Its clients still reach it.
    Isolate(Target, Link),
    BreakSomeLinks,
}

#[derive(Debug, Clone, Copy)]
enum Target {
    Leader,
    /// A follower or the broker.
    Other,
}

struct Cluster {
    nodes: Nodes,
    /// By sender and receiver.
    proxies: BTreeMap<(usize, usize), Proxy>,
    random: fastrand::Rng,
    leader: usize,
    leader_changes: usize,
    faults: usize,
}

#[tokio::test]
#[ignore = "takes two minutes; tests/cluster/run judges its history"]
async fn clients_get_answers_between_faults() {
    let file = std::env::var_os("CLUSTER_HISTORY").expect("tests/cluster/run sets CLUSTER_HISTORY");
    let mut cluster = Cluster::start(kraftlog_tests::seeds::first_seed(1)).await;
    let (history, is_over) = (History::new(), Cell::new(false));

    let clients = cluster.clients();
    let final_client = clients.len();
    let clients = join_all(clients.into_iter().map(|client| client.run(&history, || is_over.get())));
    let faults = async {
        cluster.suffer_faults().await;
        is_over.set(true);
    };
    tokio::join!(clients, faults);

    // These show a lost write, and each unknown one that has taken effect.
    for key in 0..KEYS {
        let call = Call::ReadConfig(config(key));
        history.record(final_client, key, &call, cluster.nodes.insist(&call)).await;
    }
    std::fs::write(file, history.to_json()).unwrap();
    cluster.nodes.assert_broker_follows().await;
    cluster.nodes.assert_none_has_ended();

    let [reads, done, refused, unknown] = [Outcome::Read, Outcome::Done, Outcome::Refused, Outcome::Unknown]
        .map(|outcome| history.count(outcome));
    println!("{reads} reads; {done} writes done, {refused} refused, and {unknown} unknown");
    println!("{} faults, {} changes of the leader", cluster.faults, cluster.leader_changes);
    assert!(reads.min(done).min(refused) >= ANSWERS_OF_EACH_KIND_MIN, "too few answers");
    assert!(unknown > 0, "no fault has hit a write");
    assert!(cluster.leader_changes >= LEADER_CHANGES_MIN, "too few changes of the leader");
}

impl Cluster {
    async fn start(seed: u64) -> Cluster {
        let (mut nodes, mut proxies) = (Nodes::new(), BTreeMap::new());
        for from in 0..NODES {
            for to in (0..CONTROLLERS).filter(|to| *to != from) {
                let proxy = Proxy::start(nodes.address(to)).await;
                nodes.routes[from][to] = proxy.address.clone();
                proxies.insert((from, to), proxy);
            }
        }
        nodes.begin().await;

        let leader = find_leader(&nodes).await;
        Cluster {
            nodes,
            proxies,
            random: fastrand::Rng::with_seed(seed),
            leader,
            leader_changes: 0,
            faults: 0,
        }
    }

    fn clients(&mut self) -> Vec<Client> {
        let client = |id| Client {
            id,
            address: self.nodes.address(id / CLIENTS_PER_CONTROLLER),
            writes: id % CLIENTS_PER_CONTROLLER < WRITERS_PER_CONTROLLER,
            random: self.random.fork(),
        };
        (0..CONTROLLERS * CLIENTS_PER_CONTROLLER).map(client).collect()
    }

    /// A slow machine needs more than the two minutes for its rounds.
    async fn suffer_faults(&mut self) {
        let (began, mut round) = (Instant::now(), Vec::new());

        while began.elapsed() < TIME_MIN || self.faults < ROUNDS_MIN * FAULTS.len() {
            if round.is_empty() {
                round = FAULTS.to_vec();
                self.random.shuffle(&mut round);
            }
            sleep(Duration::from_millis(self.random.u64(500..2000))).await;

            let fault = round.pop().unwrap();
            println!("{:.1?}: {fault:?}, while node {} leads", began.elapsed(), self.leader + 1);
            self.suffer(fault).await;
            self.faults += 1;

            let leader = find_leader(&self.nodes).await;
            self.leader_changes += usize::from(leader != self.leader);
            self.leader = leader;
        }
    }

    /// Returns when the fault is mended.
    async fn suffer(&mut self, fault: Fault) {
        // The followers elect another leader after a little more than two seconds.
        let long = Duration::from_millis(self.random.u64(3000..6000));
        let any = Duration::from_millis(self.random.u64(..4000));
        let other = (self.leader + self.random.usize(1..NODES)) % NODES;
        let choose = |target| match target {
            Target::Leader => (self.leader, long),
            Target::Other => (other, any),
        };

        match fault {
            Fault::Kill(target) => {
                let (node, _) = choose(target);
                self.nodes.kill(node);
                sleep(any).await;
                self.nodes.start(node);
            }
            Fault::KillAll => {
                (0..NODES).for_each(|node| self.nodes.kill(node));
                (0..NODES).for_each(|node| self.nodes.start(node));
            }
            Fault::Pause(target) => {
                let (node, time) = choose(target);
                self.nodes.signal(node, Signal::STOP);
                sleep(time).await;
                self.nodes.signal(node, Signal::CONT);
            }
            Fault::Isolate(target, link) => {
                let (node, time) = choose(target);
                for (_, proxy) in self.proxies.iter().filter(|((from, to), _)| [*from, *to].contains(&node)) {
                    proxy.link.send_replace(link);
                }
                sleep(time).await;
            }
            Fault::BreakSomeLinks => {
                for proxy in self.proxies.values() {
                    proxy
                        .link
                        .send_replace(self.random.choice([Link::Open, Link::Cut, Link::Silent]).unwrap());
                }
                sleep(any).await;
            }
        }

        for proxy in self.proxies.values() {
            proxy.link.send_replace(Link::Open);
        }
    }
}

/// Waits until one answers.
async fn find_leader(nodes: &Nodes) -> usize {
    loop {
        nodes.insist(&Call::ReadConfig(config(0))).await;
        if let (_, Some(leader)) = nodes.election() {
            return leader;
        }
    }
}
