//! A leader whose disk has damaged an old batch or a snapshot, and a follower that needs them.

use super::Running;
use crate::member::nodes::*;
use kraftlog::prelude::*;
use kraftlog::quorum::{FetchRequest, QuorumError, Wanted};
use kraftlog::{FetchAnswer, SnapshotId};
use std::future::pending;
use std::path::Path;

/// The last node is cut off, and lacks the topics `topic-0` to `topic-9`.
struct Scene<'a> {
    quorum: &'a Running,
    leader: usize,
    leadership: Leadership,
}

/// The last node is a broker. The voters read each batch from their disks.
fn with_broker(voters: i32) -> Running {
    let mut quorum = Running::new(1, voters).restarted(|place, config| {
        builder(place, config).log_options(|options| options.tail_cache_bytes_max = 0)
    });
    quorum.nodes.push(broker(&quorum.place.another()));
    quorum
}

impl Scene<'_> {
    async fn new(quorum: &Running) -> Scene<'_> {
        let (leader, leadership) = quorum.settled().await;
        quorum.cut_off.set(Some(quorum.nodes.len() - 1));

        let scene = Scene { quorum, leader, leadership };
        scene.commit(0..10).await;
        scene
    }

    fn node(&self) -> &Member {
        &self.quorum.nodes[self.leader]
    }

    async fn commit(&self, numbers: std::ops::Range<u32>) {
        for number in numbers {
            let commit = self.leadership.append([topic(&format!("topic-{number}"))]).unwrap();
            self.node().loader().wait_for(commit.committed().await.unwrap()).await.unwrap();
        }
        self.quorum.sleep(1000).await;
    }

    async fn snapshot(&self) -> SnapshotId {
        self.node().loader().write_snapshot().await.unwrap().id
    }

    fn damage(&self, path: &Path, text: &str) {
        let bytes = self.quorum.place.read(path);
        let at = bytes.windows(text.len()).position(|part| part == text.as_bytes()).unwrap();
        self.quorum.place.patch(path, at, &[bytes[at] ^ 1]);
    }

    fn damage_log(&self, node: &Member, text: &str) {
        self.damage(&part_of(&self.quorum.place, node).join("00000000000000000000.log"), text);
    }

    async fn assert_catches_up_within(&self, seconds: u64) {
        self.quorum.cut_off.set(None);
        let late = self.quorum.nodes.last().unwrap();
        let waited =
            self.quorum.timeout(seconds * 1000, late.loader().wait_for(self.node().ends().end)).await;

        assert!(waited.is_some(), "it is still at {:?}: {:?}", late.ends(), late.obstacle());
        assert_eq!(topics(late).await, topics(self.node()).await);
    }

    fn has_same_leadership(&self) -> bool {
        self.node().leadership().is_some_and(|now| now.epoch() == self.leadership.epoch())
    }
}

// "One bit of an old batch was wrong on the leader. A sound node was still behind after ten minutes."
#[test]
fn a_follower_gets_the_snapshot_that_has_a_damaged_batch() {
    let quorum = with_broker(3);
    quorum.run(async {
        let scene = Scene::new(&quorum).await;
        let id = scene.snapshot().await;
        scene.commit(10..12).await;
        scene.damage_log(scene.node(), "topic-4");

        scene.assert_catches_up_within(10).await;
        assert!(scene.has_same_leadership() && scene.node().unchecked_log().latest_snapshot() == Some(id));
    });
}

#[test]
fn the_leader_writes_a_snapshot_if_none_has_the_damaged_batch_even_if_that_is_the_last_one() {
    for damaged in ["topic-10", "topic-11"] {
        let quorum = with_broker(1);
        quorum.run(async {
            let scene = Scene::new(&quorum).await;
            scene.snapshot().await;
            scene.commit(10..12).await;
            scene.damage_log(scene.node(), damaged);

            scene.assert_catches_up_within(10).await;
            assert!(scene.has_same_leadership());
        });
    }
}

#[test]
fn a_damaged_snapshot_is_replaced_before_a_follower_gets_a_byte_of_it() {
    let quorum = with_broker(1);
    quorum.run(async {
        let scene = Scene::new(&quorum).await;
        let id = scene.snapshot().await;
        scene.damage_log(scene.node(), "topic-4");
        scene.damage(&scene.node().unchecked_log().snapshot_path(id), "topic-7");

        // A follower of Kafka would not check it.
        let mut follower = quorum.nodes[1].follower();
        for is_offer in [false, true] {
            let answer = ask(scene.node(), &follower, 1 << 20).await;
            assert_eq!(answer.result == Ok(FetchReply::Log(FetchAnswer::Snapshot(id))), is_offer);
            follower.apply(answer).await.unwrap();
        }
        let part = scene.node().answer_fetch(follower.request().unwrap(), pending()).await;
        assert_eq!(part.unwrap_err().kind(), ErrorKind::Corrupt);
        drop(follower);

        scene.assert_catches_up_within(10).await;
    });
}

#[test]
fn a_snapshot_that_the_disk_cannot_read_is_written_again() {
    let quorum = with_broker(1);
    quorum.run(async {
        let scene = Scene::new(&quorum).await;
        let id = compact(scene.node()).await;
        quorum.fail_files(0, ".checkpoint");

        let wanted = Wanted::Snapshot { id, position: 0 };
        let request = FetchRequest { wanted, ..quorum.nodes[1].follower().request().unwrap() };
        assert!(scene.node().answer_fetch(request, pending()).await.is_err());
        assert_eq!(scene.node().unchecked_log().latest_snapshot(), None);

        quorum.fail_files(0, "");

        scene.assert_catches_up_within(10).await;
    });
}

#[test]
fn a_follower_gets_a_snapshot_if_the_disk_cannot_read_the_segment() {
    let quorum = with_broker(1);
    quorum.run(async {
        let scene = Scene::new(&quorum).await;
        quorum.fail_files(0, ".log");

        scene.assert_catches_up_within(10).await;
        assert!(scene.has_same_leadership());
    });
}

#[test]
fn a_leader_that_cannot_write_the_snapshot_steps_down_for_a_sound_voter() {
    let quorum = with_broker(3);
    quorum.run(async {
        let scene = Scene::new(&quorum).await;
        scene.damage_log(scene.node(), "topic-4");
        quorum.fail_files(scene.leader, ".part");

        scene.assert_catches_up_within(10).await;
        assert_ne!(quorum.commit_within(1).await, scene.leader);
        let is_told = |obstacle: &QuorumError| matches!(obstacle, QuorumError::LeaderCannotServe { .. });
        assert!(quorum.obstacles.borrow().iter().any(is_told));
    });
}

#[test]
fn voters_that_all_lack_the_batch_keep_committing_and_serve_it_when_they_can_write() {
    for voters in [1, 3] {
        let quorum = with_broker(voters);
        quorum.run(async {
            let scene = Scene::new(&quorum).await;
            for at in 0..voters as usize {
                scene.damage_log(&quorum.nodes[at], "topic-4");
                quorum.fail_files(at, ".part");
            }

            quorum.cut_off.set(None);
            quorum.sleep(50_000).await;
            quorum.commit_within(1).await;
            let elections = scene.node().election().epoch.0 - scene.leadership.epoch().0;
            assert!(elections <= if voters == 1 { 0 } else { voters }, "{elections} elections");

            (0..voters as usize).for_each(|at| quorum.fail_files(at, ""));
            scene.assert_catches_up_within(30).await;
        });
    }
}
