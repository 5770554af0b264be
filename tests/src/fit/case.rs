//! One history with its fit.

use super::history::History;
use super::operator::{self, Comparison};
use super::{copy, survey};
use crate::image::history::batch;
use fastrand::Rng;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Image, Replayer};
use kraftlog_tools::restore::{Fit, FitChoices, FitInput};
use std::collections::BTreeSet;
use std::fmt;

/// Kafka 3.6, which assigns no directories; 3.7; 3.9; and 4.0 and the newest, with eligible leader replicas.
const VERSIONS: [MetadataVersion; 5] = [
    MetadataVersion(14),
    MetadataVersion(19),
    MetadataVersion(21),
    MetadataVersion(25),
    MetadataVersion::LATEST_PRODUCTION,
];

/// A cluster that has lost its metadata, and the fit after all refusals were answered.
pub struct Case {
    pub(super) history: History,
    pub(super) version: MetadataVersion,
    pub(super) comparison: Comparison,
    pub(super) choices: FitChoices,
    /// Those of which the fit was told.
    pub(super) deleted_topics: BTreeSet<Uuid>,
    pub(super) fit: Fit,
    /// The state after the records of the fit.
    pub(super) image: Image,
    log: Vec<u8>,
}

impl Case {
    /// Creates the case of a seed.
    ///
    /// # Panics
    /// If no answer ends the refusals, or if a record does not replay.
    pub fn new(seed: u64) -> Case {
        let mut rng = Rng::with_seed(seed);
        let (history, version) = (History::new(rng.fork()), VERSIONS[rng.usize(..VERSIONS.len())]);
        let (mut replayer, mut log) = (Replayer::default(), Vec::new());
        let mut append = |records: Vec<Vec<u8>>| {
            let bytes = batch(replayer.next_offset(), &records);
            replayer.apply_batch(&Batch::check(&bytes).expect("a batch")).expect("no record has a conflict");
            log.extend(bytes);
            replayer.image().clone()
        };
        let (copy, mut surveys) =
            (append(copy::records(&history.copy, version)), survey::all(&history.cluster, version));
        let comparison = operator::compare_if_needed(&history.cluster, &copy, &mut surveys);
        let mut input = FitInput::new(&copy, &surveys);
        input.random = rng.u64(..);
        // A snapshot does not tell which topics were deleted before it.
        if rng.bool() {
            input.deleted_topics = history.copy.deleted.clone();
        }
        let mut fit = operator::fit_with_answers(&history.cluster, &mut input);
        input.choices.undelete.extend(operator::missed_topics(&history.cluster, &fit));
        if rng.bool() {
            input.choices.undelete.extend(fit.report().deleted_topics.iter().cloned());
        }
        if !input.choices.undelete.is_empty() {
            fit = operator::fit_with_answers(&history.cluster, &mut input);
        }
        let image = append(
            fit.records().map(<[u8]>::to_vec).chain([copy::producer_ids(fit.next_producer_id())]).collect(),
        );
        Case {
            history,
            version,
            comparison,
            choices: input.choices,
            deleted_topics: input.deleted_topics,
            fit,
            image,
            log,
        }
    }

    /// Two batches: the records of the copy, and those of the fit.
    pub fn log(&self) -> &[u8] {
        &self.log
    }

    /// One batch with the snapshot records of our image after [`log`](Case::log).
    ///
    /// # Panics
    /// If the image cannot be written.
    pub fn snapshot(&self) -> Vec<u8> {
        batch(0, &Vec::from_iter(self.image.snapshot_records().expect("the version has all fields")))
    }
}

/// The disks, and what the fit has made of them. A record is shown as `offset:epoch#id`.
impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let History { cluster, copy, was_restored, .. } = &self.history;
        writeln!(
            f,
            "metadata.version {}, restored before: {was_restored}, comparison: {:?}, {:?}",
            self.version.0, self.comparison, self.choices
        )?;
        writeln!(f, "deleted in the copy: {:?}", Vec::from_iter(self.deleted_topics.iter().map(Uuid::lsb)))?;
        let mut logs = Vec::from_iter(cluster.logs());
        logs.sort_by_key(|(_, log)| log.key);
        for logs in logs.chunk_by(|a, b| a.1.key == b.1.key) {
            let key = logs[0].1.key;
            let new = self.image.topics().by_id(key.topic).and_then(|topic| topic.partition(key.partition));
            let old = copy.partitions.get(&key).map(|old| &old.replicas);
            writeln!(f, "copy {old:?}, fit {:?}", new.map(|new| (new.replicas, new.isr)))?;
            for (id, log) in logs {
                let seen = survey::replica(&cluster.brokers[id], log);
                let mut tasks = self.fit.tasks(*id).iter();
                let task = tasks.find(|task| task.directory == log.directory && task.name == *seen.name);
                let action = task.map(|task| &task.action);
                writeln!(
                    f,
                    "  broker {id}: {log} | high watermark {}, gap {}, {action:?}",
                    seen.high_watermark, seen.gap
                )?;
            }
        }
        Ok(())
    }
}
