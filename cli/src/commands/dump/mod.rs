//! `dump`: prints the files of a log directory, as text like kafka-dump-log or as JSON. It takes the options of that tool, too.
//!
//! It only reads, and it does not compare files with each other, except an index with its segment. Memory
//! is constant: a read buffer that can hold the largest batch, and an output buffer of 1 MiB. Damage is
//! reported on standard error; the dump continues after it, and the exit status is 1. If a file cannot be
//! read, the dump continues with the next one, and the exit status is 3.
//!
//! `files` finds the files, and `kind` decides what each contains. `batches`, `index`, and `small` give its lines to the
//! `printer`. `source` reads batches, `content` decodes a record, and `text` and `json` format it. `store` has what differs for a
//! WAL or a Raft store.

mod batches;
mod content;
mod fields;
mod files;
#[cfg(fuzzing)]
pub(super) mod fuzzing;
mod index;
mod input;
mod json;
mod kind;
mod options;
mod path;
mod printer;
mod small;
mod source;
mod store;
mod text;

use crate::base::exit::{Exit, Failure};
use crate::base::output::Output;
use crate::options::secrets::SecretArgs;
use crate::options::source::{PickArgs, Purpose, is_archive_or_store};
use clap::Args;
use files::Dump;
use options::{IndexWork, Options, Records};
use path::DumpPath;
use std::ffi::OsString;
use std::path::PathBuf;

/// The class with which kafka-dump-log decodes keys and values by default, and its name before Kafka 4.0.
const TEXT_DECODERS: [&str; 2] =
    ["org.apache.kafka.tools.api.StringDecoder", "kafka.serializer.StringDecoder"];

const SHOW_SECRETS: &str =
    "Also print passwords, keys, and values that are not decoded, as kafka-dump-log does";

#[derive(Args)]
#[command(version, mut_arg("show_secrets", |arg| arg.help(SHOW_SECRETS)))]
pub(crate) struct DumpArgs {
    /// Files, directories (a log directory or its __cluster_metadata-0), backups, or stores. `-` is a segment or snapshot on standard input.
    ///
    /// A file can be a segment, a snapshot, an index, a producer snapshot, or one of Kafka's text files. Of a log directory, dump prints the
    /// segments and snapshots of the metadata log, and bootstrap.checkpoint. It reports damage, and continues after it. An incomplete batch at
    /// the end of the log counts as damage, unless the node is running.
    ///
    /// The records of a WAL or a Raft store are not decoded, and --show-secrets prints their bytes. Purged records appear only if you name
    /// their file, and are marked.
    ///
    /// The input from a pipe is first written to a file in TMPDIR, and may have at most 8 GiB.
    #[arg(required_unless_present = "files", value_name = "PATH")]
    paths: Vec<PathBuf>,
    /// Show only records at or after this offset.
    #[arg(long, value_name = "OFFSET", default_value_t = 0)]
    offset_from: i64,
    /// Show only records at or before this offset.
    #[arg(long, value_name = "OFFSET", default_value_t = i64::MAX, hide_default_value = true)]
    offset_to: i64,
    /// For directories: also show the indexes, and compare them with their segments.
    #[arg(long)]
    index: bool,
    #[command(flatten)]
    secrets: SecretArgs,
    /// Also leave out the keys and values of topics, and print no note about hidden values.
    #[arg(long, conflicts_with = "show_secrets")]
    hide_secrets: bool,
    #[command(flatten)]
    pick: PickArgs,
    #[command(flatten, next_help_heading = "Options of kafka-dump-log")]
    kafka: KafkaArgs,
}

#[derive(Args)]
struct KafkaArgs {
    /// Files, separated by commas. With --show-secrets, the output is that of kafka-dump-log: without other options, only the batches.
    ///
    /// Like that tool, dump then ignores files of a kind that the tool does not read. This option takes no backups and no stores.
    #[arg(long, value_name = "FILES", value_delimiter = ',')]
    files: Vec<OsString>,
    /// Show the values as metadata records. This is the default without --files.
    ///
    /// It is not the default for the files of a topic's partition. The decoders for Kafka's other internal topics, such as --offsets-decoder,
    /// are refused, and so is each decoder class other than StringDecoder.
    #[arg(long)]
    cluster_metadata_decoder: bool,
    /// Show keys and values as text. Outside of the directory of a topic's partition, this needs --show-secrets.
    #[arg(long)]
    print_data_log: bool,
    /// Show the records, without keys and values.
    #[arg(long)]
    deep_iteration: bool,
    /// Show only keys and values of the records.
    #[arg(long)]
    skip_record_metadata: bool,
    /// Read at most this many bytes of each segment and snapshot.
    #[arg(long, value_name = "BYTES")]
    max_bytes: Option<u64>,
    /// Compare indexes with their segments, and do not show their entries.
    #[arg(long)]
    verify_index_only: bool,
    /// Only check the size and the last entry of indexes.
    #[arg(long)]
    index_sanity_check: bool,
    /// Has no effect: an index is compared with batches of any size.
    #[arg(long = "max-message-size", value_name = "BYTES")]
    _max_message_size: Option<u64>,
    #[arg(long, hide = true, num_args = 0..=1, default_missing_value = TEXT_DECODERS[0])]
    key_decoder_class: Option<String>,
    #[arg(long, hide = true, num_args = 0..=1, default_missing_value = TEXT_DECODERS[0])]
    value_decoder_class: Option<String>,
    #[arg(long, hide = true)]
    offsets_decoder: bool,
    #[arg(long, hide = true)]
    transaction_log_decoder: bool,
    #[arg(long, hide = true)]
    remote_log_metadata_decoder: bool,
    #[arg(long, hide = true)]
    share_group_state_decoder: bool,
}

