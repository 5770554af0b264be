//! Several restores with other copies and options, before any controller starts. None may shorten a retention without a warning.

use super::cluster::*;
use super::deleted_topic::topic;
use super::repetition::{ONE_DAY, SCRIPT, THIRTY_DAYS, assert_script_sets, restore};
use kraftlog_codecs::metadata::{NoOpRecord, RemoveTopicRecord};
use kraftlog_tests::seeds::each_seed;

/// What has happened in `backup` after its retention of 30 days.
#[derive(Debug, Clone, Copy)]
enum Afterwards {
    Nothing,
    Deletion,
    /// A snapshot has replaced its log.
    Cleaning,
    /// It has a snapshot, and its whole log.
    Snapshot,
}

/// `older` and `mid` have the retention of one day at offset 6. `report.json` describes `backup`.
fn three_copies(afterwards: Afterwards) -> Cluster {
    let mut cluster = Cluster::new();
    cluster.topic("audit", 1, &[&[11]]);
    cluster.config("audit", "retention.ms", ONE_DAY);
    for copy in ["older", "mid"] {
        cluster.record(0, NoOpRecord::default());
        succeeded(cluster.place.shell(&format!("cp -r backup {copy}")));
    }
    cluster.config("audit", "retention.ms", THIRTY_DAYS);

    let mut replica = "11a/audit-0".to_owned();
    match afterwards {
        Afterwards::Nothing => {}
        Afterwards::Deletion => {
            cluster.record(0, RemoveTopicRecord { topic_id: topic_id(1), ..Default::default() });
            replica += &format!(".{:032}-delete", 1);
        }
        Afterwards::Snapshot => cluster.snapshot(),
        Afterwards::Cleaning => replace_log_by_snapshot(&mut cluster),
    }

    cluster.replica(&replica, 1, &[run(0, 10)]);
    cluster.survey_all();
    cluster.place.write("report.json", succeeded(cluster.place.run(&["info", "backup", "--output", "json"])));
    cluster
}

fn replace_log_by_snapshot(cluster: &mut Cluster) {
    let end = cluster.record(0, NoOpRecord::default()) + 1;
    cluster.snapshot();
    succeeded(
        cluster.place.shell(&format!("cd backup/__cluster_metadata-0 && rm *.log && touch {end:020}.log")),
    );
}

/// Once a restore has had `backup`, a script may set one day only if its command lacks that copy, and its plan has warned.
fn assert_keeps_the_longer_retention(afterwards: Afterwards, commands: &[String]) {
    let cluster = three_copies(afterwards);
    let mut had_backup = false;

    for words in commands {
        let ran = cluster.run(&format!("{words} --yes"));
        let printed = flat(&format!("{} {}", ran.out, ran.err));
        assert!([0, 2, 5].contains(&ran.code), "{afterwards:?} {commands:?}: {printed}");
        if ran.code != 0 {
            continue;
        }

        let has_backup = words.contains("backup");
        had_backup |= has_backup;
        let is_told = printed.contains("is short again") || printed.contains("Nothing to restore");

        let script = String::from_utf8(cluster.place.read(SCRIPT)).unwrap();
        let may_be_short = !had_backup || (!has_backup && is_told);
        assert!(
            may_be_short || !script.contains(ONE_DAY),
            "{afterwards:?} {commands:?}, at {words}: {printed}"
        );
    }
}

#[test]
fn a_second_restore_has_the_retention_of_the_newest_copy_that_one_of_the_two_has_read() {
    const WITH_BACKUP: &str = "--older-copy older --from backup";

    for (afterwards, first, second) in [
        (Afterwards::Deletion, WITH_BACKUP, "--older-copy older --from backup --undelete audit"),
        (Afterwards::Deletion, "--from older", "--older-copy backup --undelete audit"),
        (Afterwards::Nothing, "--older-copy older --from report.json", WITH_BACKUP),
        (Afterwards::Nothing, WITH_BACKUP, "--older-copy mid"),
        (Afterwards::Cleaning, "--older-copy older", WITH_BACKUP),
        (Afterwards::Cleaning, "--from older --at 6", "--older-copy d1 --from backup --at 6"),
        (Afterwards::Snapshot, "--from older --at 6", "--older-copy d1 --from backup --at 6"),
    ] {
        let cluster = three_copies(afterwards);
        restore(&cluster, first);

        let settings = topic(&restore(&cluster, second), "audit")["earlierSettings"].clone();
        assert_eq!(settings["retention.ms"], THIRTY_DAYS, "{afterwards:?}: {first}, then {second}");
    }
}

