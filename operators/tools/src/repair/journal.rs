//! The journal of one repair: each file of the node before and after it.
//!
//! Inside the folder of a repair, a file of the node is called `D-NAME`, where D says which directory has it. D is 0 for
//! `__cluster_metadata-0`, 1 for the metadata directory, and from 2 on one of the sorted log directories. The file
//! `D-NAME.bytes` has the old bytes. If the repair only cut off the end of a file, `D-NAME.bytes` has only the removed bytes.
//!
//! | line of `journal` | meaning |
//! | --- | --- |
//! | `kraftlog.repair 1` | first line, with the version |
//! | `file D-NAME CONTENT` | each file before the repair; CONTENT is `length:XXH64:space` in decimal, where space is the disk space that is needed to save the file |
//! | `step D-NAME BEFORE AFTER KEPT user:group:mode` | each change, in order: the CONTENT before, the CONTENT after, and that of the saved bytes; `-` means no file |
//! | `crc` | as in `kraftlog.state` |

use super::change::Action;
use super::transfer::{Fingerprint, Transfer};
use super::view::View;
use crate::offline::judge::kafka_files::COMPANION_PREFIX;
use crate::offline::place::Place;
use crate::offline::progress::{Progress, Task};
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::names::{self, Name};
use kraftlog_core::internal::STATE_FILE;
use kraftlog_io::access::Ownership;
use kraftlog_io::disk::list_through_links;
use kraftlog_io::{Disk, EntryKind, IoError};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

const FIRST_LINE: &str = "kraftlog.repair 1";

/// The files that a node reads or writes.
pub(super) type NodeFiles = BTreeMap<PathBuf, Fingerprint>;

/// One change.
#[derive(Debug, Clone)]
pub(super) struct Step {
    pub(super) path: PathBuf,
    pub(super) before: Option<Fingerprint>,
    pub(super) after: Option<Fingerprint>,
    /// The end of the old content that is kept. Only for a cut is this not all of it.
    pub(super) kept: Option<Fingerprint>,
    pub(super) owner: Ownership,
}

impl Step {
    pub(super) fn action(&self) -> Action {
        match (self.before, self.after) {
            (None, _) => Action::Create,
            (_, None) => Action::SetAside,
            (_, Some(after)) if self.kept_from() == after.len && after.len > 0 => Action::Cut,
            _ => Action::Replace,
        }
    }

    /// Where the kept bytes begin in the old file.
    pub(super) fn kept_from(&self) -> u64 {
        self.before.zip(self.kept).map_or(0, |(before, kept)| before.len.saturating_sub(kept.len))
    }
}

#[derive(Debug, Clone, Default)]
pub(super) struct Journal {
    /// Before the repair.
    pub(super) files: NodeFiles,
    /// In the order of the writes.
    pub(super) steps: Vec<Step>,
}

impl Journal {
    pub(super) fn encode(&self, place: &Place) -> String {
        let print = |print: Option<Fingerprint>| {
            print.map_or("-".to_owned(), |Fingerprint { len, hash, stored }| format!("{len}:{hash}:{stored}"))
        };
        let mut text = format!("{FIRST_LINE}\n");
        for (path, content) in &self.files {
            text += &format!("file {} {}\n", short_name(place, path), print(Some(*content)));
        }
        for Step { path, before, after, kept, owner } in &self.steps {
            let prints = [*before, *after, *kept].map(print).join(" ");
            text += &format!(
                "step {} {prints} {}:{}:{}\n",
                short_name(place, path),
                owner.user,
                owner.group,
                owner.mode
            );
        }
        format!("{text}crc {:08x}\n", crc32c(text.as_bytes()))
    }

    /// Accepts only what [`encode`](Journal::encode) writes.
    pub(super) fn decode(bytes: &[u8], place: &Place) -> Option<Journal> {
        let print = |word| numbers(word).map(|[len, hash, stored]| Fingerprint { len, hash, stored });
        let mut journal = Journal::default();
        for line in str::from_utf8(bytes).ok()?.lines() {
            match Vec::from_iter(line.splitn(7, ' '))[..] {
                ["file", name, content] => drop(journal.files.insert(path_of(place, name)?, print(content)?)),
                ["step", name, before, after, kept, owner] => {
                    let ([before, after, kept], [user, group, mode]) =
                        ([before, after, kept].map(print), numbers(owner)?);
                    journal.steps.push(Step {
                        path: path_of(place, name)?,
                        before,
                        after,
                        kept,
                        owner: Ownership::new((user, group), mode),
                    });
                }
                _ => {}
            }
        }
        (journal.encode(place).as_bytes() == bytes).then_some(journal)
    }

    /// The files that this repair does not change, and that are not as they were.
    pub(super) fn other_changes<'a>(&'a self, now: &'a NodeFiles) -> impl Iterator<Item = &'a PathBuf> {
        let changed = BTreeSet::from_iter(self.steps.iter().map(|step| &step.path));
        differences(&self.files, now).filter(move |path| !changed.contains(path))
    }
}

pub(super) fn differences<'a>(old: &'a NodeFiles, new: &'a NodeFiles) -> impl Iterator<Item = &'a PathBuf> {
    old.keys().chain(new.keys()).filter(|path| old.get(*path) != new.get(*path))
}

pub(super) async fn node_files(
    transfer: Transfer<'_>,
    view: &View<'_>,
    place: &Place,
) -> Result<NodeFiles, IoError> {
    let mut paths = vec![place.home.join(names::META_PROPERTIES)];
    if view.stat(&place.part_dir).await?.is_some() {
        let mut entries = list_through_links(view, &place.part_dir).await?;
        let is_known =
            |name: &str| name == STATE_FILE || !matches!(Name::parse(name), Name::Foreign | Name::Malformed);
        entries.retain(|entry| entry.kind == EntryKind::File && is_known(&entry.name));
        (transfer.progress)(Progress::Begin(
            Task::Read,
            entries.iter().map(|entry| entry.len).fold(0, u64::saturating_add),
        ));
        paths.extend(entries.iter().map(|entry| place.part_dir.join(&entry.name)));
    }
    let mut files = NodeFiles::new();
    for path in paths {
        if let Some(print) = transfer.measure(view.content(&path).await?.as_ref()).await? {
            files.insert(path, print);
        }
    }
    Ok(files)
}

/// True for a name that a journal can have. It cannot lead out of its directory.
pub(super) fn is_plain(name: &str) -> bool {
    let name = name.strip_prefix(COMPANION_PREFIX).unwrap_or(name);
    name.starts_with(char::is_alphanumeric)
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-".contains(&byte))
}

/// The number of the directory and the name, so that the journal stays valid if the disk is mounted at another place.
pub(super) fn short_name(place: &Place, path: &Path) -> String {
    let number = numbered_dirs(place)
        .position(|dir| path.parent() == Some(dir))
        .expect("a repair stays in the directories of the node");
    format!("{number}-{}", path.file_name().unwrap_or_default().display())
}

fn path_of(place: &Place, short_name: &str) -> Option<PathBuf> {
    let (number, name) = short_name.split_once('-').filter(|(_, name)| is_plain(name))?;
    Some(numbered_dirs(place).nth(number.parse().ok()?)?.join(name))
}

fn numbered_dirs(place: &Place) -> impl Iterator<Item = &PathBuf> {
    [&place.part_dir, &place.home].into_iter().chain(&place.dirs)
}

fn numbers<T: std::str::FromStr>(word: &str) -> Option<[T; 3]> {
    word.splitn(3, ':').map(|number| number.parse().ok()).collect::<Option<Vec<T>>>()?.try_into().ok()
}