pub(crate) fn run(args: &DumpArgs, out: &mut Output) -> Result<Exit, Failure> {
    let kafka = &args.kafka;
    if let Some(option) = kafka.other_decoder() {
        return Err(Failure::usage(format!(
            "--{option} does not apply to a metadata directory; use kafka-dump-log for it"
        )));
    }

    // Here `-` is a segment, and not an archive.
    let backups: Vec<PathBuf> = args.paths.iter().filter(|path| is_archive_or_store(path)).cloned().collect();
    let opened = args.pick.open(&backups, Purpose::Show)?;
    let dump_path = |path: &PathBuf| match backups.iter().zip(&opened.sources).find(|(name, _)| *name == path)
    {
        Some((_, source)) => DumpPath { local: source.local_path().into(), name: source.path().into() },
        None => DumpPath::plain(path.clone()),
    };

    // Scripts that join names leave a comma at the end.
    let files = kafka.files.iter().filter(|file| !file.is_empty()).map(java_path).map(DumpPath::plain);
    let paths: Vec<DumpPath> = files.chain(args.paths.iter().map(dump_path)).collect();
    if paths.is_empty() {
        return Err(Failure::usage("--files names no file"));
    }

    let options = Options {
        json: out.is_json(),
        offset_from: args.offset_from,
        offset_to: args.offset_to,
        index: args.index || kafka.index_work() != IndexWork::Print,
        index_work: kafka.index_work(),
        like_kafka: !kafka.files.is_empty(),
        records: kafka.records(),
        secrets: args.secrets.get(),
        hides_all: args.hide_secrets,
        payload_only: kafka.skip_record_metadata,
        // For Kafka, its default value means no limit.
        bytes_max: kafka.max_bytes.filter(|&bytes| bytes != i32::MAX as u64),
    };

    let mut dump = Dump::new(&options)?;
    for path in &paths {
        dump.path(path)?;
    }
    dump.finish()
}

impl KafkaArgs {
    fn other_decoder(&self) -> Option<&'static str> {
        let is_other =
            |class: &Option<String>| class.as_deref().is_some_and(|class| !TEXT_DECODERS.contains(&class));
        let options = [
            (self.offsets_decoder, "offsets-decoder"),
            (self.transaction_log_decoder, "transaction-log-decoder"),
            (self.remote_log_metadata_decoder, "remote-log-metadata-decoder"),
            (self.share_group_state_decoder, "share-group-state-decoder"),
            (is_other(&self.key_decoder_class), "key-decoder-class with this class"),
            (is_other(&self.value_decoder_class), "value-decoder-class with this class"),
        ];
        options.into_iter().find_map(|(is_given, option)| is_given.then_some(option))
    }

    fn records(&self) -> Records {
        if self.cluster_metadata_decoder {
            Records::Metadata
        } else if self.print_data_log
            || self.key_decoder_class.is_some()
            || self.value_decoder_class.is_some()
        {
            Records::Text
        } else if self.deep_iteration {
            Records::WithoutPayload
        } else if self.files.is_empty() {
            Records::MetadataOrText
        } else {
            Records::None
        }
    }

    fn index_work(&self) -> IndexWork {
        match (self.index_sanity_check, self.verify_index_only) {
            (true, _) => IndexWork::SanityCheck,
            (false, true) => IndexWork::Verify,
            (false, false) => IndexWork::Print,
        }
    }
}

/// The path as Java prints it: without repeated slashes.
fn java_path(text: &OsString) -> PathBuf {
    let mut bytes = text.as_encoded_bytes().to_vec();
    bytes.dedup_by(|a, b| (*a, *b) == (b'/', b'/'));
    <OsString as std::os::unix::ffi::OsStringExt>::from_vec(bytes).into()
}
