//! A survey, and its JSON form. It may come from any machine, so [`Survey::check`] knows every rule that its users rely on.
//!
//! The keys are the names of the fields in camel case. The values -1 and null mean "none" or "not known". kraftlog refuses
//! another version, and ignores unknown keys. In the output of `info --partitions`, a survey is the value of the key `survey`.

use super::settings::BrokerSettings;
use super::transactions::{OpenTransaction, ReplicaTransactions};
use kraftlog_codecs::names::{self, PartitionDir};
use kraftlog_codecs::uuid::Uuid;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The topic in the name of the folder in which a join keeps files. No survey lists this folder.
pub(crate) const KEPT_TOPIC: &str = "kraftlog-kept";
/// The folder in it with complete replicas.
pub(crate) const KEPT_REPLICAS: &str = "moved";
const TOPIC_NAME_BYTES_MAX: usize = 249;

/// The replicas of one broker.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Survey {
    /// The format, [`Survey::VERSION`].
    pub version: u32,
    /// The id of the broker.
    pub node_id: i32,
    /// The id of its cluster.
    pub cluster_id: String,
    /// True if a process used a directory. The files may have changed since, so a restore does not accept it.
    pub running: bool,
    /// When it was made, in milliseconds since 1970. [`Survey::read`] has no clock: its caller sets this.
    pub time_ms: i64,
    /// What its configuration says.
    pub settings: BrokerSettings,
    /// The directories of `log.dirs`, in that order.
    pub directories: Vec<SurveyedDir>,
    /// What could not be read, each with what to do. A restore accepts only a survey without problems.
    pub problems: Vec<String>,
    /// True if [`Replica::transactions`] were looked for. Release 0.1.1 did not do that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lists_transactions: bool,
}

/// One log directory.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SurveyedDir {
    /// As in the configuration.
    pub path: String,
    /// `directory.id`. [`Uuid::ZERO`] before Kafka 3.7.
    #[serde(with = "text_form")]
    pub directory_id: Uuid,
    /// True if the broker has closed all logs, so that Kafka will not check them.
    pub clean_stop: bool,
    /// The number of replicas that earlier joins have moved out of Kafka's reach. They are not in `replicas`.
    #[serde(default)]
    pub moved_replicas: usize,
    /// Sorted by name.
    pub replicas: Vec<Replica>,
}

/// One directory of a partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Replica {
    /// The name of the directory, such as `orders-3` or `orders-3.<32 digits>-stray`.
    pub name: Arc<str>,
    /// From `partition.metadata`. [`Uuid::ZERO`] if there is none.
    #[serde(with = "text_form")]
    pub topic_id: Uuid,
    /// The leader epochs, oldest first. The last ones may have no records.
    pub epochs: Arc<[ReplicaEpoch]>,
    /// True if a batch that was read has a higher epoch than `leader-epoch-checkpoint` gives it. Kafka drops entries when an earlier restore makes
    /// the epochs go back.
    #[serde(default)]
    pub has_lost_epochs: bool,
    /// The first offset that a consumer can read.
    pub log_start: i64,
    /// Everything below was committed. More may be, because a broker writes it only every few seconds. -1 if it is not known.
    pub high_watermark: i64,
    /// The offset after the last record that Kafka will keep.
    pub end: i64,
    /// The first offset that is missing between two segments after the recovery point and the compacted part, or -1.
    pub gap: i64,
    /// The size of its segments.
    pub bytes: u64,
    /// How much of that comes after the first invalid batch. Kafka will remove it.
    pub invalid_bytes: u64,
    /// The time of its last batch in milliseconds, or -1.
    pub last_batch_ms: i64,
    /// The CRC of the batch that ends at `end`, unless compaction has changed it.
    pub last_batch_crc: Option<u32>,
    /// The highest producer id that the broker will know, or -1.
    pub producer_id_max: i64,
    /// The highest epoch of a transaction coordinator that it will know, or -1.
    pub coordinator_epoch_max: i32,
    /// Sorted by offset. Empty without [`Survey::add_sums`].
    #[serde(default, skip_serializing_if = "<[_]>::is_empty")]
    pub sums: Box<[ReplicaSum]>,
    /// `None` if it has none that a restore must know.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transactions: Option<Box<ReplicaTransactions>>,
}

