//! `kraftlog dump` replaces kafka-dump-log in scripts.

use super::support::{Place, case_bytes};
use kraftlog_codecs::crc::crc32c;
use kraftlog_tests::fixtures;

const LOG: &str = "d/__cluster_metadata-0/00000000000000000000.log";

fn with_capture(name: &str) -> Place {
    let place = Place::empty();
    place.unpack(name, "d");
    place
}

fn files(place: &Place) -> Vec<String> {
    place.tree().into_keys().filter(|name| place.path(name).is_file()).collect()
}

#[test]
fn each_option_prints_what_kafka_dump_log_prints() {
    let table = std::fs::read_to_string(fixtures::root().join("dump-log-4.4.0/outputs.tsv")).unwrap();
    let rows: Vec<Vec<&str>> = table.lines().map(|row| row.split('\t').collect()).collect();
    assert!(rows.len() > 150);
    let mut different = Vec::new();
    for rows in rows.chunk_by(|a, b| a[0] == b[0]) {
        let (place, capture) = (Place::empty(), rows[0][0]);
        std::fs::create_dir_all(place.path(capture).parent().unwrap()).unwrap();
        place.unpack(capture, capture);
        let all = files(&place).join(",");
        for row in rows {
            let files = if row[2] == "*" { all.clone() } else { format!("{capture}/{}", row[2]) };
            let ran = place.run(
                &[vec!["dump", "--show-secrets", "--files", &files], row[1].split_whitespace().collect()]
                    .concat(),
            );
            let ours = format!("{} {} {:08x}", ran.code, ran.out.len(), crc32c(ran.out.as_bytes()));
            if ours != row[3] {
                different.push(format!("{}, but we have {ours}", row.join(" ")));
            }
        }
    }
    assert!(different.is_empty(), "{different:#?}");
}

#[test]
fn a_path_alone_is_the_form_of_kafkas_manual() {
    let place = with_capture("lived-3.9.1/n1-stopped");
    let list = format!("{},", LOG.replace('/', "//"));
    for more in [&[][..], &["--skip-record-metadata"]] {
        let kafka = place.run(&[&["dump", "--cluster-metadata-decoder", "--files", &list], more].concat());
        assert_eq!((kafka.code, kafka.out.matches("payload: {").count()), (0, 46));
        assert_eq!(place.run(&[&["dump", LOG], more].concat()).out, kafka.out);
    }
}

#[test]
fn a_file_of_another_kind_is_not_called_damaged() {
    let place = with_capture("lived-3.9.1/n1-stopped");
    place.write("d/notes.txt", "not a batch");
    place.write("d/kraftlog.state", [1; 80]);
    std::fs::create_dir(place.path("d/kraftlog.cut")).unwrap();
    for name in files(&place).iter().map(String::as_str).chain(["d/kraftlog.cut"]) {
        let ran = place.run(&["dump", name]);
        assert!(ran.code == 0 && !ran.out.contains("invalid"), "{name}: {}{}", ran.out, ran.err);
        let json = place.run(&["dump", "--output", "json", name]);
        assert_eq!(json.lines("file").len(), json.lines("end").len(), "{name}");
    }
    assert!(place.run(&["dump", "d/meta.properties"]).out.contains("\nnode.id=1\n"));
    let producers = "d/__cluster_metadata-0/00000000000000000047.snapshot";
    assert_eq!(place.run(&["dump", producers]).out, format!("Dumping {producers}\n"));
    for damaged in [producers, "d/0.log.bak"] {
        place.write(damaged, [0, 1, 0, 0, 0, 0, 0, 0, 0, 0]);
        place.refused(&["dump", damaged]);
    }
}

#[test]
fn the_values_of_a_topic_are_text_and_those_of_a_copied_metadata_log_are_not() {
    let place = with_capture("dump-log-4.4.0/topic");
    let ran = place.run(&["dump", "d/orders-1"]);
    assert!(ran.code == 0 && ran.out.contains(" payload: hi\n"), "{}{}", ran.out, ran.err);
    assert!(
        place
            .run(&["dump", "--deep-iteration", "--files", "d/orders-1"])
            .err
            .contains("  6 is followed by 9\n")
    );
    place.write("backup-1/0.log", case_bytes("fx-log.hex"));
    assert!(place.run(&["dump", "backup-1"]).out.contains("payload: {"));
    place.write("backup-1/partition.metadata", "version: 0\ntopic_id: Jk01gj4RQRegVl2GLqYuTg");
    assert!(!place.run(&["dump", "backup-1"]).out.contains("payload: {"));
}

#[test]
fn a_time_index_is_compared_with_its_segment() {
    let place = with_capture("dump-log-4.4.0/topic");
    let entries = [(9i64, 3i32), (8, 4)]
        .map(|(time, offset)| [&time.to_be_bytes()[..], &offset.to_be_bytes()].concat());
    let index = "d/orders-1/00000000000000000000.timeindex";
    place.write(index, entries.concat());
    let err = place.refused(&["dump", "--verify-index-only", index]).err;
    for text in
        ["9, log timestamp: 1700000000003", "8, Previously indexed timestamp: 9", "4, found log offset: 5"]
    {
        assert!(err.contains(text), "{err}");
    }
    place.write("0.index", []);
    assert_eq!(
        place.run(&["dump", "--verify-index-only", "0.index"]).code,
        3,
        "there is no segment to compare with"
    );
}

#[test]
fn a_decoder_of_other_topics_gets_one_sentence() {
    let topics = ["offsets", "transaction-log", "remote-log-metadata", "share-group-state"]
        .map(|name| format!("--{name}-decoder"));
    for option in
        topics.iter().map(String::as_str).chain(["--key-decoder-class=a.B", "--value-decoder-class=a.B"])
    {
        let ran = Place::empty().run(&["dump", option, "--files", LOG]);
        assert_eq!((ran.code, ran.out.as_str(), ran.err.lines().count()), (2, "", 1));
        assert!(
            ran.err.starts_with(option.trim_end_matches("=a.B")) && ran.err.contains("does not apply"),
            "{}",
            ran.err
        );
    }
}
