//! One damaged directory for each way of a repair.

use crate::crash::{NODE_DIR, part_dir};
use crate::fixtures::{self, PART_DIR};
use kraftlog::Offset;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_io::sim::{FileSystem, SimDisk};
use kraftlog_tools::repair::RepairOptions;
use std::path::Path;

/// Where Kafka's log ends.
pub(super) const END: Offset = Offset(195);
pub(super) const COPY: &str = "/copy";
const OTHER_DISK: &str = "/other";
const FIRST: &str = "00000000000000000000.log";
const MIDDLE: &str = "00000000000000000070.log";
pub(super) const LAST: &str = "00000000000000000142.log";
const NEWEST: &str = "00000000000000000174-0000000003.checkpoint";

pub(super) struct Story {
    pub(super) name: &'static str,
    damage: fn(&SimDisk),
    option: fn(&mut RepairOptions),
}

pub(super) const STORIES: &[Story] = &[
    Story {
        name: "a torn end of several sectors, and an empty segment after it",
        damage: |disk| {
            let mut batch = Vec::new();
            let mut builder = BatchBuilder::new(&mut batch, BatchOptions::data(195, 3, 0));
            builder.append(None, &[7; 2000]).expect("it fits");
            builder.finish();
            edit(disk, LAST, |bytes| bytes.extend(&batch[..1200]));
            edit(disk, "00000000000000000196.log", |_| {});
        },
        option: |_| {},
    },
    Story {
        name: "damaged derived files and a damaged snapshot",
        damage: |disk| {
            for name in ["00000000000000000070.index", "leader-epoch-checkpoint", NEWEST] {
                edit(disk, name, |bytes| bytes.truncate(bytes.len() - 3));
            }
        },
        option: |_| {},
    },
    Story {
        name: "a damaged batch, a lost segment, and a lost end",
        damage: |disk| {
            edit(disk, FIRST, |bytes| bytes[600] ^= 1);
            remove(disk, MIDDLE);
            edit(disk, LAST, |bytes| bytes.truncate(3500));
        },
        option: |options| options.from.push(COPY.into()),
    },
    Story {
        name: "damage directly before the newest snapshot",
        damage: |disk| edit(disk, LAST, |bytes| bytes[600] ^= 1),
        option: |options| options.start_at_snapshot = true,
    },
    Story {
        name: "an empty meta.properties",
        damage: |disk| disk.write(&Path::new(NODE_DIR).join("meta.properties"), b"").expect("there is space"),
        option: |options| (options.from, options.rebuild_identity) = (vec![COPY.into()], true),
    },
    Story {
        name: "a disk that is nearly full",
        damage: |disk| disk.set_capacity(Some(1 << 20)),
        option: |options| options.keep_in = Some(OTHER_DISK.into()),
    },
];

impl Story {
    pub(super) fn disk(&self) -> SimDisk {
        let disk = sound_disk();
        (self.damage)(&disk);
        disk
    }

    pub(super) fn options(&self) -> RepairOptions {
        let mut options = RepairOptions::default();
        (self.option)(&mut options);
        options
    }
}

/// Has Kafka's directory twice: as that of the node, and as a copy.
pub(super) fn sound_disk() -> SimDisk {
    let (disk, real) =
        (SimDisk::new(FileSystem::Weak, 1), fixtures::capture("single-node-4.4.0/three-runs").unpack());
    let listed = std::fs::read_dir(real.part_dir()).expect("the capture has a log");
    let names = listed.map(|entry| Path::new(PART_DIR).join(entry.expect("it can be listed").file_name()));
    for name in names.chain(["meta.properties".into()]) {
        let bytes = std::fs::read(real.dir().join(&name)).expect("it can be read");
        for dir in [NODE_DIR, COPY] {
            disk.write(&Path::new(dir).join(&name), &bytes).expect("there is space");
        }
    }
    disk.make_dir(Path::new(OTHER_DISK)).expect("there is space");
    disk
}

pub(super) fn edit(disk: &SimDisk, name: &str, change: impl FnOnce(&mut Vec<u8>)) {
    let path = part_dir().join(name);
    let mut bytes = disk.read(&path).unwrap_or_default();
    change(&mut bytes);
    disk.write(&path, &bytes).expect("there is space");
}

fn remove(disk: &SimDisk, name: &str) {
    disk.remove_file(&part_dir().join(name)).expect("the capture has this file");
}
