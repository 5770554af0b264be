//! A view as a disk that can only be read, so that `verify` can judge a plan.

use super::view::{OpenPieces, Pieces, View};
use bytes::{Bytes, BytesMut};
use kraftlog_io::error::Result;
use kraftlog_io::{
    Allocate, AppendSyncError, BoxFuture, DirId, Disk, Entry, EntryKind, File, IoError, LockHolder, Op,
    OpenHow,
};
use std::io::ErrorKind;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The methods that write. Nothing that gets a view calls them.
macro_rules! never_called {
    ($($name:ident($($argument:ty),*);)*) => {
        $(fn $name<'a>(&'a self, $(_: $argument),*) -> BoxFuture<'a, Result<()>> {
            unreachable!("a plan writes nothing")
        })*
    };
}

impl Disk for View<'_> {
    fn backend(&self) -> &'static str {
        self.disk.backend()
    }

    fn lock_holder(&self, dir: &Path) -> Result<Option<LockHolder>> {
        self.disk.lock_holder(dir)
    }

    fn open<'a>(&'a self, path: &'a Path, how: OpenHow) -> BoxFuture<'a, Result<Arc<dyn File>>> {
        assert_eq!(how, OpenHow::Read, "a plan writes nothing");
        let Some(edit) = self.edits.get(path) else { return self.disk.open(path, how) };
        Box::pin(async move {
            let content =
                edit.content.as_ref().ok_or_else(|| IoError::new(Op::Open, path, ErrorKind::NotFound))?;
            Ok(Arc::new(PlannedFile { path: path.to_path_buf(), content: content.open(self.disk).await? })
                as Arc<dyn File>)
        })
    }

    fn list<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<Vec<Entry>>> {
        Box::pin(async move {
            let mut entries = self.disk.list(dir).await?;
            entries.retain(|entry| !self.edits.contains_key(&dir.join(&entry.name)));
            let edited = self.edits.iter().filter(|(path, _)| path.parent() == Some(dir));
            entries.extend(edited.filter_map(|(path, edit)| entry(path, edit.content.as_ref())));
            Ok(entries)
        })
    }

    fn stat<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<Option<Entry>>> {
        let Some(edit) = self.edits.get(path) else { return self.disk.stat(path) };
        Box::pin(async move { Ok(entry(path, edit.content.as_ref())) })
    }

    fn dir_id<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<Option<DirId>>> {
        self.disk.dir_id(dir)
    }

    fn free_bytes<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<u64>> {
        self.disk.free_bytes(path)
    }

    never_called! {
        create_dir(&'a Path);
        rename(&'a Path, &'a Path);
        remove(&'a Path);
        remove_dir(&'a Path);
        keep_dir(&'a Path);
        sync_dir(&'a Path);
    }
}

fn entry(path: &Path, content: Option<&Pieces>) -> Option<Entry> {
    Some(Entry { name: path.file_name()?.to_str()?.to_owned(), kind: EntryKind::File, len: content?.len() })
}

struct PlannedFile {
    path: PathBuf,
    content: OpenPieces,
}

impl File for PlannedFile {
    fn path(&self) -> &Path {
        &self.path
    }

    fn len<'a>(&'a self) -> BoxFuture<'a, Result<u64>> {
        Box::pin(async { Ok(self.content.len()) })
    }

    fn read_at<'a>(&'a self, position: u64, len: usize, buf: BytesMut) -> BoxFuture<'a, Result<BytesMut>> {
        Box::pin(self.content.read_at(position, len, buf))
    }

    fn append_and_sync<'a>(
        &'a self,
        _: u64,
        _: &'a [Bytes],
        _: Option<Box<dyn FnOnce() + Send + 'a>>,
    ) -> BoxFuture<'a, std::result::Result<(), AppendSyncError>> {
        unreachable!("a plan writes nothing")
    }

    never_called! {
        write_at(u64, Vec<Bytes>);
        write_out(Range<u64>);
        sync_data();
        sync_all();
        allocate(Allocate, u64, u64);
        set_len(u64);
        set_mode(u32);
    }
}
