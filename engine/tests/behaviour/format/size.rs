//! `format` with many SCRAM users: what it refuses, and what the first leader writes.

use crate::support::{lead, sim_node, wait};
use kraftlog::bare_log::{AppendError, Isolation, MetadataDir};
use kraftlog::bootstrap::{BootstrapError, BootstrapTooLarge, FileFault, KafkaLimit, ReplayedState};
use kraftlog::format::{FormatError, FormatPlan, FormatRequest, QuorumArgument};
use kraftlog::node::NodeConfig;
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset};
use kraftlog_codecs::batch::{BATCH_BYTES_MAX, Batches};
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::properties::Properties;
use kraftlog_io::sim::Latency;
use kraftlog_io::{BackendChoice, Op, PortableDisk, ThreadRt, rt};
use std::path::Path;

/// What is in the transaction of the first leader beside the SCRAM users: Begin, 6 features, `min.insync.replicas`, End.
const OTHERS: usize = 9;
const ZERO_CHECKPOINT: &str = "00000000000000000000-0000000000.checkpoint";

struct Place {
    root: tempfile::TempDir,
}

impl Place {
    fn new() -> Place {
        Place { root: tempfile::tempdir().unwrap() }
    }

    fn dir(&self) -> std::path::PathBuf {
        self.root.path().join("data")
    }

    /// `users` SCRAM users whose names have `name_bytes`.
    fn request(&self, users: usize, name_bytes: usize) -> FormatRequest {
        let properties: Properties = [
            ("process.roles", "controller"),
            ("node.id", "1"),
            ("listeners", "CONTROLLER://localhost:9093"),
            ("controller.listener.names", "CONTROLLER"),
            ("controller.quorum.bootstrap.servers", "localhost:9093"),
            ("log.dirs", self.dir().to_str().unwrap()),
        ]
        .into_iter()
        .collect();
        let mut request =
            FormatRequest::new(NodeConfig::from_properties(&properties).unwrap(), "Jk01gj4RQRegVl2GLqYuTg");
        request.quorum = QuorumArgument::Standalone;
        // With a salted password, no password must be hashed thousands of times.
        let secret = "salt=c2FsdHNhbHQ=,saltedpassword=mT0yyUUxnlJaC99HXgRTSYlbuqa4FSGtJCJfTMvjYCE=";
        request.scram = (0..users)
            .map(|user| format!("SCRAM-SHA-256=[name={user:0name_bytes$},{secret},iterations=4096]"))
            .collect();
        request
    }

    fn format(&self, request: &FormatRequest) -> Result<FormatPlan, FormatError> {
        let disk = PortableDisk::new();
        let (machine, _) = ThreadRt::open(Path::new("/"), BackendChoice::Portable).unwrap();
        rt::block_on(async {
            let plan = FormatPlan::make(&*disk, request, &mut || machine.random()).await?;
            plan.execute(&*disk, &*machine, |_| {}).await.map_err(|failure| failure.error)?;
            Ok(plan)
        })
    }

    fn refused(&self, request: &FormatRequest) -> FormatError {
        let error = self.format(request).unwrap_err();
        assert!(!self.dir().exists(), "nothing is written");
        error
    }

    /// Starts the first leader, and returns the records of its transaction, by batch.
    fn activate(&self) -> Vec<Vec<&'static str>> {
        self.activate_in(1)
    }

    fn open(&self) -> MetadataLog {
        let dir = wait(MetadataDir::open(&self.dir(), BackendChoice::Portable)).unwrap();
        MetadataLog::open_blocking(dir, LogConfig::default()).unwrap().0
    }

    fn activate_in(&self, epoch: i32) -> Vec<Vec<&'static str>> {
        let log = self.open();
        lead(&log, epoch, 0);
        let (mut next, mut written) = (log.end_offset(), Vec::new());
        log.activate_blocking(Epoch(epoch), &ReplayedState::new(), 1).unwrap();
        while next < log.end_offset() {
            let read = wait(log.read(next, Isolation::Uncommitted, 1)).unwrap();
            for (_, batch) in Batches::new(&read.bytes) {
                written.push(kinds(
                    &batch
                        .unwrap()
                        .records()
                        .unwrap()
                        .map(|r| r.unwrap().payload().to_vec())
                        .collect::<Vec<_>>(),
                ));
            }
            next = read.next;
        }
        log.close_blocking().unwrap();
        written
    }
}

