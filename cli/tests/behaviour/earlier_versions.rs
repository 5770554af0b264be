//! What the commands of earlier releases have stored is still read. `tests/fixtures/earlier-versions/ORIGIN.md` describes it.

use super::members::{Quorum, assert_has_the_topic, campaign, fetch_until, lead, stop};
use super::support::{DYNAMIC, Place};
use super::verify::unchanged_json;
use kraftlog_codecs::batch::Batches;
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_core::bare_log::{Isolation, MetadataDir, Role};
use kraftlog_core::io::BackendChoice;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::{LogConfig, MetadataLog, Offset};
use kraftlog_tests::fixtures;
use kraftlog_tools::restore::LogReport;
use std::collections::BTreeMap;

/// The releases that have written the fixtures of this file.
const COMMITS: [&str; 4] = ["d5ff223", "44077b0", "3c8d9fc", "22257f0"];

/// The quorums whose node 2 is a new voter, each with the content of its mark, and whether that node has lost records.
const NEW_VOTERS: [(&str, &str, bool); 5] = [
    ("3c8d9fc-new-voter-lost-vote", "", false),
    ("3c8d9fc-new-voter-lost-disk", "", true),
    ("22257f0-new-voter-lost-vote", "votes\n", false),
    ("22257f0-new-voter-lost-disk", "records\n", true),
    ("22257f0-new-voter-partly-fetched", "records\n", true),
];

pub(crate) fn unpacked(name: &str) -> Place {
    let place = Place::empty();
    fixtures::capture(&format!("earlier-versions/{name}")).unpack_into(place.root.path()).unwrap();
    place
}

fn succeeds(place: &Place, args: &[&str]) -> String {
    let ran = place.run(args);
    assert_eq!(ran.code, 0, "{args:?}: {}{}", ran.out, ran.err);
    ran.out
}

/// Everything below `dir`, with permissions and bytes.
pub(crate) fn files(place: &Place, dir: &str) -> Vec<(String, u32, Option<Vec<u8>>)> {
    let (prefix, tree) = (format!("{dir}/"), place.tree().into_iter());
    let tree = tree.filter(|(path, _)| !path.ends_with(".lock"));
    tree.filter_map(|(path, (mode, bytes))| Some((path.strip_prefix(&prefix)?.to_owned(), mode, bytes)))
        .collect()
}

#[test]
fn an_observers_copy_and_its_earlier_state_are_whole_and_can_be_restored() {
    let earlier = "copy/kraftlog.earlier/00000000000000000014-0000000001";
    let states = [("copy", 16, 4), (earlier, 14, 2)];
    for (commit, (dir, end, count)) in
        COMMITS.into_iter().flat_map(|commit| states.map(|state| (commit, state)))
    {
        let place = unpacked(&format!("{commit}-observer"));
        let (code, report) = unchanged_json(&place, &["verify", dir, "--deep"]);
        assert_eq!((code, &report["directories"][0]["log"]["endOffset"]), (0, &end.into()), "{report:#}");
        assert!(succeeds(&place, &["info", dir]).contains("role: observer"), "{dir}");

        place.write("F", DYNAMIC);
        succeeds(&place, &["restore", "-c", "F", "--from", dir, "--yes"]);
        for dir in [dir, "d1"] {
            let topics = succeeds(&place, &["shell", dir, "ls", "/image/topics/byName"]);
            let mut expected = ["first", "second", "third", "fourth"][..count].to_vec();
            expected.sort_unstable();
            assert_eq!(Vec::from_iter(topics.lines()), expected, "{dir}");
        }

        let mut config = LogConfig::default();
        config.role = Role::Observer;
        let locked = block_on(MetadataDir::open(&place.path(dir), BackendChoice::Portable)).unwrap();
        let (log, report) = MetadataLog::open_blocking(locked, config).unwrap();
        assert!(report.torn_tail.is_none() && report.state_fault.is_none(), "{report}");
        assert_eq!(log.end_offset(), Offset(end));
        log.close_blocking().unwrap();
    }
}

