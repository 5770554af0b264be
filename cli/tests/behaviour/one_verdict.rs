//! Directories about which the commands once contradicted each other. `agreement` generates more of them.

use super::check_start_table::prepared;
use super::members::stop;
use super::restore::{BROKER, OLD_CONTROLLER, json, log_of, lost_controller, restore, topics};
use super::support::{DYNAMIC, Place, Ran, STATIC, control_batch, election_batch};
use super::verify::{names, unchanged_json};
use kraftlog_codecs::batch::{BatchHeader, CRC_FROM};
use kraftlog_codecs::control::{ControlRecord, KRaftVersion};
use kraftlog_codecs::crc::crc32c;
use kraftlog_core::node::NodeConfig;
use kraftlog_core::quorum::Member;
use kraftlog_core::settings::Settings;
use kraftlog_io::DirLock;
use kraftlog_io::rt::block_on;

const M: &str = "d1/__cluster_metadata-0";

/// Node 1 has the files of a real Kafka in `d1` and in `backup`; then the commands change `d1`, whose partition is `$M`.
fn node(config: &str, capture: &str, commands: &str) -> Place {
    let place = Place::new(config);
    place.unpack(capture, "d1");
    place.unpack(capture, "backup");
    does(&place, &format!("M={M}; chmod -R u+w d1; {commands}"));
    place
}

fn does(place: &Place, commands: &str) {
    let ran = place.shell(commands);
    assert_eq!(ran.code, 0, "{commands}: {}{}", ran.out, ran.err);
}

#[track_caller]
fn refused(place: &Place, args: &[&str], parts: &[&str]) -> Ran {
    let before = place.tree();
    let ran = place.run(&[args, &["-c", "F", "--yes"]].concat());
    assert!(ran.code == 5 && place.tree() == before, "{args:?}: {} {}{}", ran.code, ran.out, ran.err);
    let all = format!("{}{}", ran.out, ran.err);
    assert!(parts.iter().all(|part| all.contains(part)), "{parts:?} in {all}");
    ran
}

/// Runs the first printed command that has `option`, with `--yes`.
fn follow(place: &Place, ran: &Ran, option: &str) -> Ran {
    let is_command = |line: &&str| line.contains(option) && line.contains(" -c /");
    let command = ran
        .out
        .lines()
        .chain(ran.err.lines())
        .find(is_command)
        .unwrap_or_else(|| panic!("{}{}", ran.out, ran.err));
    let done = place.shell(&format!("{command} --yes"));
    assert_eq!(done.code, 0, "{command}: {}{}", done.out, done.err);
    assert_eq!(place.run(&["verify", "-c", "F", "--deep"]).code, 0, "{command}");
    done
}

/// No command calls the directory good, and none changes it.
#[track_caller]
fn all_say(place: &Place, finding: &str) {
    let (code, report) = unchanged_json(place, &["verify", "-c", "F"]);
    assert!(code == 1 && names(&report, "findings").contains(&finding), "{report:#}");
    assert!(!report.to_string().contains("loses nothing"), "{report:#}");
    for command in ["check-start", "info"] {
        let ran = place.run(&[command, "-c", "F"]);
        assert_eq!(ran.code, 1, "{command}: {}{}", ran.out, ran.err);
    }
    let ran = place.run(&["shell", "d1", "ls"]);
    assert!(ran.err.contains(finding), "shell: {}", ran.err);
    refused(place, &["repair"], &[finding]);
    assert_ne!(unchanged_json(place, &["restore", "-c", "F", "--yes"]).0, 0);
}

/// As if `d1` had been formatted again with the cluster id of `old`.
fn take_old_cluster_id(place: &Place) {
    does(
        place,
        "sed -i /^cluster.id/d d1/meta.properties; grep ^cluster.id old/meta.properties >>d1/meta.properties",
    );
}

/// `old` has the topic `orders` in epoch 1. `d1` was formatted again with its cluster id, and has three epochs without a topic.
fn began_again() -> Place {
    let place = Place::new(STATIC);
    place.unpack("lived-3.9.1/n1-stopped", "old");
    place.unpack("began-again-4.4.0/static", "d1");
    take_old_cluster_id(&place);
    place
}

#[test]
fn a_log_that_began_again_is_not_the_newest_one() {
    let place = began_again();
    let (code, report) = unchanged_json(&place, &["verify", "d1", "old"]);
    assert_eq!((code, names(&report, "findings")), (1, vec!["LogsDiffer"; 2]));
    assert!(
        report["newest"].is_null() && report["comparisons"][0]["onlyInSecond"][0] == "orders",
        "{report:#}"
    );
    assert!(report.to_string().contains("formatted again"));

    let ran = refused(
        &place,
        &["restore", "--from", "old"],
        &["do not come from one quorum", "only old has: orders", "only d1 has: none"],
    );
    let done = follow(&place, &ran, "--older-copy");
    assert!(done.out.contains("d1 has another history"), "{}", done.out);
    assert!(!done.out.contains("which come back") && !done.out.contains(": removed"), "{}", done.out);
    assert_eq!(topics(&place, "d1"), ["orders"]);
}

#[test]
fn the_report_of_another_machine_shows_a_log_that_began_again() {
    let place = began_again();
    place.write("old.json", place.run(&["info", "old", "--output", "json"]).out);
    refused(
        &place,
        &["restore", "--from", "old.json"],
        &["old.json differ from offset 0", "copy the log directory"],
    );
}

#[test]
fn a_log_that_began_again_is_found_without_a_common_offset() {
    let place = node(DYNAMIC, "began-again-4.4.0/standalone", "true");
    place.unpack("lived-4.4.0/n1-killed", "old");
    does(
        &place,
        "cp d1/meta.properties old/; cd old/__cluster_metadata-0; rm *000.* *364.* *[345]??-*.checkpoint",
    );
    refused(&place, &["restore", "--from", "old"], &["do not come from one quorum"]);
}

