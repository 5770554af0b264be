//! Which of the reads that wait in a lane run together.
//!
//! Each read of a group needs a buffer of its own, and the kernel takes several times as long to provide new memory as to copy a file
//! from the page cache. So a group is small while the disk is fast, and the next one gets the memory of the dropped answers.

use kraftlog_io::{Rt, together};
use std::collections::VecDeque;

/// 2.5 MiB. A single larger read is a group of its own.
const GROUP_BYTES_MAX: usize = 2560 << 10;
/// Below 250 MB/s, waiting for the disk costs more than new buffers.
const SLOW_NANOS_PER_BYTE: u128 = 4;

/// Serves all operations in their order. After a slow group, all others run together.
///
/// `serve` gives an operation back if it finds no free file handle and is not alone, which its second argument tells. That one is
/// served again after its group.
pub(crate) async fn serve_all<T>(
    rt: &dyn Rt,
    ops: &mut VecDeque<T>,
    bytes_of: impl Fn(&T) -> usize,
    serve: impl AsyncFn(T, bool) -> Option<T>,
) {
    let (is_alone, mut is_slow) = (ops.len() == 1, false);
    while !ops.is_empty() {
        let (count, bytes) =
            if is_alone || is_slow { (ops.len(), 0) } else { next_group(ops.iter().map(&bytes_of)) };
        let begun = rt.monotonic();
        for op in
            together(ops.drain(..count).map(|op| serve(op, is_alone)).collect()).await.into_iter().flatten()
        {
            assert!(serve(op, true).await.is_none(), "an operation that ran alone has no answer");
        }
        // A few small reads say nothing about the speed of large ones.
        let allowed = bytes.max(GROUP_BYTES_MAX / 2) as u128 * SLOW_NANOS_PER_BYTE;
        is_slow = (rt.monotonic() - begun).as_nanos() > allowed;
    }
}

/// The number of reads in the first group, and their bytes.
fn next_group(sizes: impl Iterator<Item = usize>) -> (usize, usize) {
    let (mut count, mut bytes) = (0, 0_usize);
    for size in sizes {
        if count > 0 && bytes.saturating_add(size) > GROUP_BYTES_MAX {
            break;
        }
        (count, bytes) = (count + 1, bytes + size);
    }
    (count, bytes)
}
