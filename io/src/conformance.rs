//! The behaviours that every back end must have, to test your own one (feature `testing`).
//!
//! Each test gets a disk and an empty directory, uses only the disk, and panics if the disk behaves
//! differently. If a test cannot run on this machine, it says so and does not count as passed. The list does
//! not include crashes, because they need a disk that can crash.
//!
//! ```
//! use kraftlog_io::{PortableDisk, conformance, rt};
//!
//! for behaviour in conformance::behaviours() {
//!     let dir = tempfile::tempdir().unwrap();
//!     let outcome = rt::block_on((behaviour.run)(PortableDisk::new(), dir.path().to_path_buf()));
//!     println!("{}: {outcome:?}", behaviour.name);
//! }
//! ```

use crate::atomic;
use crate::disk::{Allocate, AppendSyncError, BoxFuture, Disk, Entry, EntryKind, File, OpenHow, read_file};
use crate::error::{IoError, IoErrorKind, Op};
use bytes::{Bytes, BytesMut};
use std::fmt::Debug;
use std::future::{Future, poll_fn};
use std::path::{Path, PathBuf};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::task::{Context, Poll, Waker};

/// The result of a test that did not panic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub enum Outcome {
    /// The disk has this behaviour.
    Held,
    /// The test could not run, for this reason.
    NotRun(&'static str),
}

/// One behaviour of every disk.
#[derive(Debug, Clone, Copy)]
pub struct Behaviour {
    /// A sentence, like the name of a test.
    pub name: &'static str,
    /// Tests it on a disk in an empty directory. Panics if the disk behaves differently.
    pub run: fn(Arc<dyn Disk>, PathBuf) -> BoxFuture<'static, Outcome>,
}

macro_rules! list {
    ($($name:ident),* $(,)?) => {
        &[$(Behaviour {
            name: stringify!($name),
            run: |disk, dir| Box::pin(async move { $name(&*disk, &dir).await }),
        }),*]
    };
}

/// All behaviours.
pub fn behaviours() -> &'static [Behaviour] {
    const ALL: &[Behaviour] = list![
        a_file_is_opened_only_in_the_requested_way,
        a_read_appends_the_written_bytes_to_the_buffer,
        a_read_ends_at_the_end_of_the_file,
        a_cached_read_appends_the_first_of_the_wanted_bytes_or_none,
        a_write_after_the_end_leaves_zeros_in_the_gap,
        a_write_takes_many_buffers_and_empty_ones,
        a_large_append_is_complete_at_any_position,
        an_append_can_be_read_when_the_hook_is_called,
        an_append_without_a_hook_writes_the_same_and_fails_in_the_same_way,
        appends_without_a_hook_replace_zeros_and_leave_those_after_them,
        an_append_to_a_full_disk_fails_without_a_call_of_the_hook,
        a_failed_sync_after_a_complete_write_is_a_failed_sync,
        a_position_beyond_the_largest_file_is_refused,
        a_dropped_write_does_not_affect_other_operations,
        set_len_truncates_and_extends_with_zeros,
        reserved_space_extends_the_file_with_zeros,
        space_reserved_after_the_end_keeps_the_length,
        written_zeros_replace_the_bytes_of_their_range_only,
        syncs_of_files_and_directories_succeed,
        a_list_has_names_types_and_lengths,
        free_bytes_are_known_for_an_existing_path,
        stat_returns_an_entry_or_none,
        rename_replaces_a_file_and_open_files_stay_open,
        a_file_can_be_removed_only_once,
        a_directory_is_created_once_and_only_in_a_directory,
        only_an_empty_directory_can_be_removed,
        create_dir_durably_accepts_an_existing_directory,
        replace_creates_and_replaces_and_leaves_no_temporary_file,
        replace_without_a_temporary_file_keeps_the_old_content,
        replace_without_a_rename_removes_the_temporary_file,
        publish_renames_a_file_to_its_final_name,
        read_file_returns_a_complete_file_or_refuses_a_long_one,
        a_missing_permission_is_an_error_with_the_path,
    ];
    ALL
}

/// Unwraps a value, or panics with a description of the operation.
trait Must<T> {
    fn must(self, what: &str) -> T;
}

impl<T, E: Debug> Must<T> for Result<T, E> {
    #[track_caller]
    fn must(self, what: &str) -> T {
        match self {
            Ok(value) => value,
            Err(error) => panic!("{what}: {error:?}"),
        }
    }
}

/// Compares an error with the expected kind, operation, and path.
#[track_caller]
fn must_fail<T>(result: Result<T, IoError>, kind: IoErrorKind, op: Op, path: &Path) {
    let Err(error) = result else { panic!("could {op} {}, which should be {kind:?}", path.display()) };
    assert_eq!((error.kind(), error.op, error.path.as_path()), (kind, op, path), "{error:?}");
}

