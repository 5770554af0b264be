//! The one fault of a case. Each bit can change, but most faults hit the last batches, their headers, and the small files.

use super::files::{Files, StoredBatch, is_segment};
use super::history::{History, KilledNode};
use super::setup::log_dir;
use crate::support::sim_node::in_lane;
use kraftlog::NodeId;
use kraftlog_io::disk::remove_tree;
use kraftlog_io::sim::{Latency, Machine, SECTOR_BYTES, SimDisk};
use std::fmt;
use std::ops::Range;
use std::path::PathBuf;

/// Only a store has this file.
const STATE_RECORD: &str = "kraftlog.own-state";

const EPOCH: (&str, Range<usize>) = ("epoch", 12..16);

/// The fields of the header of a batch. The CRC covers only those after it.
const FIELDS: [(&str, Range<usize>); 9] = [
    ("base offset", 0..8),
    ("length", 8..12),
    EPOCH,
    ("magic", 16..17),
    ("CRC", 17..21),
    ("attributes", 21..23),
    ("last offset", 23..27),
    ("times and producer", 27..57),
    ("count", 57..61),
];

pub(super) struct Fault {
    pub(super) node: NodeId,
    path: PathBuf,
    change: Change,
}

enum Change {
    Bit { position: usize, bit: u8, part: String },
    ZeroSector { number: usize },
    FileVanishes,
    FolderVanishes,
}

/// Chooses among the files of one node. Each method returns `None` if they lack what it needs.
struct Chooser<'a> {
    node: NodeId,
    killed: &'a KilledNode,
    batches: Vec<StoredBatch>,
    rng: &'a mut fastrand::Rng,
}

impl Fault {
    pub(super) fn any(history: &History, rng: &mut fastrand::Rng) -> Fault {
        let (&node, killed) = rng.choice(&history.nodes).expect("a program has a node");
        let mut chooser = Chooser { node, killed, batches: killed.files.batches(), rng };

        let (path, change) =
            std::iter::repeat_with(|| chooser.any()).flatten().next().expect("it has no end");
        Fault { node, path, change }
    }

    /// A copy of the killed disk with this fault.
    pub(super) fn apply(&self, history: &History) -> SimDisk {
        let disk = history.disk.fork(0);
        let mut bytes = disk.read(&self.path).unwrap_or_default();

        match self.change {
            Change::Bit { position, bit, .. } => bytes[position] ^= 1 << bit,
            Change::ZeroSector { number } => {
                bytes.chunks_mut(SECTOR_BYTES).nth(number).expect("it exists").fill(0)
            }
            Change::FileVanishes => {
                disk.remove_file(&self.path).expect("the file exists");
                return disk;
            }
            Change::FolderVanishes => {
                let (machine, folder) =
                    (Machine::with_disk(disk.clone(), Latency::None, 0), self.path.clone());
                let removal = in_lane(&machine, async move |disk| remove_tree(&*disk, &folder).await);
                machine.block_on(removal).expect("the folder exists");
                return disk;
            }
        }

        disk.write(&self.path, &bytes).expect("the disk has space");
        disk
    }
}

