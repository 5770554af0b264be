//! A new cluster of three controllers, whose id is in the metadata log (KIP-1262). Only the first one was formatted. The others
//! start from empty directories, learn the id from the committed record, and keep it.

use crate::support::sim_node::in_lane;
use crate::support::{chain, start_node};
use kraftlog::bare_log::{FetchOutcome, Replayed};
use kraftlog::bootstrap::ReplayedState;
use kraftlog::format::{FormatPlan, FormatRequest, QuorumArgument};
use kraftlog::node::{LearnedClusterId, Node, NodeConfig, StartError, StartOptions};
use kraftlog::{Epoch, Leader, MetadataLog, NodeId, Voter, VoterSet};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::properties::Properties;
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use std::path::PathBuf;

const CLUSTER: &str = "Jk01gj4RQRegVl2GLqYuTg";
const FOREIGN: &str = "ZTVjNmE4ZDktN2YxMC00Yg";

fn dir(node: i32) -> PathBuf {
    PathBuf::from(format!("/node-{node}"))
}

fn config(node: i32) -> NodeConfig {
    let properties: Properties = [
        ("process.roles", "controller"),
        ("node.id", &node.to_string()),
        ("listeners", "CONTROLLER://controller:9093"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "controller:9093"),
        ("log.dirs", dir(node).to_str().unwrap()),
    ]
    .into_iter()
    .collect();
    NodeConfig::from_properties(&properties).unwrap()
}

async fn format(machine: &Machine, node: i32, cluster_id: &str) {
    let mut request = FormatRequest::new(config(node), cluster_id);
    request.quorum = QuorumArgument::Standalone;
    request.experimental_cluster_id_record = true;
    let rt = machine.rt();
    in_lane(machine, |disk| async move {
        let plan = FormatPlan::make(&*disk, &request, &mut || rt.random()).await.unwrap();
        plan.execute(&*disk, &*rt, |_| {}).await.unwrap();
    })
    .await;
}

/// A running node.
struct Member {
    node: Node,
    log: MetadataLog,
}

impl Member {
    async fn start(machine: &Machine, node: i32) -> Member {
        let options = StartOptions::default();
        let started = start_node(config(node), options, machine.rt(), machine.backend()).await;
        let node = started.unwrap_or_else(|error| panic!("start of node {node}: {}", chain(&error)));
        let (log, _) = node.open_log().await.unwrap();
        Member { node, log }
    }

    async fn restart(self, machine: &Machine) -> Member {
        let id = self.id();
        self.log.close().await.unwrap();
        drop(self.node);
        Member::start(machine, id.0).await
    }

    /// Learns the id of the committed ClusterIdRecord.
    async fn learn(&self) -> Result<(), StartError> {
        let replayed = self.replay().await;
        let (id, offset) = (replayed.cluster_id().unwrap(), replayed.cluster_id_offset().unwrap());
        let learned = LearnedClusterId::Record { cluster_id: id.to_owned(), offset };
        self.node.learn_cluster_id(&learned).await
    }

    fn id(&self) -> NodeId {
        self.node.identity().node_id()
    }

    fn cluster_id(&self) -> Option<String> {
        self.node.cluster_id().get().map(|id| id.to_string())
    }

    fn voter(&self) -> Voter {
        let directory_id = self.node.identity().directory_id(&dir(self.id().0)).unwrap();
        Voter { id: self.id().0, directory_id, kraft_version_max: 1, ..Voter::default() }
    }

    /// Replays everything that is committed here.
    async fn replay(&self) -> ReplayedState {
        let (mut state, mut replay) = (ReplayedState::new(), self.log.replay(None));
        loop {
            let step = replay.next().await.unwrap();
            state.apply(&step).unwrap();
            if matches!(step, Replayed::CaughtUp(_)) {
                return state;
            }
        }
    }

    async fn lead(&self, epoch: i32, granting: &[NodeId]) -> Leader {
        self.log.become_leader(Epoch(epoch), &self.voter(), granting).await.unwrap().durable().await.unwrap();
        Leader { node: self.id(), epoch: Epoch(epoch) }
    }

    /// Fetches everything that the leader has, and what is committed.
    async fn fetch_all(&self, by: Leader, leader: &MetadataLog) {
        self.log.follow(by.epoch, by.node).await.unwrap();
        while self.log.end_offset() < leader.end_offset()
            || self.log.high_watermark() < leader.high_watermark()
        {
            let asked = self.log.position();
            let answer = leader.answer_fetch(asked, 1 << 20).await.unwrap();
            if let FetchOutcome::Queued(ticket) = self.log.apply_fetch(by, asked, answer).await.unwrap() {
                ticket.durable().await.unwrap();
            }
        }
    }
}

