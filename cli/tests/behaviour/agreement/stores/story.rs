//! What a seed does to two stores and an archive, and what is then true of them.

use crate::agreement::dice::Dice;
use crate::backup::{RECIPIENT, back_up};
use crate::support::Place;
use serde_json::Value;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// One node at three times. Each gets a backup.
pub(super) const CAPTURES: [&str; 3] =
    ["lived-4.4.0/n1-running", "lived-4.4.0/n1-killed", "lived-4.4.0/n1-stopped"];
/// No checksum covers the time and the system in the header of gzip.
const GZIP_HEADER_BYTES: usize = 10;

/// A plain store and an encrypted one, without damage.
static SOUND: LazyLock<[Store; 2]> = LazyLock::new(|| [false, true].map(Store::write_with_binary));

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Manifest {
    Sound,
    Damaged,
    Newer,
    /// The backup does not count.
    Removed,
}

#[derive(Clone)]
pub(super) struct Archive {
    /// `None` if it was removed.
    bytes: Option<Vec<u8>>,
    pub(super) is_damaged: bool,
}

#[derive(Clone)]
pub(super) struct Backup {
    /// The directory of which it was made.
    pub(super) capture: &'static str,
    /// In its store.
    key: PathBuf,
    offsets: Range<i64>,
    pub(super) archive: Archive,
    pub(super) manifest: Manifest,
    manifest_text: String,
}

/// One line, oldest first.
#[derive(Clone)]
pub(super) struct Store(Vec<Backup>);

pub(super) struct Story {
    pub(super) stores: [Store; 2],
    /// The newest backup as a single file, without a hash in its name.
    pub(super) file: Archive,
    pub(super) events: Vec<String>,
}

impl Story {
    pub(super) fn of(dice: &mut Dice) -> Story {
        let is_encrypted = dice.one_in(4);
        let sound = &SOUND[usize::from(is_encrypted)];
        let mut story = Story {
            stores: [sound.clone(), sound.clone()],
            file: sound.0.last().unwrap().archive.clone(),
            events: vec![if is_encrypted { "encrypted" } else { "plain" }.to_owned()],
        };

        for _ in 0..dice.weighted(&[(1, 0), (5, 1), (3, 2)]) {
            let event = match dice.below(8) {
                0 => format!("the file {}", story.file.suffer(dice)),
                1 => format!("in two, {}", story.stores[1].suffer(dice)),
                _ => format!("in one, {}", story.stores[0].suffer(dice)),
            };
            story.events.push(event);
        }
        story
    }
}

impl Store {
    fn write_with_binary(is_encrypted: bool) -> Store {
        let place = Place::empty();
        let encryption = if is_encrypted { format!(" --recipient {RECIPIENT}") } else { String::new() };

        let backups = CAPTURES.iter().enumerate().map(|(number, capture)| {
            place.unpack(capture, &number.to_string());
            let file = back_up(&place, &format!("{number} --to store{encryption}"));
            let manifest_text = String::from_utf8(place.read(&format!("{file}.json"))).unwrap();

            let (_, key) = file.split_once("/store/").unwrap();
            let (start, end) = key.rsplit('_').nth(2).unwrap().split_once('-').unwrap();
            Backup {
                capture,
                key: key.into(),
                offsets: start.parse().unwrap()..end.parse().unwrap(),
                archive: Archive { bytes: Some(place.read(&file)), is_damaged: false },
                manifest: Manifest::Sound,
                manifest_text,
            }
        });
        let store = Store(backups.collect());

        let continues = |pair: &[Backup]| {
            pair[0].key.parent() == pair[1].key.parent() && pair[0].offsets.end < pair[1].offsets.end
        };
        assert!(store.0.windows(2).all(continues), "the backups are one line");
        store
    }

    pub(super) fn write(&self, dir: &Path) {
        for backup in &self.0 {
            let path = dir.join(&backup.key);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            backup.archive.write(&path);

            if backup.manifest != Manifest::Removed {
                std::fs::write(format!("{}.json", path.display()), &backup.manifest_text).unwrap();
            }
        }
    }

