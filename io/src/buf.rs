//! Buffers for reads: where they begin, and how a read fills them.
//!
//! A read goes into the spare capacity of a buffer without filling it with zeros first, which would take up to a fifth of the
//! time of the read.
//!
//! Some processors copy four times slower if the destination begins a few bytes later in its memory page than the source.
//! Exactly there begins the memory that `malloc` returns for large buffers. So in new memory, each byte gets the same place in
//! its page as in the file.

use bytes::{Buf, BytesMut};
use std::mem::MaybeUninit;

/// Size of the smallest memory page.
pub const PAGE_BYTES: usize = 4096;
/// New memory for batches has a multiple of this size, because the next batch of Kafka may be some bytes larger.
pub const ROOM_STEP_BYTES: usize = 1 << 20;

/// How many bytes at the start of `memory` to leave out, so that the others have the same place in their page as the bytes of a
/// file from `position` on. Less than [`PAGE_BYTES`].
pub fn skip_for(memory: &[u8], position: u64) -> usize {
    #[expect(clippy::cast_possible_truncation, reason = "only the place in the page matters")]
    let position = position as usize;
    position.wrapping_sub(memory.as_ptr().addr()) % PAGE_BYTES
}

/// Asks Linux for pages of 2 MiB. With pages of 4 KiB, it can take 1.8 times as long to decode the records of a batch of 8 MiB,
/// because the processor looks up the address of each page. If there are no large ones, the memory has small ones.
#[cfg(target_os = "linux")]
fn ask_for_large_pages(memory: *mut u8, len: usize) {
    use rustix::mm::{Advice, madvise};
    /// Size of a large memory page of x86-64 and most other processors.
    const LARGE_PAGE_BYTES: usize = 2 << 20;

    if len < LARGE_PAGE_BYTES {
        return;
    }
    // The address must be that of a real page, which has 16 or 64 KiB with some kernels for aarch64.
    let skip = memory.addr().wrapping_neg() % (64 << 10);
    #[expect(unsafe_code, reason = "madvise gets an address")]
    // SAFETY: the range is inside the memory of the caller, and this advice does not change what is in it.
    let _ = unsafe { madvise(memory.wrapping_add(skip).cast(), len - skip, Advice::LinuxHugepage) };
}

#[cfg(not(target_os = "linux"))]
fn ask_for_large_pages(_memory: *mut u8, _len: usize) {}

/// An empty buffer with room for `len` bytes of a file from `position` on. It uses the memory of `old` again if that is large
/// enough and nobody else has a part of it.
pub fn for_read(mut old: BytesMut, len: usize, position: u64) -> BytesMut {
    let want = len.saturating_add(PAGE_BYTES);
    old.clear();
    let mut buf = if old.try_reclaim(want) { old } else { allocate(want) };
    let skip = skip_for(&buf, position);
    buf.resize(skip, 0);
    buf.advance(skip);
    buf
}

/// An empty buffer for [`for_read`] with room for `len` bytes, whose memory goes back to the system when it is dropped.
///
/// After glibc has freed one large block, it takes the next ones from the heap of the calling thread and keeps their memory there.
/// That suits a single reader, which uses the memory again. But many threads would leave a buffer in each heap.
pub fn for_short_use(len: usize) -> BytesMut {
    /// The upper limit of glibc's `M_MMAP_THRESHOLD`. It maps a block of this size instead of extending a heap. The part that is
    /// never written needs no pages.
    const MAPPED_BYTES_MIN: usize = 32 << 20;

    let len = len.saturating_add(PAGE_BYTES);
    let capacity = if cfg!(target_env = "gnu") { len.max(MAPPED_BYTES_MIN) } else { len };

    let mut buf = BytesMut::with_capacity(capacity);
    ask_for_large_pages(buf.as_mut_ptr(), len);
    buf
}

fn allocate(len: usize) -> BytesMut {
    let mut buf = BytesMut::with_capacity(len);
    ask_for_large_pages(buf.as_mut_ptr(), len);
    buf
}

/// Makes room for `len` more bytes, which follow in the file from `position` on. A new buffer has at least twice the size, so that
/// many small reads into one buffer copy each byte only a few times.
pub(crate) fn reserve(buf: &mut BytesMut, len: usize, position: u64) {
    if buf.capacity() - buf.len() >= len || buf.try_reclaim(len) {
        return;
    }
    let had = std::mem::take(buf);
    let want = had.len().saturating_add(len.max(had.len()));
    *buf = for_read(BytesMut::new(), want, position.wrapping_sub(had.len() as u64));
    buf.extend_from_slice(&had);
}

