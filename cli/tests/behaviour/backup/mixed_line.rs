//! A backup of another cluster that somebody has copied into a line. The printed advice is followed.

use super::{back_up, place, run};
use crate::observe::quorum::{once, quorum};
use crate::support::{DYNAMIC, Place};
use kraftlog_tests::leader::OnlyVoter;
use std::path::Path;

const MIXED: &str = "has backups of 2 clusters";
const KEEP_ONE: &str = "--keep 1ms --keep-at-least 1";

struct Scene {
    place: Place,
    leader: OnlyVoter,
    /// The newest backup of the leader's cluster.
    own: String,
    /// A backup of another cluster in the same line. It is older, but has a higher offset.
    foreign: String,
}

impl Scene {
    fn new() -> Scene {
        let place = place();
        let leader = quorum(&place, "leader");
        let mut own = String::new();
        for topic in ["orders", "audit"] {
            leader.create_topic(topic).unwrap();
            once(&place, &[]).expect(0, "");
            own = back_up(&place, "copy --to store");
        }

        let original = back_up(&place, "late --to other-store");
        place.shell("cp other-store/line-*/* store/line-*/").expect(0, "");
        let foreign = Path::new(&own).with_file_name(Path::new(&original).file_name().unwrap());
        Scene { place, leader, own, foreign: foreign.to_str().unwrap().to_owned() }
    }

    /// A backup with a new topic, in a later second than all before it.
    fn add_backup(&self, topic: &str, prints: &str) -> String {
        std::thread::sleep(std::time::Duration::from_millis(1100));
        self.leader.create_topic(topic).unwrap();
        once(&self.place, &[]).expect(0, "");
        run(&self.place, &format!("backup copy --to store {KEEP_ONE}"), 0, prints).err
    }

    fn count(&self, pattern: &str) -> usize {
        self.place.shell(&format!("ls -d store/{pattern}")).out.lines().count()
    }
}

/// An operator saw: "`restore` took the backup of our test cluster as the newest one, and `verify` said `sound`."
#[test]
fn no_reader_chooses_between_two_clusters_in_a_line() {
    let Scene { place, own, foreign, leader: _leader } = Scene::new();

    place.write("lost", DYNAMIC);
    for command in [
        "restore -c lost --from store",
        "restore -c lost --from store --at 5",
        "restore -c lost --older-copy store",
        "revert store --at 5 --topic orders -c F",
        "backup store --to third-store",
        "history store",
        "shell store ls",
        "shell store --at 1ms ls",
        "dump store",
        "diff store copy",
    ] {
        run(&place, command, 5, MIXED).expect(5, &file_name(&own)).expect(5, &file_name(&foreign));
    }
    for command in
        ["info store", "verify store", "verify store --deep", "verify store --at 5", "verify store late"]
    {
        run(&place, command, 1, MIXED).expect(1, &file_name(&foreign));
    }
    run(&place, "verify store --max-age 2h", 1, "Verdict: not sound");

    run(&place, &format!("shell {own} ls /image/topics/byName"), 0, "audit");
}

/// A stray backup with a low offset changed no result, but each command refused the store.
#[test]
fn a_stray_backup_before_the_own_ones_is_left_out_with_a_warning() {
    let place = place();
    back_up(&place, "early --to store");
    let own = back_up(&place, "late --to store");
    let history = run(&place, "history store", 0, "").out;

    let _leader = quorum(&place, "leader");
    back_up(&place, "leader --to other-store");
    place.shell("cp other-store/line-*/* store/line-*/").expect(0, "");

    place.write("lost", DYNAMIC);
    for command in ["restore -c lost --from store", "diff store late", "backup store --to third-store"] {
        run(&place, command, 0, MIXED).expect(0, &own).expect(0, "check that this is yours");
    }
    assert_eq!(run(&place, "history store", 0, MIXED).out, history);
    run(&place, "verify store", 1, MIXED);
}

#[test]
fn a_mixed_line_that_has_ended_is_refused_only_if_it_is_needed() {
    let scene = Scene::new();
    std::thread::sleep(std::time::Duration::from_millis(1100));
    let leader = quorum(&scene.place, "formatted-again");
    leader.create_topic("new").unwrap();
    let newest = back_up(&scene.place, "formatted-again --to store");

    run(&scene.place, "shell store ls", 0, MIXED).expect(0, &newest);
    run(&scene.place, "shell store --at 1000 ls", 5, MIXED);
}

#[test]
fn a_writer_continues_its_own_backups_and_removes_none_until_the_advice_is_followed() {
    let scene = Scene::new();

    scene.add_backup("third", MIXED);
    let warnings = scene.add_backup("fourth", "old backups stay in");
    assert!(
        !warnings.contains("a new line begins") && !warnings.contains("no backup has offsets"),
        "{warnings}"
    );
    assert_eq!((scene.count("line-*"), scene.count("*/*.tar.gz")), (1, 5));

    let advice = warnings.lines().find_map(|line| line.split_once("out of the store: ")).unwrap().1;
    let is_foreign = |pattern: &&str| scene.foreign.starts_with(pattern.trim_end_matches('*'));
    let pattern = advice.split(" or ").find(is_foreign).unwrap();
    scene.place.shell(&format!("mkdir moved && mv {pattern} moved")).expect(0, "");

    run(&scene.place, "verify store --deep", 0, "Verdict: sound").expect(0, "4 replayed");
    run(&scene.place, "shell store ls /image/topics/byName", 0, "fourth");
    scene.add_backup("fifth", "removed 4 old backup(s)");
}

#[test]
fn the_writer_of_the_foreign_cluster_removes_nothing_from_the_line_either() {
    let scene = Scene::new();
    scene.place.shell("cp -r other-store/line-* store/").expect(0, "");

    run(&scene.place, &format!("backup late --to store {KEEP_ONE}"), 0, "backups of several clusters");
    assert_eq!(scene.count("*/*.tar.gz"), 4);
}

#[test]
fn a_foreign_archive_without_its_manifest_is_neither_offered_nor_removed() {
    let scene = Scene::new();
    std::fs::remove_file(format!("{}.json", scene.foreign)).unwrap();

    let read = run(&scene.place, "shell store ls /image/topics/byName", 0, "audit");
    assert!(!read.err.contains("has no manifest"), "{}", read.err);

    // With these offsets, it looks like the rest of an interrupted upload before the first backup.
    let early = Path::new(&scene.own).with_file_name(
        "other_0000000000_000000000000-000000000001_20200101T000000Z_0123456789abcdef.tar.gz",
    );
    std::fs::rename(&scene.foreign, &early).unwrap();
    scene.add_backup("third", "removed 2 old backup(s)");
    assert!(early.exists());
}

fn file_name(path: &str) -> String {
    Path::new(path).file_name().unwrap().to_str().unwrap().to_owned()
}