/// A checksum of the batches from the log start to an offset. The difference of two is that of the batches between them.
///
/// It adds up, modulo 2^32, all batches with `log_start <= last offset < offset`. Each batch counts as the low 32 bits of XXH64
/// (seed 0) of its base offset, leader epoch, and CRC, each in 8 bytes, big-endian.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaSum {
    /// Its log start, or where another replica of the partition begins or ends. It is at most the end of this replica.
    pub offset: i64,
    /// `None` if there are invalid bytes before that offset.
    pub sum: Option<u32>,
}

/// Where a leader epoch begins in a replica.
///
/// A survey reads the batches for `crc`, `crc_before`, and `is_first` only for the last four epochs that have records.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaEpoch {
    /// The leader epoch.
    pub epoch: i32,
    /// Its first offset in this replica. Retention and compaction can make it later than in others.
    pub offset: i64,
    /// The CRC of the batch there, if it was read and compaction has not changed it.
    pub crc: Option<u32>,
    /// The same for the batch that ends there. A replica that has missed this epoch often ends with that batch.
    pub crc_before: Option<u32>,
    /// True if the record before it was seen, in another epoch. Then the epoch begins here in every replica that has it.
    pub is_first: bool,
}

/// Why a text is not a survey that can be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum SurveyError {
    #[error("it is not the output of `kraftlog info -c FILE --partitions --output json`: {text}")]
    Syntax { text: String },
    #[error("its survey has version {version}; use the same release of kraftlog on all machines")]
    Version { version: u32 },
    #[error("its survey has an invalid {what} for {place:?}; survey the broker again")]
    Invalid { what: &'static str, place: String },
}

/// The part of a report that has the survey.
#[derive(Deserialize)]
struct InReport<T> {
    survey: Option<T>,
}

#[derive(Deserialize)]
struct OnlyVersion {
    version: u32,
}

impl Survey {
    /// The format that this release writes and reads.
    pub const VERSION: u32 = 1;

    /// Reads the key `survey` of a JSON object, such as the report of `kraftlog info`. `None` if it has no such key.
    ///
    /// # Errors
    /// [`SurveyError`].
    pub fn from_report(json: &[u8]) -> Result<Option<Survey>, SurveyError> {
        let error = match serde_json::from_slice::<InReport<Survey>>(json) {
            Ok(InReport { survey }) => {
                return survey.map(|survey| survey.check().map(|()| survey)).transpose();
            }
            Err(error) => error,
        };
        match serde_json::from_slice::<InReport<OnlyVersion>>(json) {
            Ok(InReport { survey: Some(OnlyVersion { version }) }) if version != Survey::VERSION => {
                Err(SurveyError::Version { version })
            }
            _ => Err(SurveyError::Syntax { text: error.to_string().escape_debug().take(200).collect() }),
        }
    }

    /// Checks the version, the names, and the order of offsets and epochs.
    ///
    /// # Errors
    /// [`SurveyError`].
    pub fn check(&self) -> Result<(), SurveyError> {
        if self.version != Survey::VERSION {
            return Err(SurveyError::Version { version: self.version });
        }
        let invalid =
            |what, place: &str| Err(SurveyError::Invalid { what, place: place.chars().take(255).collect() });
        if self.node_id < 0 || !self.settings.is_valid() {
            return invalid("setting", "the broker");
        }
        // They are printed, also as a part of commands.
        let paths = self.directories.iter().map(|dir| &dir.path);
        let mut texts = paths.chain([&self.cluster_id]).chain(&self.settings.address).chain(&self.problems);
        if let Some(text) = texts.find(|text| text.contains(char::is_control)) {
            return invalid("character", text);
        }
        for dir in &self.directories {
            if !dir.replicas.is_sorted_by(|a, b| a.name < b.name) {
                return invalid("order of names", &dir.path);
            }
            if let Some((what, replica)) = dir.replicas.iter().find_map(|one| Some((one.fault()?, one))) {
                return invalid(what, &replica.name);
            }
        }
        Ok(())
    }

