//! A static quorum of kraftlog nodes in this process, on which a test can follow advice. The messages are calls, so there is no network.

use super::repair::printed_command;
use super::support::{ID, Place};
use futures_util::FutureExt;
use kraftlog_codecs::metadata::TopicRecord;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::EngineError;
use kraftlog_core::node::NodeConfig;
use kraftlog_core::quorum::{Leadership, Member};
use kraftlog_core::settings::Settings;
use kraftlog_io::rt::block_on;
use std::pin::pin;
use std::time::{Duration, Instant};

const TOPIC: &str = "orders";
const WAIT_MAX: Duration = Duration::from_secs(60);

/// Node N has the configuration `cN` and the directory `dN`.
pub(crate) struct Quorum {
    pub(crate) place: Place,
}

impl Quorum {
    /// Writes the configurations of the voters, whose directories may be in `place` already.
    pub(crate) fn configure(place: Place, voters: i32) -> Quorum {
        let addresses = Vec::from_iter((1..=voters).map(|id| format!("{id}@ctrl-{id}.example:9093")));
        for id in 1..=voters {
            let config = format!(
                "process.roles=controller\nnode.id={id}\nlisteners=CONTROLLER://ctrl-{id}.example:9093\n\
                 controller.listener.names=CONTROLLER\ncontroller.quorum.voters={}\nlog.dirs={}\n",
                addresses.join(","),
                place.path(&format!("d{id}")).display()
            );
            place.write(&format!("c{id}"), config);
        }
        Quorum { place }
    }

    /// All voters have one committed topic, and are stopped. The directory `copy` is that of node 1 from before the topic.
    pub(crate) fn with_a_topic(voters: i32) -> Quorum {
        let quorum = Quorum::configure(Place::empty(), voters);
        for id in 1..=voters {
            quorum.place.run(&["format", "-c", &format!("c{id}"), "-t", ID]).expect(0, "");
        }

        let members = Vec::from_iter((1..=voters).map(|id| quorum.start(id)));
        let (leader, others) = (&members[0], Vec::from_iter(&members[1..]));
        let leadership = lead(leader, &others);

        quorum.copy_running_node(1, "copy");

        let topic = TopicRecord { name: TOPIC, topic_id: Uuid::from_halves(1, 2), ..TopicRecord::default() };
        let commit = leadership.append([topic]).unwrap();
        while_fetching(leader, &others, commit.committed()).unwrap();
        fetch_until(leader, &others, || others.iter().all(|other| other.ends().end == leader.ends().end));

        drop(leadership);
        members.into_iter().for_each(stop);
        quorum
    }

    pub(crate) fn try_start(&self, id: i32) -> Result<Member, EngineError> {
        let settings = Settings::read(self.place.path(&format!("c{id}"))).unwrap();
        block_on(Member::start(NodeConfig::from_settings(&settings).unwrap()))
    }

    pub(crate) fn start(&self, id: i32) -> Member {
        self.try_start(id).unwrap()
    }

    /// Copies the directory of a node that has no append in progress.
    pub(crate) fn copy_running_node(&self, id: i32, copy: &str) {
        let start = Instant::now();

        // The node replaces its small files after an append, and `cp` fails if a temporary file vanishes.
        while self.place.shell(&format!("rm -rf {copy} && cp -r d{id} {copy}")).code != 0 {
            assert!(start.elapsed() < WAIT_MAX, "the directory of node {id} cannot be copied");
        }
    }

    /// Runs two steps of a plan that makes the quorum dynamic: the restore, and the change of the node's configuration.
    pub(crate) fn follow_restore(&self, plan: &str) {
        for step in [" --plan ", "sed -i"] {
            self.place.shell(&printed_command(plan, step)).expect(0, "");
        }
    }
}

pub(crate) fn stop(member: Member) {
    block_on(member.close()).unwrap();
}

/// A campaign in which only these voters answer.
pub(crate) fn campaign(candidate: &Member, reached: &[&Member]) -> Result<Option<Leadership>, EngineError> {
    block_on(candidate.campaign(|request| async move {
        let voter = reached.iter().find(|voter| voter.id() == request.voter.id).ok_or(())?;
        Ok::<_, ()>(voter.answer_vote(request).await.unwrap())
    }))
}

/// Wins an election, and commits the first record of its epoch.
pub(crate) fn lead(leader: &Member, others: &[&Member]) -> Leadership {
    let leadership = campaign(leader, others).unwrap().expect("the election is won");
    while_fetching(leader, others, leadership.activate()).unwrap();
    leadership
}

pub(crate) fn assert_has_the_topic(leadership: &Leadership) {
    let image = leadership.image().unwrap();
    assert!(image.topics().iter_by_name().any(|topic| topic.name() == TOPIC));
}

/// The other nodes fetch in turn.
pub(crate) fn fetch_until(leader: &Member, others: &[&Member], mut is_done: impl FnMut() -> bool) {
    let start = Instant::now();

    while !is_done() {
        assert!(start.elapsed() < WAIT_MAX, "the fetches have not led to the result");
        for other in others {
            let mut follower = other.follower();
            let answer = block_on(leader.answer_fetch(follower.request().unwrap(), async {})).unwrap();
            block_on(follower.apply(answer)).unwrap();
        }
        std::thread::sleep(Duration::from_millis(1));
    }
}

pub(crate) fn while_fetching<T>(leader: &Member, others: &[&Member], work: impl Future<Output = T>) -> T {
    let (mut work, mut result) = (pin!(work), None);

    fetch_until(leader, others, || {
        result = work.as_mut().now_or_never();
        result.is_some()
    });
    result.unwrap()
}
