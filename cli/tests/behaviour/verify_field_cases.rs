//! Faults that operators have met, with the small log of `tests/cases`: four batches of 91, 102, 91, and 94 bytes, in two epochs.
//!
//! Common damage is in `damage_table`, where each row needs the verdict of a real Kafka. These are the inputs that the table lacks.

use super::support::{
    DIR_A, DIR_B, ID, OTHER_ID, Place, STATIC, TWO_DIRS, as_user, case_bytes, control_batch,
};
use super::verify::{names, unchanged_json};
use kraftlog_codecs::control::{ControlRecord, Endpoint, Voter, Voters};
use kraftlog_core::bare_log::MetadataDir;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::{BackendChoice, rt};
use kraftlog_core::{LogConfig, MetadataLog};
use serde_json::Value;

const LOG: &str = "00000000000000000000.log";
const SNAPSHOT: &str = "00000000000000000004-0000000002.checkpoint";
const VOTE: &str = r#"{"clusterId":"","leaderId":1,"leaderEpoch":2,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}"#;

fn identity(directory_id: &str) -> String {
    format!("version=1\ncluster.id={ID}\nnode.id=1\ndirectory.id={directory_id}\n")
}

fn part(name: &str) -> String {
    format!("d1/__cluster_metadata-0/{name}")
}

/// A formatted directory with these files in its partition.
fn node(files: &[(&str, &[u8])]) -> Place {
    let place = Place::new(STATIC);
    place.write("d1/meta.properties", identity(DIR_A));
    files.iter().for_each(|(name, bytes)| drop(place.write(&part(name), bytes)));
    place
}

/// The same, with the small log.
fn with_log(files: &[(&str, &[u8])]) -> Place {
    node(&[&[(LOG, &log()[..])], files].concat())
}

fn log() -> Vec<u8> {
    case_bytes("fx-log.hex")
}

fn case_text(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/../tests/cases/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

/// Asserts the verdict and the findings. Returns the report as text.
#[track_caller]
fn expect(place: &Place, verdict: &str, findings: &[&str]) -> String {
    let (code, report) = unchanged_json(place, &["verify", "-c", "F"]);
    let expected = (i32::from(verdict != "sound"), &Value::from(verdict), findings);
    assert_eq!((code, &report["verdict"], &names(&report, "findings")[..]), expected, "{report:#}");
    place.run(&["verify", "-c", "F"]).out
}

#[track_caller]
fn expect_text(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "{parts:?} in {text}");
}

#[track_caller]
fn expect_no_repair(place: &Place) {
    assert_eq!(unchanged_json(place, &["repair", "-c", "F", "--yes"]).0, 5);
}

fn open_and_close(place: &Place) {
    let dir = block_on(MetadataDir::open(&place.path("d1"), BackendChoice::Portable)).unwrap();
    rt::block_on(async {
        MetadataLog::open(dir, LogConfig::default()).await.unwrap().0.close().await.unwrap()
    });
}

/// Voters with these addresses, as the batch at `offset`.
fn voters(offset: i64, addresses: &[(i32, &str)]) -> Vec<u8> {
    let voters = addresses.iter().map(|&(id, host)| Voter {
        id,
        endpoints: vec![Endpoint {
            name: "CONTROLLER".into(),
            host: host.into(),
            port: 9093,
            ..Endpoint::default()
        }],
        ..Voter::default()
    });
    control_batch(
        offset,
        2,
        0,
        ControlRecord::Voters(Voters { voters: voters.collect(), ..Voters::default() }),
    )
}

#[test]
fn an_empty_identity_is_rebuilt_only_on_request_from_the_other_directory_and_the_voters() {
    for (text, is_listed) in [("", true), ("#\n#a comment\n", false)] {
        let place = Place::new(&TWO_DIRS.replace("quorum.voters=1@", "quorum.bootstrap.servers="));
        let listed = format!("--initial-controllers=1@ctrl-1.example:9093:{DIR_B}");
        assert_eq!(place.format(&[if is_listed { &listed } else { "--no-initial-controllers" }]).code, 0);
        place.write("d1/meta.properties", text);
        expect(&place, "corrupt", &["EmptyMetaProperties"]);
        expect_no_repair(&place);
        let ran = place.run(&["repair", "-c", "F", "--rebuild-identity", "--yes"]);
        expect_text(&ran.out, &[if is_listed { "from the voter set" } else { "a new directory.id" }]);
        assert_eq!(place.meta("d1", "cluster.id").unwrap(), ID);
        assert_eq!(place.meta("d1", "directory.id").unwrap() == DIR_B, is_listed);
        expect(&place, "sound", &[]);
    }
}

