//! A node whose folder `__cluster_metadata-0` is gone, or empty.

use super::nodes::*;
use crate::support::sim_node::in_lane;
use crate::support::{Place, Way};
use futures_util::future::join;
use kraftlog::bare_log::OpenError;
use kraftlog::io::sim::{FileSystem, Latency, Machine, SimDisk};
use kraftlog::prelude::*;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::mpsc;

const MARKER: &str = "kraftlog.has-log";

fn marker_of(member: &Member) -> PathBuf {
    member.config().metadata_dir().join(MARKER)
}

fn names(dir: &Path) -> BTreeSet<PathBuf> {
    fs::read_dir(dir).into_iter().flatten().map(|entry| entry.unwrap().path()).collect()
}

fn stop_and_remove_folder(place: &Place, member: &Member) {
    place.run(member.close()).unwrap();
    fs::remove_dir_all(part_of(place, member)).unwrap();
}

#[track_caller]
fn assert_vanished(started: Result<Member, EngineError>) {
    let error = started.unwrap_err();
    assert!(matches!(error.downcast_ref(), Some(OpenError::LogVanished { .. })), "{error}");
    assert_eq!(error.kind(), ErrorKind::Corrupt);
}

#[track_caller]
fn assert_refused(place: &Place, member: &Member) {
    let listing = || (names(member.config().metadata_dir()), names(&part_of(place, member)));
    let before = listing();

    assert_vanished(place.run(builder(place, member.config().clone()).start()));
    assert_eq!(listing(), before);
}

fn only_voter_with_topic(place: &Place, is_dynamic: bool) -> Member {
    let member = format_voter(place, 1, 1, is_dynamic);
    place.run(async { lead(&member, &[]).await.append([topic("orders")])?.committed().await }).unwrap();
    member
}

/// "I removed the folder after an error. The controller led its old cluster id without a topic."
#[test]
fn an_only_voter_refuses_to_start_until_its_log_is_back() {
    for is_dynamic in [false, true] {
        let place = Place::new(Way::Portable);
        let member = only_voter_with_topic(&place, is_dynamic);
        place.run(member.close()).unwrap();

        let (part, away) = (part_of(&place, &member), place.path().join("away"));
        fs::rename(&part, &away).unwrap();
        assert_refused(&place, &member);

        fs::create_dir(&part).unwrap();
        assert_refused(&place, &member);

        let zero_checkpoint = "00000000000000000000-0000000000.checkpoint";
        fs::copy(away.join(zero_checkpoint), part.join(zero_checkpoint)).unwrap();
        assert_refused(&place, &member);

        fs::remove_dir_all(&part).unwrap();
        fs::rename(&away, &part).unwrap();
        let member = start(&place, member.config().clone());
        let _leadership = place.run(lead(&member, &[]));
        assert_eq!(place.run(topics(&member)), ["orders"]);
    }
}

#[test]
fn a_directory_of_kafka_or_of_an_earlier_release_gets_its_marker_at_the_next_start() {
    let place = Place::new(Way::Portable);
    let member = only_voter_with_topic(&place, false);
    place.run(member.close()).unwrap();
    fs::remove_file(marker_of(&member)).unwrap();

    let member = start(&place, member.config().clone());
    assert!(marker_of(&member).exists());
    stop_and_remove_folder(&place, &member);
    assert_refused(&place, &member);
}

#[test]
fn a_format_begins_again_also_if_it_leaves_the_marker_as_kafka_does() {
    let place = Place::new(Way::Portable);
    let mut member = only_voter_with_topic(&place, false);

    for leaves_marker in [false, true] {
        let (config, marker) = (member.config().clone(), fs::read(marker_of(&member)).unwrap());
        stop_and_remove_folder(&place, &member);
        fs::remove_file(config.metadata_dir().join("meta.properties")).unwrap();

        place.run(format(&FormatRequest::new(config.clone(), CLUSTER))).unwrap();
        assert!(!marker_of(&member).exists());
        if leaves_marker {
            fs::write(marker_of(&member), marker).unwrap();
        }
        member = start(&place, config);
    }

    stop_and_remove_folder(&place, &member);
    assert_refused(&place, &member);
}