#[test]
fn a_repair_is_undone_byte_for_byte() {
    for commit in COMMITS {
        let place = unpacked(&format!("{commit}-repairs"));
        succeeds(&place, &["verify", "inside", "--deep"]);
        succeeds(&place, &["repair", "inside", "--undo", "--yes"]);
        assert!(files(&place, "inside") == files(&place, "damaged"), "the undo has left other bytes");
    }
}

#[test]
fn a_repair_with_its_old_bytes_on_another_disk_is_undone_byte_for_byte() {
    for commit in COMMITS {
        let place = unpacked(&format!("{commit}-repairs"));
        // The folder gets the name that it would have if the repair had run here.
        let home = place.path("outside").canonicalize().unwrap();
        let [old, new] = [b"/tmp/kraftlog-fixtures/outside", home.as_os_str().as_encoded_bytes()]
            .map(|path| format!("kept/kraftlog.repair-{:08x}-", crc32c(path)));
        let folder = place.tree().into_keys().find(|name| name.starts_with(&old)).unwrap();
        std::fs::rename(place.path(&folder), place.path(&folder.replace(&old, &new))).unwrap();

        succeeds(&place, &["repair", "outside", "--keep-in", "kept", "--undo", "--yes"]);
        assert!(files(&place, "outside") == files(&place, "damaged"), "the undo has left other bytes");
        assert_eq!(files(&place, "kept"), []);
    }
}

#[test]
fn restore_compares_a_report_of_info_with_the_copies() {
    for commit in COMMITS {
        let report = format!("{commit}-info.json");
        let place = unpacked(&report);
        place.write("F", DYNAMIC);
        place.unpack("single-node-4.4.0/three-runs", "same");
        place.unpack("single-node-4.4.0/two-runs", "older");
        let restore = |copy| ["restore", "-c", "F", "--from", copy, "--from", &report];
        succeeds(&place, &restore("same"));
        let ran = place.run(&restore("older"));
        let text = ran.out + &ran.err;
        assert!(ran.code == 5 && text.contains(&report) && text.contains("195"), "{}: {text}", ran.code);
    }
}

#[test]
fn a_report_of_a_lost_end_keeps_its_epochs_and_stops_the_restore_of_an_older_copy() {
    for name in ["3c8d9fc-lost-end", "22257f0-lost-end"] {
        let place = unpacked(name);
        let stored: serde_json::Value = serde_json::from_slice(&place.read("lost.json")).unwrap();
        let read: LogReport = serde_json::from_value(stored["metadataLog"].clone()).unwrap();
        assert!(stored["metadataLog"]["recordedEpochs"].is_array(), "{stored:#}");
        assert_eq!(
            serde_json::to_value(read).unwrap()["recordedEpochs"],
            stored["metadataLog"]["recordedEpochs"]
        );

        place.write("F", DYNAMIC);
        place.unpack("single-node-4.4.0/two-runs", "older");
        place
            .run(&["restore", "-c", "F", "--from", "older", "--from", "lost.json"])
            .expect(5, "had reached offset 195");
    }
}

#[test]
fn a_new_voter_stays_new_until_it_has_caught_up_and_can_then_lead() {
    for (name, content, _) in NEW_VOTERS {
        let quorum = Quorum::configure(unpacked(name), 3);
        let mark = quorum.place.path("d2/__cluster_metadata-0/kraftlog.new-voter");
        assert_eq!(std::fs::read_to_string(&mark).unwrap(), content, "{name}");

        let [one, two, three] = [1, 2, 3].map(|id| quorum.start(id));
        assert_eq!([&one, &two, &three].map(|voter| voter.is_new_voter()), [false, true, false], "{name}");

        let leadership = lead(&one, &[&three]);
        fetch_until(&one, &[&two, &three], || !two.is_new_voter());
        assert!(!mark.exists(), "{name}");
        assert_eq!(two.ends().end, one.ends().end, "{name}");

        drop(leadership);
        stop(one);
        stop(two);
        assert_has_the_topic(&lead(&quorum.start(2), &[&three]));
    }
}

