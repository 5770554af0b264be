//! The files and directories of a simulated disk, each with what programs see and what is durable.

use super::versions::Versions;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// What a disk writes completely or not at all.
pub const SECTOR_BYTES: usize = 512;

pub(super) type Sector = Arc<[u8; SECTOR_BYTES]>;
/// The number of a file or directory.
pub(super) type Inode = u64;

#[derive(Debug, Clone)]
pub(super) enum Node {
    File(FileNode),
    Dir(DirNode),
}

#[derive(Debug, Clone)]
pub(super) struct FileNode {
    pub(super) len: Versions<u64>,
    /// `None` reads as zeros. Sectors that are zero everywhere are not in the map.
    pub(super) sectors: BTreeMap<u64, Versions<Option<Sector>>>,
    /// The sectors that a crash decides about.
    pub(super) dirty: BTreeSet<u64>,
    pub(super) mode: u32,
    /// End of the allocated space; it may lie after the end of the file.
    reserved: u64,
}

#[derive(Debug, Clone)]
pub(super) struct DirNode {
    pub(super) names: BTreeMap<String, Versions<Option<Inode>>>,
    pub(super) mode: u32,
}

/// What a sync makes durable when it ends.
#[derive(Debug, Clone)]
pub(super) struct Covered {
    pub(super) inode: Inode,
    /// The moment at which the sync began. Later changes are not covered.
    pub(super) begun: u64,
    /// The bytes of a file that are covered; `None` for all. A write with `RWF_DSYNC` covers its own.
    pub(super) bytes: Option<Range<u64>>,
}

impl FileNode {
    pub(super) fn new(mode: u32) -> FileNode {
        FileNode::with_content(0, BTreeMap::new(), mode)
    }

    /// A file with nothing pending.
    pub(super) fn with_content(
        len: u64,
        sectors: BTreeMap<u64, Versions<Option<Sector>>>,
        mode: u32,
    ) -> FileNode {
        FileNode { len: Versions::settled(len), sectors, dirty: BTreeSet::new(), mode, reserved: 0 }
    }

    /// Whether a crash leaves the file as programs see it. After a failed sync it may differ although
    /// nothing is pending.
    pub(super) fn is_settled(&self) -> bool {
        !self.len.is_dirty()
            && self.dirty.is_empty()
            && self.len.live() == self.len.durable()
            && self.sectors.values().all(|sector| sector.live() == sector.durable())
    }

    /// The bytes after the end in the last sector read as zeros if the file grows again.
    pub(super) fn clear_after_end(&mut self) {
        let (index, within) = locate(*self.len.live());
        if let Some(versions) = self.sectors.get_mut(&index)
            && let Some(sector) = versions.live()
        {
            let mut cleared = **sector;
            cleared[within..].fill(0);
            versions.corrupt(Some(Arc::new(cleared)));
        }
    }

    /// Bytes that the file takes from the capacity of the disk.
    pub(super) fn occupied(&self) -> u64 {
        (*self.len.live()).max(self.reserved)
    }

    pub(super) fn read(&self, position: u64, len: usize) -> Vec<u8> {
        let end = position.saturating_add(len as u64).min(*self.len.live());
        let mut bytes = Vec::with_capacity(clamp(end.saturating_sub(position)));
        let mut at = position;
        while at < end {
            let (index, within) = locate(at);
            let take = (SECTOR_BYTES - within).min(clamp(end - at));
            let sector = self.sectors.get(&index).and_then(|sector| sector.live().as_deref());
            bytes.extend_from_slice(&sector.unwrap_or(&[0; SECTOR_BYTES])[within..within + take]);
            at += take as u64;
        }
        bytes
    }

    pub(super) fn write(&mut self, moment: u64, position: u64, bytes: &[u8]) {
        let mut done = 0;
        while done < bytes.len() {
            let (index, within) = locate(position + done as u64);
            let take = (SECTOR_BYTES - within).min(bytes.len() - done);
            self.patch(moment, index, within, &bytes[done..done + take]);
            done += take;
        }
        let end = position + bytes.len() as u64;
        // The second case: a failed sync lost a length, and new bytes after the durable end set it again.
        if end > *self.len.live() || end > *self.len.durable() {
            self.len.set(moment, end.max(*self.len.live()));
        }
    }

    /// Changes a part of a sector.
    fn patch(&mut self, moment: u64, index: u64, within: usize, bytes: &[u8]) {
        let versions = self.sectors.entry(index).or_insert_with(|| Versions::settled(None));
        let mut sector = versions.live().as_ref().map_or([0; SECTOR_BYTES], |sector| **sector);
        sector[within..within + bytes.len()].copy_from_slice(bytes);
        let zero = sector == [0; SECTOR_BYTES];
        versions.set(moment, (!zero).then(|| Arc::new(sector)));
        self.settle(index);
    }

    pub(super) fn set_len(&mut self, moment: u64, len: u64) {
        let old = *self.len.live();
        if len < old {
            // The bytes after the new end read as zeros if the file grows again.
            let (index, within) = locate(len);
            let mut first_removed = index;
            if within > 0 {
                if self.sectors.get(&index).is_some_and(|sector| sector.live().is_some()) {
                    self.patch(moment, index, within, &[0; SECTOR_BYTES][within..]);
                }
                first_removed += 1;
            }
            let removed: Vec<u64> = self.sectors.range(first_removed..).map(|(index, _)| *index).collect();
            for index in removed {
                if let Some(versions) = self.sectors.get_mut(&index) {
                    versions.set(moment, None);
                }
                self.settle(index);
            }
            self.reserved = self.reserved.min(len);
        }
        if len != old || len != *self.len.durable() {
            self.len.set(moment, len);
        }
    }