async fn create(disk: &dyn Disk, path: &Path) -> Arc<dyn File> {
    disk.open(path, OpenHow::CreateNew { mode: 0o644 }).await.must("make a file")
}

async fn put(disk: &dyn Disk, path: &Path, content: &'static [u8]) -> Arc<dyn File> {
    let file = create(disk, path).await;
    file.write_at(0, vec![Bytes::from_static(content)]).await.must("write");
    file
}

async fn content(disk: &dyn Disk, path: &Path) -> Option<Vec<u8>> {
    read_file(disk, path, 1 << 20).await.must("read a file")
}

async fn all(file: &dyn File) -> Vec<u8> {
    file.read_at(0, 1 << 20, BytesMut::new()).await.must("read").to_vec()
}

async fn names(disk: &dyn Disk, dir: &Path) -> Vec<String> {
    let mut names: Vec<String> = disk.list(dir).await.must("list").into_iter().map(|e| e.name).collect();
    names.sort();
    names
}

async fn a_file_is_opened_only_in_the_requested_way(disk: &dyn Disk, dir: &Path) -> Outcome {
    let path = &dir.join("file");
    must_fail(disk.open(path, OpenHow::Read).await, IoErrorKind::NotFound, Op::Open, path);
    must_fail(disk.open(path, OpenHow::Write).await, IoErrorKind::NotFound, Op::Open, path);
    let file = put(disk, path, b"content").await;
    assert_eq!(file.path(), path);
    let again = disk.open(path, OpenHow::CreateNew { mode: 0o644 }).await;
    must_fail(again, IoErrorKind::AlreadyExists, Op::Create, path);
    let file = disk.open(path, OpenHow::Write).await.must("open for writing");
    assert_eq!(all(&*file).await, b"content", "opening for writing empties nothing");
    let file = disk.open(path, OpenHow::Read).await.must("open for reading");
    assert_eq!(all(&*file).await, b"content");
    let written = file.write_at(0, vec![Bytes::from_static(b"x")]).await;
    assert!(written.is_err(), "a file opened for reading took a write");
    let file = disk.open(path, OpenHow::CreateOrTruncate { mode: 0o644 }).await.must("make anew");
    assert_eq!(file.len().await.must("length"), 0);
    let below = &path.join("below");
    must_fail(disk.open(below, OpenHow::Read).await, IoErrorKind::NotADirectory, Op::Open, below);
    Outcome::Held
}

async fn a_read_appends_the_written_bytes_to_the_buffer(disk: &dyn Disk, dir: &Path) -> Outcome {
    let file = create(disk, &dir.join("file")).await;
    let parts = ["first ", "second ", "third"].map(|s| Bytes::from_static(s.as_bytes()));
    file.write_at(3, parts.to_vec()).await.must("write");
    assert_eq!(file.len().await.must("length"), 3 + 18);
    let read = file.read_at(9, 6, BytesMut::from("held, ")).await.must("read");
    assert_eq!(read, "held, second");
    let read = file.read_at(9, 0, read).await.must("read nothing");
    assert_eq!(read, "held, second");
    file.write_at(9, vec![Bytes::from_static(b"SECOND")]).await.must("write over it");
    assert_eq!(all(&*file).await, b"\0\0\0first SECOND third");
    Outcome::Held
}

async fn a_cached_read_appends_the_first_of_the_wanted_bytes_or_none(disk: &dyn Disk, dir: &Path) -> Outcome {
    let file = put(disk, &dir.join("file"), b"abcdef").await;
    for (position, len, wanted) in [(1, 3, &b"bcd"[..]), (4, 10, b"ef"), (7, 1, b""), (u64::MAX, 1, b"")] {
        let mut buf = BytesMut::from(&b"x"[..]);
        let count = file.read_cached(position, len, &mut buf);

        assert!(count <= wanted.len(), "{count} bytes at {position}");
        assert_eq!(buf, [b"x", &wanted[..count]].concat());
    }
    Outcome::Held
}

async fn a_read_ends_at_the_end_of_the_file(disk: &dyn Disk, dir: &Path) -> Outcome {
    let file = put(disk, &dir.join("file"), b"0123456789").await;
    assert_eq!(file.read_at(7, 100, BytesMut::new()).await.must("read over the end"), "789");
    assert!(file.read_at(10, 100, BytesMut::new()).await.must("read at the end").is_empty());
    assert!(file.read_at(1 << 40, 100, BytesMut::new()).await.must("read far away").is_empty());
    Outcome::Held
}

