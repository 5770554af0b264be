//! A metadata directory as input of a fuzzer: one byte of options, then the files. Each file has one byte
//! for its name, two for its length, and its content.

use crate::checksums;

/// File names in the directory; those of the metadata log are in `__cluster_metadata-0`. The byte of the
/// input is taken modulo their number.
pub const NAMES: [&str; 30] = [
    "__cluster_metadata-0/00000000000000000000.log",
    "__cluster_metadata-0/00000000000000000005.log",
    "__cluster_metadata-0/00000000000000000040.log",
    "__cluster_metadata-0/00000000000000000000.index",
    "__cluster_metadata-0/00000000000000000005.index",
    "__cluster_metadata-0/00000000000000000040.index",
    "__cluster_metadata-0/00000000000000000000.timeindex",
    "__cluster_metadata-0/00000000000000000005.timeindex",
    "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint",
    "__cluster_metadata-0/00000000000000000005-0000000001.checkpoint",
    "__cluster_metadata-0/00000000000000000040-0000000002.checkpoint",
    "__cluster_metadata-0/00000000000000000005-0000000001-18446744073709551615.checkpoint.part",
    "__cluster_metadata-0/00000000000000000005-0000000001.checkpoint.deleted",
    "__cluster_metadata-0/00000000000000000000.log.deleted",
    "__cluster_metadata-0/00000000000000000000.index.deleted",
    "__cluster_metadata-0/00000000000000000005.snapshot",
    "__cluster_metadata-0/leader-epoch-checkpoint",
    "__cluster_metadata-0/leader-epoch-checkpoint.tmp",
    "__cluster_metadata-0/partition.metadata",
    "__cluster_metadata-0/quorum-state",
    "__cluster_metadata-0/quorum-state.tmp",
    "__cluster_metadata-0/kraftlog.state",
    "__cluster_metadata-0/kraftlog.state.tmp",
    "__cluster_metadata-0/09223372036854775807.log",
    "__cluster_metadata-0/09223372036854775807-2147483647.checkpoint",
    "__cluster_metadata-0/a stranger",
    "meta.properties",
    "bootstrap.checkpoint",
    ".kafka_cleanshutdown",
    "kraftlog.cut/0.bytes",
];

/// The options of an input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Choices(pub u8);

impl Choices {
    /// The checksums are corrected.
    pub fn corrects_checksums(self) -> bool {
        self.0 & 1 != 0
    }

    /// The node is an observer.
    pub fn observes(self) -> bool {
        self.0 & 2 != 0
    }

    /// The records are not checked.
    pub fn unchecked(self) -> bool {
        self.0 & 4 != 0
    }

    /// The segment has preallocated zeros at its end.
    pub fn reserves(self) -> bool {
        self.0 & 16 != 0
    }

    /// The power fails before the log is closed.
    pub fn crashes(self) -> bool {
        self.0 & 8 != 0
    }
}

/// The files of a directory: name and content.
#[derive(Debug)]
pub struct Dir {
    pub choices: Choices,
    pub files: Vec<(&'static str, Vec<u8>)>,
}

impl Dir {
    /// Every input is a directory.
    pub fn decode(bytes: &[u8]) -> Dir {
        let (choices, found) = split(bytes, &NAMES);
        let mut files = Vec::new();
        for (name, content) in found {
            let content = match name {
                _ if !choices.corrects_checksums() => content.to_vec(),
                _ if name.contains("kraftlog.state") => checksums::state(content),
                _ if name.contains(".log") || name.contains(".checkpoint") => checksums::batches(content),
                _ => content.to_vec(),
            };
            files.push((name, content));
        }
        Dir { choices, files }
    }

    /// The input for these files.
    ///
    /// # Panics
    /// If a name is not in the list, or a file is longer than 65,535 bytes.
    pub fn encode(choices: Choices, files: &[(&str, &[u8])]) -> Vec<u8> {
        join(choices, files, &NAMES)
    }
}

/// The options and the files of an input, with names from this list.
pub(crate) fn split<'a>(bytes: &'a [u8], names: &[&'static str]) -> (Choices, Vec<(&'static str, &'a [u8])>) {
    let (&choices, mut rest) = bytes.split_first().unwrap_or((&0, &[]));
    let mut files = Vec::new();
    while let Some((&[name, high, low], after)) = rest.split_first_chunk() {
        let len = usize::from(u16::from_be_bytes([high, low])).min(after.len());
        let (content, after) = after.split_at(len);
        files.push((names[usize::from(name) % names.len()], content));
        rest = after;
    }
    (Choices(choices), files)
}

/// The reverse of [`split`].
pub(crate) fn join(choices: Choices, files: &[(&str, &[u8])], names: &[&str]) -> Vec<u8> {
    let mut bytes = vec![choices.0];
    for (name, content) in files {
        let number = names.iter().position(|known| known == name).unwrap_or_else(|| panic!("no {name}"));
        bytes.push(u8::try_from(number).expect("few names"));
        bytes.extend_from_slice(&u16::try_from(content.len()).expect("a short file").to_be_bytes());
        bytes.extend_from_slice(content);
    }
    bytes
}