#[test]
fn a_stored_mark_tells_a_lost_vote_from_a_lost_disk_in_an_election_by_all_voters() {
    for (name, _, has_lost_records) in NEW_VOTERS {
        let quorum = Quorum::configure(unpacked(name), 3);
        std::fs::remove_dir_all(quorum.place.path("d3/__cluster_metadata-0")).unwrap();

        let [one, two, three] = [1, 2, 3].map(|id| quorum.start(id));
        if has_lost_records {
            let refusal = campaign(&one, &[&two, &three]).expect_err(name).to_string();
            assert!(refusal.contains("[2, 3] have lost their records"), "{name}: {refusal}");
        } else {
            assert_has_the_topic(&lead(&one, &[&two, &three]));
        }
    }
}

#[test]
fn each_append_in_a_shared_batch_is_at_its_acknowledged_offsets_on_each_voter() {
    let place = unpacked("22257f0-shared-batches");
    let appends = acknowledged_appends(&place);
    succeeds(&place, &["verify", "d1", "d2", "d3", "--deep"]);

    for dir in ["d1", "d2", "d3"] {
        let locked = block_on(MetadataDir::open(&place.path(dir), BackendChoice::Portable)).unwrap();
        let (log, report) = MetadataLog::open_blocking(locked, LogConfig::default()).unwrap();
        assert!(report.is_quiet(), "{report}");

        let mut inside_a_batch = 0;
        for (end, names) in &appends {
            let first = end - names.len() as i64;
            let read = block_on(log.read(Offset(first), Isolation::Uncommitted, 1)).unwrap();
            let topics = topics_by_offset(&read.bytes);

            let found = Vec::from_iter(topics.range(first..*end).map(|(_, name)| name.as_str()));
            assert_eq!(&found, names, "{dir}, offset {first}");
            inside_a_batch += usize::from(topics.contains_key(end));
        }
        assert!(inside_a_batch > 0, "no appends in {dir} share a batch");
        log.close_blocking().unwrap();
    }
}

#[test]
fn a_former_follower_leads_with_the_topics_of_all_shared_batches() {
    let quorum = Quorum::configure(unpacked("22257f0-shared-batches"), 3);
    let mut expected = vec!["orders".to_owned()];
    expected.extend(acknowledged_appends(&quorum.place).into_iter().flat_map(|(_, names)| names));

    let [two, three] = [2, 3].map(|id| quorum.start(id));
    let image = lead(&two, &[&three]).image().unwrap();

    let mut found = Vec::from_iter(image.topics().iter_by_name().map(|topic| topic.name().to_owned()));
    found.sort_unstable();
    assert_eq!(found, expected);
}

/// The end offset and the topics of each line of `appends.txt`.
fn acknowledged_appends(place: &Place) -> Vec<(i64, Vec<String>)> {
    let text = String::from_utf8(place.read("appends.txt")).unwrap();

    Vec::from_iter(text.lines().map(|line| {
        let (end, names) = line.split_once(' ').unwrap();
        (end.parse().unwrap(), names.split(' ').map(str::to_owned).collect())
    }))
}

/// The names in the first batch, which must have only topics.
fn topics_by_offset(bytes: &[u8]) -> BTreeMap<i64, String> {
    let (_, batch) = Batches::new(bytes).next().unwrap();

    BTreeMap::from_iter(batch.unwrap().records().unwrap().map(|record| {
        let record = record.unwrap();
        match MetadataRecord::decode(record.payload()).unwrap().record {
            MetadataRecord::Topic(topic) => (record.offset, topic.name.to_owned()),
            other => panic!("offset {} has {other:?}", record.offset),
        }
    }))
}
