//! A plan warns if a log goes on after the last state that it has read. Without that, a topic got 1 day in the place of 30.

use super::cluster::*;
use kraftlog_codecs::metadata::NoOpRecord;

const SEGMENT: &str = "__cluster_metadata-0/00000000000000000000.log";

/// `older` ends with the returned offset. `backup` goes on, and raises a retention.
pub(super) fn history() -> (Cluster, i64) {
    let mut cluster = Cluster::new();
    cluster.topic("audit", 1, &[&[11]]);
    cluster.config("audit", "retention.ms", "86400000");
    let last = cluster.record(0, NoOpRecord::default());
    succeeded(cluster.place.shell("cp -r backup older"));

    cluster.record(0, NoOpRecord::default());
    cluster.config("audit", "retention.ms", "2592000000");
    cluster.replica("11a/audit-0", 1, &[run(0, 10)]);
    cluster.survey_all();
    (cluster, last)
}

fn damage(cluster: &Cluster, dir: &str, batch_position: usize) {
    let mut bytes = cluster.place.read(&format!("{dir}/{SEGMENT}"));
    bytes[batch_position + 62] ^= 1;
    cluster.place.write(&format!("{dir}/{SEGMENT}"), bytes);
}

#[track_caller]
fn assert_warns(cluster: &Cluster, options: &str, last: i64, name: &str) {
    let plan = flat(&succeeded(cluster.run(options)));
    let warning = format!("From offset {} on, the log may go on in {name}, and", last + 1);
    assert!(plan.contains(&warning) && plan.contains("is short again"), "{plan}");
}

#[track_caller]
fn assert_knows_all(cluster: &Cluster, options: &str) {
    let plan = flat(&succeeded(cluster.run(options)));
    assert!(!plan.contains("is short again"), "{plan}");
}

#[test]
fn a_damaged_newer_copy_gives_a_warning_and_a_sound_one_none() {
    let (cluster, last) = history();
    let both_ways = [
        "--older-copy older --from backup".to_owned(),
        format!("--older-copy older --from backup --at {}", last - 1),
    ];
    both_ways.iter().for_each(|options| assert_knows_all(&cluster, options));

    damage(&cluster, "backup", cluster.place.read(&format!("older/{SEGMENT}")).len());
    both_ways.iter().for_each(|options| assert_warns(&cluster, options, last, "backup"));
}

#[test]
fn a_damaged_newer_copy_gives_the_warning_also_if_a_repeated_restore_adds_it() {
    let (cluster, last) = history();
    damage(&cluster, "backup", cluster.place.read(&format!("older/{SEGMENT}")).len());
    succeeded(cluster.run("--older-copy older --yes"));

    assert_warns(&cluster, "--older-copy older --from backup --yes", last, "backup");
    cluster.run("--older-copy older --from backup --yes").expect(0, "Nothing to restore");
}

#[test]
fn a_repeated_restore_warns_if_a_newer_damaged_copy_takes_the_name_of_an_older_one() {
    let (cluster, last) = history();
    succeeded(cluster.place.shell("cp -r older damaged"));
    damage(&cluster, "damaged", 0);
    let options = "--older-copy older --from damaged --yes";
    assert_knows_all(&cluster, options);
    cluster.run(options).expect(0, "Nothing to restore");

    succeeded(cluster.place.shell("rm -r damaged && cp -r backup damaged"));
    damage(&cluster, "damaged", 0);
    assert_warns(&cluster, options, last, "damaged");
}

#[test]
fn a_damaged_older_copy_gives_no_warning() {
    let (cluster, last) = history();
    damage(&cluster, "older", 0);
    assert_knows_all(&cluster, &format!("--older-copy backup --from older --at {last}"));
}

#[test]
fn a_damaged_log_of_the_node_that_is_restored_up_to_its_damage_gives_a_warning() {
    let (cluster, last) = history();
    succeeded(
        cluster.place.shell("cp -r backup d1 && sed -i.old s/node.id=99/node.id=1/ d1/meta.properties"),
    );
    damage(&cluster, "d1", cluster.place.read(&format!("older/{SEGMENT}")).len());
    assert_warns(&cluster, "--older-copy d1", last, "d1");
}

#[test]
fn a_newer_log_in_a_survey_gives_a_warning_also_for_a_point_and_after_an_unused_restore() {
    let (cluster, last) = history();
    cluster.place.write(&format!("12a/{SEGMENT}"), cluster.place.read(&format!("backup/{SEGMENT}")));
    cluster.survey_all();
    assert_knows_all(&cluster, &format!("--from backup --at {last}"));

    assert_warns(&cluster, &format!("--from older --at {}", last - 1), last, "12.json");
    assert_warns(&cluster, "--older-copy older", last, "12.json");

    succeeded(cluster.run("--older-copy older --yes"));
    assert_warns(&cluster, "--older-copy older --drop-expired", last, "12.json");
}