    /// Allocates space up to `end`; with `extend` the file grows too.
    pub(super) fn allocate(&mut self, moment: u64, extend: bool, end: u64) {
        if extend && end > *self.len.live() {
            self.len.set(moment, end);
        }
        self.reserved = self.reserved.max(end);
    }

    /// Flips one bit of the durable sector and of the cache.
    pub(super) fn flip_bit(&mut self, position: u64, bit: u8) {
        if position >= *self.len.live() {
            return;
        }
        let (index, within) = locate(position);
        let versions = self.sectors.entry(index).or_insert_with(|| Versions::settled(None));
        let mut sector = versions.live().as_ref().map_or([0; SECTOR_BYTES], |sector| **sector);
        sector[within] ^= 1 << (bit % 8);
        versions.corrupt(Some(Arc::new(sector)));
        self.dirty.remove(&index);
    }

    pub(super) fn sync(&mut self, covered: &Covered) {
        self.len.sync(covered.begun);
        for index in self.take_dirty(covered) {
            if let Some(versions) = self.sectors.get_mut(&index) {
                versions.sync(covered.begun);
            }
            self.settle(index);
        }
        self.clear_after_durable_end();
    }

    /// A failed sync can keep the length of a truncation, and bring back the old content of the last sector. Linux never writes those
    /// bytes after the end again.
    fn clear_after_durable_end(&mut self) {
        let (index, within) = locate(*self.len.live());
        let has_old_bytes = self.sectors.get(&index).is_some_and(|sector| {
            sector.live() == sector.durable()
                && sector.live().as_ref().is_some_and(|bytes| bytes[within..].iter().any(|byte| *byte != 0))
        });
        let is_durable = !self.len.is_dirty() && self.len.live() == self.len.durable();

        if has_old_bytes && is_durable && !self.dirty.contains(&index) {
            self.clear_after_end();
        }
    }

    /// Ends a failed sync. `arrives` decides for the length and for each sector whether it is durable.
    pub(super) fn lose(&mut self, covered: &Covered, cache_keeps: bool, arrives: &mut dyn FnMut() -> bool) {
        if self.len.is_dirty() {
            // The length belongs to the inode. A failed write of a page does not reset it.
            self.len.lose(covered.begun, arrives(), true);
        }
        for index in self.take_dirty(covered) {
            if let Some(versions) = self.sectors.get_mut(&index) {
                versions.lose(covered.begun, arrives(), cache_keeps);
            }
            self.settle(index);
        }
    }

    /// The dirty sectors that a sync covers. `settle` puts back those that stay dirty.
    fn take_dirty(&mut self, covered: &Covered) -> Vec<u64> {
        let sectors = match &covered.bytes {
            Some(bytes) => locate(bytes.start).0..bytes.end.div_ceil(SECTOR_BYTES as u64),
            None => 0..u64::MAX,
        };
        let taken: Vec<u64> = self.dirty.range(sectors).copied().collect();
        for index in &taken {
            self.dirty.remove(index);
        }
        taken
    }

    /// Brings `dirty` and the map up to date after a change of a sector.
    fn settle(&mut self, index: u64) {
        let Some(versions) = self.sectors.get(&index) else { return };
        if versions.is_dirty() {
            self.dirty.insert(index);
            return;
        }
        self.dirty.remove(&index);
        if versions.live().is_none() && versions.durable().is_none() {
            self.sectors.remove(&index);
        }
    }
}

impl DirNode {
    pub(super) fn new(mode: u32) -> DirNode {
        DirNode { names: BTreeMap::new(), mode }
    }

    pub(super) fn live(&self, name: &str) -> Option<Inode> {
        self.names.get(name).and_then(|entry| *entry.live())
    }

    pub(super) fn set(&mut self, moment: u64, name: &str, to: Option<Inode>) {
        self.names.entry(name.to_owned()).or_insert_with(|| Versions::settled(None)).set(moment, to);
        self.forget_removed();
    }

    pub(super) fn is_dirty(&self) -> bool {
        self.names.values().any(Versions::is_dirty)
    }

    pub(super) fn sync(&mut self, begun: u64) {
        self.names.values_mut().for_each(|entry| entry.sync(begun));
        self.forget_removed();
    }

    /// Ends a failed sync. `arrives` decides for each name whether it is durable; the others stay pending,
    /// because a file system that cannot write its journal stops and does not forget names.
    pub(super) fn lose(&mut self, begun: u64, arrives: &mut dyn FnMut() -> bool) {
        let dirty = self.names.values_mut().filter(|entry| entry.is_dirty());
        dirty.filter(|_| arrives()).for_each(|entry| entry.sync(begun));
        self.forget_removed();
    }

    fn forget_removed(&mut self) {
        self.names.retain(|_, entry| entry.is_dirty() || entry.live().is_some() || entry.durable().is_some());
    }
}

/// The sector of a position, and the position in it.
pub(super) fn locate(position: u64) -> (u64, usize) {
    let sector = SECTOR_BYTES as u64;
    (position / sector, clamp(position % sector))
}

pub(super) fn clamp(bytes: u64) -> usize {
    usize::try_from(bytes).unwrap_or(usize::MAX)
}