    /// Those with a manifest. No story removes all three.
    pub(super) fn counted(&self) -> impl DoubleEndedIterator<Item = &Backup> + Clone {
        self.0.iter().filter(|backup| backup.manifest != Manifest::Removed)
    }

    pub(super) fn newest(&self) -> &Backup {
        self.counted().next_back().unwrap()
    }

    /// Those that have offsets which no later one has.
    pub(super) fn needed(&self) -> impl Iterator<Item = &Backup> {
        self.counted().filter(|backup| {
            let mut later = self.counted().filter(|other| other.offsets.end > backup.offsets.end);
            later.all(|other| other.offsets.start > backup.offsets.start)
        })
    }

    /// True if a newer archive than that of [`newest`](Store::newest) has lost only its manifest.
    pub(super) fn has_newer_archive(&self) -> bool {
        let mut newer = self.0.iter().filter(|backup| backup.offsets.end > self.newest().offsets.end);
        newer.any(|backup| backup.archive.bytes.is_some())
    }

    /// Whether `verify` must pass it. Without `--deep`, it reads only the newest backup and the names.
    pub(super) fn is_sound(&self, is_deep: bool) -> bool {
        let needed: Vec<&Backup> = self.needed().collect();
        let has_gap = needed.windows(2).any(|pair| pair[0].offsets.end < pair[1].offsets.start);
        let is_complete = !has_gap && self.counted().all(|backup| backup.archive.bytes.is_some());

        is_complete && if is_deep { self.counted().all(Backup::is_sound) } else { self.newest().is_sound() }
    }

    fn suffer(&mut self, dice: &mut Dice) -> String {
        let number = dice.below(self.0.len());
        let backup = &mut self.0[number];

        let what = match dice.below(9) {
            0..3 => backup.archive.suffer(dice),
            3 => backup.archive.remove(),
            _ if backup.manifest != Manifest::Sound => "stays as it is",
            4 => backup.set_manifest(Manifest::Removed, |_| {}),
            5 => backup.set_manifest(Manifest::Damaged, |manifest| manifest["archive"] = "another".into()),
            6 => backup.set_manifest(Manifest::Damaged, |manifest| *manifest = Value::Null),
            7 => backup.set_manifest(Manifest::Damaged, |manifest| manifest["bytes"] = 1000.into()),
            _ => backup.set_manifest(Manifest::Newer, |manifest| manifest["format"] = 999.into()),
        };
        format!("backup {number} {what}")
    }
}

impl Backup {
    pub(super) fn is_sound(&self) -> bool {
        !self.archive.is_damaged && self.manifest == Manifest::Sound
    }

    /// The name of an archive has a part of its hash, so it can be read with a damaged manifest.
    pub(super) fn is_readable(&self) -> bool {
        !self.archive.is_damaged && self.manifest != Manifest::Newer
    }

    fn set_manifest(&mut self, state: Manifest, change: impl FnOnce(&mut Value)) -> &'static str {
        let mut manifest: Value = serde_json::from_str(&self.manifest_text).unwrap();
        change(&mut manifest);
        self.manifest_text = manifest.to_string();
        self.manifest = state;

        match state {
            Manifest::Removed => "loses its manifest",
            Manifest::Newer => "has a manifest of a newer format",
            _ => "has a damaged manifest",
        }
    }
}

impl Archive {
    pub(super) fn write(&self, path: &Path) {
        if let Some(bytes) = &self.bytes {
            std::fs::write(path, bytes).unwrap();
        }
    }

    fn suffer(&mut self, dice: &mut Dice) -> &'static str {
        let Some(bytes) = self.bytes.as_mut().filter(|_| !self.is_damaged) else { return "stays as it is" };
        let at = GZIP_HEADER_BYTES + dice.below(bytes.len() - GZIP_HEADER_BYTES);
        self.is_damaged = true;

        if dice.one_in(2) {
            bytes.truncate(at);
            "is cut"
        } else {
            bytes[at] ^= 0xff;
            "has a changed byte"
        }
    }

    fn remove(&mut self) -> &'static str {
        self.bytes = None;
        self.is_damaged = true;
        "loses its archive"
    }
}
