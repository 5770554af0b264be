//! Builds pages, and changes their partitions.

use crate::entry::{EntryPacker, change_short, unpack};
use crate::error::Conflict;
use crate::page::{Page, SMALL_BYTES_MAX, bit, find};
use crate::partition::Partition;
use crate::stored_page::StoredPage;
use kraftlog_codecs::metadata::{CodeReader, PartitionChangeRecord, ReplicaTable};
use std::sync::Arc;

/// A page that can be changed, so that consecutive records copy it only once. Its buffers are used again for the next page.
#[derive(Clone)]
pub(crate) struct PageEditor {
    packer: EntryPacker,
    reader: CodeReader,
    used: u64,
    entries: Vec<u8>,
    ends: Vec<u32>,
    is_edited: bool,
    /// An entry before it gets its place.
    spare: Vec<u8>,
}

impl PageEditor {
    /// An editor for the pages that have this table.
    pub(crate) fn new(table: &Arc<ReplicaTable>) -> PageEditor {
        let packer = EntryPacker::new(Arc::clone(table));
        PageEditor {
            packer,
            reader: CodeReader::new(Arc::clone(table)),
            used: 0,
            entries: Vec::new(),
            ends: Vec::new(),
            is_edited: false,
            spare: Vec::new(),
        }
    }

    pub(crate) fn table(&self) -> &Arc<ReplicaTable> {
        self.packer.codes.table()
    }

    /// A page without partitions.
    pub(crate) fn empty_page(&self) -> Page<'_> {
        Page { used: 0, bytes: &[], reader: &self.reader }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.used == 0
    }

    /// Forgets all changes, and begins with this page or an empty one.
    pub(crate) fn begin(&mut self, base: Option<Page<'_>>) {
        self.entries.clear();
        self.ends.clear();
        (self.used, self.is_edited) = (base.map_or(0, |page| page.used), false);
        if let Some(page) = base {
            self.assert_table_of(page);
            let ends = page.ends();
            self.ends.extend((0..page.len()).map(|index| ends.get(index) as u32));
            self.entries.extend_from_slice(&page.bytes[..self.ends.last().map_or(0, |end| *end as usize)]);
        }
    }

    /// Adds or replaces a partition. An error changes nothing.
    pub(crate) fn set(&mut self, partition: &Partition<'_>) -> Result<(), Conflict> {
        partition.check()?;
        if self.used < bit(partition.id) {
            self.packer.pack(partition, &mut self.entries);
            self.end_last(partition.id);
        } else {
            self.spare.clear();
            self.packer.pack(partition, &mut self.spare);
            self.place_spare(partition.id);
        }
        Ok(())
    }

    /// As `set`, for the partitions of a snapshot: each comes after all others of its page, and has the usual form. For any other,
    /// this returns false and changes nothing.
    #[inline(always)]
    pub(crate) fn push_usual(&mut self, partition: &Partition<'_>) -> bool {
        let start = self.entries.len();
        let is_pushed = self.used < bit(partition.id)
            && partition.check().is_ok()
            && self.packer.pack_usual(partition, &mut self.entries).is_some();
        if is_pushed {
            self.end_last(partition.id)
        } else {
            self.entries.truncate(start)
        }
        is_pushed
    }

    /// Changes a partition of this page, in place if no other image has the page and the entry keeps its size. An error changes
    /// nothing. The editor must not have another page open.
    pub(crate) fn change<E: Clone>(
        &mut self,
        stored: &mut StoredPage<E>,
        record: &PartitionChangeRecord<'_>,
    ) -> Result<(), Conflict> {
        let (PartitionChangeRecord { topic_id, partition_id, .. }, page) = (*record, stored.page());
        let place = page.place(partition_id).ok_or(Conflict::UnknownPartition { topic_id, partition_id })?;
        self.assert_table_of(page);

        let entry = &page.bytes[place.clone()];
        if let Some(changed) = change_short(entry, page.reader, record) {
            changed.write_to(&mut stored.bytes_mut()[place]);
            return Ok(());
        }

        let partition = unpack(partition_id, entry, page.reader).changed(record);
        partition.check()?;
        self.spare.clear();
        self.packer.pack(&partition, &mut self.spare);

        if self.spare.len() == place.len() {
            stored.bytes_mut()[place].copy_from_slice(&self.spare);
        } else {
            self.rebuild_with_spare(stored, partition_id);
        }
        Ok(())
    }

    /// Takes a [`change`](PageEditor::change) back.
    pub(crate) fn restore<E: Clone>(&mut self, stored: &mut StoredPage<E>, id: i32, entry: &[u8]) {
        entry.clone_into(&mut self.spare);
        self.rebuild_with_spare(stored, id);
    }

    fn rebuild_with_spare<E: Clone>(&mut self, stored: &mut StoredPage<E>, id: i32) {
        self.begin(Some(stored.page()));
        self.place_spare(id);
        stored.replace(self.seal());
    }

    /// The page with all changes. `None` if there are none. The next call must be `begin` or `change`.
    pub(crate) fn finish(&mut self) -> Option<Page<'_>> {
        self.is_edited.then(|| self.seal())
    }

    /// Appends the ends to the entries, so `begin` must follow.
    fn seal(&mut self) -> Page<'_> {
        let entries = self.entries.len();
        assert!(u32::try_from(entries).is_ok(), "a page has {entries} bytes");
        if entries + self.ends.len() * 2 <= SMALL_BYTES_MAX {
            self.entries.extend(self.ends.iter().flat_map(|end| (*end as u16).to_ne_bytes()));
        } else {
            self.entries.extend(self.ends.iter().flat_map(|end| end.to_ne_bytes()));
        }
        Page { used: self.used, bytes: &self.entries, reader: &self.reader }
    }

    #[inline(always)]
    fn end_last(&mut self, id: i32) {
        self.ends.push(self.entries.len() as u32);
        (self.used, self.is_edited) = (self.used | bit(id), true);
    }

    fn place_spare(&mut self, id: i32) {
        let (index, is_used) = find(self.used, id);
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        if !is_used {
            self.ends.insert(index, start);
        }
        let (old, new) = (start..self.ends[index], self.spare.len() as u32);
        self.ends[index..].iter_mut().for_each(|end| *end = *end - old.end + start + new);
        self.entries.splice(old.start as usize..old.end as usize, self.spare.drain(..));
        (self.used, self.is_edited) = (self.used | bit(id), true);
    }

    fn assert_table_of(&self, page: Page<'_>) {
        assert!(page.has_table_of(self.empty_page()), "all pages of an image have one table");
    }
}