impl Chooser<'_> {
    fn any(&mut self) -> Option<(PathBuf, Change)> {
        let record = log_dir(self.node).join(STATE_RECORD);
        if self.killed.files.0.contains_key(&record) && self.rng.u8(..4) == 0 {
            return self.fault_of_record(record);
        }

        match self.rng.u8(..100) {
            0..22 => {
                let (batch, field) = (self.late_batch()?, self.rng.choice(FIELDS)?);
                Some(self.bit_of_field(batch, field))
            }
            22..32 => Some(self.bit_of_field(self.batches.len().checked_sub(1)?, EPOCH)),
            32..36 => Some(
                self.bit_of_field(self.batches.iter().rposition(|batch| batch.header.is_control())?, EPOCH),
            ),
            36..42 => {
                let (batch, field) = (self.rng.choice(0..self.batches.len())?, self.rng.choice(FIELDS)?);
                Some(self.bit_of_field(batch, field))
            }
            42..56 => self.bit_of_late_batch(),
            56..68 => self.bit_of_file(|path| !is_segment(path)),
            68..73 => self.bit_of_file(|path| is_segment(path)),
            73..86 => self.settled_sector(|path| is_segment(path)),
            86..89 => self.settled_sector(|_| true),
            89..92 => Some((self.batches.last()?.path.clone(), Change::FileVanishes)),
            92..98 => Some((self.rng.choice(self.killed.files.0.keys())?.clone(), Change::FileVanishes)),
            _ => Some((log_dir(self.node), Change::FolderVanishes)),
        }
    }

    /// Most of the file is padding, so these bits are in the other bytes.
    fn fault_of_record(&mut self, path: PathBuf) -> Option<(PathBuf, Change)> {
        match self.rng.u8(..8) {
            0 => Some((path, Change::FileVanishes)),
            1 | 2 => self.settled_sector(|path| path.ends_with(STATE_RECORD)),
            _ => {
                let bytes = &self.killed.files.0[&path];
                let position =
                    self.rng.choice(Vec::from_iter((0..bytes.len()).filter(|at| bytes[*at] != 0)))?;
                Some((
                    path,
                    Change::Bit { position, bit: self.rng.u8(..8), part: "a state record".to_owned() },
                ))
            }
        }
    }

    /// One of the last three.
    fn late_batch(&mut self) -> Option<usize> {
        self.batches.len().checked_sub([1, 1, 2, 3][self.rng.usize(..4)])
    }

    /// Half of these bits are in the last byte of the field, where a change gives a plausible number.
    fn bit_of_field(&mut self, batch: usize, (name, field): (&str, Range<usize>)) -> (PathBuf, Change) {
        let at = if self.rng.bool() { field.end - 1 } else { self.rng.usize(field) };
        self.bit_of_batch(batch, at, name)
    }

    /// A quarter of these bits are in the last bytes, which may be all that the batch has in its last sector.
    fn bit_of_late_batch(&mut self) -> Option<(PathBuf, Change)> {
        let batch = self.late_batch()?;
        let len = self.batches[batch].bytes.len();

        let first = if self.rng.u8(..4) == 0 { len - 8 } else { 0 };
        let at = self.rng.usize(first..len);
        Some(self.bit_of_batch(batch, at, "bytes"))
    }

    fn bit_of_batch(&mut self, batch: usize, at: usize, name: &str) -> (PathBuf, Change) {
        let StoredBatch { path, bytes, header } = &self.batches[batch];
        let kind = if header.is_control() { "control" } else { "data" };
        let part = format!(
            "the {name} of the {kind} batch at {bytes:?}, number {} from the end",
            self.batches.len() - batch
        );

        (path.clone(), Change::Bit { position: bytes.start + at, bit: self.rng.u8(..8), part })
    }

    fn bit_of_file(&mut self, is_wanted: fn(&PathBuf) -> bool) -> Option<(PathBuf, Change)> {
        let files = Vec::from_iter(self.killed.files.0.iter().filter(|(path, _)| is_wanted(path)));
        let (path, bytes) = self.rng.choice(files)?;

        let (position, bit) = (self.rng.choice(0..bytes.len())?, self.rng.u8(..8));
        Some((path.clone(), Change::Bit { position, bit, part: "any byte".to_owned() }))
    }

    /// Half of these sectors are among the last three that have data and are old enough.
    fn settled_sector(&mut self, is_wanted: fn(&PathBuf) -> bool) -> Option<(PathBuf, Change)> {
        let KilledNode { files, settled } = self.killed;
        let sectors = settled_sectors(files, settled).filter(|(path, _)| is_wanted(path));
        let sectors = Vec::from_iter(sectors);

        let first = if self.rng.bool() { sectors.len().saturating_sub(3) } else { 0 };
        let (path, number) = *self.rng.choice(&sectors[first..])?;
        Some((path.clone(), Change::ZeroSector { number }))
    }
}

fn settled_sectors<'a>(files: &'a Files, settled: &'a Files) -> impl Iterator<Item = (&'a PathBuf, usize)> {
    let all = files
        .0
        .iter()
        .flat_map(|(path, bytes)| (0..bytes.len().div_ceil(SECTOR_BYTES)).map(move |number| (path, number)));

    all.filter(|(path, number)| {
        let sector = files.sector(path, *number);
        sector != [0; SECTOR_BYTES] && sector == settled.sector(path, *number)
    })
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = self.path.display();
        match &self.change {
            Change::Bit { position, bit, part } => {
                write!(f, "a wrong bit in {part} (bit {bit} of byte {position} in {path})")
            }
            Change::ZeroSector { number } => write!(f, "a sector of zeros (number {number} in {path})"),
            Change::FileVanishes => write!(f, "a lost file ({path})"),
            Change::FolderVanishes => write!(f, "a lost folder ({path})"),
        }
    }
}