async fn a_write_after_the_end_leaves_zeros_in_the_gap(disk: &dyn Disk, dir: &Path) -> Outcome {
    let file = put(disk, &dir.join("file"), b"ab").await;
    file.write_at(5, vec![Bytes::from_static(b"c")]).await.must("write");
    assert_eq!(all(&*file).await, b"ab\0\0\0c");
    Outcome::Held
}

async fn a_write_takes_many_buffers_and_empty_ones(disk: &dyn Disk, dir: &Path) -> Outcome {
    // More buffers than one system call takes (1,024), with runs of empty buffers around this limit.
    const COUNT: u32 = 3000;
    let file = create(disk, &dir.join("file")).await;
    let mut bufs = Vec::new();
    let mut expected = Vec::new();
    for i in 0..COUNT {
        let buf = if (900..1100).contains(&i) { Bytes::new() } else { Bytes::from(i.to_be_bytes().to_vec()) };
        expected.extend_from_slice(&buf);
        bufs.push(buf);
    }
    file.write_at(0, bufs.clone()).await.must("write");
    assert!(all(&*file).await == expected, "3,000 buffers came out otherwise");
    let end = expected.len() as u64;
    file.append_and_sync(end, &bufs, Some(Box::new(|| {}))).await.must("append");
    expected.extend_from_within(..);
    assert!(all(&*file).await == expected, "3,000 appended buffers came out otherwise");
    file.write_at(0, Vec::new()).await.must("write no buffers");
    file.write_at(0, vec![Bytes::new(); 2000]).await.must("write empty buffers");
    file.append_and_sync(2 * end, &[Bytes::new()], Some(Box::new(|| {}))).await.must("append nothing");
    assert!(all(&*file).await == expected, "a write of nothing changed the file");
    Outcome::Held
}

/// A back end may divide it.
async fn a_large_append_is_complete_at_any_position(disk: &dyn Disk, dir: &Path) -> Outcome {
    const MIB: usize = 1 << 20;
    let file = create(disk, &dir.join("file")).await;
    let pattern: Vec<u8> = (0..3 * MIB as u32 / 4).flat_map(u32::to_be_bytes).collect();
    let mut expected = Vec::new();
    // Buffers that end before, at, and after the end of a part, and several in one.
    for lens in [&[MIB][..], &[1], &[MIB / 2 - 1, 0, MIB], &[3, MIB / 4, MIB / 4, MIB / 2, 5], &[3 * MIB]] {
        let bufs: Vec<Bytes> = lens.iter().map(|len| Bytes::copy_from_slice(&pattern[..*len])).collect();
        for is_append in [false, true] {
            let at = expected.len() as u64;
            expected.extend(bufs.iter().flatten());
            if is_append {
                file.append_and_sync(at, &bufs, None).await.must("append");
            } else {
                file.write_at(at, bufs.clone()).await.must("write");
                file.write_out(at..expected.len() as u64).await.must("write out");
            }
        }
    }
    assert!(all_of(&*file, expected.len()).await == expected, "the bytes came out otherwise");
    assert_eq!(file.len().await.must("ask for the length"), expected.len() as u64);
    Outcome::Held
}

