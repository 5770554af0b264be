//! A page in one allocation, which images share. The first page of a topic has the rest of that topic in its header, and its
//! name before the entries. So a change finds all with one pointer, and copies all with one allocation.

use crate::page::Page;
use crate::prefetch::{touch_bytes, touch_each_line};
use crate::tree::Counted;
use kraftlog_codecs::metadata::CodeReader;
use triomphe::{Arc, HeaderSlice};

#[derive(Clone)]
pub(crate) struct StoredPage<E = ()>(Arc<HeaderSlice<Header<E>, [u8]>>);

#[derive(Clone)]
struct Header<E> {
    used: u64,
    name_len: usize,
    reader: CodeReader,
    extra: E,
}

impl<E: Clone> StoredPage<E> {
    pub(crate) fn new(page: Page<'_>, name: &[u8], extra: E) -> StoredPage<E> {
        let header = Header { used: page.used, name_len: name.len(), reader: page.reader.clone(), extra };
        let mut stored = Arc::from_header_and_iter(header, (0..name.len() + page.bytes.len()).map(|_| 0));

        let bytes = &mut Arc::get_mut(&mut stored).expect("nobody else has it yet").slice;
        bytes[..name.len()].copy_from_slice(name);
        bytes[name.len()..].copy_from_slice(page.bytes);
        StoredPage(stored)
    }

    #[inline(always)]
    pub(crate) fn page(&self) -> Page<'_> {
        let HeaderSlice { header, slice } = &*self.0;
        Page { used: header.used, bytes: &slice[header.name_len..], reader: &header.reader }
    }

    #[inline(always)]
    pub(crate) fn name(&self) -> &[u8] {
        &self.0.slice[..self.0.header.name_len]
    }

    #[inline(always)]
    pub(crate) fn extra(&self) -> &E {
        &self.0.header.extra
    }

    pub(crate) fn replace(&mut self, page: Page<'_>) {
        *self = StoredPage::new(page, self.name(), self.extra().clone());
    }

    /// Copies the page if another image has it, too.
    pub(crate) fn extra_mut(&mut self) -> &mut E {
        &mut self.make_mut().header.extra
    }

    /// Copies the page if another image has it, too.
    #[inline(always)]
    pub(crate) fn bytes_mut(&mut self) -> &mut [u8] {
        let HeaderSlice { header, slice } = self.make_mut();
        &mut slice[header.name_len..]
    }

    #[inline(always)]
    pub(crate) fn is_same(&self, other: &StoredPage<E>) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// For [`prefetch`](crate::prefetch): the count of references, with which the header begins.
    #[inline(always)]
    pub(crate) fn touch_count(&self) -> usize {
        Arc::strong_count(&self.0)
    }

    /// For [`prefetch`](crate::prefetch): the header and the ends.
    #[inline(always)]
    pub(crate) fn touch(&self) -> usize {
        self.touch_count() ^ touch_bytes(&self.0.slice)
    }

    /// For [`prefetch`](crate::prefetch): the header and all entries.
    #[inline(always)]
    pub(crate) fn touch_whole(&self) -> usize {
        self.touch_count() ^ touch_each_line(&self.0.slice)
    }

    #[inline(always)]
    fn make_mut(&mut self) -> &mut HeaderSlice<Header<E>, [u8]> {
        if !self.0.is_unique() {
            self.0 = Arc::from_header_and_slice(self.0.header.clone(), &self.0.slice);
        }
        Arc::get_mut(&mut self.0).expect("nobody else has the copy")
    }
}

impl Counted for StoredPage {
    fn touch_count(&self) -> usize {
        StoredPage::touch_count(self)
    }
}

impl<E: Clone + PartialEq> PartialEq for StoredPage<E> {
    fn eq(&self, other: &StoredPage<E>) -> bool {
        self.is_same(other)
            || (self.name() == other.name() && self.page() == other.page() && self.extra() == other.extra())
    }
}

impl<E: Clone + Eq> Eq for StoredPage<E> {}
