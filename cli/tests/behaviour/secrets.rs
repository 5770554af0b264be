//! Nodes get a known secret. Without a request, it is in no output, no event, no `Debug` form, and no file that other users can read.

use super::manual::commands;
use super::members::{Quorum, lead, stop, while_fetching};
use super::observe::quorum::{once, quorum_with};
use super::support::{DYNAMIC, ID, Place, control_batch};
use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchOptions, Batches};
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::metadata::{
    ConfigRecord, MetadataRecord, TopicRecord, UnknownRecord, UserScramCredentialRecord,
};
use kraftlog_codecs::properties::{Properties, entries};
use kraftlog_codecs::tagged::UnknownTags;
use kraftlog_core::Offset;
use kraftlog_core::bare_log::Isolation;
use kraftlog_core::format::FormatRequest;
use kraftlog_core::node::NodeConfig;
use kraftlog_core::quorum::Member;
use kraftlog_core::settings::Settings;
use kraftlog_io::rt::block_on;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::io::Write;
use std::process::Command;

/// It serves as a password, a salt, and a key of SCRAM-SHA-256.
const SECRET: &str = "hunter2-known-to-the-test-and-us";
const SECRET_IN_BASE64: &str = "aHVudGVyMi1rbm93bi10by10aGUtdGVzdC1hbmQtdXM=";
const PASSWORD_KEY: &str = "listener.name.tls.ssl.keystore.password";
const SEGMENT: &str = "__cluster_metadata-0/00000000000000000000.log";

/// The commands that read the two members `d1` and `d2`, or the running node `leader` and its observers.
const READERS: &[&str] = &[
    "info -c c1",
    "check-start -c c1",
    "verify d1 d2 --deep",
    "shell d1 tree /image",
    "history d1",
    "diff earlier copy",
    "dump d1",
    "dump d1 --hide-secrets",
    "dump d1 --print-data-log",
    "dump d1 --value-decoder-class",
    "dump d1 --cluster-metadata-decoder --skip-record-metadata",
    "backup d1 --to store",
    "dump store",
    "observe -c F --dir before --once --print-changes",
    "revert earlier -c F --broker-config listener.name.tls.ssl.keystore.password",
    "repair -c c2 --from d1 --yes",
    "restore -c lost --from d1 --yes",
    "restore -c lost-too --from store --older-copy store --yes",
];
/// These read no node.
const OTHER_COMMANDS: [&str; 7] =
    ["bench", "completions", "demo", "feature-dependencies", "man", "random-uuid", "version-mapping"];