#[test]
fn what_a_newer_release_wrote_is_not_corrupt_and_is_never_dropped() {
    let zero = case_bytes("zero-mv99.hex");
    let in_log = |name| node(&[(LOG, &[log(), case_bytes(name)].concat())]);
    for (place, kind, text) in [
        (
            node(&[("00000000000000000000-0000000000.checkpoint", &zero)]),
            "UnsupportedMetadataVersion",
            "version 99",
        ),
        (in_log("log-mv99.hex"), "UnsupportedMetadataVersion", "offset 7"),
        (in_log("log-unknown-type.hex"), "UnknownRecordType", "type 120 version 0"),
        (in_log("log-unknown-version.hex"), "UnknownRecordType", "type 12 version 9"),
    ] {
        expect_text(&expect(&place, "newer", &[kind]), &[text, "use a newer"]);
        expect_no_repair(&place);
    }
}

#[test]
fn a_log_without_a_kraft_identity_is_foreign() {
    let place = with_log(&[]);
    for change in ["printf 'version=0\\nbroker.id=1\\n' >d1/meta.properties", "rm d1/meta.properties"] {
        assert_eq!(place.shell(change).code, 0);
        let text = expect(&place, "foreign", &["DirectoryHasData"]);
        expect_text(&text, &["metadata log without KRaft identity in d1/__cluster_metadata-0"]);
        expect_no_repair(&place);
    }
}

#[test]
fn of_other_directories_only_an_unknown_one_is_mentioned() {
    let place = with_log(&[]);
    assert_eq!(
        place.shell("mkdir -m 0700 d1/lost+found d1/.snapshot d1/data && touch d1/data/0.log").code,
        0
    );
    let text = expect(&place, "sound", &[]);
    assert!(
        text.matches("d1/data").count() == 1 && !text.contains("lost+") && !text.contains(".snapshot"),
        "{text}"
    );
}

#[test]
fn a_torn_batch_is_named_with_the_end_of_the_last_good_one() {
    for (len, good) in [377, 300, 296, 295, 292, 285]
        .map(|len| (len, 284))
        .into_iter()
        .chain([90, 11, 1].map(|len| (len, 0)))
    {
        let place = node(&[(LOG, &log()[..len])]);
        expect_text(&expect(&place, "torn", &["TornTail"]), &[&format!("{LOG}, byte {good},")]);
        assert_eq!(place.run(&["repair", "d1", "--yes"]).code, 0);
        assert_eq!(place.read(&part(LOG)), log()[..good]);
    }
    for len in [284, 91, 0] {
        assert!(!expect(&node(&[(LOG, &log()[..len])]), "sound", &[]).contains("Tail"));
    }
}

#[test]
fn a_length_of_zero_hides_no_batch() {
    let mut damaged = log();
    damaged[201..205].fill(0);
    expect_text(&expect(&node(&[(LOG, &damaged)]), "corrupt", &["CorruptBatch"]), &["byte 193"]);
}

#[test]
fn short_files_have_a_verdict() {
    for len in 1..=60 {
        let bytes = Vec::from_iter((1..=len).map(|at: u8| at.wrapping_mul(len | 1).wrapping_mul(157)));
        assert_eq!(node(&[(LOG, &bytes)]).run(&["verify", "d1"]).code, 1, "{bytes:?}");
        assert_eq!(node(&[(LOG, &vec![0; len.into()])]).run(&["verify", "d1"]).code, 1);
    }
}

#[test]
fn a_log_that_starts_above_zero_needs_its_snapshot() {
    let (log, snapshot) = (case_bytes("log-big-offset.hex"), case_bytes("fx-snapshot-4-2.hex"));
    let with = |name: &str| node(&[("00000000005000000000.log", &log), (name, &snapshot)]);
    for (name, hint) in [
        ("notes", "none"),
        ("00000000004999999999-0000000002.checkpoint", "newest usable one is 00000000004999999999"),
        ("00000000005000000000-0000000002.checkpoint.deleted", ".checkpoint.deleted would fit"),
    ] {
        expect_text(&expect(&with(name), "corrupt", &["MissingSnapshot"]), &["log start 5000000000", hint]);
        expect_no_repair(&with(name));
    }
    let text = expect(&with("00000000005000000000-0000000002.checkpoint"), "sound", &[]);
    expect_text(&text, &["from offset 5000000000 to 5000000003"]);
}

#[test]
fn a_bad_index_is_a_finding_until_a_node_has_rebuilt_it() {
    let entries = |pairs: &[i32]| Vec::from_iter(pairs.iter().flat_map(|number| number.to_be_bytes()));
    for index in
        [vec![0; 16], vec![1; 13], entries(&[3, 9999]), entries(&[6, 284, 3, 193]), entries(&[9, 378])]
    {
        let place = with_log(&[("00000000000000000000.index", &index)]);
        expect(&place, "inconsistent", &["IndexInvalid"]);
        open_and_close(&place);
        assert!(!expect(&place, "sound", &[]).contains("index"));
    }
    expect(&with_log(&[("00000000000000000000.timeindex", &[0; 12])]), "inconsistent", &["IndexInvalid"]);
}

