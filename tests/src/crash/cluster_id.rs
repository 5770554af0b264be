//! KIP-1262 through `Member`. An only voter upgrades to the level with the cluster id, and writes a snapshot.
//! A controller that was not formatted learns the id, by a call or from the log.
//!
//! The power of both fails before each step and at the end of each sync. Afterwards, the log has both the
//! level and the id, or neither. What was acknowledged or visible is still there, and the story can be
//! repeated to its end.

use super::check::{chain, guarded};
use super::exhaustive::{hash, images};
use super::identity::{CLUSTER_ID, format};
use super::report::{Tally, Violation};
use super::{LATENCIES, mistakes};
use kraftlog::Preallocation;
use kraftlog::format::QuorumArgument;
use kraftlog::node::{ClusterId, ControllerAnswer, LearnedClusterId};
use kraftlog::prelude::*;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use parking_lot::Mutex;
use std::error::Error;
use std::sync::Arc;

const LEADER: i32 = 1;
const LEARNER: i32 = 2;
/// If a power cut can leave more disks than these, they are a sample.
const IMAGES_MAX: usize = 16;

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Story {
    Upgrade,
    LearnByCall,
    LearnFromLog,
}

/// What the nodes have told their user.
#[derive(Debug, Clone, Copy)]
struct Promise {
    is_upgraded: bool,
    has_learned: bool,
    learner: ReplicaKey,
}

struct Moment {
    at: String,
    disk: SimDisk,
    promise: Promise,
}

/// Collects the moments of one run.
struct Watch {
    is_upgraded: bool,
    learner: ReplicaKey,
    learned: ClusterId,
    moments: Vec<Moment>,
}

struct Nodes {
    leader: Member,
    leadership: Leadership,
    learner: Member,
}

/// Cuts the power at every moment of each story.
pub fn explore(tally: &mut Tally) -> Option<Violation> {
    for story in [Story::Upgrade, Story::LearnByCall, Story::LearnFromLog] {
        for file_system in [FileSystem::Weak, FileSystem::Ext4] {
            for latency in LATENCIES {
                let machine = Machine::with_disk(SimDisk::new(file_system, 1), latency, 1);
                if let Err(violation) = explore_on(&machine, story, tally) {
                    return Some(violation);
                }
            }
        }
    }
    None
}

fn explore_on(machine: &Machine, story: Story, tally: &mut Tally) -> Result<(), Violation> {
    let violation = |what, at: &str, disk: &SimDisk| Violation {
        what,
        replay: "--cluster-id".to_owned(),
        history: format!("{story:?}"),
        at: at.to_owned(),
        disk: disk.fork(0),
    };

    let moments =
        on(machine, run(machine, story)).map_err(|what| violation(what, "no power cut", machine.disk()))?;
    tally.runs += 1;

    for Moment { at, disk, promise } in moments {
        tally.moments += 1;
        for image in images(&disk, IMAGES_MAX, 1).into_iter().chain([disk.fork(0)]) {
            tally.images += 1;
            if tally.seen.insert((image.fingerprint(), hash(&format!("{story:?} {promise:?}")))) {
                let machine = Machine::with_disk(image.fork(1), Latency::None, 3);
                let state = on(&machine, check(&machine, story, promise))
                    .map_err(|what| violation(what, &at, &image))?;
                *tally.events.entry(state).or_default() += 1;
            }
        }
    }
    Ok(())
}

async fn run(machine: &Machine, story: Story) -> Outcome<Vec<Moment>> {
    let mut request = FormatRequest::new(config(LEADER)?, CLUSTER_ID);
    request.quorum = QuorumArgument::Standalone;
    format(machine, request).await?;

    let nodes = Nodes::start(machine).await?;
    let watch = Watch::begin(machine, &nodes.learner);
    nodes.act(story, || watch.lock().is_upgraded = true).await?;
    watch.lock().note("at the end".to_owned(), machine.disk());

    machine.disk().clear_hook();
    nodes.close().await?;
    Ok(std::mem::take(&mut watch.lock().moments))
}

/// Returns the name of the state that the power cut has left.
async fn check(machine: &Machine, story: Story, promise: Promise) -> Outcome<&'static str> {
    let nodes = Nodes::start(machine).await?;
    let (is_upgraded, has_learned) = (nodes.is_upgraded()?, nodes.has_learned()?);

    if promise.is_upgraded && !is_upgraded {
        return Err("the committed upgrade is lost".into());
    }
    if promise.has_learned && !has_learned {
        return Err("a reader has seen the cluster id, but the node does not know it".into());
    }
    if nodes.learner.key() != promise.learner {
        return Err(format!("{:?} has become {:?}", promise.learner, nodes.learner.key()).into());
    }
    if story == Story::LearnFromLog && has_learned && !is_upgraded {
        return Err("the node has learned an id that the log does not have".into());
    }

    nodes.act(story, || ()).await?;
    let is_done = if story == Story::Upgrade { nodes.is_upgraded()? } else { nodes.has_learned()? };
    if !is_done {
        return Err("the repeated story has no effect".into());
    }
    nodes.close().await?;

    Ok(match (is_upgraded, has_learned) {
        (false, false) => "old state",
        (true, false) => "upgraded",
        (false, true) => "learned",
        (true, true) => "upgraded and learned",
    })
}