/// Node 1 has led, and Kafka has truncated the log in `d1` at offset 181, where `backup` creates the topic `last`. Then these voters have
/// elected the first of them.
/// Neither directory has the partition of that topic, which is in `last-0`.
fn truncated_at_damage(voters: &[i32]) -> Place {
    let commands = r#"chmod -R u+w backup; mv backup/last-0 .; rm -r d1/last-0 $M/*195.snapshot $M/*142.*index
        sed -i 2s/3/4/ $M/leader-epoch-checkpoint; echo 4 181 >>$M/leader-epoch-checkpoint
        sed -i 's/"leaderEpoch":3/"leaderEpoch":4/' $M/quorum-state"#;
    let place = node(STATIC, "single-node-4.4.0/three-runs", commands);

    let segment = format!("{M}/00000000000000000142.log");
    let mut bytes = place.read(&segment);
    bytes.truncate(3267);
    bytes.extend(election_batch(181, 4, 0, voters));
    place.write(&segment, bytes);
    place
}

/// `verify` named the truncated log as the newest one, and `restore` took it without a word about the topic `last`.
#[test]
fn an_only_voter_or_a_partition_shows_that_no_election_has_truncated_a_log() {
    for (voters, commands) in [(&[1][..], "true"), (&[1, 2, 3][..], "mv last-0 backup/")] {
        let place = truncated_at_damage(voters);
        does(&place, commands);

        let (code, report) = unchanged_json(&place, &["verify", "d1", "backup"]);
        assert_eq!((code, names(&report, "findings")), (1, vec!["LogsDiffer"; 2]), "{voters:?}");
        assert!(report["newest"].is_null(), "{report:#}");

        let ran = refused(&place, &["restore", "--from", "backup"], &["only backup has: last"]);
        follow(&place, &ran, "--older-copy");
        assert!(topics(&place, "d1").contains(&"last".to_owned()), "{voters:?}");
    }
}