/// Calls `read` with `len` bytes of the spare capacity of `buf`, which must have them, and appends the part that `read` returns
/// as filled.
pub(crate) fn append_with<E>(
    buf: &mut BytesMut,
    len: usize,
    read: impl for<'a> FnOnce(&'a mut [MaybeUninit<u8>]) -> Result<&'a mut [u8], E>,
) -> Result<usize, E> {
    let spare = &mut buf.spare_capacity_mut()[..len];
    let spare_start = spare.as_ptr().cast::<u8>();
    let filled = read(spare)?;
    let (filled_start, filled_len) = (filled.as_ptr(), filled.len());
    assert!(filled_start == spare_start, "a read filled another buffer than the given one");
    assert!(filled_len <= len, "a read of {len} bytes filled {filled_len}");
    let end = buf.len() + filled_len;
    #[expect(unsafe_code, reason = "BytesMut has no safe way to add bytes that the kernel wrote")]
    // SAFETY: `filled` is an initialised slice that starts where the spare capacity starts and is not longer
    // (both asserted), so the first `end` bytes of `buf` are initialised and allocated.
    unsafe {
        buf.set_len(end);
    }
    Ok(filled_len)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_buffer_that_grows_in_small_steps_moves_its_bytes_a_few_times() {
        const STEP: usize = 1000;
        let (mut buf, mut moved) = (BytesMut::new(), 0);
        for step in 0..10_000 {
            let before = buf.as_ptr();
            reserve(&mut buf, STEP, (step * STEP) as u64);
            moved += if buf.as_ptr() == before { 0 } else { buf.len() };
            buf.extend_from_slice(&[1; STEP]);
        }
        assert!(moved < 2 * buf.len(), "{moved} bytes were moved for {}", buf.len());
    }

    #[test]
    fn bytes_have_the_same_place_in_a_page_as_in_the_file() {
        let place = |buf: &BytesMut| buf.as_ptr().addr() % PAGE_BYTES;
        for position in [0, 1, 4095, 4096, 256 << 10, u64::MAX] {
            let buf = for_read(BytesMut::new(), 1 << 20, position);
            assert!(buf.is_empty() && buf.capacity() >= 1 << 20, "{} bytes", buf.capacity());
            assert_eq!(place(&buf) as u64, position % 4096);
            // Also if there is something before them.
            let mut buf = BytesMut::from(&b"abc"[..]);
            reserve(&mut buf, 1 << 20, position);
            assert_eq!((&buf[..], buf.capacity() >= 3 + (1 << 20)), (&b"abc"[..], true));
            assert_eq!((place(&buf) as u64 + 3) % 4096, position % 4096);
        }
    }

    #[test]
    fn memory_is_used_again_only_if_nobody_else_has_it() {
        let mut buf = for_read(BytesMut::new(), 1 << 20, 7);
        buf.resize(1 << 20, 1);
        let page = |buf: &[u8]| buf.as_ptr().addr() / PAGE_BYTES;
        let (first, kept) = (page(&buf), buf.split_to(100));
        let mut other = for_read(buf, 1 << 20, 8);
        assert_ne!(page(&other), first);
        assert_eq!(kept[..], [1; 100]);
        other.resize(1000, 2);
        let (second, _) = (page(&other), drop(kept));
        let again = for_read(other, 1 << 20, 9);
        assert_eq!((page(&again), again.len()), (second, 0));
    }

    #[test]
    fn what_was_read_stands_behind_what_was_there() {
        let mut buf = BytesMut::from(&b"ab"[..]);
        buf.reserve(4);
        let read = append_with::<()>(&mut buf, 4, |spare| {
            for (to, from) in spare.iter_mut().zip(b"cdef") {
                to.write(*from);
            }
            let filled = &mut spare[..3];
            // A short read: three of four bytes.
            #[expect(unsafe_code, reason = "the test replaces the kernel")]
            // SAFETY: the loop above wrote all four bytes.
            Ok(unsafe { &mut *(std::ptr::from_mut(filled) as *mut [u8]) })
        });
        assert_eq!(read, Ok(3));
        assert_eq!(&buf[..], b"abcde");
    }

    #[test]
    fn a_failed_read_leaves_the_buffer_as_it_was() {
        let mut buf = BytesMut::from(&b"ab"[..]);
        buf.reserve(10);
        assert_eq!(append_with(&mut buf, 10, |_| Err("no")), Err("no"));
        assert_eq!(&buf[..], b"ab");
    }

    #[test]
    #[should_panic(expected = "another buffer")]
    fn a_read_that_filled_another_buffer_is_a_bug() {
        let mut buf = BytesMut::with_capacity(4);
        let other: &'static mut [u8] = Box::leak(Box::new([0_u8; 4]));
        let mut other = Some(other);
        let _ = append_with::<()>(&mut buf, 4, |_| Ok(other.take().expect("called once")));
    }
}