async fn an_append_can_be_read_when_the_hook_is_called(disk: &dyn Disk, dir: &Path) -> Outcome {
    let file = put(disk, &dir.join("file"), b"old ").await;
    let calls = &AtomicUsize::new(0);
    let bufs = vec![Bytes::from_static(b"ne"), Bytes::from_static(b"w")];
    let mut append = file.append_and_sync(4, &bufs, Some(Box::new(|| _ = calls.fetch_add(1, Relaxed))));
    assert_eq!(calls.load(Relaxed), 0, "the hook was called before the append was polled");
    // A reader that starts when the hook is called, perhaps while the sync still runs.
    let mut reader = pin!(file.read_at(0, 100, BytesMut::new()));
    let (mut appended, mut read) = (None, None);
    poll_fn(|cx| {
        poll_into(append.as_mut(), &mut appended, cx);
        if calls.load(Relaxed) > 0 {
            poll_into(reader.as_mut(), &mut read, cx);
        } else {
            assert!(appended.is_none(), "the append was done before its hook was called");
        }
        if appended.is_some() && read.is_some() { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    appended.expect("polled to its end").must("append");
    assert_eq!(read.expect("polled to its end").must("read"), "old new");
    assert_eq!(calls.load(Relaxed), 1, "calls of the hook");
    Outcome::Held
}

fn poll_into<F: Future + ?Sized>(future: Pin<&mut F>, output: &mut Option<F::Output>, cx: &mut Context<'_>) {
    if output.is_none()
        && let Poll::Ready(ready) = future.poll(cx)
    {
        *output = Some(ready);
    }
}

/// Without a hook, a back end may write and sync in one step. Bytes and errors are the same.
async fn an_append_without_a_hook_writes_the_same_and_fails_in_the_same_way(
    disk: &dyn Disk,
    dir: &Path,
) -> Outcome {
    let file = put(disk, &dir.join("file"), b"old ").await;
    let mut expected = b"old ".to_vec();
    for count in [1_u32, 2, 1024, 1025, 3000] {
        let bufs: Vec<Bytes> = (0..count).map(|i| Bytes::from(i.to_be_bytes().to_vec())).collect();
        let at = expected.len() as u64;
        expected.extend(bufs.iter().flatten());
        file.append_and_sync(at, &bufs, None).await.must("append");
        assert!(all(&*file).await == expected, "{count} buffers came out otherwise");
    }
    let end = expected.len() as u64;
    for nothing in [Vec::new(), vec![Bytes::new()]] {
        file.append_and_sync(end, &nothing, None).await.must("append nothing");
    }
    for position in [u64::MAX, 1 << 63] {
        let appended = file.append_and_sync(position, &[Bytes::from_static(b"x")], None).await;
        assert!(matches!(appended, Err(AppendSyncError::Write(_))), "at {position}: {appended:?}");
    }
    assert!(all(&*file).await == expected, "an append of nothing, or a refused one, changed the file");
    if let Ok(full) = disk.open(Path::new("/dev/full"), OpenHow::Write).await {
        let appended = full.append_and_sync(0, &[Bytes::from_static(b"too much")], None).await;
        let (AppendSyncError::Write(error) | AppendSyncError::Sync(error)) =
            appended.expect_err("a full disk");
        assert_eq!(error.kind(), IoErrorKind::NoSpace, "{error:?}");
    }
    Outcome::Held
}

/// Where zeros were written before, a back end may use another way.
async fn appends_without_a_hook_replace_zeros_and_leave_those_after_them(
    disk: &dyn Disk,
    dir: &Path,
) -> Outcome {
    const ZEROS: usize = 64 * 1024;
    let file = put(disk, &dir.join("file"), b"old ").await;
    match file.allocate(Allocate::Zeros, 4, ZEROS as u64).await {
        Err(error) if error.kind() == IoErrorKind::Unsupported => {
            return Outcome::NotRun("this file system gains nothing from zeros");
        }
        allocated => allocated.must("write zeros"),
    }
    file.sync_data().await.must("sync");
    let mut expected = b"old ".to_vec();
    // The last append needs more space than there are zeros.
    for count in [1_u32, 2, 1025, 3000, 20_000] {
        let bufs: Vec<Bytes> = (1..=count).map(|i| Bytes::from(i.to_be_bytes().to_vec())).collect();
        let at = expected.len();
        expected.extend(bufs.iter().flatten());
        file.append_and_sync(at as u64, &bufs, None).await.must("append");
        let mut content = expected.clone();
        content.resize(expected.len().max(4 + ZEROS), 0);
        assert!(all(&*file).await == content, "{count} buffers came out otherwise");
    }
    // Without the zeros, the file grows again.
    file.set_len(4).await.must("truncate");
    file.append_and_sync(4, &[Bytes::from_static(b"new")], None).await.must("append");
    assert_eq!(all(&*file).await, b"old new");
    Outcome::Held
}

async fn an_append_to_a_full_disk_fails_without_a_call_of_the_hook(disk: &dyn Disk, _dir: &Path) -> Outcome {
    let path = Path::new("/dev/full");
    let Ok(file) = disk.open(path, OpenHow::Write).await else {
        return Outcome::NotRun("this disk has no /dev/full");
    };
    let bufs = || vec![Bytes::from_static(b"too much")];
    must_fail(file.write_at(0, bufs()).await, IoErrorKind::NoSpace, Op::Write, path);
    let called = &AtomicBool::new(false);
    match file.append_and_sync(0, &bufs(), Some(Box::new(|| called.store(true, Relaxed)))).await {
        Err(AppendSyncError::Write(error)) => {
            must_fail::<()>(Err(error), IoErrorKind::NoSpace, Op::Write, path);
        }
        other => panic!("an append to a full disk ended as {other:?}"),
    }
    assert!(!called.load(Relaxed), "the hook was called without the bytes");
    Outcome::Held
}

/// `/dev/null` accepts every write and supports no sync.
async fn a_failed_sync_after_a_complete_write_is_a_failed_sync(disk: &dyn Disk, _dir: &Path) -> Outcome {
    let path = Path::new("/dev/null");
    let Ok(file) = disk.open(path, OpenHow::Write).await else {
        return Outcome::NotRun("this disk has no /dev/null");
    };
    let called = &AtomicBool::new(false);
    let bufs = vec![Bytes::from_static(b"gone")];
    match file.append_and_sync(0, &bufs, Some(Box::new(|| called.store(true, Relaxed)))).await {
        Err(AppendSyncError::Sync(error)) => assert_eq!(error.op, Op::Sync, "{error:?}"),
        other => panic!("an append without a sync ended as {other:?}"),
    }
    assert!(called.load(Relaxed), "the hook was not called for bytes that were written");
    Outcome::Held
}

async fn a_position_beyond_the_largest_file_is_refused(disk: &dyn Disk, dir: &Path) -> Outcome {
    let file = put(disk, &dir.join("file"), b"content").await;
    for position in [u64::MAX, 1 << 63] {
        let written = file.write_at(position, vec![Bytes::from_static(b"x")]).await;
        assert!(written.is_err(), "a write at {position} succeeded");
        let read = file.read_at(position, 1, BytesMut::new()).await;
        assert!(read.is_err(), "a read at {position} succeeded");
        let appended = file.append_and_sync(position, &[Bytes::from(vec![b'x'; 1 << 20])], None).await;
        assert!(matches!(appended, Err(AppendSyncError::Write(_))), "an append at {position}: {appended:?}");
    }
    assert_eq!(all(&*file).await, b"content");
    Outcome::Held
}

async fn a_dropped_write_does_not_affect_other_operations(disk: &dyn Disk, dir: &Path) -> Outcome {
    const PART: usize = 1 << 16;
    let file = create(disk, &dir.join("file")).await;
    for round in 0..20_u64 {
        let position = 2 * round * PART as u64;
        let mut dropped = file.write_at(position, vec![Bytes::from(vec![b'd'; PART])]);
        // Dropped before its end, and perhaps before it began.
        if round % 2 == 0 {
            let _ = dropped.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        }
        drop(dropped);
        let mut dropped = file.read_at(0, PART, BytesMut::new());
        let _ = dropped.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        drop(dropped);
        let kept = vec![Bytes::from(vec![b'k'; PART])];
        file.append_and_sync(position + PART as u64, &kept, Some(Box::new(|| {}))).await.must("append");
    }
    let read = all_of(&*file, 40 * PART).await;
    for (i, part) in read.chunks(PART).enumerate() {
        let first = part[0];
        assert!(part.iter().all(|b| *b == first), "part {i} is mixed");
        match i % 4 {
            // It may or may not be written.
            0 => assert!(first == b'd' || first == 0, "part {i} begins with {first}"),
            2 => assert_eq!(first, 0, "part {i} was never begun"),
            _ => assert_eq!(first, b'k', "part {i} was acknowledged"),
        }
    }
    Outcome::Held
}

async fn all_of(file: &dyn File, len: usize) -> BytesMut {
    let read = file.read_at(0, len, BytesMut::new()).await.must("read");
    assert_eq!(read.len(), len);
    read
}

async fn set_len_truncates_and_extends_with_zeros(disk: &dyn Disk, dir: &Path) -> Outcome {
    let file = put(disk, &dir.join("file"), b"0123456789").await;
    file.set_len(4).await.must("cut");
    assert_eq!(all(&*file).await, b"0123");
    file.set_len(6).await.must("extend");
    assert_eq!(all(&*file).await, b"0123\0\0");
    file.sync_all().await.must("sync");
    Outcome::Held
}

async fn reserved_space_extends_the_file_with_zeros(disk: &dyn Disk, dir: &Path) -> Outcome {
    let path = &dir.join("file");
    let file = put(disk, path, b"ab").await;
    match file.allocate(Allocate::Extend, 2, 1000).await {
        Err(error) if error.kind() == IoErrorKind::Unsupported => {
            return Outcome::NotRun("this disk reserves no space");
        }
        reserved => reserved.must("reserve"),
    }
    assert_eq!(file.len().await.must("length"), 1002);
    let read = all(&*file).await;
    assert_eq!(&read[..2], b"ab");
    assert!(read[2..].iter().all(|b| *b == 0), "reserved space is not zero");
    file.allocate(Allocate::Extend, 0, 10).await.must("reserve existing space");
    assert_eq!(all(&*file).await, read, "reserving existing space changed the content");
    must_fail(
        file.allocate(Allocate::Extend, 0, u64::MAX / 4).await,
        IoErrorKind::NoSpace,
        Op::Allocate,
        path,
    );
    Outcome::Held
}

async fn space_reserved_after_the_end_keeps_the_length(disk: &dyn Disk, dir: &Path) -> Outcome {
    let file = put(disk, &dir.join("file"), b"ab").await;
    match file.allocate(Allocate::KeepSize, 2, 1000).await {
        Err(error) if error.kind() == IoErrorKind::Unsupported => {
            return Outcome::NotRun("this disk reserves no space");
        }
        reserved => reserved.must("reserve"),
    }
    assert_eq!(all(&*file).await, b"ab");
    file.write_at(2, vec![Bytes::from_static(b"c")]).await.must("write into it");
    assert_eq!(all(&*file).await, b"abc");
    Outcome::Held
}

async fn written_zeros_replace_the_bytes_of_their_range_only(disk: &dyn Disk, dir: &Path) -> Outcome {
    const LEN: u64 = 10_000;
    let path = &dir.join("file");
    let file = put(disk, path, b"abcdef").await;
    match file.allocate(Allocate::Zeros, 4, LEN).await {
        Err(error) if error.kind() == IoErrorKind::Unsupported => {
            return Outcome::NotRun("zeros make no write faster here");
        }
        written => written.must("write zeros"),
    }
    let zeros = |len: u64| vec![0; usize::try_from(len).expect("it is small")];
    assert!(all(&*file).await == [b"abcd".to_vec(), zeros(LEN)].concat());
    file.write_at(4 + LEN, vec![Bytes::from_static(b"xyz")]).await.must("write after the zeros");
    file.allocate(Allocate::Zeros, LEN, 5).await.must("write zeros in the middle");
    assert!(all(&*file).await == [b"abcd".to_vec(), zeros(LEN + 1), b"yz".to_vec()].concat());
    file.sync_data().await.must("sync");
    Outcome::Held
}

async fn syncs_of_files_and_directories_succeed(disk: &dyn Disk, dir: &Path) -> Outcome {
    let path = &dir.join("file");
    let file = put(disk, path, b"content").await;
    file.sync_data().await.must("sync content");
    file.sync_all().await.must("sync all");
    disk.sync_dir(dir).await.must("sync the directory");
    disk.keep_dir(dir).await.must("keep the directory open");
    disk.sync_dir(dir).await.must("sync the open directory");
    let sub = &dir.join("sub");
    for _ in 0..2 {
        // The second one has the path of the first.
        disk.create_dir(sub).await.must("make a directory");
        disk.keep_dir(sub).await.must("keep the directory open");
        disk.sync_dir(sub).await.must("sync the open directory");
        disk.remove_dir(sub).await.must("remove the directory");
    }
    let missing = &dir.join("missing");
    must_fail(disk.sync_dir(missing).await, IoErrorKind::NotFound, Op::SyncDir, missing);
    must_fail(disk.sync_dir(path).await, IoErrorKind::NotADirectory, Op::SyncDir, path);
    Outcome::Held
}

async fn a_list_has_names_types_and_lengths(disk: &dyn Disk, dir: &Path) -> Outcome {
    assert_eq!(disk.list(dir).await.must("list"), []);
    let path = &dir.join("file");
    put(disk, path, b"12345").await;
    disk.create_dir(&dir.join("sub")).await.must("make a directory");
    let mut entries = disk.list(dir).await.must("list");
    entries.sort_by(|a, b| a.name.cmp(&b.name));
    let file = Entry { name: "file".into(), kind: EntryKind::File, len: 5 };
    assert_eq!(entries, [file, Entry { name: "sub".into(), kind: EntryKind::Dir, len: 0 }]);
    let missing = &dir.join("missing");
    must_fail(disk.list(missing).await, IoErrorKind::NotFound, Op::List, missing);
    must_fail(disk.list(path).await, IoErrorKind::NotADirectory, Op::List, path);
    Outcome::Held
}

async fn free_bytes_are_known_for_an_existing_path(disk: &dyn Disk, dir: &Path) -> Outcome {
    let free = disk.free_bytes(dir).await.must("ask for free space");
    assert!(free > 0, "a disk on which files can be created is full");
    let missing = dir.join("missing");
    must_fail(disk.free_bytes(&missing).await, IoErrorKind::NotFound, Op::Stat, &missing);
    Outcome::Held
}

async fn stat_returns_an_entry_or_none(disk: &dyn Disk, dir: &Path) -> Outcome {
    let path = &dir.join("file");
    assert_eq!(disk.stat(path).await.must("stat"), None);
    put(disk, path, b"12345").await;
    let file = Entry { name: "file".into(), kind: EntryKind::File, len: 5 };
    assert_eq!(disk.stat(path).await.must("stat"), Some(file));
    let kind = disk.stat(dir).await.must("stat").map(|entry| entry.kind);
    assert_eq!(kind, Some(EntryKind::Dir));
    Outcome::Held
}

async fn rename_replaces_a_file_and_open_files_stay_open(disk: &dyn Disk, dir: &Path) -> Outcome {
    let (old, new) = (&dir.join("old"), &dir.join("new"));
    let replaced = put(disk, old, b"was there").await;
    let moved = put(disk, new, b"comes").await;
    disk.rename(new, old).await.must("rename");
    assert_eq!(names(disk, dir).await, ["old"]);
    assert_eq!(content(disk, old).await.as_deref(), Some(&b"comes"[..]));
    assert_eq!(all(&*replaced).await, b"was there", "a replaced file can be read through its open handle");
    moved.write_at(0, vec![Bytes::from_static(b"COMES")]).await.must("write through the old handle");
    assert_eq!(content(disk, old).await.as_deref(), Some(&b"COMES"[..]));
    must_fail(disk.rename(new, old).await, IoErrorKind::NotFound, Op::Rename, new);
    Outcome::Held
}

async fn a_file_can_be_removed_only_once(disk: &dyn Disk, dir: &Path) -> Outcome {
    let path = &dir.join("file");
    let file = put(disk, path, b"content").await;
    disk.remove(path).await.must("remove");
    assert_eq!(content(disk, path).await, None);
    assert_eq!(all(&*file).await, b"content", "a removed file can be read through its open handle");
    must_fail(disk.remove(path).await, IoErrorKind::NotFound, Op::Remove, path);
    atomic::remove_durably(disk, path).await.must("remove a missing file");
    put(disk, path, b"content").await;
    atomic::remove_durably(disk, path).await.must("remove durably");
    assert!(names(disk, dir).await.is_empty());
    Outcome::Held
}

async fn a_directory_is_created_once_and_only_in_a_directory(disk: &dyn Disk, dir: &Path) -> Outcome {
    let sub = &dir.join("sub");
    disk.create_dir(sub).await.must("make a directory");
    must_fail(disk.create_dir(sub).await, IoErrorKind::AlreadyExists, Op::CreateDir, sub);
    let deep = &dir.join("missing/deep");
    must_fail(disk.create_dir(deep).await, IoErrorKind::NotFound, Op::CreateDir, deep);
    put(disk, &dir.join("file"), b"").await;
    let below = &dir.join("file/below");
    must_fail(disk.create_dir(below).await, IoErrorKind::NotADirectory, Op::CreateDir, below);
    Outcome::Held
}

async fn only_an_empty_directory_can_be_removed(disk: &dyn Disk, dir: &Path) -> Outcome {
    let sub = &dir.join("sub");
    disk.create_dir(sub).await.must("make a directory");
    put(disk, &sub.join("file"), b"content").await;
    assert_eq!(disk.remove_dir(sub).await.expect_err("it has a file").op, Op::Remove);
    disk.remove(&sub.join("file")).await.must("remove");
    disk.remove_dir(sub).await.must("remove the directory");
    assert!(names(disk, dir).await.is_empty());
    must_fail(disk.remove_dir(sub).await, IoErrorKind::NotFound, Op::Remove, sub);
    Outcome::Held
}

async fn create_dir_durably_accepts_an_existing_directory(disk: &dyn Disk, dir: &Path) -> Outcome {
    let sub = &dir.join("sub");
    for _ in 0..2 {
        atomic::create_dir_durably(disk, sub).await.must("make a directory durably");
    }
    for _ in 0..2 {
        atomic::create_dir_all_durably(disk, &sub.join("a/b")).await.must("make directories durably");
    }
    assert_eq!(names(disk, &sub.join("a")).await, ["b"]);
    let file = &dir.join("file");
    put(disk, file, b"").await;
    must_fail(atomic::create_dir_durably(disk, file).await, IoErrorKind::NotADirectory, Op::CreateDir, file);
    Outcome::Held
}

async fn replace_creates_and_replaces_and_leaves_no_temporary_file(disk: &dyn Disk, dir: &Path) -> Outcome {
    let path = &dir.join("file");
    atomic::replace(disk, path, b"first, and longer", 0o644).await.must("make");
    assert_eq!(content(disk, path).await.as_deref(), Some(&b"first, and longer"[..]));
    // Nothing of an earlier temporary file remains.
    put(disk, &atomic::temporary(path), b"left over, and longer than both").await;
    atomic::replace(disk, path, b"second", 0o644).await.must("replace");
    assert_eq!(content(disk, path).await.as_deref(), Some(&b"second"[..]));
    atomic::replace(disk, path, b"", 0o644).await.must("replace by nothing");
    assert_eq!(content(disk, path).await.as_deref(), Some(&b""[..]));
    assert_eq!(names(disk, dir).await, ["file"]);
    Outcome::Held
}

async fn replace_without_a_temporary_file_keeps_the_old_content(disk: &dyn Disk, dir: &Path) -> Outcome {
    let path = &dir.join("file");
    put(disk, path, b"old").await;
    let temporary = &atomic::temporary(path);
    disk.create_dir(temporary).await.must("make a directory in its way");
    let error = atomic::replace(disk, path, b"new", 0o644).await.expect_err("a directory is in its way");
    assert_eq!(&error.path, temporary, "the error names another file than the one that failed: {error:?}");
    assert_eq!(content(disk, path).await.as_deref(), Some(&b"old"[..]));
    let missing = &dir.join("missing");
    let replaced = atomic::replace(disk, &missing.join("file"), b"new", 0o644).await;
    must_fail(replaced, IoErrorKind::NotFound, Op::Open, missing);
    Outcome::Held
}

async fn replace_without_a_rename_removes_the_temporary_file(disk: &dyn Disk, dir: &Path) -> Outcome {
    let path = &dir.join("file");
    disk.create_dir(path).await.must("make a directory in its place");
    let error = atomic::replace(disk, path, b"new", 0o644).await.expect_err("a directory is in its place");
    assert_eq!((error.op, error.kind()), (Op::Rename, IoErrorKind::NotADirectory), "{error:?}");
    assert_eq!(names(disk, dir).await, ["file"]);
    Outcome::Held
}

async fn publish_renames_a_file_to_its_final_name(disk: &dyn Disk, dir: &Path) -> Outcome {
    let sub = &dir.join("sub");
    disk.create_dir(sub).await.must("make a directory");
    let (part, done, moved) = (&dir.join("a.part"), &dir.join("a"), &sub.join("a"));
    put(disk, part, b"content").await.sync_all().await.must("sync");
    atomic::publish(disk, part, done).await.must("publish");
    atomic::publish(disk, done, moved).await.must("publish into another directory");
    assert_eq!(names(disk, dir).await, ["sub"]);
    assert_eq!(content(disk, moved).await.as_deref(), Some(&b"content"[..]));
    must_fail(atomic::publish(disk, part, done).await, IoErrorKind::NotFound, Op::Rename, part);
    Outcome::Held
}

async fn read_file_returns_a_complete_file_or_refuses_a_long_one(disk: &dyn Disk, dir: &Path) -> Outcome {
    let path = &dir.join("file");
    assert_eq!(read_file(disk, path, 100).await.must("read what is missing"), None);
    put(disk, path, b"0123456789").await;
    for max in [10, 11, usize::MAX] {
        let read = read_file(disk, path, max).await.must("read");
        assert_eq!(read.as_deref(), Some(&b"0123456789"[..]), "at most {max}");
    }
    for max in [0, 9] {
        let error = read_file(disk, path, max).await.expect_err("10 bytes are too many");
        assert_eq!((error.op, error.path.as_path()), (Op::Read, path.as_path()), "at most {max}");
        assert_eq!(error.cause.kind(), std::io::ErrorKind::InvalidData, "at most {max}");
    }
    let large = &dir.join("large");
    let file = create(disk, large).await;
    let bytes: Vec<u8> = (0..300_000_u32).map(|i| (i % 251) as u8).collect();
    file.write_at(0, vec![Bytes::from(bytes.clone())]).await.must("write");
    assert!(content(disk, large).await == Some(bytes), "a file of several reads came out otherwise");
    Outcome::Held
}

async fn a_missing_permission_is_an_error_with_the_path(disk: &dyn Disk, dir: &Path) -> Outcome {
    if rustix::process::geteuid().is_root() {
        return Outcome::NotRun("no mode keeps root out");
    }
    let path = &dir.join("file");
    put(disk, path, b"content").await.set_mode(0o444).await.must("make it read-only");
    must_fail(disk.open(path, OpenHow::Write).await, IoErrorKind::PermissionDenied, Op::Open, path);
    assert_eq!(content(disk, path).await.as_deref(), Some(&b"content"[..]));
    let handle = disk.open(dir, OpenHow::Read).await.must("open the directory");
    handle.set_mode(0o555).await.must("make the directory read-only");
    let (other, temporary) = (&dir.join("other"), &atomic::temporary(path));
    let (denied, mode) = (IoErrorKind::PermissionDenied, 0o644);
    must_fail(disk.open(other, OpenHow::CreateNew { mode }).await, denied, Op::Create, other);
    must_fail(disk.create_dir(other).await, denied, Op::CreateDir, other);
    must_fail(disk.remove(path).await, denied, Op::Remove, path);
    must_fail(disk.rename(path, other).await, denied, Op::Rename, path);
    // The creation of the temporary file failed, so the error names this file.
    must_fail(atomic::replace(disk, path, b"new", mode).await, denied, Op::Create, temporary);
    assert_eq!(content(disk, path).await.as_deref(), Some(&b"content"[..]));
    handle.set_mode(0o755).await.must("make the directory writable");
    Outcome::Held
}
