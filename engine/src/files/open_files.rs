//! The few files that a lane keeps open between reads. Reads that run together share them.

use kraftlog_io::{Disk, File, IoError, OpenHow, Rt, together};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;

/// Most bytes of reads that run together while the disk is fast. Each of them needs a buffer of its own, and the kernel takes several
/// times as long to provide new memory as to copy a file from the page cache. A later read gets the memory of a dropped answer.
const TOGETHER_BYTES_MAX: usize = 5 << 19;
/// Reads that take longer wait more for the disk than new memory would cost. This is 250 MB/s.
const SLOW_NANOS_PER_BYTE: u128 = 4;

/// Serves all operations in their order, and together as far as their `bytes` allow. `serve` gives an operation back if it finds no free
/// file handle and is not alone, which its second argument tells. That one is served again after those that it ran with.
pub(crate) async fn serve_all<T>(
    rt: &dyn Rt,
    ops: &mut VecDeque<T>,
    bytes_of: impl Fn(&T) -> usize,
    serve: impl AsyncFn(T, bool) -> Option<T>,
) {
    let (is_alone, mut is_slow) = (ops.len() == 1, false);
    while !ops.is_empty() {
        let sums = ops.iter().scan(0_usize, |sum, op| {
            *sum = sum.saturating_add(bytes_of(op));
            Some(*sum)
        });
        let limited = sums.take(if is_alone || is_slow { 0 } else { usize::MAX }).enumerate();
        let fitting = limited.take_while(|(index, sum)| *index == 0 || *sum <= TOGETHER_BYTES_MAX).last();
        let (count, bytes) = fitting.map_or((ops.len(), 0), |(index, sum)| (index + 1, sum));
        let begun = rt.monotonic();
        for op in
            together(ops.drain(..count).map(|op| serve(op, is_alone)).collect()).await.into_iter().flatten()
        {
            assert!(serve(op, true).await.is_none(), "an operation that ran alone has no answer");
        }
        is_slow = (rt.monotonic() - begun).as_nanos()
            > bytes.max(TOGETHER_BYTES_MAX / 2) as u128 * SLOW_NANOS_PER_BYTE;
    }
}

/// Open files by key.
pub(crate) struct OpenFiles<K> {
    disk: Arc<dyn Disk>,
    files_max: usize,
    /// Most recently used last.
    files: RefCell<VecDeque<(K, Arc<dyn File>)>>,
}

impl<K: PartialEq> OpenFiles<K> {
    pub(crate) fn new(disk: Arc<dyn Disk>, files_max: usize) -> OpenFiles<K> {
        OpenFiles { disk, files_max, files: RefCell::default() }
    }

    /// The file with this key. It is opened for reading if necessary.
    pub(crate) async fn get(&self, key: K, path: impl FnOnce() -> PathBuf) -> Result<Arc<dyn File>, IoError> {
        let known =
            self.files.borrow().iter().find(|(known, _)| *known == key).map(|(_, file)| Arc::clone(file));
        let file = match known {
            Some(file) => file,
            None => self.disk.open(&path(), OpenHow::Read).await?,
        };
        self.retain(|known| *known != key);
        let mut files = self.files.borrow_mut();
        if files.len() >= self.files_max {
            files.pop_front();
        }
        files.push_back((key, Arc::clone(&file)));
        Ok(file)
    }

    /// Closes the other files, as soon as no read uses them.
    pub(crate) fn retain(&self, stays: impl Fn(&K) -> bool) {
        self.files.borrow_mut().retain(|(key, _)| stays(key));
    }
}