fn voters_batch(voters: Vec<Voter>) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::control(0, 0, 1));
    builder.append_control(&ControlRecord::Voters(VoterSet { voters, ..VoterSet::default() })).unwrap();
    builder.finish();
    bytes
}

fn commit(leader: &Member) {
    leader.log.update_high_watermark(leader.log.durable_end());
}

/// Returns the three nodes, which have the same log.
async fn new_cluster(machine: &Machine) -> Vec<Member> {
    format(machine, 1, CLUSTER).await;
    let mut members = Vec::new();
    for node in 1..=3 {
        members.push(Member::start(machine, node).await);
    }
    let known: Vec<Option<String>> = members.iter().map(Member::cluster_id).collect();
    assert_eq!(known, [Some(CLUSTER.to_owned()), None, None]);

    // The first leader writes the id with the metadata.version.
    let (first, others) = members.split_first().unwrap();
    let by = first.lead(1, &[NodeId(1)]).await;
    commit(first);
    assert!(first.log.activate(by.epoch, &first.replay().await, 1).await.unwrap().bootstrapped);
    for other in others {
        other.fetch_all(by, &first.log).await;
        assert_eq!(other.replay().await.cluster_id(), None, "the record is not committed");
    }
    commit(first);
    for other in others {
        other.fetch_all(by, &first.log).await;
        other.learn().await.unwrap();
        assert_eq!(other.cluster_id().as_deref(), Some(CLUSTER));
    }

    let voters = members.iter().map(Member::voter).collect();
    first.log.append_as_leader(by.epoch, voters_batch(voters)).unwrap().durable().await.unwrap();
    commit(first);
    for other in others {
        other.fetch_all(by, &first.log).await;
    }
    members
}

async fn restart(machine: &Machine, members: Vec<Member>) -> Vec<Member> {
    let mut restarted = Vec::new();
    for member in members {
        restarted.push(member.restart(machine).await);
    }
    restarted
}

fn on_machines(test: impl AsyncFn(&Machine)) {
    for seed in 0..20 {
        let disk = SimDisk::new(FileSystem::Weak, seed);
        (1..=4).for_each(|node| disk.make_dir(&dir(node)).unwrap());
        let machine = Machine::with_disk(disk, Latency::Between(1, 200), seed);
        machine.block_on(test(&machine));
    }
}

#[test]
fn nodes_learn_the_cluster_id_from_the_log_and_one_of_them_leads_after_a_restart() {
    on_machines(async |machine| {
        let members = restart(machine, new_cluster(machine).await).await;
        assert!(members.iter().all(|member| member.cluster_id().as_deref() == Some(CLUSTER)));
        let leader = &members[1];
        let by = leader.lead(2, &[NodeId(2), NodeId(3)]).await;
        commit(leader);
        let state = leader.replay().await;
        assert_eq!(state.cluster_id(), Some(CLUSTER));
        let activated = leader.log.activate(by.epoch, &state, 1).await.unwrap();
        assert!(!activated.bootstrapped, "the id is written only once");
        for follower in [&members[0], &members[2]] {
            follower.fetch_all(by, &leader.log).await;
            assert_eq!(follower.replay().await, leader.replay().await);
        }
    });
}

/// An operator gives a node the address of another cluster, and its metadata log is lost.
#[test]
fn a_node_that_has_learned_its_cluster_refuses_another_one() {
    on_machines(async |machine| {
        let mut members = new_cluster(machine).await;
        let Member { node, log } = members.pop().unwrap();
        log.close().await.unwrap();
        drop(node);
        let part = dir(3).join("__cluster_metadata-0");
        in_lane(machine, |disk| async move {
            for entry in disk.list(&part).await.unwrap() {
                disk.remove(&part.join(entry.name)).await.unwrap();
            }
        })
        .await;
        let lost = Member::start(machine, 3).await;

        format(machine, 4, FOREIGN).await;
        let foreign = Member::start(machine, 4).await;
        let by = foreign.lead(1, &[NodeId(4)]).await;
        foreign.log.activate(by.epoch, &ReplayedState::new(), 1).await.unwrap();
        commit(&foreign);
        lost.fetch_all(by, &foreign.log).await;

        let identity = || machine.disk().read(&dir(3).join("meta.properties")).unwrap();
        let before = identity();
        let refused = lost.learn().await.unwrap_err();
        assert!(
            matches!(&refused, StartError::OtherCluster { given, known, .. } if given == FOREIGN && known == CLUSTER),
            "{refused}"
        );
        assert_eq!((identity(), lost.cluster_id().as_deref()), (before, Some(CLUSTER)));
    });
}