fn kinds(records: &[Vec<u8>]) -> Vec<&'static str> {
    records.iter().map(|value| MetadataRecord::decode(value).unwrap().record.type_name().unwrap()).collect()
}

#[test]
fn a_bootstrap_of_several_batches_is_written_in_one_transaction() {
    let place = Place::new();
    let plan = place.format(&place.request(12_000, 700)).unwrap();
    let checkpoint =
        std::fs::read(place.dir().join("__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"))
            .unwrap();
    assert!(checkpoint.len() > BATCH_BYTES_MAX);
    let batches: Vec<_> = Batches::new(&checkpoint).map(|(_, batch)| batch.unwrap()).collect();
    assert_eq!(batches.len(), 4, "header, two data batches, footer");
    assert!(batches.iter().all(|batch| batch.bytes().len() <= BATCH_BYTES_MAX));
    let stored = batches[1..3].iter().flat_map(|batch| batch.records().unwrap());
    let stored: Vec<Vec<u8>> = stored.map(|record| record.unwrap().payload().to_vec()).collect();
    assert!(stored == plan.records());

    let written = place.activate();
    assert_eq!(written.iter().map(Vec::len).sum::<usize>(), 12_000 + OTHERS);
    assert_eq!(written[0][0], "BEGIN_TRANSACTION_RECORD");
    assert!(
        written.len() > 1
            && written.last().unwrap().ends_with(&["FEATURE_LEVEL_RECORD", "END_TRANSACTION_RECORD"])
    );
}

#[test]
fn a_leader_that_has_only_the_first_batch_of_a_bootstrap_aborts_it_and_writes_all_again() {
    let place = Place::new();
    place.format(&place.request(10_100, 5)).unwrap();
    let first = place.activate();
    assert_eq!(first[0].len(), 10_000);

    let log = place.open();
    wait(log.truncate_to(Offset(10_000))).unwrap();
    log.close_blocking().unwrap();

    // The full batch has no space for one more record.
    let second = place.activate_in(2);
    assert_eq!(second[0], ["ABORT_TRANSACTION_RECORD"]);
    assert!(second[1..] == first);
}

#[test]
fn what_no_kafka_could_write_needs_an_option() {
    // 10,000 records are more than 8 MiB.
    let place = Place::new();
    let mut request = place.request(12_000, 800);
    let error = place.refused(&request);
    assert!(
        matches!(error, FormatError::KraftlogOnly(KafkaLimit::PieceTooLarge { first: 1, last: 10_000, .. })),
        "{error}"
    );
    assert!(error.details().concat().contains("--allow-kraftlog-only"), "{error}");
    request.allow_kraftlog_only = true;
    place.format(&request).unwrap();
    assert_eq!(place.activate().iter().map(Vec::len).sum::<usize>(), 12_000 + OTHERS);

    // Kafka would end with an empty write.
    let mut request = place.request(10_000 - OTHERS, 5);
    let place = Place::new();
    request.config = place.request(0, 0).config;
    let error = place.refused(&request);
    assert!(
        matches!(error, FormatError::KraftlogOnly(KafkaLimit::EmptyPiece { records: 10_000 })),
        "{error}"
    );
    request.allow_kraftlog_only = true;
    place.format(&request).unwrap();
    assert_eq!(place.activate().len(), 1);
}

#[test]
fn above_10_000_records_the_metadata_version_is_last() {
    let place = Place::new();
    let plan = place.format(&place.request(10_001 - OTHERS, 5)).unwrap();
    assert_eq!(
        kinds(plan.records()).split_off(plan.records().len() - 4),
        ["USER_SCRAM_CREDENTIAL_RECORD", "NO_OP_RECORD", "NO_OP_RECORD", "FEATURE_LEVEL_RECORD"]
    );
    let place = Place::new();
    let plan = place.format(&place.request(9_999 - OTHERS, 5)).unwrap();
    assert_eq!(kinds(plan.records())[..6], ["FEATURE_LEVEL_RECORD"; 6]);
}

