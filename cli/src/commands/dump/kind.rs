//! Decides from the name of a file what it contains, as kafka-dump-log does.
//!
//! Files whose names kafka-dump-log ignores or cannot parse are dumped too.

use kraftlog_codecs::names;
use std::ffi::OsStr;
use std::path::Path;

/// The text files of a log directory and of a partition.
const TEXT_FILES: [&str; 9] = [
    names::META_PROPERTIES,
    names::QUORUM_STATE,
    names::LEADER_EPOCH_CHECKPOINT,
    names::PARTITION_METADATA,
    names::CLEAN_SHUTDOWN,
    "cleaner-offset-checkpoint",
    "log-start-offset-checkpoint",
    "recovery-point-offset-checkpoint",
    "replication-offset-checkpoint",
];

/// The content of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A segment, with the base offset from its name if there is one. Also one marked for deletion.
    Log(Option<i64>),
    /// A snapshot with its end offset and epoch. Also one marked for deletion.
    Checkpoint(i64, i32),
    /// A snapshot that is being written or fetched.
    Part(i64, i32),
    /// `bootstrap.checkpoint`.
    Bootstrap,
    /// An offset index.
    Index,
    /// A time index.
    TimeIndex,
    /// The aborted transactions of a segment.
    TransactionIndex,
    /// A producer snapshot.
    Producers,
    /// Lines of text.
    Text,
    /// The lock file, or a file or directory that only kraftlog uses.
    Internal,
    /// Batches from standard input or a pipe.
    Stream,
    /// Any other name. If the user names the file, it is read as batches.
    Foreign,
}

impl Kind {
    pub(crate) fn of(path: &Path) -> Kind {
        let name = path.file_name().and_then(OsStr::to_str).unwrap_or_default();
        let name = name.strip_suffix(".deleted").unwrap_or(name);

        if name == "bootstrap.checkpoint" {
            return Kind::Bootstrap;
        }
        if path == Path::new("/dev/stdin") {
            return Kind::Stream;
        }
        if TEXT_FILES.contains(&name.trim_end_matches(names::TEMPORARY_SUFFIX)) {
            return Kind::Text;
        }

        let Some((stem, suffix)) = name.split_once('.') else { return Kind::Foreign };
        match suffix {
            "log" => Kind::Log(digits(stem)),
            "index" => Kind::Index,
            "timeindex" => Kind::TimeIndex,
            "txnindex" => Kind::TransactionIndex,
            "snapshot" if digits(stem).is_some() => Kind::Producers,
            "checkpoint" => match id(stem) {
                Some((offset, epoch)) => Kind::Checkpoint(offset, epoch),
                None => Kind::Foreign,
            },
            // <id>-<random>.checkpoint.part
            "checkpoint.part" => match stem.rsplit_once('-').and_then(|(stem, _)| id(stem)) {
                Some((offset, epoch)) => Kind::Part(offset, epoch),
                None => Kind::Foreign,
            },
            _ if stem == "kraftlog" || name == names::LOCK => Kind::Internal,
            _ => Kind::Foreign,
        }
    }

    /// True for files with batches, which the dump of a directory shows.
    pub(crate) fn has_records(self) -> bool {
        matches!(self, Kind::Log(_) | Kind::Checkpoint(..) | Kind::Part(..) | Kind::Bootstrap | Kind::Stream)
    }

    /// True if kafka-dump-log does not know the end of the name.
    pub(crate) fn is_ignored_by_kafka(self, path: &Path) -> bool {
        let known = ["log", "checkpoint", "index", "timeindex", "txnindex", "snapshot"];
        self != Kind::Stream && !known.iter().any(|known| path.extension() == Some(OsStr::new(known)))
    }

    /// True for a name such as `0.log.bak`: the file should have batches.
    pub(crate) fn is_renamed(path: &Path) -> bool {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        name.contains(".log") || name.contains(".checkpoint")
    }

    /// True for indexes.
    pub(crate) fn is_index(self) -> bool {
        matches!(self, Kind::Index | Kind::TimeIndex)
    }
}

fn id(stem: &str) -> Option<(i64, i32)> {
    let (offset, epoch) = stem.split_once('-')?;
    Some((digits(offset)?, i32::try_from(digits(epoch)?).ok()?))
}

/// Accepts ASCII digits only. Java also parses signs and other digits, but Kafka does not write them.
fn digits(text: &str) -> Option<i64> {
    if text.is_empty() || !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    text.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_file_decides_its_kind() {
        for (name, kind) in [
            ("00000000000000000760.log", Kind::Log(Some(760))),
            ("00000000000000000760.log.deleted", Kind::Log(Some(760))),
            ("copy.log", Kind::Log(None)),
            ("00000000000000000485-0000000001.checkpoint", Kind::Checkpoint(485, 1)),
            ("00000000000000000485-0000000001.checkpoint.deleted", Kind::Checkpoint(485, 1)),
            ("00000000000000056159-0000000003-16487183439475514746.checkpoint.part", Kind::Part(56159, 3)),
            ("bootstrap.checkpoint", Kind::Bootstrap),
            ("short.checkpoint", Kind::Foreign),
            ("-1-1.checkpoint", Kind::Foreign),
            ("00000000000000000000.index", Kind::Index),
            ("00000000000000000000.timeindex", Kind::TimeIndex),
            ("00000000000000000000.snapshot", Kind::Producers),
            ("x.bin", Kind::Foreign),
            ("quorum-state", Kind::Text),
        ] {
            assert_eq!(Kind::of(&Path::new("/some.where").join(name)), kind, "{name}");
        }
    }
}
