//! The log directory of a broker as input of a fuzzer. It has the form of [`dir`](crate::dir), with other names.

use crate::checksums;
use crate::dir::{Choices, split};
use kraftlog::node::NodeConfig;
use kraftlog::offline::Survey;
use kraftlog_codecs::properties::Properties;
use kraftlog_io::LaneFn;
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use std::path::Path;
use std::sync::{LazyLock, mpsc};

/// The files of the log directory. The byte of the input is taken modulo their number.
pub const NAMES: [&str; 24] = [
    "a-0/00000000000000000000.log",
    "a-0/00000000000000000005.log",
    "a-0/00000000000000000040.log",
    "a-0/09223372036854775807.log",
    "a-0/09223372036854775800.log",
    "a-0/00000000000000000002.log.swap",
    "a-0/00000000000000000000.index",
    "a-0/00000000000000000005.index",
    "a-0/00000000000000000005.snapshot",
    "a-0/00000000000000000040.snapshot",
    "a-0/leader-epoch-checkpoint",
    "a-0/partition.metadata",
    "a-0.00000000000000000000000000000001-stray/00000000000000000000.log",
    "a-0.00000000000000000000000000000001-stray/leader-epoch-checkpoint",
    "a-0.00000000000000000000000000000001-stray/partition.metadata",
    "a-0.00000000000000000000000000000002-future/00000000000000000005.log",
    "a-0.00000000000000000000000000000002-future/partition.metadata",
    "a-1.00000000000000000000000000000003-delete/00000000000000000000.log",
    "a-1.00000000000000000000000000000003-delete/partition.metadata",
    "recovery-point-offset-checkpoint",
    "log-start-offset-checkpoint",
    "replication-offset-checkpoint",
    ".kafka_cleanshutdown",
    "meta.properties",
];

/// The survey looks for a lock at this path of the real machine, where nothing is.
const LOG_DIR: &str = "/kraftlog-fuzz-broker";
const IDENTITY: &[u8] =
    b"version=1\nnode.id=1\ncluster.id=Q3Bu0TqZTxKyZfXkL9b2Hg\ndirectory.id=R3Bu0TqZTxKyZfXkL9b2Hg\n";

static CONFIG: LazyLock<NodeConfig> = LazyLock::new(|| {
    let text = format!(
        "process.roles=broker\nnode.id=1\nlog.dirs={LOG_DIR}\nlisteners=PLAINTEXT://127.0.0.1:9092\n\
         controller.listener.names=CONTROLLER\ncontroller.quorum.voters=9@127.0.0.1:9093\n"
    );
    NodeConfig::from_properties(&Properties::parse_text(&text).expect("properties")).expect("a configuration")
});

/// Surveys the directory of an input on a simulated machine, and checks that no file changes. The second survey has compared the replicas.
pub fn surveys(bytes: &[u8]) -> [Survey; 2] {
    let (disk, root) = (SimDisk::new(FileSystem::Weak, 1), Path::new(LOG_DIR));
    disk.write(&root.join("meta.properties"), IDENTITY).expect("the disk is empty");
    let (choices, files) = split(bytes, &NAMES);
    for (name, content) in files {
        disk.write(&root.join(name), &corrected(choices, name, content)).expect("no file is a directory");
    }
    let before = disk.files();
    let machine = Machine::with_disk(disk, Latency::None, 1);
    let (answer, answers) = mpsc::channel();
    let lane: LaneFn = Box::new(move |disk| {
        Box::pin(async move {
            let survey = Survey::read(&*disk, &CONFIG, &|_| {}).await;
            let mut compared = survey.clone();
            compared.add_sums(&*disk, &[], &|_| {}).await;
            answer.send([survey, compared]).expect("a receiver")
        })
    });
    machine.rt().spawn_lane("survey", root, lane).expect("a simulated lane");
    machine.run_until_idle();
    let surveys = answers.try_recv().expect("the survey has ended");
    assert_eq!(machine.disk().files(), before, "the survey has changed a file");
    assert_eq!(surveys.each_ref().map(Survey::check), [Ok(()), Ok(())]);
    surveys
}

fn corrected(choices: Choices, name: &str, content: &[u8]) -> Vec<u8> {
    match Path::new(name).extension().filter(|_| choices.corrects_checksums()).and_then(|text| text.to_str())
    {
        Some("log") => checksums::batches(content),
        Some("snapshot") => checksums::producer_snapshot(content),
        _ => content.to_vec(),
    }
}