#[test]
fn zeros_after_the_entries_of_an_older_index_are_named_and_removed() {
    let log = log();
    let place = node(&[(LOG, &log[..284]), ("00000000000000000004.log", &log[284..])]);
    let indexes = ["00000000000000000000.index", "00000000000000000000.timeindex"].map(part);
    // Kafka's sizes for an index in use.
    place.write(&indexes[0], vec![0; 10_485_760]);
    place.write(&indexes[1], vec![0; 10_485_756]);
    assert_eq!(expect(&place, "sound", &[]).matches("zeros after the entries").count(), 2);
    assert_eq!(place.run(&["repair", "d1", "--yes"]).code, 0);
    assert!(indexes.iter().all(|name| place.read(name).len() <= 12));
}

#[test]
fn a_malformed_epoch_checkpoint_is_rebuilt_from_the_batches() {
    let files = ['b', 'c', 'd', 'e', 'f', 'h'].map(|letter| case_text(&format!("epoch-{letter}.txt")));
    for text in files.into_iter().chain([Vec::new(), vec![0; 16]]) {
        let place = with_log(&[("leader-epoch-checkpoint", &text)]);
        expect(&place, if text.starts_with(b"9") { "newer" } else { "inconsistent" }, &["EpochCacheInvalid"]);
        assert_eq!(place.run(&["repair", "d1", "--yes"]).code, 0);
        assert_eq!(place.read(&part("leader-epoch-checkpoint")), b"0\n2\n1 0\n2 3\n");
    }
}

#[test]
fn a_snapshot_that_cannot_be_read_is_an_io_error_and_no_verdict() {
    let path = part(SNAPSHOT);
    let as_user = as_user();
    for change in
        [format!("mkdir {path}"), format!("ln -s nowhere {path}"), format!("touch {path} && chmod 0 {path}")]
    {
        let place = with_log(&[]);
        if place.shell(&format!("{change} && {as_user} sh -c '! cat {path}'")).code != 0 {
            kraftlog_not_run::not_run!("{change} (permissions do not apply to this process)");
            continue;
        }
        let ran = place.shell(&format!("{as_user} {} verify d1", env!("CARGO_BIN_EXE_kraftlog")));
        assert!(ran.code == 3 && ran.err.contains(&path), "{change}: {}{}", ran.out, ran.err);
    }
}

#[test]
fn leftovers_are_listed_and_stay() {
    let snapshot = case_bytes("fx-snapshot-4-2.hex");
    let left = [
        "00000000000000000007-0000000002-8123.checkpoint.part",
        "00000000000000000001-0000000001.checkpoint.deleted",
    ];
    let backup = format!("{SNAPSHOT}.bak");
    let place = with_log(&[
        (SNAPSHOT, &snapshot),
        (left[0], &snapshot[..40]),
        (left[1], &snapshot),
        (&backup, &snapshot),
    ]);
    expect_text(&expect(&place, "sound", &[]), &[left[0], left[1], "1 snapshot(s)"]);
}

#[test]
fn an_incomplete_snapshot_is_set_aside_only_if_the_log_has_its_records() {
    let whole = case_bytes("fx-snapshot-4-2.hex");
    let longer = [&whole[..], &[0]].concat();
    for (bytes, reason) in [
        (&whole[..174], "footer"),
        (&whole[..200], "174"),
        (&whole[..83], "footer"),
        (&whole[83..], "header"),
        (&longer, "bytes after footer"),
    ] {
        let place = with_log(&[(SNAPSHOT, bytes)]);
        let text = expect(&place, "corrupt", &["SnapshotInvalid"]);
        assert!(text.lines().any(|line| line.starts_with("  found:") && line.contains(reason)), "{text}");
        assert_eq!(place.run(&["repair", "d1", "--yes"]).code, 0);
        assert_eq!(place.read(&part(&format!("kraftlog.repair-1/0-{SNAPSHOT}.bytes"))), bytes);
        let place = node(&[("00000000000000000004.log", &log()[284..]), (SNAPSHOT, bytes)]);
        expect(&place, "corrupt", &["SnapshotInvalid"]);
        expect_no_repair(&place);
    }
}

