//! Intact bytes of a newer Kafka or of another distribution: no command calls them damaged, and backups and restores keep them.
//!
//! The directories are built here. Type 516 is one of AutoMQ, tag 100 one of Inkless, and `confluent.metadata.version` is of Confluent Server.

use crate::support::{DIR_A, ID, Place, Ran};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::{
    FeatureLevelRecord, MetadataRecord, RegisterBrokerRecord, RemoveTopicRecord, TopicRecord,
    ZkMigrationStateRecord,
};

const LOG: &str = "__cluster_metadata-0/00000000000000000000.log";
const SNAPSHOT: &str = "__cluster_metadata-0/00000000000000000003-0000000001.checkpoint";
const TIME_MS: i64 = 1_700_000_000_000;

const NO_OP: &[u8] = &[1, 20, 0, 0];
const TYPE_516: &[u8] = &[1, 0x84, 4, 0, 0xab, 0xcd];
const TAG_100: &[u8] = &[1, 20, 0, 1, 100, 2, 0xab, 0xcd];

/// Controller 1 on the empty directory `n`.
const CONFIG: &str = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://127.0.0.1:9093\n\
    controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@127.0.0.1:9093\nlog.dirs=n\n";

/// The content of a batch with one record.
#[derive(Clone)]
enum Entry {
    Data(Vec<u8>),
    Control(u8, Vec<u8>),
}
use Entry::{Control, Data};

fn encoded<'a>(record: impl Into<MetadataRecord<'a>>) -> Entry {
    let mut value = Vec::new();
    record.into().encode(0, &mut value).unwrap();
    Data(value)
}

fn feature(name: &str, feature_level: i16) -> Entry {
    encoded(FeatureLevelRecord { name, feature_level, ..Default::default() })
}

fn apache() -> Entry {
    feature("metadata.version", 21)
}

/// It removes a topic that no record has created.
fn conflict() -> Entry {
    encoded(RemoveTopicRecord::default())
}

fn batches(entries: &[Entry]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (offset, entry) in (0..).zip(entries) {
        let (options, key, value) = match entry {
            Data(value) => (BatchOptions::data(offset, 1, TIME_MS), None, value),
            Control(kind, value) => {
                (BatchOptions::control(offset, 1, TIME_MS), Some([0, 0, 0, *kind]), value)
            }
        };
        let mut batch = BatchBuilder::new(&mut bytes, options);
        batch.append(key.as_ref().map(|key| &key[..]), value).unwrap();
        batch.finish();
    }
    bytes
}

fn snapshot(entries: &[Entry]) -> Vec<u8> {
    let header = Control(3, [&[0, 0][..], &TIME_MS.to_be_bytes(), &[0]].concat());
    batches(&[&[header], entries, &[Control(4, vec![0, 0, 0])]].concat())
}

/// The directory `d`, with `first` at offset 1, a snapshot that ends at 3, and `later` from there on. The file `own` is its configuration.
fn node(first: Entry, in_snapshot: &[Entry], later: &[Entry]) -> Place {
    let place = Place::new(CONFIG);
    place.write("own", CONFIG.replace("log.dirs=n", "log.dirs=d"));
    std::fs::create_dir_all(place.path("n")).unwrap();

    let leader_change = Control(2, vec![0, 0, 0, 0, 0, 1, 1, 1, 0]);
    let log = [&[leader_change, first.clone(), Data(NO_OP.into())], later, &[Data(NO_OP.into())]].concat();
    place.write(&format!("d/{LOG}"), batches(&log));
    place.write(&format!("d/{SNAPSHOT}"), snapshot(&[&[first], in_snapshot].concat()));
    place
        .write("d/meta.properties", format!("version=1\nnode.id=1\ncluster.id={ID}\ndirectory.id={DIR_A}\n"));
    place.write(
        "d/__cluster_metadata-0/quorum-state",
        r#"{"clusterId":"","leaderId":1,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}"#,
    );
    place
}

fn run(place: &Place, line: &str) -> Ran {
    let ran = place.run(&line.split(' ').collect::<Vec<_>>());
    // The plan of a restore wraps its lines.
    let flat = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    Ran { code: ran.code, out: flat(&ran.out), err: flat(&ran.err) }
}

/// Runs a command that must neither speak of damage, nor advise to remove or replace a file.
#[track_caller]
fn calm(place: &Place, line: &str) -> Ran {
    let ran = run(place, line);
    let text = format!("{} {}", ran.out, ran.err);
    for word in [
        "corrupt",
        "inconsistent",
        "damaged",
        "the damage",
        "move it",
        "from another",
        "compare it with",
        "--older-copy",
    ] {
        assert!(!text.contains(word), "{line} says {word:?}: {text}");
    }
    ran
}

