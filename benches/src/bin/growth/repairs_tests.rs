//! The work of a repair and of its undo grows in proportion to the number of segments.

use super::{DAMAGES, Node};
use kraftlog_io::error::Result;
use kraftlog_io::{BoxFuture, Disk, Entry, File, OpenHow, PortableDisk};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

struct CountingDisk {
    inner: Arc<dyn Disk>,
    calls: AtomicU64,
    listed: AtomicU64,
}

macro_rules! counted {
    ($($name:ident($($argument:ident: $kind:ty),*) -> $result:ty;)*) => {
        $(fn $name<'a>(&'a self, $($argument: $kind),*) -> BoxFuture<'a, Result<$result>> {
            self.calls.fetch_add(1, Relaxed);
            self.inner.$name($($argument),*)
        })*
    };
}

impl Disk for CountingDisk {
    fn backend(&self) -> &'static str {
        self.inner.backend()
    }

    fn list<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<Vec<Entry>>> {
        Box::pin(async move {
            let entries = self.inner.list(dir).await?;
            self.listed.fetch_add(entries.len() as u64, Relaxed);
            Ok(entries)
        })
    }

    counted! {
        open(path: &'a Path, how: OpenHow) -> Arc<dyn File>;
        stat(path: &'a Path) -> Option<Entry>;
        free_bytes(path: &'a Path) -> u64;
        create_dir(path: &'a Path) -> ();
        rename(from: &'a Path, to: &'a Path) -> ();
        remove(path: &'a Path) -> ();
        remove_dir(path: &'a Path) -> ();
        keep_dir(path: &'a Path) -> ();
        sync_dir(path: &'a Path) -> ();
    }
}

#[test]
fn ten_times_the_segments_need_at_most_eleven_times_the_disk_calls_listed_entries_and_allocations() {
    for (damage, rows) in DAMAGES {
        let [small, large] = [30, 300].map(|segments| {
            let dir = tempfile::tempdir().expect("there is a temporary directory");
            let node = Node::write(dir.path(), damage, segments);
            [Node::repair, Node::undo].map(|work| {
                let disk = CountingDisk { inner: PortableDisk::new(), calls: 0.into(), listed: 0.into() };
                let allocations = allocation_counter::measure(|| work(&node, &disk)).count_total;
                [disk.calls.into_inner(), disk.listed.into_inner(), allocations]
            })
        });
        for (row, (small, large)) in rows.into_iter().zip(small.into_iter().zip(large)) {
            let is_linear = small.iter().zip(large).all(|(small, large)| (1..=11 * small).contains(&large));
            assert!(is_linear, "{damage:?}, {row}: from {small:?} to {large:?}");
        }
    }
}