/// The second restore writes a snapshot in the place of the records with the longer retention and the deletion.
#[test]
fn a_topic_stays_suspended_if_no_copy_has_its_deletion() {
    let cluster = three_copies(Afterwards::Deletion);
    for words in ["--older-copy backup", "--older-copy d1 --from backup", "--older-copy d1 --undelete audit"]
    {
        restore(&cluster, words);
    }

    let settings = topic(&restore(&cluster, "--from older --at 7"), "audit")["earlierSettings"].clone();
    assert_eq!(settings, serde_json::json!({ "unclean.leader.election.enable": null }));
}

#[test]
fn a_topic_stays_suspended_if_it_was_deleted_between_two_snapshots() {
    let mut cluster = Cluster::new();
    cluster.topic("audit", 1, &[&[11]]);
    cluster.config("audit", "retention.ms", ONE_DAY);
    cluster.snapshot();
    cluster.config("audit", "retention.ms", THIRTY_DAYS);
    cluster.record(0, RemoveTopicRecord { topic_id: topic_id(1), ..Default::default() });
    replace_log_by_snapshot(&mut cluster);
    cluster.replica(&format!("11a/audit-0.{:032}-delete", 1), 1, &[run(0, 10)]);
    cluster.survey_all();

    let audit = topic(&restore(&cluster, "--from backup --undelete audit"), "audit").clone();
    assert_eq!(audit["hasLastConfigs"], true, "{audit}");
    assert_eq!(audit["earlierSettings"].get("retention.ms"), None, "{audit}");
}

#[test]
fn a_plan_warns_if_it_lacks_the_newest_copy_of_an_earlier_restore() {
    let cluster = three_copies(Afterwards::Nothing);
    restore(&cluster, "--older-copy older --from backup");

    for words in ["--older-copy mid --yes", "--older-copy older --yes"] {
        let plan = flat(&succeeded(cluster.run(words)));
        assert!(plan.contains("may go on in backup (a copy of the earlier restore)"), "{plan}");
    }
}

#[test]
fn the_advice_leads_to_the_old_log_of_the_node_after_a_restore_to_a_point() {
    let cluster = three_copies(Afterwards::Snapshot);
    succeeded(
        cluster.place.shell("cp -r backup d1 && sed -i.old s/node.id=99/node.id=1/ d1/meta.properties"),
    );
    cluster.place.write("own.json", succeeded(cluster.place.run(&["info", "d1", "--output", "json"])));
    restore(&cluster, "--from own.json --at 6");

    let plan = flat(&succeeded(cluster.run("--at 0s")));
    assert!(plan.contains("may go on in d1/__cluster_metadata-0/kraftlog.old-N"), "{plan}");
    cluster
        .run("--from own.json --at 7")
        .expect(5, "__cluster_metadata-0/kraftlog.old-N, so name that folder");

    let refusal = cluster.run("--from own.json d1/__cluster_metadata-0/kraftlog.old-1 --at 7").err;
    let command = refusal.lines().find(|line| line.contains("--older-copy")).unwrap();
    let plan = flat(&succeeded(cluster.place.shell(&format!("{command} --yes"))));
    assert!(plan.contains("kraftlog.old-1, up to offset 7"), "{plan}");
    assert_script_sets(&cluster, THIRTY_DAYS);
}

#[test]
fn the_advice_for_a_newer_copy_that_lacks_the_point_keeps_its_retention() {
    let cluster = three_copies(Afterwards::Cleaning);
    restore(&cluster, "--from older --at 6");

    let refusal = cluster.refusal("--from older --at 6");
    let plan = flat(&succeeded(cluster.place.shell(&format!("{} --yes", refusal.lines().last().unwrap()))));
    assert!(!plan.contains("is short again"), "{plan}");
    assert_script_sets(&cluster, THIRTY_DAYS);
}

#[test]
fn no_random_series_of_restores_shortens_a_retention_without_a_warning() {
    const CHOSEN: [&str; 6] = [
        "--from older",
        "--from mid",
        "--older-copy older",
        "--older-copy mid",
        "--older-copy backup",
        "--older-copy d1",
    ];
    const COMPARED: [&str; 4] = ["", "--from backup", "--from backup", "--from report.json"];
    const OPTIONS: [&str; 6] = ["", "", "--at 6", "--at 7", "--undelete audit", "--drop-expired"];

    for seed in each_seed(0..12) {
        let mut random = fastrand::Rng::with_seed(seed);
        let afterwards = random
            .choice([Afterwards::Nothing, Afterwards::Deletion, Afterwards::Cleaning, Afterwards::Snapshot])
            .unwrap();
        let commands = [(); 4].map(|()| {
            [&CHOSEN[..], &COMPARED, &OPTIONS].map(|words| *random.choice(words).unwrap()).join(" ")
        });

        assert_keeps_the_longer_retention(afterwards, &commands);
    }
}