/// The umask and the subscriber of events belong to a whole process, so this test starts itself again.
#[test]
fn a_known_secret_is_shown_nowhere_without_a_request() {
    const IS_CHILD: &str = "KRAFTLOG_TEST_IS_CHILD";
    if std::env::var_os(IS_CHILD).is_some() {
        return search_everywhere();
    }

    let mut child = Command::new("sh");
    child.args(["-c", r#"umask 000 && exec "$0" --exact "$1""#]).arg(std::env::current_exe().unwrap());
    child.arg("secrets::a_known_secret_is_shown_nowhere_without_a_request").env(IS_CHILD, "1");
    super::support::Ran::from(child.output().unwrap()).expect(0, "1 passed");
}

/// A newer Kafka may put a secret into a record, a field, or a control record that this release does not know.
#[test]
fn dump_shows_what_it_cannot_decode_only_on_request() {
    let tag = [&[9, SECRET.len() as u8], SECRET.as_bytes()].concat();
    let topic = TopicRecord { unknown_tags: UnknownTags::from_raw(&tag).unwrap(), ..TopicRecord::default() };
    let unknown =
        MetadataRecord::Unknown(UnknownRecord { api_key: 999, version: 0, body: SECRET.as_bytes() });
    let control = ControlRecord::Unknown { type_id: 99, key: &[0, 0, 0, 99], value: SECRET.as_bytes() };

    for batch in [
        data_batch(Offset::ZERO, 1, &encoded(topic.into())),
        data_batch(Offset::ZERO, 1, &encoded(unknown)),
        data_batch(Offset::ZERO, 1, SECRET.as_bytes()),
        control_batch(0, 1, 0, control),
    ] {
        let place = Place::empty();
        place.write("0.log", batch);

        for decoder in [&[][..], &["--cluster-metadata-decoder"], &["--print-data-log"]] {
            let dump = |more: &[&str]| place.run(&[&["dump", "0.log"], decoder, more].concat());
            assert!(has_secret(&dump(&["--output=json", "--show-secrets"]).out), "{decoder:?}");

            for ran in [dump(&[]), dump(&["--output=json"])] {
                assert!(!has_secret(&ran.out) && !has_secret(&ran.err), "{}{}", ran.out, ran.err);
            }
        }
    }
}

#[test]
fn dump_says_that_it_has_left_values_out_unless_that_was_requested() {
    let place = Place::empty();
    place.write("secret.log", data_batch(Offset::ZERO, 1, &encoded(password().into())));
    let retention = ConfigRecord::topic("orders", "retention.ms", Some("5"));
    place.write("plain.log", data_batch(Offset::ZERO, 1, &encoded(retention.into())));

    let ran = place.run(&["dump", "secret.log"]).expect(0, r#""value":"[redacted]""#);
    assert!(ran.err.contains("--show-secrets"), "{}", ran.err);
    assert_eq!(place.run(&["dump", "secret.log", "--show-secrets"]).expect(0, SECRET).err, "");

    let hidden = place.run(&["dump", "secret.log", "--hide-secrets"]);
    assert_eq!((hidden.code, hidden.out, hidden.err), (0, ran.out, String::new()));
    assert_eq!(place.run(&["dump", "plain.log"]).expect(0, r#""value":"5""#).err, "");
    assert_eq!(place.run(&["dump", "secret.log", "--hide-secrets", "--show-secrets"]).code, 2);
}

/// New records go into the active segment, whatever its mode is.
#[test]
fn a_start_keeps_other_users_from_the_files_of_kafka_and_of_earlier_releases() {
    let quorum = Quorum::configure(Place::empty(), 1);
    let place = &quorum.place;
    place.run(&["format", "-c", "c1", "-t", ID, "--layout", "4.3"]).expect(0, "");
    stop(quorum.start(1));
    place.shell("chmod -R g+rwX,o+rX d1 && chmod g+s d1/*-0").expect(0, "");

    stop(quorum.start(1));
    assert_eq!(place.tree()["d1/__cluster_metadata-0"].0, 0o2770);
    assert_eq!(place.tree()["d1/bootstrap.checkpoint"].0, 0o660);
}

fn search_everywhere() {
    let events = tempfile::NamedTempFile::new().unwrap();
    tracing_subscriber::fmt()
        .with_max_level(tracing::Level::TRACE)
        .with_writer(events.reopen().unwrap())
        .init();

    let mut search = Search::default();
    let quorum = Quorum::configure(Place::empty(), 2);
    let place = &quorum.place;
    search.values_of_settings(place);
    search.members(&quorum);
    search.commands(place);
    search.files(place);

    let events = std::fs::read_to_string(events.path()).unwrap();
    assert!(events.contains("kraftlog::"), "there is no event");
    search.text("an event", &events);

    assert!(search.found.is_empty(), "the secret is in {:#?}", search.found);
}

#[derive(Default)]
struct Search {
    /// The places that have the secret.
    found: BTreeSet<String>,
}

impl Search {
    fn text(&mut self, name: &str, text: &str) {
        if has_secret(text) {
            self.found.insert(name.to_owned());
        }
    }

    fn value<T: Debug>(&mut self, value: T) {
        self.text(std::any::type_name::<T>(), &format!("{value:?}"));
    }

    fn run(&mut self, place: &Place, args: &[&str]) {
        let ran = place.run(args);
        let has_differences = args[0] == "diff" && !ran.out.is_empty();
        assert_eq!(ran.code, i32::from(has_differences), "{args:?}: {}{}", ran.out, ran.err);
        self.text(&args.join(" "), &(ran.out + &ran.err));
    }

    fn values_of_settings(&mut self, place: &Place) {
        let text = format!("{DYNAMIC}{PASSWORD_KEY}={SECRET}\n");
        self.value(Properties::parse(text.as_bytes()));
        self.value(Vec::from_iter(entries(text.as_bytes())));

        let settings = Settings::read(place.write("settings", text)).unwrap();
        std::fs::remove_file(place.path("settings")).unwrap();
        let mut request = FormatRequest::new(NodeConfig::from_settings(&settings).unwrap(), ID);
        request.scram.push(scram_argument());
        self.value(&request);
        self.value(&settings);
        self.value(settings.written());
    }

    /// Afterwards, `d2` has a copy of a torn write, and then damage.
    fn members(&mut self, quorum: &Quorum) {
        let (place, scram) = (&quorum.place, scram_argument());
        self.run(place, &["format", "-c", "c1", "-t", ID, "--add-scram", &scram]);
        self.run(place, &["format", "-c", "c2", "-t", ID, "--add-scram", &scram, "--layout", "4.3"]);

        let (leader, follower) = (quorum.start(1), quorum.start(2));
        let leadership = lead(&leader, &[&follower]);
        let (before, start) = (leadership.image().unwrap(), leader.ends().end);
        let records = [MetadataRecord::from(password()), credential().into()];
        let commit = leadership.append(records).unwrap();
        self.value(records);
        self.value(&commit);
        block_on(leader.unchecked_log().flush()).unwrap();
        self.fetch(&leader, &follower);

        let end = while_fetching(&leader, &[&follower], commit.committed()).unwrap();
        let image = block_on(leader.loader().wait_for(end)).unwrap();
        self.value(&image);
        self.value(Vec::from_iter(before.differences(&image)));
        self.value(block_on(leader.subscribe(start).next()));
        self.value((&leader, &leadership, leader.loader(), follower.follower()));
        self.reads(&leader, start);

        let without_id = TopicRecord { name: "orders", ..TopicRecord::default() };
        self.value(leadership.append([MetadataRecord::from(password()), without_id.into()]).unwrap_err());

        let id = block_on(leader.loader().write_snapshot()).unwrap().id;
        let log = leader.unchecked_log();
        self.value(block_on(log.snapshot_bytes(id, 0, 1 << 20)).unwrap());
        let mut snapshot = block_on(log.open_snapshot(id)).unwrap();
        self.value(block_on(snapshot.next_batch()).unwrap());
        self.value(snapshot);

        let torn = data_batch(end, leadership.epoch().0, &encoded(password().into()));
        drop(leadership);
        stop(follower);
        stop(leader);

        let segment = place.path(&format!("d2/{SEGMENT}"));
        let mut file = std::fs::File::options().append(true).open(&segment).unwrap();
        file.write_all(&torn[..torn.len() - 1]).unwrap();
        stop(quorum.start(2));
    }

    fn fetch(&mut self, leader: &Member, follower: &Member) {
        let mut follower = follower.follower();
        let answer = block_on(leader.answer_fetch(follower.request().unwrap(), async {})).unwrap();
        assert!(format!("{answer:?}").contains("Records"), "{answer:?}");
        self.value(&answer);
        self.value(block_on(follower.apply(answer)).unwrap());
    }

    fn reads(&mut self, leader: &Member, start: Offset) {
        let log = leader.unchecked_log();
        self.value(block_on(log.replay(Some(start)).next()).unwrap());
        self.value(block_on(log.replay(None).next()).unwrap());

        let fetched = block_on(log.read(start, Isolation::Committed, 1 << 20)).unwrap();
        let batch = Batch::parse(&fetched.bytes).unwrap();
        self.value(&fetched);
        self.value(Batches::new(&fetched.bytes));
        self.value(batch);
        self.value(batch.records());
        self.value(Vec::from_iter(batch.records().unwrap()));
        self.value(batch.records_general(batch.records_bytes()));

        let mut bytes = Vec::new();
        let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(0, 1, 0));
        builder.append(None, SECRET.as_bytes()).unwrap();
        self.value(builder);
    }

    fn commands(&mut self, place: &Place) {
        let leader = quorum_with(place, "leader", &["--add-scram", &scram_argument()], ID);
        leader.append_record(&password().into()).unwrap();
        once(place, &["--dir", "earlier"]).expect(0, "");

        // So `diff`, `observe`, and `revert` have a change of the secret to print.
        leader.append_record(&ConfigRecord { value: Some("other"), ..password() }.into()).unwrap();
        once(place, &["--dir", "before", "--print-changes"]).expect(0, "");
        let changed = format!("{SECRET}, changed");
        leader.append_record(&ConfigRecord { value: Some(&changed), ..password() }.into()).unwrap();
        leader.append_record(&credential().into()).unwrap();
        once(place, &[]).expect(0, "");

        for (format, restored) in [("--output=human", "restored-a"), ("--output=json", "restored-b")] {
            place.write("lost", DYNAMIC.replace("d1", restored));
            place.write("lost-too", DYNAMIC.replace("d1", &format!("{restored}-from-store")));

            for line in READERS {
                if line.starts_with("repair") {
                    damage(place, &format!("d2/{SEGMENT}"));
                }
                self.run(place, &Vec::from_iter(line.split(' ').chain([format])));
            }
        }
        place.run(&["dump", "d1", "--show-secrets"]).expect(0, SECRET).expect(0, SECRET_IN_BASE64);

        for command in commands() {
            let is_run = command == "format" || READERS.iter().any(|line| line.starts_with(&command));
            assert!(is_run || OTHER_COMMANDS.contains(&&*command), "this test does not run {command}");
        }
    }

    /// Each file protects itself, because a copy may lack the mode of its folder. The archives of backups are compressed.
    fn files(&mut self, place: &Place) {
        let mut with_secret = Vec::new();

        for (name, (mode, bytes)) in place.tree() {
            // Kafka's own files in a restored folder will be readable for all.
            if name.starts_with("restored") && name.ends_with("__cluster_metadata-0") && mode & 0o007 != 0 {
                self.found.insert(format!("{name} with the mode {mode:o}"));
            }

            let bytes = bytes.unwrap_or_default();
            if has_secret(&String::from_utf8_lossy(&bytes)) || name.ends_with(".tar.gz") {
                if mode & 0o007 != 0 {
                    self.found.insert(format!("{name} with the mode {mode:o}"));
                }
                with_secret.push(name);
            }
        }

        for kind in [
            ".log",
            "1.checkpoint",
            "bootstrap.checkpoint",
            "kraftlog.cut/",
            "kraftlog.repair",
            "restored-a/",
            "copy/",
        ] {
            assert!(with_secret.iter().any(|name| name.contains(kind)), "no {kind} in {with_secret:#?}");
        }
    }
}

/// As text, in hexadecimal, in Base64, or as a list of numbers.
fn has_secret(text: &str) -> bool {
    let hexadecimal = String::from_iter(SECRET.bytes().map(|byte| format!("{byte:02x}")));
    let numbers = format!("{:?}", SECRET.as_bytes());

    [SECRET, SECRET_IN_BASE64, &hexadecimal, numbers.trim_matches(['[', ']'])]
        .iter()
        .any(|form| text.contains(form))
}

fn scram_argument() -> String {
    format!(r#"SCRAM-SHA-256=[name=admin,salt="{SECRET_IN_BASE64}",password={SECRET}]"#)
}

fn password() -> ConfigRecord<'static> {
    let of_brokers = ConfigRecord { resource_type: ConfigRecord::BROKER, ..ConfigRecord::default() };
    ConfigRecord { name: PASSWORD_KEY, value: Some(SECRET), ..of_brokers }
}

fn credential() -> UserScramCredentialRecord<'static> {
    let key = SECRET.as_bytes();
    let user =
        UserScramCredentialRecord { name: "alice", mechanism: 1, iterations: 4096, ..Default::default() };
    UserScramCredentialRecord { salt: key, stored_key: key, server_key: key, ..user }
}

fn encoded(record: MetadataRecord<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    record.encode(0, &mut bytes).unwrap();
    bytes
}

fn data_batch(offset: Offset, epoch: i32, value: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut batch = BatchBuilder::new(&mut bytes, BatchOptions::data(offset.0, epoch, 0));
    batch.append(None, value).unwrap();
    batch.finish();
    bytes
}

/// Changes a bit in the first batch. The file gets the mode that Kafka would have given it.
fn damage(place: &Place, segment: &str) {
    let mut bytes = place.read(segment);
    bytes[70] ^= 1;
    place.write(segment, bytes);
    place.shell(&format!("chmod 644 {segment}")).expect(0, "");
}
