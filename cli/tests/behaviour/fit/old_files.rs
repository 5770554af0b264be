//! `--discard-old` and `--compare-ends` after a restore that may be abandoned.

use super::cluster::*;
use crate::support::Ran;

const OLD: &str = "d1/__cluster_metadata-0/kraftlog.old-1";
const SEGMENT: &str = "00000000000000000000.log";

/// The controller has the log of `backup`, which has one record more than `older`.
fn survivor() -> Cluster {
    let mut cluster = Cluster::new();
    cluster.topic("audit", 1, &[&[11]]);
    succeeded(cluster.place.shell("cp -r backup older"));
    cluster.config("audit", "retention.ms", "2592000000");

    succeeded(
        cluster.place.shell("cp -r backup d1 && sed -i.old s/node.id=99/node.id=1/ d1/meta.properties"),
    );
    cluster.replica("11a/audit-0", 1, &[run(0, 10)]);
    cluster.survey_all();
    cluster
}

fn discard(cluster: &Cluster, more: &[&str]) -> Ran {
    cluster.place.run(&[&["restore", "-c", "F", "--discard-old"], more].concat())
}

#[track_caller]
fn refusal(cluster: &Cluster, more: &[&str], text: &str) -> Ran {
    let before = cluster.place.tree();
    let ran = discard(cluster, more).expect(5, text);
    assert!(cluster.place.tree() == before, "the refusal has changed something");
    ran
}

/// A script that ran it directly after the restore was refused.
#[test]
fn old_files_go_without_yes_if_the_restored_log_has_all_their_records() {
    for surveys in [&[][..], &["--from", "11.json", "12.json", "13.json"]] {
        let cluster = survivor();
        succeeded(cluster.place.run(&[&["restore", "-c", "F", "--yes"], surveys].concat()));

        discard(&cluster, &[]).expect(0, "Deleted");
        assert!(!cluster.place.path(OLD).exists());
    }
}

#[test]
fn an_old_log_with_records_of_its_own_goes_only_with_the_printed_command() {
    for options in ["--older-copy older", "--at 5", "--rebuild --release-version 4.1"] {
        let cluster = survivor();
        succeeded(cluster.run(&format!("{options} --yes")));
        refusal(&cluster, &[], "may have records");

        cluster.elect();
        let refused = refusal(&cluster, &[], "may have records that the restored log lacks");
        cluster.place.shell(refused.err.lines().last().unwrap()).expect(0, "Deleted");
    }
}

#[test]
fn old_files_stay_while_the_restored_log_is_damaged() {
    let cluster = survivor();
    succeeded(cluster.place.run(&["restore", "-c", "F", "--yes"]));
    cluster.elect();

    let path = format!("d1/__cluster_metadata-0/{SEGMENT}");
    let mut bytes = cluster.place.read(&path);
    bytes[62] ^= 1;
    cluster.place.write(&path, bytes);
    refusal(&cluster, &[], "is damaged or missing");
}

#[test]
fn a_damaged_old_log_goes_if_the_restored_copy_was_as_new() {
    let cluster = survivor();
    succeeded(cluster.run("--yes"));
    cluster.elect();

    let mut bytes = cluster.place.read(&format!("{OLD}/{SEGMENT}"));
    bytes[62] ^= 1;
    cluster.place.write(&format!("{OLD}/{SEGMENT}"), bytes);
    discard(&cluster, &[]).expect(0, "Deleted");
}

#[test]
fn the_command_for_the_old_files_of_one_restore_does_not_delete_those_of_the_next() {
    let cluster = survivor();
    succeeded(cluster.run("--older-copy older --yes"));
    refusal(&cluster, &["--plan", "0123456789ab", "--yes"], "would no longer do");
    let refused = refusal(&cluster, &[], "may have records");

    succeeded(cluster.run("--older-copy older --drop-expired --yes"));
    cluster.place.shell(refused.err.lines().last().unwrap()).expect(5, "would no longer do");
    assert!(cluster.place.path(OLD).exists());
}

#[test]
fn the_printed_step_copies_the_old_files_and_then_deletes_them() {
    let cluster = survivor();
    let commands = commands(&cluster.restore("--older-copy older"), "When everything works");
    cluster.elect();

    cluster.place.shell(&format!("mkdir saved; SAVE_IN=saved; {}", commands[1])).expect(0, "Deleted");
    succeeded(cluster.place.shell(&format!("cmp saved/*/*/{SEGMENT} backup/*/{SEGMENT}")));
}

/// The surveys of an abandoned restore may be older than those of the last one, and then hide a loss.
#[test]
fn a_comparison_of_the_ends_warns_if_no_controller_has_led_this_restore() {
    let cluster = survivor();
    succeeded(cluster.run("--yes"));
    cluster.place.write("ends", "audit:0:10\n");
    let compare = || cluster.place.run(&["restore", "-c", "F", "--compare-ends", "ends"]);

    compare().expect(0, "the surveys of an abandoned restore");
    cluster.elect();
    assert_eq!(compare().expect(0, "No partition is shorter").err, "");
}

#[test]
fn an_old_log_of_another_history_stays_although_it_is_not_longer() {
    let cluster = survivor();
    succeeded(cluster.run("--yes"));
    cluster.elect();

    let other = Vec::from_iter((0..3).flat_map(|offset| batch(offset, 1, b"other records")));
    cluster.place.write(&format!("{OLD}/{SEGMENT}"), other);
    refusal(&cluster, &[], "may have records that the restored log lacks");
}