    /// The replicas of all directories.
    pub fn replicas(&self) -> impl Iterator<Item = &Replica> {
        self.directories.iter().flat_map(|dir| &dir.replicas)
    }
}

impl Replica {
    /// Topic, partition, and state, from the name.
    ///
    /// # Panics
    /// If [`Survey::check`] refuses the name.
    pub fn partition(&self) -> PartitionDir<'_> {
        PartitionDir::parse(&self.name).expect("the survey was checked")
    }

    /// The number of its offsets. A compacted topic has fewer records.
    pub fn records(&self) -> i64 {
        self.end - self.log_start
    }

    /// True for `*-stray` and `*-delete`, which a broker does not use.
    pub fn is_set_aside(&self) -> bool {
        self.partition().state.is_set_aside()
    }

    /// The transactions that have records in it and no marker.
    pub fn open_transactions(&self) -> &[OpenTransaction] {
        self.transactions.as_ref().map_or(&[], |all| &all.open)
    }

    /// What the survey of any release would say without a comparison.
    pub(crate) fn outline(&self) -> Replica {
        Replica { sums: Box::default(), transactions: None, ..self.clone() }
    }

    /// The epochs that have records.
    pub(crate) fn written_epochs(&self) -> &[ReplicaEpoch] {
        &self.epochs[..self.epochs.partition_point(|one| one.offset < self.end)]
    }

    fn fault(&self) -> Option<&'static str> {
        if !PartitionDir::parse(&self.name).is_some_and(|name| is_topic_name(name.topic)) {
            Some("name")
        } else if !(0..=self.end).contains(&self.log_start) || self.high_watermark < -1 || self.gap < -1 {
            Some("offset")
        } else if !self.epochs.is_sorted_by(|a, b| a.epoch < b.epoch && a.offset < b.offset)
            || self.epochs.first().is_some_and(|first| first.epoch < 0 || first.offset < 0)
        {
            Some("history of epochs")
        } else if !self.sums.is_sorted_by(|a, b| a.offset < b.offset)
            || self.sums.iter().any(|one| !(self.log_start..=self.end).contains(&one.offset))
        {
            Some("list of sums")
        } else if self.transactions.as_ref().is_some_and(|all| !all.is_valid(self.end)) {
            Some("list of transactions")
        } else {
            None
        }
    }
}

impl ReplicaEpoch {
    /// The last entry that begins at this offset or before it.
    pub(crate) fn at(epochs: &[ReplicaEpoch], offset: i64) -> Option<ReplicaEpoch> {
        epochs[..epochs.partition_point(|one| one.offset <= offset)].last().copied()
    }

    /// The same, but the first entry also counts for the offsets before it. It can begin after the log start: after a compaction or an
    /// earlier restore, and because Kafka moves it to a new log start at once, but writes that log start only every minute.
    pub(crate) fn counting_for(epochs: &[ReplicaEpoch], offset: i64) -> Option<ReplicaEpoch> {
        ReplicaEpoch::at(epochs, offset).or(epochs.first().copied())
    }
}

/// True for a name that Kafka gives to a topic with partitions on brokers.
pub(crate) fn is_topic_name(name: &str) -> bool {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    (1..=TOPIC_NAME_BYTES_MAX).contains(&name.len())
        && name.bytes().all(is_legal)
        && names::METADATA_PARTITION_DIR.strip_suffix("-0") != Some(name)
}

/// An id in JSON is Kafka's text.
pub(crate) mod text_form {
    use kraftlog_codecs::uuid::Uuid;
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub(crate) fn serialize<S: Serializer>(id: &Uuid, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(id)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Uuid, D::Error> {
        String::deserialize(from)?.parse().map_err(|_| D::Error::custom("expected an id of 22 characters"))
    }
}
