//! A page in one allocation, which images share. The first page of a topic has the rest of that topic in its header, so a change
//! finds both with one pointer, and copies both with one allocation.

use crate::page::Page;
use crate::prefetch::{touch_bytes, touch_each_line};
use kraftlog_codecs::metadata::CodeReader;
use triomphe::{Arc, HeaderSlice};

#[derive(Clone)]
pub(crate) struct StoredPage<E = ()>(Arc<HeaderSlice<Header<E>, [u8]>>);

#[derive(Clone)]
struct Header<E> {
    used: u64,
    reader: CodeReader,
    extra: E,
}

impl<E: Clone> StoredPage<E> {
    pub(crate) fn new(page: Page<'_>, extra: E) -> StoredPage<E> {
        let header = Header { used: page.used, reader: page.reader.clone(), extra };
        StoredPage(Arc::from_header_and_slice(header, page.bytes))
    }

    #[inline(always)]
    pub(crate) fn page(&self) -> Page<'_> {
        Page { used: self.0.header.used, bytes: &self.0.slice, reader: &self.0.header.reader }
    }

    #[inline(always)]
    pub(crate) fn extra(&self) -> &E {
        &self.0.header.extra
    }

    pub(crate) fn replace(&mut self, page: Page<'_>) {
        *self = StoredPage::new(page, self.extra().clone());
    }

    /// Copies the page if another image has it, too.
    pub(crate) fn extra_mut(&mut self) -> &mut E {
        &mut self.make_mut().header.extra
    }

    /// Copies the page if another image has it, too.
    #[inline(always)]
    pub(crate) fn bytes_mut(&mut self) -> &mut [u8] {
        &mut self.make_mut().slice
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
            *self = StoredPage::new(self.page(), self.extra().clone());
        }
        Arc::get_mut(&mut self.0).expect("nobody else has the copy")
    }
}

impl<E: Clone + PartialEq> PartialEq for StoredPage<E> {
    fn eq(&self, other: &StoredPage<E>) -> bool {
        self.is_same(other) || (self.page() == other.page() && self.extra() == other.extra())
    }
}

impl<E: Clone + Eq> Eq for StoredPage<E> {}