/// Each record with the exit status of `verify`, and the words that name it.
fn records() -> Vec<(Entry, i32, &'static str)> {
    vec![
        (Data(TYPE_516.into()), 1, "type 516 version 0"),
        (Data(vec![1, 2, 9, 0xab]), 1, "type 2 version 9"),
        (Data(vec![2, 20, 0, 0]), 1, "frame version 2"),
        (Data(TAG_100.into()), 0, "type 20 with the tagged field 100"),
        (feature("metadata.version", 40), 1, "metadata.version 40"),
        (feature("group.version", 9), 1, "level 9"),
        (feature("stream.version", 1), 1, "stream.version"),
        (Control(9, vec![0, 0, 0]), 0, "control type 9"),
    ]
}

/// Backs `d` up, restores that backup to `n`, and compares the bytes.
#[track_caller]
fn back_up_and_restore(place: &Place, code: i32, words: &str) {
    assert!(calm(place, "backup d --to store").code <= code, "{words}");
    calm(place, "restore -c F --from store --yes").expect(0, words);

    let (old, new) = (place.read(&format!("d/{LOG}")), run(place, "verify n d"));
    assert!(new.out.contains(words), "{}", new.out);
    let restored =
        place.tree().into_iter().filter(|(name, _)| name.starts_with("n/") && name.ends_with(".log"));
    let restored: Vec<u8> = restored.flat_map(|(_, (_, bytes))| bytes.unwrap()).collect();
    assert!(restored.starts_with(&old), "{words}");
}

#[test]
fn a_record_in_the_log_is_named_backed_up_and_restored() {
    for (entry, code, words) in records() {
        let place = node(apache(), &[], &[entry]);

        calm(&place, "verify d").expect(code, words);
        calm(&place, "verify d --deep").expect(code, "offset 3");
        for line in ["check-start -c own", "repair d", "info -c own", "shell d ls", "history d"] {
            calm(&place, line);
        }
        back_up_and_restore(&place, code, words);
    }
}

/// The only advice was a newer build, which does not exist for a field of the operator's own program.
#[test]
fn a_restore_before_an_unknown_field_gives_a_log_without_it() {
    let place = node(apache(), &[], &[Data(NO_OP.into()), Data(TAG_100.into())]);
    calm(&place, "verify d").expect(0, "If a program of your own did, stop appending it");
    calm(&place, "shell d ls")
        .expect(0, "offset 4 has type 20 with tagged field 100")
        .expect(0, "`kraftlog restore --at` with an earlier offset");

    run(&place, "restore -c F --from d --at 3 --yes").expect(0, "");
    for line in ["verify n --deep", "shell n ls"] {
        let ran = run(&place, line);
        assert!(ran.code == 0 && !(ran.out + &ran.err).contains("tagged field"), "{line}");
    }
}

#[test]
fn a_later_backup_begins_at_the_snapshot_of_kafka() {
    let unknown = Data(TYPE_516.into());
    let place = node(apache(), std::slice::from_ref(&unknown), &[]);
    calm(&place, "backup d --to store");

    let longer = node(apache(), &[], &[Data(NO_OP.into()), unknown]);
    place.write(&format!("d/{LOG}"), longer.read(&format!("d/{LOG}")));
    calm(&place, "backup d --to store");
    assert!(place.tree().keys().any(|name| name.contains("_000000000003-000000000006_")));
}

#[cfg(feature = "observe")]
#[test]
fn the_copy_of_an_observer_and_its_backups_are_restored_with_an_unknown_field() {
    use crate::observe::quorum::{once, quorum};

    let place = Place::empty();
    let leader = quorum(&place, "leader");
    leader.append_records(vec![TAG_100.into()]).unwrap();
    once(&place, &["--backup-to", "store"]).expect(0, "tagged field 100");

    for source in ["copy", "store"] {
        place.write("new", CONFIG.replace("log.dirs=n", &format!("log.dirs=from-{source}")));
        calm(&place, &format!("restore -c new --from {source} --yes")).expect(0, "tagged field 100");
        calm(&place, &format!("verify from-{source}")).expect(0, "tagged field 100");
    }
}

#[test]
fn a_record_in_a_snapshot_is_named_and_the_snapshot_is_restored_as_it_is() {
    for (entry, code, words) in records() {
        let place = node(apache(), &[entry], &[]);
        // Now only the snapshot has the state.
        std::fs::remove_file(place.path(&format!("d/{LOG}"))).unwrap();
        let no_op = Data(NO_OP.into());
        let last = batches(&vec![no_op.clone(); 4]).split_off(batches(&vec![no_op; 3]).len());
        place.write("d/__cluster_metadata-0/00000000000000000003.log", last);

        calm(&place, "verify d --deep").expect(code, words);
        for line in ["check-start -c own", "repair d", "shell d ls", "backup d --to store"] {
            calm(&place, line);
        }
        calm(&place, "restore -c F --from store --yes").expect(0, words);
        assert!(place.read(&format!("n/{SNAPSHOT}")) == place.read(&format!("d/{SNAPSHOT}")), "{words}");
    }
}