#[test]
fn one_of_three_voters_and_a_broker_fetch_their_log_again() {
    for is_dynamic in [false, true] {
        let place = Place::new(Way::Portable);
        let [one, two, three] = [1, 2, 3].map(|id| format_voter(&place, id, 3, is_dynamic));
        let broker = broker(&place.another());
        let leadership = place.run(lead(&one, &[&two, &three, &broker]));
        let _ = leadership.append([topic("orders")]).unwrap();
        place.run(catch_up(&one, &two));

        for (lost, is_voter) in [(three, true), (broker, false)] {
            stop_and_remove_folder(&place, &lost);
            let lost = start(&place, lost.config().clone());
            assert_eq!(lost.is_new_voter(), is_voter);

            place.run(introduce(&lost, &one, &two));
            place.run(catch_up(&one, &lost));
            assert_eq!(place.run(topics(&lost)), ["orders"]);
        }
    }
}

/// No close comes between the change and the loss, as after a kill.
#[test]
fn the_marker_follows_each_change_of_the_voters() {
    let place = Place::new(Way::Portable);
    let (one, two) = (dynamic(&place, 1, 1), dynamic(&place, 2, 0));
    let markers = || [&one, &two].map(|member| marker_of(member).exists());

    place.run(async {
        let leadership = lead(&one, &[]).await;
        catch_up(&one, &two).await;
        assert_eq!(markers(), [true, false]);

        let add = leadership.add_voter(two.key(), two.endpoints());
        let added = join(add, ask(&one, &two.follower(), 1)).await.0.unwrap();
        catch_up(&one, &two).await;
        added.committed().await.unwrap();
        assert_eq!(markers(), [false, false]);

        remove(&leadership, &two, &one, &[&two]).await.committed().await.unwrap();
        one.unchecked_log().flush().await.unwrap();
        assert_eq!(markers(), [true, false]);
    });
}

#[test]
fn after_a_power_cut_at_any_step_of_the_first_start_the_node_leads_and_has_its_marker() {
    let dir = Path::new("/node");
    let config = NodeConfig::builder(NodeId(1), dir).voter(NodeId(1), "host", 9093).build().unwrap();
    let start = |machine: &Machine| {
        machine.block_on(async {
            let member =
                Member::builder(config.clone()).runtime(machine.rt(), machine.backend()).start().await?;
            member.lead_alone().await?.activate().await?;
            member.close().await.map(|_| member)
        })
    };

    let machine = Machine::with_disk(SimDisk::new(FileSystem::Weak, 1), Latency::None, 1);
    let (request, rt) = (FormatRequest::new(config.clone(), CLUSTER), machine.rt());
    machine.block_on(in_lane(&machine, async move |disk| {
        let plan = kraftlog::format::FormatPlan::make(&*disk, &request, &mut || rt.random()).await.unwrap();
        plan.execute(&*disk, &*rt, |_| {}).await.unwrap();
    }));

    let (keep, crashes) = mpsc::channel();
    machine.disk().on_step(move |disk, step| {
        (0..2).filter(|_| step.changes()).for_each(|seed| keep.send(disk.crash(seed)).unwrap());
        None
    });
    start(&machine).unwrap();
    machine.disk().clear_hook();

    let disks = Vec::from_iter(crashes.try_iter());
    assert!(disks.len() > 40, "{} power cuts", disks.len());
    for disk in disks {
        let restarted = Machine::with_disk(disk, Latency::None, 1);
        start(&restarted).unwrap();

        let part = dir.join("__cluster_metadata-0");
        for file in restarted.disk().files().into_keys().filter(|file| file.starts_with(&part)) {
            restarted.disk().remove_file(&file).unwrap();
        }
        assert_vanished(start(&restarted));
    }
}
