//! A log directory in memory, and its way to the disk and back. Zeros at the end of a file stay a hole.

use kraftlog_tests::fixtures::PART_DIR;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{Read, Write};
use std::os::unix::fs::symlink;
use std::path::Path;
use std::sync::Arc;

pub(super) const META: &str = "meta.properties";
pub(super) const VOTE: &str = "quorum-state";
pub(super) const EPOCHS: &str = "leader-epoch-checkpoint";
pub(super) const STATE: &str = "kraftlog.state";

/// No fixture has data after this many bytes of an index, or of another file.
const INDEX_DATA_MAX: u64 = 8 << 10;
const DATA_MAX: u64 = 512 << 10;

#[derive(Clone, PartialEq, Default)]
pub(super) struct Content {
    /// The bytes without the zeros at the end.
    pub(super) data: Arc<[u8]>,
    pub(super) len: usize,
}

pub(super) type Files = BTreeMap<String, Content>;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Link {
    ToTarget,
    Dangling,
}

#[derive(Clone, PartialEq, Default)]
pub(super) struct Dir {
    /// The files of the metadata partition that can be read.
    pub(super) log: Files,
    /// The other files, by their path in the log directory.
    pub(super) others: Files,
    /// The files of the metadata partition that are links. Those that `log` lacks dangle.
    pub(super) links: BTreeSet<String>,
    pub(super) partition_link: Option<Link>,
}

impl Content {
    pub(super) fn new(bytes: &[u8], len: usize) -> Content {
        let used = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
        Content { data: bytes[..used].into(), len }
    }

    /// `None` after the end of the file.
    pub(super) fn byte(&self, at: usize) -> Option<u8> {
        (at < self.len).then(|| self.data.get(at).copied().unwrap_or(0))
    }

    /// The data, and at most `zeros` of the zeros after it.
    pub(super) fn padded(&self, zeros: usize) -> Vec<u8> {
        let mut bytes = self.data.to_vec();
        bytes.resize(self.len.min(bytes.len() + zeros), 0);
        bytes
    }

    pub(super) fn text(&self) -> String {
        String::from_utf8_lossy(&self.data).into_owned()
    }

    fn read(path: &Path) -> Content {
        let (file, mut bytes) = (File::open(path).unwrap(), Vec::new());
        let len = file.metadata().unwrap().len() as usize;
        let limit = if path.to_string_lossy().contains("index") { INDEX_DATA_MAX } else { DATA_MAX };
        file.take(limit).read_to_end(&mut bytes).unwrap();
        Content::new(&bytes, len)
    }

    fn write(&self, path: &Path) {
        let mut file = File::create(path).unwrap();
        file.write_all(&self.data).unwrap();
        file.set_len(self.len as u64).unwrap();
    }
}

impl Dir {
    /// Leaves out `.lock`, and the folders in which kraftlog keeps old files.
    pub(super) fn read(top: &Path) -> Dir {
        let mut dir = Dir::default();
        for name in names(top).into_iter().filter(|name| name != ".lock") {
            let path = top.join(&name);
            if name == PART_DIR {
                let link = if path.exists() { Link::ToTarget } else { Link::Dangling };
                dir.partition_link = path.is_symlink().then_some(link);
                dir.links.extend(names(&path).into_iter().filter(|name| path.join(name).is_symlink()));
                dir.log.extend(files(&path));
            } else if path.is_dir() {
                dir.others.extend(files(&path).map(|(file, content)| (format!("{name}/{file}"), content)));
            } else {
                dir.others.insert(name, Content::read(&path));
            }
        }
        dir
    }

    /// Replaces `top`. The targets of links are in `top` with the extension `elsewhere`.
    pub(super) fn write(&self, top: &Path) {
        let (elsewhere, partition) = (top.with_extension("elsewhere"), top.join(PART_DIR));
        remove(top);
        remove(&elsewhere);
        fs::create_dir_all(top).unwrap();
        for (name, content) in &self.others {
            if let Some((folder, _)) = name.split_once('/') {
                fs::create_dir_all(top.join(folder)).unwrap();
            }
            content.write(&top.join(name));
        }
        match self.partition_link {
            None => fs::create_dir(&partition).unwrap(),
            Some(link) => {
                symlink(elsewhere.join("metadata"), &partition).unwrap();
                if link == Link::Dangling {
                    return;
                }
                fs::create_dir_all(elsewhere.join("metadata")).unwrap();
            }
        }
        for name in &self.links {
            fs::create_dir_all(&elsewhere).unwrap();
            symlink(elsewhere.join(name), partition.join(name)).unwrap();
        }
        for (name, content) in &self.log {
            content.write(&partition.join(name));
        }
    }

    /// The files with an offset in their name and this extension, in the order of the offsets.
    pub(super) fn numbered(&self, extension: &str) -> Vec<(i64, &String, &Content)> {
        let all = self.log.iter().map(|(name, content)| Some((offset_in(name, extension)?, name, content)));
        all.flatten().collect()
    }

    /// The greatest offset in a name with this extension. Dangling links count, too.
    pub(super) fn last_named(&self, extension: &str) -> Option<i64> {
        self.log.keys().chain(&self.links).filter_map(|name| offset_in(name, extension)).max()
    }
}

pub(super) fn remove(dir: &Path) {
    if dir.exists() {
        fs::remove_dir_all(dir).unwrap();
    }
}

fn offset_in(name: &str, extension: &str) -> Option<i64> {
    name.split_once('.').filter(|(_, found)| *found == extension)?.0.get(..20)?.parse().ok()
}

fn names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).into_iter().flatten();
    entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

fn files(dir: &Path) -> impl Iterator<Item = (String, Content)> {
    let paths = names(dir).into_iter().map(|name| (dir.join(&name), name));
    paths.filter(|(path, _)| path.is_file()).map(|(path, name)| (name, Content::read(&path)))
}
