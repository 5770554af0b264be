//! `shell` prints what kafka-metadata-shell prints, and no secrets.

use super::support::{Place, Ran};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions, Batches};
use kraftlog_tests::fixtures;
use kraftlog_tests::image::history::History;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs::File;

pub(crate) const NEWEST: &str = "d/__cluster_metadata-0/00000000000000001396-0000000002.checkpoint";

/// The directory `d` of a real Kafka, and the snapshot `rare`.
pub(crate) fn lived() -> Place {
    let place = Place::empty();
    place.unpack("lived-4.3.1/n1-stopped", "d");
    std::fs::copy(fixtures::root().join("shell-4.3.1/rare-values.checkpoint"), place.path("rare")).unwrap();
    place
}

/// The values of all files below `/image`, without the provenance.
fn export(place: &Place, args: &[&str]) -> BTreeMap<String, Value> {
    let ran = place.run(&[&["shell"], args, &["tree", "/image", "--output", "json"]].concat());
    assert_eq!(ran.code, 0, "{}", ran.err);
    let lines = ran.out.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let files = lines.map(|line| (line["path"].as_str().unwrap().to_owned(), line["value"].clone()));
    files.filter(|(path, _)| path != "/image/provenance").collect()
}

#[test]
fn every_node_is_printed_as_by_kafka() {
    let place = lived();
    for (snapshot, name) in [(NEWEST, "lived.txt"), ("rare", "rare-values.txt")] {
        let kafka = std::fs::read_to_string(fixtures::root().join("shell-4.3.1").join(name)).unwrap();
        let both = File::create(place.path(name)).unwrap();
        let (commands, expected): (Vec<_>, Vec<_>) = kafka.lines().partition(|line| line.starts_with("$ "));
        for words in commands {
            let mut command = place.command(&["shell", "--show-secrets", "--snapshot", snapshot]);
            command.stdout(both.try_clone().unwrap()).stderr(both.try_clone().unwrap());
            command.args(words.split(' ').skip(1)).status().unwrap();
        }
        let ours = String::from_utf8(place.read(name)).unwrap();
        ours.lines().zip(&expected).for_each(|(ours, kafka)| assert_eq!(ours, *kafka, "{name}"));
        assert_eq!(ours.lines().count(), expected.len());
        assert!(expected.len() > 300);
    }
}

#[test]
fn default_quotas_have_names_of_their_own() {
    let names = lived().run(&["shell", NEWEST, "ls", "/image/clientQuotas"]).out;
    assert!(
        names.contains("\nclientId[default]_user(alice)\n") && names.contains("\nuser[default]\n"),
        "{names}"
    );
}

#[test]
fn secrets_are_printed_only_on_request() {
    let place = lived();
    for output in ["human", "json"] {
        let secrets = |args: &[&str]| -> usize {
            let out = place.run(&[args, &["--output", output]].concat()).out;
            assert!(out.contains("PEM") || args.contains(&"--print-data-log"), "{args:?}");
            ["hunter2", "68756e74657232", "aHVudGVyMg"].iter().map(|secret| out.matches(secret).count()).sum()
        };
        for args in [&["shell", "rare", "tree"][..], &["diff", "d", "rare"], &["diff", "rare", "d"]] {
            assert_eq!((secrets(args), secrets(&[args, &["--show-secrets"]].concat())), (0, 7), "{args:?}");
        }
        for args in [&["dump", "rare"][..], &["dump", "rare", "--print-data-log"]] {
            let with = |option| secrets(&[args, &[option]].concat());
            assert_eq!(
                (secrets(args), with("--hide-secrets"), with("--show-secrets")),
                (0, 0, 7),
                "{args:?}"
            );
        }
    }
}

#[test]
fn a_script_continues_after_a_failed_command_and_fails_at_its_end() {
    let place = lived();
    let script =
        place.write("script", "cd '/image/configs/GROUP:a b'\nrm x\n\ncd none\npwd\nhistory 2\nexit\npwd\n");
    let ran =
        Ran::from(place.command(&["shell", "rare"]).stdin(File::open(script).unwrap()).output().unwrap());
    assert_eq!((ran.code, &*ran.out), (1, "/image/configs/GROUP:a b\n    4  pwd\n    5  history 2\n"));
    assert_eq!(ran.err, "unknown command rm; `help` lists the commands\ncd: none: no such directory.\n");
    assert_eq!(export(&place, &["rare"])["/image/topics/byName/orders/10"]["replicas"], json!([1, 2]));
}

/// The names in these histories contain line feeds.
#[test]
fn diff_has_the_paths_and_values_of_the_tree_and_both_escape_names() {
    let (place, mut text) = (Place::empty(), String::new());
    place.write("empty/0.log", "");
    for seed in 0..8 {
        place.write("0.log", History::new(seed).batches.concat());
        let added = place.run(&["diff", "empty", "0.log", "--output", "json"]).lines("added");
        let files = export(&place, &["0.log"]);
        for line in &added {
            assert_eq!(
                files.get(line["path"].as_str().unwrap()),
                Some(&line["after"]),
                "seed {seed}: {line}"
            );
        }
        let lines = place.run(&["diff", "empty", "0.log"]).out;
        assert!(!added.is_empty() && lines.lines().count() == added.len(), "seed {seed}");
        text += &place.run(&["shell", "0.log", "tree", r"/image/topics/byName/grüße\n"]).out;
    }
    assert!(text.contains(r"grüße\n") && !text.contains("grüße\n"), "{text}");
}

#[test]
fn the_number_of_threads_changes_no_output() {
    let place = lived();
    let before = place.run(&["shell", "d", "tree", "/image"]).out;
    // A thread needs a batch of its own.
    let (old, mut new, mut offset) = (place.read(NEWEST), Vec::new(), 0);
    for batch in Batches::new(&old).map(|(_, batch)| batch.unwrap()) {
        let header = batch.header();
        if header.is_control() {
            new.extend_from_slice(batch.bytes());
            offset = header.next_offset();
            continue;
        }
        for record in batch.records().unwrap() {
            let mut single = BatchBuilder::new(
                &mut new,
                BatchOptions::data(offset, header.leader_epoch, header.max_timestamp),
            );
            single.append(None, record.unwrap().payload()).unwrap();
            offset = single.finish().next_offset();
        }
    }
    assert!(Batches::new(&new).count() > 20);
    std::fs::remove_file(place.path(NEWEST)).unwrap();
    place.write(NEWEST, new);
    assert_eq!(place.run(&["shell", "--threads", "7", "d", "tree", "/image"]).out, before);
    for command in [&["shell", "d", "tree", "/image"][..], &["diff", "rare", "d"], &["verify", "--deep", "d"]]
    {
        let run = |more: &[&str]| place.run(&[&command[..1], more, &command[1..]].concat());
        let [default, one, seven] =
            [&[][..], &["--threads", "1"], &["--threads", "7"]].map(run).map(|ran| (ran.code, ran.out));
        assert!(default.0 <= 1 && !default.1.is_empty() && one == default && seven == default, "{command:?}");
        let refused = run(&["--threads", "0"]);
        assert!(refused.code == 2 && refused.err.contains("--threads"), "{}", refused.err);
    }
}