impl Watch {
    fn begin(machine: &Machine, learner: &Member) -> Arc<Mutex<Watch>> {
        let watch = Arc::new(Mutex::new(Watch {
            is_upgraded: false,
            learner: learner.key(),
            learned: learner.cluster_id().clone(),
            moments: Vec::new(),
        }));

        let (at_step, at_sync) = (Arc::clone(&watch), Arc::clone(&watch));
        machine.disk().on_step(move |disk, step| {
            if step.changes() {
                at_step.lock().note(format!("before {step}"), disk);
            }
            None
        });
        machine
            .disk()
            .on_sync_end(move |disk, step| at_sync.lock().note(format!("at the end of {step}"), disk));
        watch
    }

    fn note(&mut self, at: String, disk: &SimDisk) {
        let has_learned = self.learned.get().is_some();
        let promise = Promise { is_upgraded: self.is_upgraded, has_learned, learner: self.learner };
        self.moments.push(Moment { at, disk: disk.fork(0), promise });
    }
}

impl Nodes {
    async fn start(machine: &Machine) -> Outcome<Nodes> {
        let start = |config| {
            Member::builder(config)
                .runtime(mistakes::rt(machine), machine.backend())
                .log_options(|options| options.preallocation = Preallocation::None)
                .start()
        };

        let leader = start(config(LEADER)?).await?;
        let leadership = leader.lead_alone().await?;
        leadership.activate().await?;

        Ok(Nodes { leader, leadership, learner: start(config(LEARNER)?).await? })
    }

    async fn act(&self, story: Story, on_commit: impl FnOnce()) -> Outcome {
        if story == Story::LearnByCall {
            let answer = ControllerAnswer { controller: "h:9093".into(), cluster_id: CLUSTER_ID.into() };
            return Ok(self.learner.learn_cluster_id(&LearnedClusterId::Answers(vec![answer])).await?);
        }

        let end = self.leadership.upgrade_to_cluster_id_record()?.committed().await?;
        on_commit();
        if story == Story::LearnFromLog {
            return self.follow_up_to(end).await;
        }

        self.leader.loader().wait_for(end).await?;
        self.leader.loader().write_snapshot().await?;
        Ok(())
    }

    async fn follow_up_to(&self, end: Offset) -> Outcome {
        let mut follower = self.learner.follower();
        for _ in 0..5 {
            follower.apply(self.leader.answer_fetch(follower.request()?, async {}).await?).await?;
        }
        if self.learner.ends().high_watermark < end {
            return Err(format!("the follower does not reach offset {end}").into());
        }

        self.learner.loader().wait_for(end).await?;
        Ok(())
    }

    fn is_upgraded(&self) -> Outcome<bool> {
        let image = self.leadership.image()?;
        match (image.metadata_version(), image.cluster_id()) {
            (Some(MetadataVersion::LATEST_PRODUCTION), None) => Ok(false),
            (Some(MetadataVersion::WITH_CLUSTER_ID), Some(CLUSTER_ID)) => Ok(true),
            (version, id) => Err(format!("the log has the level {version:?} and the id {id:?}").into()),
        }
    }

    fn has_learned(&self) -> Outcome<bool> {
        match self.learner.cluster_id().get().as_deref() {
            None => Ok(false),
            Some(CLUSTER_ID) => Ok(true),
            Some(other) => Err(format!("the node has the cluster id {other:?}").into()),
        }
    }

    async fn close(self) -> Outcome {
        self.learner.close().await?;
        Ok(self.leader.close().await?)
    }
}

/// Each node has two directories, and so two files with its identity.
fn config(id: i32) -> Outcome<NodeConfig> {
    let (data_dir, metadata_dir) = (format!("/node-{id}/data"), format!("/node-{id}/metadata"));
    let properties = [
        ("process.roles", "broker,controller"),
        ("node.id", &id.to_string()),
        ("listeners", "PLAINTEXT://h:9092,CONTROLLER://h:9093"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "h:9093"),
        ("log.dirs", &data_dir),
        ("metadata.log.dir", &metadata_dir),
    ];
    Ok(NodeConfig::from_properties(&properties.into_iter().collect())?)
}

fn on<T>(machine: &Machine, work: impl Future<Output = Outcome<T>>) -> Result<T, String> {
    guarded(|| machine.block_on(work))?.map_err(|error| chain(&*error))
}