#[test]
fn a_partition_in_another_log_directory_shows_the_truncation_too() {
    let place = truncated_at_damage(&[1, 2, 3]);
    does(&place, r#"mkdir d2; mv last-0 d2; echo "log.dirs=$PWD/d1,$PWD/d2" >>F"#);
    does(&place, "grep -v directory.id d1/meta.properties >d2/meta.properties");

    let (_, report) = unchanged_json(&place, &["verify", "-c", "F", "backup"]);
    assert!(names(&report, "findings").contains(&"LogsDiffer"), "{report:#}");
}

/// The truncated log has stopped, and the whole one has gone on to a still higher epoch.
#[test]
fn the_election_of_an_only_voter_shows_a_truncation_also_in_the_older_log() {
    let place = truncated_at_damage(&[1]);
    let segment = "backup/__cluster_metadata-0/00000000000000000142.log";
    place.write(segment, [place.read(segment), election_batch(195, 5, 0, &[1])].concat());
    does(
        &place,
        r#"cd backup/__cluster_metadata-0; sed -i 2s/3/4/ leader-epoch-checkpoint; echo 5 195 >>leader-epoch-checkpoint
        sed -i 's/"leaderEpoch":3/"leaderEpoch":5/' quorum-state"#,
    );

    place
        .run(&["verify", "d1", "backup"])
        .expect(1, "whose batch here has the higher epoch has lost records");
}

/// Writes `backup.json`, the report of `backup` as if it were on another machine.
fn report_backup(place: &Place) {
    // A report with the directory id of the chosen copy would be refused.
    does(place, "sed -i /^directory.id/d backup/meta.properties");
    place.write("backup.json", place.run(&["info", "backup", "--output", "json"]).out);
}

#[test]
fn a_report_shows_the_records_that_an_only_voter_has_lost_and_a_repair_names_the_restore() {
    let place = truncated_at_damage(&[1]);
    report_backup(&place);

    refused(&place, &["restore", "--from", "backup.json"], &["from offset 181", "copy the log directory"]);
    refused(&place, &["repair", "--from", "backup"], &["kraftlog restore --from COPY"]);
}

/// The plan did not say that it leaves out records of a copy that the operator had named.
#[test]
fn a_plan_names_the_records_that_an_election_may_have_replaced() {
    // In the second case, node 1 has removed itself from the voters.
    for voters in [&[1, 2, 3][..], &[2][..]] {
        let place = truncated_at_damage(voters);
        let (code, report) = unchanged_json(&place, &["verify", "d1", "backup"]);
        assert!(code == 0 && report["newest"] == "d1", "{report:#}");

        report_backup(&place);
        for name in ["backup", "backup.json"] {
            let plan = json(&place, &["--from", name]);
            let warning = format!("from offset 181 to 194 in {name} do not come back");
            assert!(plan["warnings"].to_string().contains(&warning), "{plan:#}");
        }

        restore(&place, &["--older-copy", "backup", "--yes"]);
        assert!(topics(&place, "d1").contains(&"last".to_owned()));
    }
}

#[test]
fn a_plan_that_lists_a_truncated_log_also_names_the_copy_that_continues_the_chosen_one() {
    let place = truncated_at_damage(&[1]);
    place.unpack("single-node-4.4.0/two-runs", "early");

    let plan = json(&place, &["--from", "backup", "--older-copy", "early"]);
    assert!(
        plan["warnings"].to_string().contains("backup continues the chosen copy up to offset 195"),
        "{plan:#}"
    );

    let plan = json(&place, &["--from", "early", "--older-copy", "backup", "--yes"]);
    assert!(!plan["warnings"].to_string().contains("continues the chosen copy"), "{plan:#}");
    assert!(topics(&place, "d1").contains(&"last".to_owned()));
}

#[test]
fn the_advice_to_an_only_voter_that_refuses_to_lead_an_empty_log_brings_its_topics_back() {
    let place = node(STATIC, "single-node-4.4.0/three-runs", "rm -r $M");
    let config = format!("{STATIC}\nlog.dirs={}\n", place.path("d1").display());
    let settings = Settings::read(place.write("absolute", config)).unwrap();

    let member = block_on(Member::start(NodeConfig::from_settings(&settings).unwrap())).unwrap();
    let refusal = block_on(member.lead_alone()).map(drop).unwrap_err().to_string();
    assert!(refusal.contains("kraftlog verify -c CONFIG"), "{refusal}");
    stop(member);

    follow_verify_to_a_restore(&place);
}

/// The advice was `repair --from`, which refuses every copy for a directory without a log.
#[test]
fn an_only_voter_without_the_folder_of_its_log_is_sent_to_a_restore() {
    follow_verify_to_a_restore(&node(STATIC, "single-node-4.4.0/three-runs", "rm -r $M"));
}

#[track_caller]
fn follow_verify_to_a_restore(place: &Place) {
    place.run(&["verify", "-c", "F"]).expect(1, "kraftlog restore -c CONFIG --from DIR");
    let ran = refused(place, &["repair"], &["only the partitions of topics show"]);

    let command = ran.out.lines().find(|line| line.ends_with("--from /PATH/OF/COPY")).unwrap();
    does(place, &format!("{} --yes", command.replace("/PATH/OF/COPY", "backup")));
    assert_eq!(topics(place, "d1"), topics(place, "backup"));
}

#[test]
fn small_files_prove_a_log_of_which_nothing_is_left() {
    let epochs = r"printf '0\n2\n1 0\n2 47\n' >$M/leader-epoch-checkpoint";
    for (config, capture, commands) in [
        (STATIC, "lived-3.9.1/n1-stopped", format!("rm $M/0*; {epochs}")),
        (STATIC, "lived-3.9.1/n1-stopped", format!("rm $M/0* $M/quorum-state; {epochs}; mkdir d1/orders-0")),
        (STATIC, "lived-3.9.1/n1-stopped", "rm $M/0* $M/leader-epoch-checkpoint".to_owned()),
        (DYNAMIC, "lived-4.4.0/n1-stopped", "rm $M/0*".to_owned()),
    ] {
        all_say(&node(config, capture, &commands), "LostRecords");
    }
    let place = node(STATIC, "lived-3.9.1/n1-stopped", "rm -r $M/*; mkdir d1/orders-0");
    refused(&place, &["repair"], &["LostRecords"]);
}

#[test]
fn an_only_voter_that_has_lost_its_end_goes_back_to_its_newest_snapshot_on_request() {
    for commands in ["rm $M/*.log", "rm $M/*760.log", "rm $M/*760.*"] {
        let place = node(DYNAMIC, "lived-4.4.0/n1-killed", commands);
        all_say(&place, "LostRecords");
        let done = follow(&place, &refused(&place, &["restore"], &[]), "--older-copy");
        assert!(done.out.contains("LostRecords"), "{}", done.out);
        assert_eq!(
            log_of(&place, "d1")["endOffset"],
            1103 + 3,
            "the snapshot, the voter set, and the next producer id"
        );
        assert_eq!(place.run(&["diff", "d1", "backup", "--from", "1102", "--to", "1102"]).code, 0);
    }
}

#[test]
fn an_only_voter_is_told_to_start_only_if_its_directory_is_sound() {
    let place =
        node(DYNAMIC, "lived-4.4.0/n1-killed", "echo x >>$M/00000000000000001103-0000000001.checkpoint");
    refused(&place, &["restore"], &["is not sound", "run `kraftlog repair`"]);
    assert_eq!(place.run(&["repair", "-c", "F", "--yes"]).code, 0);
    assert!(restore(&place, &[]).out.contains("Nothing to restore"));
}

#[test]
fn an_only_voter_without_a_copy_keeps_the_records_before_its_damage() {
    let place = node(
        DYNAMIC,
        "lived-4.4.0/n1-killed",
        "printf xxxx | dd of=$M/00000000000000000760.log bs=1 seek=27500 conv=notrunc",
    );
    all_say(&place, "CorruptBatch");
    for command in ["check-start", "info"] {
        place.run(&[command, "-c", "F"]).expect(1, "`kraftlog verify` shows how");
    }
    let (_, report) = unchanged_json(&place, &["verify", "d1"]);
    let first_lost = report["directories"][0]["findings"][0]["offset"].as_i64().unwrap();
    follow(&place, &refused(&place, &["restore"], &[]), "--older-copy");
    assert!(first_lost > 1103 && log_of(&place, "d1")["endOffset"] == first_lost + 3);
}

#[test]
fn a_copy_fills_the_end_of_a_log_that_is_before_its_snapshot() {
    let place = node(DYNAMIC, "quorum-4.4.0/c3-killed", "rm $M/*889.* $M/*1037.*");
    let (_, report) = unchanged_json(&place, &["verify", "d1"]);
    assert!(names(&report, "notes").contains(&"SnapshotAhead"), "{report:#}");
    assert_eq!(place.run(&["repair", "d1", "--from", "backup", "--yes"]).code, 0);
    assert_eq!(log_of(&place, "d1")["endOffset"], log_of(&place, "backup")["endOffset"]);
}

#[test]
fn a_repair_erases_the_only_sign_of_missing_records_only_on_request() {
    let cut = "rm $M/*1103-*.checkpoint; truncate -s 22000 $M/00000000000000000760.log";
    let place = node(DYNAMIC, "lived-4.4.0/n1-killed", cut);
    let text = place.run(&["verify", "d1"]).out;
    assert!(text.contains("LogMayBeShort") && !text.contains("loses nothing"), "{text}");
    assert!(place.run(&["check-start", "-c", "F"]).out.contains("it had reached"));
    follow(&place, &refused(&place, &["repair"], &["only sign"]), "--accept-loss");

    let early_damage =
        format!("{cut}; printf xxxx | dd of=$M/00000000000000000364.log bs=1 seek=70 conv=notrunc");
    refused(
        &node(DYNAMIC, "lived-4.4.0/n1-killed", &early_damage),
        &["repair", "--start-at-snapshot"],
        &["LogMayBeShort"],
    );

    let place = node(DYNAMIC, "lived-4.4.0/n1-killed", cut);
    assert_eq!(place.run(&["repair", "d1", "--from", "backup", "--yes"]).code, 0);
    assert_eq!(log_of(&place, "d1")["endOffset"], 1131);
}

#[test]
fn an_index_entry_that_a_truncation_leaves_is_a_note() {
    let entry = r"printf '\0\0\0\073\0\0\020\173' | dd of=$M/00000000000000001037.index conv=notrunc";
    let place = node(DYNAMIC, "quorum-4.4.0/c3-killed", entry);
    let (code, report) = unchanged_json(&place, &["verify", "d1"]);
    assert!(code == 0 && names(&report, "notes").contains(&"LogMayBeShort"), "{report:#}");
}

/// The copy is longer and has as many epochs, so the restore took it for one that has all lost records.
#[test]
fn the_epochs_of_a_lost_log_show_that_a_copy_has_another_history() {
    let place = node(DYNAMIC, "began-again-4.4.0/standalone", "rm $M/*.log");
    place.unpack("demo-d5ff223/killed-twice", "old");
    take_old_cluster_id(&place);

    let ran = refused(
        &place,
        &["restore", "--from", "old"],
        &["d1 had reached offset", "the newest copy lacks", "another history"],
    );

    // The same, if the lost log is on another machine.
    place.write("lost.json", place.run(&["info", "d1", "--output", "json"]).out);
    does(&place, "mv d1 away");
    refused(
        &place,
        &["restore", "--from", "old", "lost.json"],
        &["lost.json had reached", "another history"],
    );

    does(&place, "mv away d1");
    follow(&place, &ran, "--older-copy");
}

#[test]
fn a_lost_log_shows_that_a_copy_is_old() {
    let place = node(DYNAMIC, "quorum-4.4.0/c1-stopped", "rm $M/*.log $M/*.checkpoint");
    place.unpack(OLD_CONTROLLER, "old");
    place.unpack(BROKER, "broker");
    refused(&place, &["restore", "--from", "old"], &["d1 had reached offset", "--older-copy"]);
    assert!(restore(&place, &["--older-copy", "old"]).out.contains("LostRecords"));
    restore(&place, &["--from", "old", "--from", "broker", "--from", "backup", "--yes"]);

    // The end is overwritten, and the directory is on another machine.
    let place = node(
        DYNAMIC,
        "lived-4.4.0/n1-stopped",
        "for f in $M/*.log; do :; done; yes | head -c 9000 | dd of=$f bs=1 seek=13000 conv=notrunc",
    );
    place.write("lost.json", place.run(&["info", "d1", "--output", "json"]).out);
    does(
        &place,
        "cp -r d1 old; cd old/__cluster_metadata-0; for f in *.log; do :; done; truncate -s 12500 $f; rm -f *index *.snapshot",
    );
    assert_eq!(place.run(&["repair", "old", "--yes"]).code, 0);
    does(&place, "mv d1 lost");
    for name in ["lost", "lost.json"] {
        refused(&place, &["restore", "--from", "old", "--from", name], &["had reached offset"]);
    }
}

#[test]
fn a_better_copy_is_not_ignored_after_a_restore() {
    let place = lost_controller();
    place.unpack("quorum-4.4.0/c3-killed", "old");
    restore(&place, &["--from", "old", "--yes"]);
    let lacking = 1134 - log_of(&place, "old")["endOffset"].as_i64().unwrap();
    let (_, report) = unchanged_json(&place, &["verify", "d1", "broker"]);
    assert!(
        report["newest"].is_null() && report.to_string().contains("restored from an older copy"),
        "{report:#}"
    );

    place.write("broker.json", place.run(&["info", "broker", "--output", "json"]).out);
    refused(&place, &["restore", "--from", "broker.json"], &[&format!("broker.json has {lacking} records")]);
    let ran = refused(
        &place,
        &["restore", "--from", "broker"],
        &[&format!("broker has {lacking} records"), "start no broker"],
    );
    assert!(!follow(&place, &ran, "--older-copy").out.contains("which come back"));
    assert_eq!(log_of(&place, "d1")["endOffset"], 1134 + 3);
    assert!(restore(&place, &["--from", "broker", "--from", "old"]).out.contains("Nothing to restore"));
}

#[test]
fn a_log_that_no_controller_can_replay_is_not_restored() {
    let place = prepared("three_runs; append $REMOVE; cp c F");
    refused(&place, &["restore"], &["no controller could replay", "name a copy"]);
    assert_eq!(json(&place, &["--older-copy", "copy", "--yes"])["replayed"], true);
    assert_eq!(place.run(&["verify", "d", "--deep"]).code, 0);

    let place = prepared("snapshot_at_end; append $BEGIN $TOPIC $END; cp c F; printf %s $NEWEST >name");
    refused(&place, &["restore"], &["no controller could replay", "move this snapshot out"]);
    does(&place, "cp -r d other; rm other/$(cut -d/ -f2- name)");
    restore(&place, &["--older-copy", "other", "--yes"]);
    assert_eq!(place.run(&["verify", "d", "--deep"]).code, 0);
}

#[test]
fn an_empty_segment_after_the_newest_snapshot_shows_lost_records() {
    let commands = "rm $M/*00000.*; touch $M/00000000000000000047.log";
    all_say(&node(STATIC, "lived-3.9.1/n1-stopped", commands), "MissingSnapshot");
}

#[test]
fn info_gives_one_advice_for_a_file_of_a_newer_build() {
    let place = node(STATIC, "lived-3.9.1/n1-stopped", "sed -i 1s/0/8/ $M/leader-epoch-checkpoint");
    let ran = place.run(&["info", "d1"]);
    assert!(ran.out.contains("use a newer build") && ran.err.is_empty(), "{}{}", ran.out, ran.err);
}

#[test]
fn a_file_of_a_newer_build_hides_no_lost_records() {
    let commands = "rm $M/*0889.* $M/*1037.*; sed -i 1s/0/8/ $M/leader-epoch-checkpoint";
    let place = node(&DYNAMIC.replace("node.id=1", "node.id=9"), "quorum-4.4.0/b9-broker-stopped", commands);

    let (code, report) = unchanged_json(&place, &["info", "d1"]);
    let problems = report["problems"].to_string();
    assert!(
        code == 1 && problems.contains("unknown version 8") && problems.contains("LostRecords"),
        "{report:#}"
    );

    let refusal = refused(&place, &["restore", "--from", "d1"], &["keep this copy"]);
    assert!(!refusal.err.contains("intact"), "{}", refusal.err);
}

/// A repair would otherwise copy the wrong epoch into a new `leader-epoch-checkpoint`.
#[test]
fn the_vote_shows_a_wrong_epoch_if_the_other_files_are_damaged_or_outdated() {
    for epochs in ["junk", "0\n2\n1 0\n2 1012\n"] {
        let place = node(DYNAMIC, "demo-d5ff223/closed", "true");
        place.write(&format!("{M}/kraftlog.state"), "junk");
        place.write(&format!("{M}/leader-epoch-checkpoint"), epochs);
        assert!(!place.run(&["verify", "d1"]).out.contains("WrongEpoch"));

        change_epoch(&place, "00000000000000000000.log", i64::MAX, 1);
        all_say(&place, "WrongEpoch");
    }
}

/// `verify` blamed the right `leader-epoch-checkpoint`, and `repair` wrote the wrong epoch into it.
#[test]
fn the_next_leader_change_does_not_confirm_the_epoch_of_a_batch() {
    let place = node(DYNAMIC, "single-node-4.4.0/three-runs", "true");
    let (segment, end) = ("00000000000000000142.log", log_of(&place, "d1")["endOffset"].as_i64().unwrap());
    let change =
        |offset, epoch| control_batch(offset, epoch, 0, ControlRecord::LeaderChange(Default::default()));
    let path = format!("{M}/{segment}");
    place.write(&path, [place.read(&path), change(end, 4), change(end + 1, 5)].concat());
    let epochs = format!("sed -i 2s/3/5/ {M}/leader-epoch-checkpoint; printf '4 {end}\\n5 {}\\n'", end + 1);
    does(&place, &format!("{epochs} >>{M}/leader-epoch-checkpoint"));
    does(&place, &format!(r#"sed -i 's/"leaderEpoch":3/"leaderEpoch":5/' {M}/quorum-state"#));
    assert_eq!(place.run(&["verify", "d1"]).code, 0);

    change_epoch(&place, segment, end, 3);
    all_say(&place, "WrongEpoch");
}

/// A restore raises the epoch as far, but it also writes the vote.
#[test]
fn the_vote_shows_a_wrong_epoch_that_looks_like_a_restore() {
    let place = node(DYNAMIC, "single-node-4.4.0/three-runs", "echo junk >$M/leader-epoch-checkpoint");
    change_epoch(&place, "00000000000000000142.log", i64::MAX, 0);
    change_epoch(&place, "00000000000000000142.log", i64::MAX, 1);
    all_say(&place, "WrongEpoch");
}

/// A copy of a running node can have the small files from before an election, and the first batch after it.
#[test]
fn a_vote_from_before_the_last_leader_change_is_no_witness() {
    let outdated = r#"rm -r d1/[lot]*-[01] d1/*-checkpoint $M/*0070.*index $M/*01[4-9]?[-.]*
        printf '0\n2\n1 0\n2 67\n' >$M/leader-epoch-checkpoint
        sed -i 's/"leaderEpoch":3/"leaderEpoch":2/' $M/quorum-state"#;
    let place = node(DYNAMIC, "single-node-4.4.0/three-runs", outdated);
    let segment = format!("{M}/00000000000000000070.log");
    let batches = place.run(&["dump", &segment, "--output", "json"]).lines("batch");
    let second = batches.iter().filter(|batch| batch["epoch"] == 3).nth(1).unwrap();
    place.write(&segment, &place.read(&segment)[..second["position"].as_u64().unwrap() as usize]);

    assert_eq!(names(&unchanged_json(&place, &["verify", "d1"]).1, "findings"), ["EpochCacheInvalid"]);
    assert_eq!(place.run(&["repair", "d1", "--yes"]).code, 0);
    assert_eq!(log_of(&place, "d1")["endOffset"], second["baseOffset"]);
}

#[test]
fn a_vote_from_before_the_last_leader_change_is_no_witness_on_a_node_of_kraftlog() {
    let place = node(DYNAMIC, "demo-d5ff223/killed-once", "true");
    let segment = format!("{M}/00000000000000000000.log");
    let last = place.run(&["dump", &segment, "--output", "json"]).lines("batch").pop().unwrap();
    let number = |key: &str| last[key].as_i64().unwrap();
    let (end, epoch) = (number("lastOffset") + 1, number("epoch") as i32 + 1);

    let mut bytes = place.read(&segment);
    bytes.truncate((number("position") + number("size")) as usize);
    bytes.extend(control_batch(end, epoch, 0, ControlRecord::LeaderChange(Default::default())));
    place.write(&segment, bytes);

    let (code, report) = unchanged_json(&place, &["verify", "d1"]);
    assert_eq!(code, 0, "{report:#}");
    assert_eq!(log_of(&place, "d1")["endOffset"], end + 1);

    // If the epoch checkpoint knows the election, it confirms only its own epoch.
    does(
        &place,
        &format!(
            "sed -i 2s/2/3/ {M}/leader-epoch-checkpoint; echo {epoch} {end} >>{M}/leader-epoch-checkpoint"
        ),
    );
    assert_eq!(place.run(&["verify", "d1"]).code, 0);
    change_epoch(&place, "00000000000000000000.log", i64::MAX, 1);
    all_say(&place, "WrongEpoch");
}

#[test]
fn a_wrong_epoch_is_blamed_on_its_batch_and_makes_no_log_the_newest() {
    // The second byte of the epoch of the last batch, which has no witness but the vote.
    let place = node(DYNAMIC, "demo-d5ff223/killed-once", "true");
    change_epoch(&place, "00000000000000000000.log", i64::MAX, 1);
    all_say(&place, "WrongEpoch");
    assert_eq!(unchanged_json(&place, &["verify", "d1", "backup"]).1["newest"], "backup");
    assert_eq!(place.run(&["repair", "d1", "--from", "backup", "--yes"]).code, 0);

    // Recovery does not read the middle of a log that was closed.
    let place = node(DYNAMIC, "demo-d5ff223/closed", "true");
    let batches =
        place.run(&["dump", &format!("{M}/00000000000000000000.log"), "--output", "json"]).lines("batch");
    change_epoch(
        &place,
        "00000000000000000000.log",
        batches[batches.len() - 3]["baseOffset"].as_i64().unwrap(),
        2,
    );
    all_say(&place, "WrongEpoch");
}

#[test]
fn every_command_finds_the_node_under_each_name_of_its_log() {
    let place = node(DYNAMIC, "lived-4.4.0/n1-killed", "ln -s $M link");
    let lock = DirLock::acquire(&place.path("d1")).unwrap();
    let log = log_of(&place, "link");
    assert!(log["running"] == true && log["clusterId"].is_string(), "{log}");
    drop(lock);
    let inside = Ran::from(place.command(&["info", "."]).current_dir(place.path(M)).output().unwrap());
    assert!(inside.out.contains("node.id=1"), "{}{}", inside.out, inside.err);
}

#[test]
fn a_link_to_a_disk_that_is_not_mounted_is_an_error_for_every_command() {
    let place = node(DYNAMIC, "lived-4.4.0/n1-killed", "rm -r $M; ln -s ../not-mounted $M");
    for args in [
        "verify -c F",
        "repair -c F",
        "check-start -c F",
        "info -c F",
        "shell d1 ls",
        "restore -c F --older-copy backup",
    ] {
        let ran = place.run(&Vec::from_iter(args.split(' ')));
        assert!(
            ran.code != 0 && format!("{}{}", ran.out, ran.err).contains("mount its disk"),
            "{args}: {}{}",
            ran.out,
            ran.err
        );
    }
}

/// `d` has the partition `orders-0`, and the log of `again`, which has no topic. `backup` has its earlier log.
fn began_again_beside_a_partition() -> Place {
    let place = prepared("cp c F; cp -r d backup");
    place.unpack("began-again-4.4.0/static", "again");
    does(
        &place,
        "cp d/meta.properties again/; rm -r d/__cluster_metadata-0; cp -r again/__cluster_metadata-0 d/",
    );
    place
}

#[test]
fn the_advice_for_a_loss_that_only_partitions_show_brings_their_topic_back() {
    let place = began_again_beside_a_partition();
    let ran = refused(&place, &["repair"], &["only the partitions of topics show"]);

    let command = ran.out.lines().find(|line| line.ends_with("--from /PATH/OF/COPY")).unwrap();
    let ran = place.shell(&format!("{} --yes", command.replace("/PATH/OF/COPY", "backup")));
    assert!(ran.code == 5 && ran.err.contains("only backup has: orders"), "{}{}", ran.out, ran.err);

    follow(&place, &ran, "--older-copy");
    assert_eq!(topics(&place, "d"), ["orders"]);
}

#[test]
fn partitions_show_that_the_log_beside_them_began_again() {
    let place = began_again_beside_a_partition();
    let (code, report) = unchanged_json(&place, &["verify", "d"]);
    assert_eq!((code, names(&report, "findings")), (1, vec!["LostRecords"]));
    refused(&place, &["restore"], &["orders-0"]);

    // Only partitions show this loss, so no advice names `repair --from`.
    assert!(!report.to_string().contains("repair --from"), "{report:#}");
    for repair in [&["repair"][..], &["repair", "--from", "again"]] {
        let ran = refused(&place, repair, &["orders-0", "only the partitions of topics show", "restore -c"]);
        assert!(
            !ran.out.contains("This copy lacks") && !ran.out.contains("Take what is damaged"),
            "{}",
            ran.out
        );
    }

    // The partition proves that the records after this index entry (offset 1,792, position 1 MiB) were committed.
    does(&place, r"printf '\0\0\7\0\0\20\0\0' >d/__cluster_metadata-0/00000000000000000000.index");
    let ran = refused(&place, &["repair"], &["orders-0", "LogMayBeShort"]);
    assert!(!ran.out.contains("never acknowledged"), "{}", ran.out);

    does(&place, "rm d/__cluster_metadata-0/0*");
    refused(&place, &["repair", "--from", "again"], &["orders-0"]);
    refused(&place, &["restore", "--from", "again"], &["orders-0"]);
    restore(&place, &["--older-copy", "backup", "--yes"]);
    assert_eq!(place.run(&["verify", "d", "--deep"]).code, 0);
}

/// A controller stops at a producer id that does not rise.
#[test]
fn a_second_restore_from_a_damaged_log_raises_the_epoch_and_the_producer_id_again() {
    let place = lost_controller();
    let first = json(&place, &["--from", "broker", "--yes"]);
    does(
        &place,
        &format!(
            "rm {M}/quorum-state; printf xxxx | dd of={M}/00000000000000001037.log bs=1 seek=70 conv=notrunc"
        ),
    );
    let second = json(&place, &["--older-copy", "d1", "--yes"]);
    assert!(second["epoch"].as_i64().unwrap() >= first["epoch"].as_i64().unwrap() + 1_000_000, "{second}");
    assert!(second["nextProducerId"].as_i64() > first["nextProducerId"].as_i64(), "{second}");
    assert_eq!(place.run(&["verify", "d1", "--deep"]).code, 0);
}

/// Changes one bit in the epoch of the batch that has this offset.
fn change_epoch(place: &Place, segment: &str, offset: i64, byte: usize) {
    let segment = format!("{M}/{segment}");
    let batches = place.run(&["dump", &segment, "--output", "json"]).lines("batch");
    let batch = batches.iter().rfind(|batch| batch["baseOffset"].as_i64() <= Some(offset)).unwrap();
    let mut bytes = place.read(&segment);
    bytes[usize::try_from(batch["position"].as_u64().unwrap()).unwrap() + 12 + byte] ^= 1;
    place.write(&segment, bytes);
}

#[test]
fn a_wrong_epoch_costs_no_batch_beside_it_if_the_epoch_checkpoint_knows_which_is_wrong() {
    // Epoch 12 becomes 13 in the last batch that the newest snapshot covers.
    let config = DYNAMIC.replace("node.id=1", "node.id=3");
    let place = node(&config, "quorum-4.4.0/c3-stopped", "true");
    change_epoch(&place, "00000000000000001037.log", 1182, 3);
    follow(&place, &refused(&place, &["repair"], &["WrongEpoch"]), "--start-at-snapshot");
    assert_eq!(log_of(&place, "d1")["endOffset"], 1199);

    // Epoch 13 becomes 12.
    let place = node(&config, "quorum-4.4.0/c3-stopped", "true");
    change_epoch(&place, "00000000000000001037.log", 1198, 3);
    restore(&place, &["--older-copy", "d1", "--yes"]);
    assert_eq!(log_of(&place, "d1")["endOffset"], 1198 + 3);
}

#[test]
fn a_log_that_ends_before_its_bootstrap_does_is_not_restored() {
    let damaged = node(DYNAMIC, "demo-d5ff223/killed-twice", "true");
    change_epoch(&damaged, "00000000000000000000.log", 3, 0);
    let short = "rm -r d1/*; mkdir short; cd backup/__cluster_metadata-0; cp ../meta.properties ../../short; \
                 mkdir ../../short/__cluster_metadata-0; cp *0.checkpoint ../../short/__*; head -c 174 *.log >../../short/__cluster_metadata-0/$(echo *.log)";
    let short = node(DYNAMIC, "demo-d5ff223/killed-twice", short);
    for (place, copy) in [(damaged, "d1"), (short, "short")] {
        refused(
            &place,
            &["restore", "--from", copy, "--older-copy", copy],
            &["has no metadata of a cluster"],
        );
        restore(&place, &["--older-copy", "backup", "--yes"]);
        assert_eq!(place.run(&["verify", "d1", "--deep"]).code, 0);
    }
}

#[test]
fn a_kraft_version_of_a_newer_release_is_not_restored() {
    let newer = |offset| {
        let version = KRaftVersion { kraft_version: 2, ..KRaftVersion::default() };
        control_batch(offset, 1, 0, ControlRecord::KRaftVersion(version))
    };
    for (name, in_snapshot) in
        [("00000000000000000760.log", false), ("00000000000000001103-0000000001.checkpoint", true)]
    {
        let place = node(DYNAMIC, "lived-4.4.0/n1-killed", "rm -r d1/*");
        let path = format!("backup/__cluster_metadata-0/{name}");
        let mut bytes = place.read(&path);
        if in_snapshot {
            // The second record of the first batch: its key, the length of its value, version 0, and kraft.version 1.
            let level = bytes.windows(9).position(|at| at == [0, 0, 0, 5, 10, 0, 0, 0, 1]).unwrap() + 8;
            bytes[level] = 2;
            let crc = crc32c(&bytes[CRC_FROM..BatchHeader::frame(&bytes).unwrap()]);
            bytes[CRC_FROM - 4..CRC_FROM].copy_from_slice(&crc.to_be_bytes());
        } else {
            bytes.extend(newer(1131));
        }
        // A snapshot is read-only.
        std::fs::remove_file(place.path(&path)).unwrap();
        place.write(&path, bytes);
        let (_, report) = unchanged_json(&place, &["verify", "backup"]);
        assert!(names(&report, "findings").contains(&"UnsupportedKRaftVersion"), "{report:#}");
        for more in [&[][..], &["--older-copy", "backup"]] {
            let ran = place.run(&[&["restore", "-c", "F", "--from", "backup"], more].concat());
            assert!(
                ran.code == 5 && ran.err.contains("kraft.version 2"),
                "{name}: {} {}{}",
                ran.code,
                ran.out,
                ran.err
            );
        }
    }
}

#[test]
fn the_damaged_log_of_another_node_gets_no_advice_that_moves_it() {
    let place = node(DYNAMIC, "quorum-4.4.0/c3-stopped", "true");
    change_epoch(&place, "00000000000000001037.log", 1100, 0);
    let ran = refused(&place, &["repair"], &["NodeIdMismatch", "which disk is mounted"]);
    assert!(!ran.out.contains("these ways") && !ran.out.contains("mv "), "{}", ran.out);
}

#[test]
fn a_voter_with_a_damaged_log_is_a_voter_for_every_command() {
    let place = node(DYNAMIC, "lived-4.4.0/n1-killed", "true");
    change_epoch(&place, "00000000000000000760.log", 1100, 0);
    assert_eq!(unchanged_json(&place, &["verify", "-c", "F"]).1["directories"][0]["isVoter"], true);
    assert_eq!(unchanged_json(&place, &["check-start", "-c", "F"]).1["isVoter"], true);
}

#[test]
fn a_repair_of_a_log_of_which_nothing_is_left_prints_how_to_see_the_topics_of_the_copy() {
    let place = node(STATIC, "lived-3.9.1/n1-stopped", "rm $M/0*");
    let plan = place.run(&["repair", "-c", "F", "--from", "backup"]);
    let command = plan.out.lines().find(|line| line.contains(" shell ")).expect(&plan.out);
    assert_eq!(place.shell(command).out.trim(), "orders");
}

#[test]
fn a_last_segment_without_a_batch_after_a_gap_costs_no_record_before_the_gap() {
    let commands = "rm $M/*1037.log; head -c 115 /dev/zero >$M/00000000000000001039.log";
    let place = node(&DYNAMIC.replace("node.id=1", "node.id=3"), "quorum-4.4.0/c3-killed", commands);
    let (_, report) = unchanged_json(&place, &["verify", "d1"]);
    assert!(!names(&report, "notes").contains(&"SnapshotAhead"), "{report:#}");
    restore(&place, &["--older-copy", "d1", "--yes"]);
    assert_eq!(log_of(&place, "d1")["endOffset"], 1037 + 3);
}

#[test]
fn a_repair_names_a_copy_of_which_only_a_snapshot_is_newer() {
    let commands = "truncate -s 664 $M/*1141.log; rm d1/*/*1141.*index";
    let place = node(DYNAMIC, "lived-4.4.0-upgraded/n1-killed", commands);
    place.unpack("lived-4.4.0-upgraded/n2-broker-stopped", "broker");
    does(&place, "rm broker/*/*1141.log");
    let plan = place.run(&["repair", "d1", "--from", "broker"]);
    assert!(plan.out.contains("the log of broker is newer"), "{}{}", plan.out, plan.err);
}

#[test]
fn of_two_damaged_directories_with_one_end_the_one_with_all_batches_is_the_newest() {
    let place = node(
        DYNAMIC,
        "lived-4.4.0/n1-killed",
        "chmod -R u+w backup; truncate -s -1 backup/*/*1103-*.checkpoint",
    );
    does(&place, &format!("printf xxxx | dd of={M}/00000000000000000760.log bs=1 seek=70 conv=notrunc"));
    assert_eq!(unchanged_json(&place, &["verify", "d1", "backup"]).1["newest"], "backup");
}

#[test]
fn damage_that_reaches_into_the_base_offset_of_the_next_batch_does_not_make_a_log_longer() {
    // The first batch has 72 bytes.
    let across = "printf xxxx | dd of=$M/00000000000000000760.log bs=1 seek=70 conv=notrunc";
    let misnamed = "mv $M/00000000000000000760.log $M/00000000000000002808.log";
    for commands in [misnamed, across] {
        let place = node(DYNAMIC, "lived-4.4.0/n1-killed", commands);
        assert_eq!(unchanged_json(&place, &["verify", "d1", "backup"]).1["newest"], "backup", "{commands}");
    }
    let place = node(DYNAMIC, "lived-4.4.0/n1-killed", across);
    assert_eq!(unchanged_json(&place, &["verify", "d1"]).1["directories"][0]["log"]["endOffset"], 1131);
    assert_eq!(place.run(&["repair", "d1", "--from", "backup", "--yes"]).code, 0);
    let segment = "__cluster_metadata-0/00000000000000000760.log";
    assert!(place.read(&format!("d1/{segment}")) == place.read(&format!("backup/{segment}")));
}

#[test]
fn a_log_with_a_wrong_epoch_does_not_make_a_shorter_one_the_newest() {
    let place = node(DYNAMIC, "demo-d5ff223/killed-twice", "truncate -s 0 backup/*/*.log");
    change_epoch(&place, "00000000000000000000.log", i64::MAX, 1);
    assert!(unchanged_json(&place, &["verify", "d1", "backup"]).1["newest"].is_null());
}

#[test]
fn damage_after_the_newest_snapshot_does_not_cost_the_records_before_it() {
    // The batch at 462 is damaged, and the one after it has a lower epoch than the snapshot.
    let flip = r"printf '\377' | dd of=$M/00000000000000000450.log bs=1 seek=1137 conv=notrunc";
    let lower = r"printf '\2' | dd of=$M/00000000000000000450.log bs=1 seek=1165 conv=notrunc";
    let misnamed = "mv $M/00000000000000000450.log $M/00000000000000000194.log";
    for (commands, end) in [(format!("{flip}; {lower}"), 462), (misnamed.to_owned(), 450)] {
        let place = node(DYNAMIC, "quorum-4.4.0/c1-running-after-truncation", &commands);
        restore(&place, &["--older-copy", "d1", "--yes"]);
        assert_eq!(log_of(&place, "d1")["endOffset"], end + 3, "{commands}");
    }
}

/// The follower was killed after it had fetched the snapshot. Its older snapshot ends at offset 1010, and its log at 1039.
#[test]
fn a_damaged_snapshot_beyond_the_log_does_not_cost_the_records_of_the_log() {
    let place = node(&DYNAMIC.replace("node.id=1", "node.id=3"), "quorum-4.4.0/c3-killed", "true");
    place.unpack("quorum-4.4.0/c3-stopped", "later");
    let name = "00000000000000001183-0000000012.checkpoint";
    let mut snapshot = place.read(&format!("later/__cluster_metadata-0/{name}"));
    // No checksum covers the first offset, so header and footer stay valid.
    snapshot[6] ^= 2;
    place.write(&format!("{M}/{name}"), snapshot);

    refused(&place, &["repair"], &["SnapshotInvalid", "LostRecords"]);
    restore(&place, &["--older-copy", "d1", "--yes"]);
    assert_eq!(log_of(&place, "d1")["endOffset"], 1039 + 3);
}

#[test]
fn the_name_of_a_producer_snapshot_proves_an_end_also_as_a_dangling_link() {
    let commands = "ln -sf nowhere $M/00000000000000001179.snapshot; truncate -s 6617 $M/*1084.log";
    let place = node(&DYNAMIC.replace("node.id=1", "node.id=2"), "quorum-4.4.0/c2-stopped", commands);
    refused(&place, &["repair"], &["LostRecords", "1179.snapshot"]);
}

/// With a closed pipe, `check-start` exited with 0 for a node that would not start.
#[test]
fn a_closed_pipe_does_not_turn_a_problem_into_success() {
    let place = Place::new(crate::support::DYNAMIC);
    assert_eq!(place.format(&["-s"]).code, 0);
    let status = |command| place.status_with_closed_pipe(&[command, "-c", "F"]);
    let statuses = || ["check-start", "info", "verify"].map(status);
    assert_eq!(statuses(), [Some(0); 3]);

    place.write("d1/meta.properties", "version=1\n");
    assert_eq!(statuses(), [Some(1); 3]);
}