#[test]
fn a_conflict_is_damage_before_such_a_record_and_may_be_none_after_it() {
    for (entry, code, words) in records().into_iter().filter(|(entry, ..)| matches!(entry, Data(_))) {
        let after = node(apache(), &[], &[entry.clone(), conflict()]);
        if ["level 9", "stream.version"].contains(&words) {
            // The replay passes a feature. Such a backup must not count for the retention.
            run(&after, "verify d --deep").expect(1, "may explain this; keep the files");
            run(&after, "backup d --to store").expect(1, "is not sound: ReplayConflict");
        } else {
            calm(&after, "verify d --deep").expect(code, words).expect(code, "NotChecked");
        }
        calm(&after, "restore -c F --from d").expect(0, words);

        let before = node(apache(), &[], &[conflict(), entry]);
        run(&before, "verify d --deep").expect(1, "ReplayConflict");
        run(&before, "restore -c F --from d").expect(5, "no controller could replay");
    }
}

#[test]
fn a_repeated_topic_in_a_snapshot_is_reported_at_its_own_batch() {
    let topic =
        || encoded(TopicRecord { name: "orders", topic_id: DIR_A.parse().unwrap(), ..Default::default() });
    let footer_bytes = batches(&[Control(4, vec![0, 0, 0])]).len();
    let position = snapshot(&[apache(), topic()]).len() - footer_bytes;

    // The loader notices it at the end, or at the next record that needs the topics.
    for last in [feature("group.version", 1), conflict()] {
        let place = node(apache(), &[topic(), topic(), last], &[]);
        let (code, report) = crate::verify::unchanged_json(&place, &["verify", "d", "--deep"]);
        let findings = report.to_string();
        assert!(
            code == 1 && findings.contains(&format!(r#""position":{position}"#)),
            "{position}: {findings}"
        );
    }
}

#[test]
fn damage_after_such_a_record_is_found_and_repaired() {
    for (entry, code, words) in records() {
        let undecodable = node(apache(), &[], &[entry.clone(), Data(vec![1, 2, 0, 9])]);
        run(&undecodable, "verify d").expect(1, "BadRecord (corrupt)");

        let place = node(apache(), &[], &[entry, Data(NO_OP.into())]);
        assert_eq!(place.shell("cp -r d copy").code, 0);
        let good = place.read(&format!("d/{LOG}"));
        let mut damaged = good.clone();
        damaged[good.len() - batches(&[Data(NO_OP.into())]).len() - 3] ^= 1;
        place.write(&format!("d/{LOG}"), damaged);

        run(&place, "verify d").expect(1, "CorruptBatch").expect(1, "repair --from COPY");
        assert_eq!(run(&place, "backup d --to store").code, 5, "{words}");
        run(&place, "repair d --from copy --yes").expect(code, "Repaired");
        assert!(place.read(&format!("d/{LOG}")) == good, "{words}");
    }
}

#[test]
fn bad_records_are_damage_in_the_log_of_a_cluster_also_if_they_are_the_majority() {
    let place = node(apache(), &[], &vec![Data(b"hello".into()); 9]);
    run(&place, "verify d").expect(1, "BadRecord (corrupt)").expect(1, "replace the directory of this node");
}

/// `check-start` named only the record, and advised another release for a log with a gap.
#[test]
fn check_start_names_damage_beside_such_a_record() {
    for (entry, _, words) in records() {
        let place = node(apache(), &[], &[entry]);
        let no_ops = |count| batches(&vec![Data(NO_OP.into()); count]);
        place.write("d/__cluster_metadata-0/00000000000000000009.index", "");
        place.write("d/__cluster_metadata-0/00000000000000000009.log", no_ops(10).split_off(no_ops(9).len()));

        let ran = run(&place, "check-start -c own");
        assert!(ran.code == 1 && ran.out.contains("00000000000000000009.log"), "{words}: {}", ran.out);
    }
}

/// The restore took the transaction for open, and appended an abort at which a controller stops.
#[test]
fn a_record_of_a_newer_version_begins_or_ends_a_transaction() {
    let [begin, newer_begin, newer_end] =
        [(23, 0), (23, 9), (24, 9)].map(|(kind, version)| Data(vec![1, kind, version, 0]));

    for (records, is_open) in [(vec![begin, newer_end], false), (vec![newer_begin], true)] {
        let place = node(apache(), &[], &records);
        assert_eq!(run(&place, "restore -c F --from d --yes").code, 0);
        assert_eq!(run(&place, "dump n").out.contains("the controllers were lost"), is_open);
    }
}

/// The refusal named no record, and `--at` before it was refused, too.
#[test]
fn a_fit_names_the_record_and_each_way_that_it_offers_works() {
    let prevents_fit =
        |words: &str| words.starts_with("type") || words.starts_with("frame") || words.ends_with("40");

    for (entry, _, words) in records() {
        let place = node(apache(), &[], &[Data(NO_OP.into()), entry]);
        if !prevents_fit(words) {
            assert_eq!(calm(&place, "restore -c F --from d --at 5 --yes").code, 0, "{words}");
            continue;
        }

        for line in ["restore -c F --from d --at 5", "restore -c F --from d --accept-uncompared"] {
            calm(&place, line).expect(5, words).expect(5, "offset 4").expect(5, "use: --at 3");
        }
        assert_eq!(calm(&place, "restore -c F --from d").code, 0);
        assert_eq!(calm(&place, "restore -c F --from d --at 3 --yes").code, 0);
        calm(&place, "verify n --deep").expect(0, "Verdict: sound");
    }
}

/// `verify` said "corrupt", `check-start` advised moving the snapshot away, and `--at` asked for a later point.
#[test]
fn another_distribution_is_named() {
    const NAME: &str = "confluent.metadata.version";
    let place = node(feature(NAME, 127), &[], &[]);
    place.write("d/bootstrap.checkpoint", snapshot(&[feature(NAME, 127)]));
    let before = place.tree();

    calm(&place, "verify d --deep").expect(1, "OtherDistribution (newer): d/bootstrap.checkpoint");
    calm(&place, "check-start -c own").expect(1, NAME);
    calm(&place, "repair d --yes").expect(5, "nothing to repair");
    calm(&place, "restore -c F --from d --at 3").expect(5, NAME);
    #[cfg(feature = "observe")]
    calm(&place, "revert d --at 3 --all -c own").expect(5, NAME);
    assert!(place.tree() == before);
    back_up_and_restore(&place, 1, NAME);

    let mut cut = place.read("d/bootstrap.checkpoint");
    cut.pop();
    place.write("d/bootstrap.checkpoint", cut);
    run(&place, "verify d").expect(1, "BootstrapInvalid (corrupt)");
}

#[test]
fn a_cluster_from_before_kafka_3_3_is_sound_and_gets_its_next_step() {
    let place = node(encoded(RegisterBrokerRecord { broker_id: 7, ..Default::default() }), &[], &[]);

    calm(&place, "verify d --deep").expect(0, "kafka-features.sh upgrade");
    calm(&place, "check-start -c own").expect(1, "kafka-features.sh upgrade");
    calm(&place, "restore -c F --from d --at 3").expect(5, "kafka-features.sh upgrade");
    back_up_and_restore(&place, 0, "before Kafka 3.3");
}

#[test]
fn a_log_that_this_build_cannot_continue_is_backed_up_and_no_restore_is_offered() {
    let kraft_version_2 = Control(5, vec![0, 0, 0, 2, 0]);
    let migration = encoded(ZkMigrationStateRecord { zk_migration_state: 1, ..Default::default() });

    let newer_vote = node(apache(), &[], &[]);
    newer_vote
        .write("d/__cluster_metadata-0/quorum-state", r#"{"leaderId":1,"leaderEpoch":1,"data_version":2}"#);

    for (place, words) in [
        (newer_vote, "version 2"),
        (node(apache(), &[], std::slice::from_ref(&kraft_version_2)), "kraft.version 2"),
        (node(apache(), &[kraft_version_2], &[]), "kraft.version 2"),
        (node(apache(), &[], &[Control(6, vec![0, 1, 0xab])]), "control type 6 version 1"),
        (node(apache(), &[], &[migration]), "migration from ZooKeeper"),
    ] {
        run(&place, "verify d --deep").expect(1, words);
        assert!(run(&place, "backup d --to store").code <= 1, "{words}");
        assert!(place.tree().keys().any(|name| name.ends_with(".tar.gz")), "{words}");

        calm(&place, "restore -c own --from d").expect(5, words).expect(5, "that is no damage");
    }
}

#[test]
fn a_snapshot_that_differs_from_the_log_is_found_beside_an_unknown_field() {
    let place = node(apache(), &[Data(TAG_100.into()), feature("group.version", 1)], &[]);

    run(&place, "verify d --deep").expect(1, "SnapshotDiffers").expect(1, "may explain this; keep the files");
}

#[test]
fn the_plan_offers_surveys_only_if_the_restore_takes_them() {
    for (entry, has_surveys) in [(Data(TAG_100.into()), false), (feature("group.version", 9), true)] {
        let plan = calm(&node(apache(), &[], &[entry]), "restore -c F --from d").expect(0, "can be lost");

        assert_eq!(plan.out.contains("Survey the brokers"), has_surveys, "{}", plan.out);
        assert_eq!(plan.out.contains("Surveys cannot prevent that"), !has_surveys);
    }
}
