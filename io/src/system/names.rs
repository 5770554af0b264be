//! The single calls on paths. Each goes through the ring if the route says so and the ring can make it, and is a plain call
//! otherwise.

use super::handle::Handle;
use super::plain;
use super::route::{Kind, Route, blocking, failed, or_plain};
use crate::disk::{Entry, OpenHow};
use crate::error::{Op, Result};
use crate::kept_files;
use crate::uring::call::{Answer, Call, Value};
use rustix::fs::OFlags;
use std::ffi::CString;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::{fs, io};

pub(super) async fn open(route: &Route, path: &Path, how: OpenHow) -> Result<Handle> {
    let create = OFlags::RDWR | OFlags::CREATE;
    let (op, flags, mode) = match how {
        OpenHow::Read => (Op::Open, OFlags::RDONLY, 0),
        OpenHow::Write => (Op::Open, OFlags::RDWR, 0),
        OpenHow::CreateNew { mode } => (Op::Create, create | OFlags::EXCL, mode),
        OpenHow::CreateOrTruncate { mode } => (Op::Create, create | OFlags::TRUNC, mode),
    };
    open_with(route, path, flags, mode).await.map_err(|cause| failed(op, path, cause))
}

pub(super) async fn open_dir(route: &Route, dir: &Path) -> Result<Handle> {
    open_with(route, dir, OFlags::RDONLY | OFlags::DIRECTORY, 0)
        .await
        .map_err(|cause| failed(Op::Open, dir, cause))
}

async fn open_with(route: &Route, path: &Path, flags: OFlags, mode: u32) -> io::Result<Handle> {
    let flags = flags | OFlags::CLOEXEC;
    let open = || plain::open(path, flags, mode);
    let mut opened = match through_ring(route, || Some(Call::Open { path: c_path(path)?, flags, mode })).await
    {
        Some(Ok(Value::Opened(file))) => Ok(file),
        Some(Ok(_)) => unreachable!("an open returns a file"),
        Some(Err(cause)) => Err(cause),
        None => blocking(open).await,
    };

    if opened.as_ref().is_err_and(kept_files::lacks_handles) {
        opened = blocking(|| kept_files::after_closing(open)).await;
    }
    Ok(Handle::new(opened?, path, route))
}

pub(super) async fn stat(route: &Route, path: &Path) -> Result<Option<Entry>> {
    let name = || path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned();
    let found = match through_ring(route, || Some(Call::Stat { path: c_path(path)? })).await {
        Some(Ok(Value::Found { kind, len })) => Ok(Entry { name: name(), kind, len }),
        Some(Err(cause)) => Err(cause),
        _ => blocking(|| fs::metadata(path)).await.map(|meta| plain::describe(name(), &meta)),
    };
    match found {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => Ok(None),
        found => found.map(Some).map_err(|cause| failed(Op::Stat, path, cause)),
    }
}

pub(super) async fn create_dir(route: &Route, path: &Path) -> Result<()> {
    let answer = through_ring(route, || Some(Call::CreateDir { path: c_path(path)? })).await;
    or_plain(answer, || fs::create_dir(path)).await.map_err(|cause| failed(Op::CreateDir, path, cause))
}

#[expect(clippy::disallowed_methods, reason = "this is the `Disk` that other code must use for renames")]
pub(super) async fn rename(route: &Route, from: &Path, to: &Path) -> Result<()> {
    let answer = through_ring(route, || Some(Call::Rename { from: c_path(from)?, to: c_path(to)? })).await;
    or_plain(answer, || fs::rename(from, to)).await.map_err(|cause| failed(Op::Rename, from, cause))
}

pub(super) async fn remove(route: &Route, path: &Path) -> Result<()> {
    let answer = through_ring(route, || Some(Call::Remove { path: c_path(path)?, is_dir: false })).await;
    or_plain(answer, || fs::remove_file(path)).await.map_err(|cause| failed(Op::Remove, path, cause))
}

pub(super) async fn remove_dir(route: &Route, path: &Path) -> Result<()> {
    let answer = through_ring(route, || Some(Call::Remove { path: c_path(path)?, is_dir: true })).await;
    or_plain(answer, || fs::remove_dir(path)).await.map_err(|cause| failed(Op::Remove, path, cause))
}

async fn through_ring(route: &Route, call: impl FnOnce() -> Option<Call>) -> Answer {
    let pending = route.ring(Kind::Name)?.call_by_name(call()?);
    pending.await
}

/// `None` for a path with a zero byte. The plain call refuses it.
fn c_path(path: &Path) -> Option<CString> {
    CString::new(path.as_os_str().as_bytes()).ok()
}
