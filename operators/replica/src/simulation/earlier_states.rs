//! A copy that cannot be compared with its leader is saved first, in a form that a restore can use.

use super::quorum::Model;
use super::world::{MINUTE, World, honest};
use crate::wire::Request;
use kraftlog_core::io::sim::SimDisk;
use std::path::{Path, PathBuf};
use std::sync::mpsc;

fn state(end: i64) -> PathBuf {
    format!("/copy/kraftlog.earlier/{end:020}-0000000001").into()
}

/// Where the log in this directory ends, if a restore accepts it with its identity.
fn restorable_end(disk: &SimDisk, dir: &Path) -> Option<i64> {
    disk.read(&dir.join("meta.properties"))?;
    let copy = super::world::read_for_restore(disk, dir).unwrap();
    assert!(copy.is_observer && copy.vote.is_some());
    Some(copy.end.0)
}

/// The leader removes the last batch of the copy. Returns the end of the copy.
fn fall_behind(world: &mut World) -> i64 {
    let end = world.quorum.end();
    world.quorum.grow(2);
    world.quorum.clean();
    world.quorum.grow(3);
    end
}

#[test]
fn the_last_three_states_are_kept_and_each_removal_is_reported() {
    let mut world = World::with_copy();
    world.catch_up();
    assert_eq!(world.count("saved"), 0);
    let renamed = state(1).with_extension("keep");
    world.disk.make_dir(&renamed).unwrap();
    world.disk.write(&renamed.join("file"), b"").unwrap();
    let ends = [(); 5].map(|()| {
        let end = fall_behind(&mut world);
        world.catch_up();
        end
    });
    let found = ends.map(|end| restorable_end(&world.disk, &state(end)));
    assert_eq!(found, [None, None, Some(63), Some(73), Some(83)]);
    assert_eq!([world.count("saved"), world.count("removing")], [5, 2]);
    assert!(!world.disk.files().keys().any(|path| path.starts_with(state(43))));
    assert!(world.disk.read(&renamed.join("file")).is_some());
}

#[test]
fn a_copy_without_topics_or_without_batches_is_saved_before_it_follows_another_quorum() {
    for has_topics in [false, true] {
        let (mut world, mut other) = (World::new(1), Model::with_same_voters(2));
        other.grow(10);
        if has_topics {
            world.quorum.grow(5);
            world.quorum.clean();
        } else {
            other.clean();
        }
        world.catch_up();
        let end = std::mem::replace(&mut world.quorum, other).end();
        world.run(MINUTE, honest).unwrap().unwrap();
        assert_eq!(restorable_end(&world.disk, &state(end)), Some(end));
    }
}

#[test]
fn after_a_power_cut_at_any_step_the_state_is_saved() {
    let mut world = World::with_copy();
    for _ in 0..3 {
        fall_behind(&mut world);
        world.catch_up();
    }
    let end = fall_behind(&mut world);
    let (sender, crashes) = mpsc::channel();
    let mut sender = Some(sender);
    world.catch_up_with(|asked| {
        if let Some(sender) = sender.take() {
            asked.disk.on_step(move |disk, step| {
                if step.changes() {
                    sender.send(disk.crash(step.number)).unwrap();
                }
                None
            });
        }
        honest(asked)
    });
    let crashes = Vec::from_iter(crashes.try_iter());
    assert!(crashes.len() > 40, "{}", crashes.len());
    for disk in crashes {
        assert!(matches!(restorable_end(&disk, &state(43)), None | Some(43)));
        world.disk = disk;
        world.catch_up();
        assert_eq!(restorable_end(&world.disk, &state(end)), Some(end));
    }
}

#[test]
fn without_space_for_its_state_the_copy_is_not_replaced() {
    let mut world = World::with_copy();
    let end = fall_behind(&mut world);
    let ended = world.run(MINUTE, |asked| {
        if matches!(asked.request, Request::DescribeQuorum) {
            // This is enough for the snapshot of the leader.
            let used: usize = asked.disk.files().values().map(Vec::len).sum();
            asked.disk.set_capacity(Some(used as u64 + 2800));
        }
        honest(asked)
    });
    assert!(ended.is_none() && world.count("full disk") > 0, "{ended:?}");
    assert_eq!(restorable_end(&world.disk, Path::new("/copy")), Some(end));
    world.catch_up();
    assert_eq!(restorable_end(&world.disk, &state(end)), Some(end));
}
