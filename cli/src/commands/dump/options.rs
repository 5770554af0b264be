//! What a dump shows.

use crate::base::secrets::Secrets;

/// Options of a dump.
pub(crate) struct Options {
    /// True for one JSON object per line, false for text.
    pub(crate) json: bool,
    /// First offset to show.
    pub(crate) offset_from: i64,
    /// Last offset to show.
    pub(crate) offset_to: i64,
    /// True to include the indexes of a directory.
    pub(crate) index: bool,
    pub(crate) index_work: IndexWork,
    /// True to print nothing that kafka-dump-log does not print, and to ignore the files that it ignores.
    pub(crate) like_kafka: bool,
    pub(crate) records: Records,
    /// True to leave out offset, time, and sizes of a record in the text.
    pub(crate) payload_only: bool,
    pub(crate) secrets: Secrets,
    /// True to hide the text of topics, too, and to print no note about hidden values.
    pub(crate) hides_all: bool,
    /// Number of bytes to read from each file with batches.
    pub(crate) bytes_max: Option<u64>,
}

/// How the records of a data batch are shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Records {
    /// Not at all, and neither are control records.
    None,
    WithoutPayload,
    Text,
    Metadata,
    /// As metadata, unless they belong to another topic.
    MetadataOrText,
}

/// What is done with an index.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum IndexWork {
    /// Print the entries, and compare them with the segment.
    Print,
    /// Only compare them.
    Verify,
    /// Only check the size and the last entry.
    SanityCheck,
}