#[test]
fn both_versions_of_the_vote_are_read_and_no_other() {
    let (dynamic, invalid) =
        (format!(r#""votedId":1,"votedDirectoryId":"{DIR_A}","data_version":1"#), "QuorumStateInvalid");
    for (text, verdict, kind) in [
        (VOTE.to_owned(), "sound", None),
        (VOTE.replace("\"votedId", "\"extra\":1,\"votedId"), "sound", None),
        (format!(r#"{{"leaderId":-1,"leaderEpoch":2,{dynamic}}}"#), "sound", None),
        (VOTE.replace("version\":0", "version\":2"), "newer", Some("UnsupportedQuorumStateVersion")),
        (VOTE.replace(",\"data_version\":0", ""), "corrupt", Some(invalid)),
        ("[]".to_owned(), "corrupt", Some(invalid)),
        (format!(r#"{{"leaderId":-1,"leaderEpoch":-5,{dynamic}}}"#), "corrupt", Some(invalid)),
        (VOTE.replace("\"\"", &format!("\"{OTHER_ID}\"")), "foreign", Some("ClusterIdMismatch")),
    ] {
        expect(&with_log(&[("quorum-state", text.as_bytes())]), verdict, kind.as_slice());
    }
}

#[test]
fn changed_static_voters_are_shown_with_their_difference() {
    let place = with_log(&[("quorum-state", &case_text("quorum-state-voters-3.json"))]);
    let configure =
        |others: &str| place.write("F", STATIC.replace("voters=1@", &format!("voters={others},1@")));
    configure("2@b:9093,3@c:9093,4@d:9093,5@e:9093");
    let text = expect(&place, "inconsistent", &["VoterSetMismatch"]);
    expect_text(&text, &["{1, 2, 3}", "{1, 2, 3, 4, 5}", "added {4, 5}", "vote twice"]);
    configure("3@c:9093,2@b:9093");
    expect(&place, "sound", &[]);
}

#[test]
fn many_snapshots_need_few_file_handles_and_too_few_are_no_corruption() {
    let (place, snapshot) = (with_log(&[]), case_bytes("fx-snapshot-4-2.hex"));
    (2..502).for_each(|end| drop(place.write(&part(&format!("{end:020}-0000000002.checkpoint")), &snapshot)));
    let verify = |dirs: &str| {
        place.shell(&format!("ulimit -n 8; exec {} verify {dirs}", env!("CARGO_BIN_EXE_kraftlog")))
    };
    let ran = verify("d1");
    assert!(ran.out.contains("500 snapshot(s)") && ran.err.is_empty(), "{}", ran.err);
    // A comparison has one open file for each directory.
    let ran = verify(&"d1 ".repeat(6));
    assert!(ran.code == 3 && ran.err.contains("the limit is 8 open files"), "{}", ran.err);
}

#[test]
fn an_unfinished_migration_is_named_with_its_state() {
    let in_state = |state| node(&[(LOG, &[log(), case_bytes(&format!("log-zkmig-{state}.hex"))].concat())]);
    for state in [1, 2] {
        let text = expect(&in_state(state), "inconsistent", &["MigrationUnfinished"]);
        expect_text(&text, &["offset 7", &format!("found:     state {state}")]);
    }
    expect(&in_state(3), "sound", &[]);
}

#[test]
fn for_a_lost_majority_both_commands_name_the_newest_copy_and_restore() {
    let place = with_log(&[]);
    place.write("observer/meta.properties", identity(DIR_B).replace("node.id=1", "node.id=9"));
    place.write(&format!("observer/__cluster_metadata-0/{LOG}"), log());
    place.write(&part(LOG), &log()[..284]);
    expect_text(
        &place.run(&["verify", "d1", "observer"]).out,
        &["observer has the newest log", "`kraftlog restore`"],
    );
    expect_text(
        &place.run(&["repair", "d1", "--from", "observer"]).out,
        &["observer is newer", "`kraftlog restore`"],
    );
}

#[test]
fn addresses_that_no_voter_can_reach_are_findings() {
    let record = voters(
        7,
        &[(1, "10.0.0.1"), (2, "localhost"), (3, "10.0.0.1"), (4, "0.0.0.0"), (5, "no.such.host.invalid")],
    );
    let place = node(&[(LOG, &[log(), record].concat()), ("quorum-state", VOTE.as_bytes())]);
    let parts = [
        "2 at localhost:9093, a loopback",
        "3 at 10.0.0.1:9093, the same address as voter 1",
        "4 at 0.0.0.0",
        "kraftlog restore",
    ];
    expect_text(&expect(&place, "inconsistent", &["VoterAddress"; 3]), &parts);
}

#[test]
fn a_jump_of_the_voters_is_a_note_with_both_offsets() {
    let records = [log(), voters(7, &[(1, "a"), (2, "b"), (3, "c")]), voters(8, &[(4, "d")])].concat();
    let text = expect(&node(&[(LOG, &records)]), "sound", &[]);
    expect_text(&text, &["VoterSetJump", "{1, 2, 3} at offset 7, then {4} at offset 8"]);
}