#[test]
fn without_transactions_the_option_does_not_help() {
    let place = Place::new();
    let mut request = place.request(10_000, 5);
    request.release_version = Some("3.5".to_owned());
    request.allow_kraftlog_only = true;
    let error = place.refused(&request);
    assert!(
        matches!(
            error,
            FormatError::BootstrapTooLarge(BootstrapTooLarge::Atomic {
                records: 10_001,
                version: MetadataVersion(11),
                ..
            })
        ),
        "{error}"
    );
    request.scram.pop();
    place.format(&request).unwrap();
    assert_eq!(place.activate().iter().map(Vec::len).collect::<Vec<_>>(), [10_000]);
}

#[test]
fn the_experimental_level_is_written_only_on_request() {
    let place = Place::new();
    let mut request = place.request(0, 0);
    request.features = vec![format!("metadata.version={}", MetadataVersion::WITH_CLUSTER_ID.0)];
    let error = place.refused(&request).to_string();
    assert_eq!(error, "No MetadataVersion with feature level 1262. Valid feature levels are from 7 to 34.");
    request.experimental_cluster_id_record = true;
    assert!(matches!(place.refused(&request), FormatError::ExperimentalWithVersion));
    request.features.clear();
    let plan = place.format(&request).unwrap();
    assert_eq!(plan.metadata_version(), MetadataVersion::WITH_CLUSTER_ID);
    let records = kinds(plan.records());
    assert_eq!(records[6..], ["CLUSTER_ID_RECORD"], "after the features");
}

// The leader was told that its state lacks records, although the disk was full.
#[test]
fn a_bootstrap_of_several_batches_reports_a_full_disk() {
    let place = Place::new();
    place.format(&place.request(10_100, 5)).unwrap();
    let checkpoint = std::fs::read(place.dir().join("__cluster_metadata-0").join(ZERO_CHECKPOINT)).unwrap();

    let machine = sim_node::machine(Latency::None);
    machine.disk().write(&sim_node::part(ZERO_CHECKPOINT), &checkpoint).unwrap();
    // With a queue of one byte, the second batch is queued only after the first one has failed.
    let mut config = LogConfig::default();
    config.queue_bytes_max = 1;
    let (log, _) = machine.block_on(sim_node::try_open(&machine, config)).unwrap();
    lead(&log, 1, 0);

    machine.disk().set_capacity(Some(sim_node::used_bytes(machine.disk())));
    let error = log.activate_blocking(Epoch(1), &ReplayedState::new(), 1).unwrap_err();
    assert!(matches!(error, BootstrapError::Append(AppendError::NoSpace { .. })), "{error:?}");
}

#[test]
fn a_checkpoint_that_changes_after_its_check_is_not_appended() {
    let [checked, other] = [5, 6].map(|name_bytes| {
        let place = Place::new();
        place.format(&place.request(3, name_bytes)).unwrap();
        std::fs::read(place.dir().join("__cluster_metadata-0").join(ZERO_CHECKPOINT)).unwrap()
    });
    let machine = sim_node::machine(Latency::None);
    let path = sim_node::part(ZERO_CHECKPOINT);
    machine.disk().write(&path, &checked).unwrap();
    let (log, _) = machine.block_on(sim_node::try_open(&machine, LogConfig::default())).unwrap();
    lead(&log, 1, 0);

    let mut opens = 0;
    machine.disk().on_step(move |disk, step| {
        if step.op == Op::Open && step.path == path {
            opens += 1;
            if opens == 2 {
                disk.write(&path, &other).unwrap();
            }
        }
        None
    });

    let end = log.end_offset();
    let error = log.activate_blocking(Epoch(1), &ReplayedState::new(), 1).unwrap_err();
    let BootstrapError::Invalid { fault, .. } = error else { panic!("{error:?}") };
    assert_eq!((fault, log.end_offset()), (FileFault::Changed, end));
}
