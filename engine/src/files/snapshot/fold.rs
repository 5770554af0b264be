//! Reads a snapshot file on several threads. Each of them takes the next batch, reads and checks it, and gives it to the
//! caller's function, so that only the headers of the batches are read one after the other.

use crate::files::snapshot::complete::{FRONT_BYTES, FileCheck, check_crc};
use crate::files::snapshot::file::{READ_BYTES, Source};
use crate::sync::Mutex;
use crate::values::snapshot::fault::{SnapshotError, SnapshotFault};
use kraftlog_codecs::batch::{Batch, BatchHeader, CRC_FROM, HEADER_BYTES};
use kraftlog_codecs::crc;
use kraftlog_io::buf::{PAGE_BYTES, room_for, skip_for};
use std::num::NonZeroUsize;
use std::path::Path;

/// Reads a snapshot file on up to `threads` threads, including this one. Each thread gets a state from `begin` and gives its
/// batches to `fold`. Returns the states.
///
/// The order of the batches is not defined, so `fold` must not depend on it. Header and footer are checked, but not given to
/// `fold`; [`SnapshotFile::head`](crate::snapshot::SnapshotFile::head) has the voters. `fold` cannot return an error: keep it in the state.
///
/// ```
/// # fn load(log: &kraftlog::MetadataLog, id: kraftlog::SnapshotId) -> Result<(), Box<dyn std::error::Error>> {
/// use kraftlog::snapshot::fold_file;
///
/// let threads = std::thread::available_parallelism()?;
/// let counts = fold_file(log.snapshot_path(id), threads, || 0, |records, batch| *records += batch.header().records_count)?;
/// println!("{} records", counts.iter().sum::<i32>());
/// # Ok(())
/// # }
/// ```
///
/// # Errors
/// As [`SnapshotFile::next_batch`](crate::snapshot::SnapshotFile::next_batch): the first fault in the file. `fold` may have seen batches
/// before and after it.
///
/// # Panics
/// If `begin` or `fold` panics.
pub fn fold_file<S: Send>(
    path: impl AsRef<Path>,
    threads: NonZeroUsize,
    begin: impl Fn() -> S + Sync,
    fold: impl Fn(&mut S, &Batch<'_>) + Sync,
) -> Result<Vec<S>, SnapshotError> {
    let source = Source::open(path.as_ref())?;
    let progress = Progress { check: FileCheck::new(source.len), fault: None };
    let reading = Reading { source, progress: Mutex::new(progress) };
    let work = || {
        let mut state = begin();
        reading.serve(&mut |batch| fold(&mut state, batch));
        state
    };
    let states = std::thread::scope(|scope| {
        // With fewer threads if the system has no more.
        let start = |_| std::thread::Builder::new().spawn_scoped(scope, work).ok();
        let others: Vec<_> = (1..threads.get()).map_while(start).collect();
        let own = work();
        let others = others
            .into_iter()
            .map(|other| other.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        std::iter::once(own).chain(others).collect()
    });
    let fault = reading.progress.lock().fault.take();
    fault.map_or(Ok(states), |(_, error)| Err(error))
}

/// What the threads share.
struct Reading {
    source: Source,
    progress: Mutex<Progress>,
}

struct Progress {
    check: FileCheck,
    /// The first fault in the file, and where. After a fault, no more batches are taken.
    fault: Option<(u64, SnapshotError)>,
}

impl Progress {
    fn fail(&mut self, position: u64, error: SnapshotError) {
        if self.fault.as_ref().is_none_or(|(first, _)| position < *first) {
            self.fault = Some((position, error));
        }
    }
}

impl Reading {
    /// Takes batches until there are no more.
    fn serve(&self, fold: &mut dyn FnMut(&Batch<'_>)) {
        let mut memory = Vec::new();
        while let Some((position, header)) = self.take(&mut memory) {
            match self.read(position, &header, &mut memory) {
                // The footer.
                Ok(batch) if batch.header().is_control() => {}
                Ok(batch) => fold(&batch),
                Err(error) => self.progress.lock().fail(position, error),
            }
        }
    }

    /// The next batch, and where it starts; `None` after the last one or a fault.
    fn take(&self, memory: &mut Vec<u8>) -> Option<(u64, BatchHeader)> {
        let mut progress = self.progress.lock();
        if progress.fault.is_some() {
            return None;
        }
        let taken = self.try_take(&mut progress.check, memory);
        let position = progress.check.position();
        taken.unwrap_or_else(|error| {
            progress.fail(position, error);
            None
        })
    }

    fn try_take(
        &self,
        check: &mut FileCheck,
        memory: &mut Vec<u8>,
    ) -> Result<Option<(u64, BatchHeader)>, SnapshotError> {
        let invalid = |fault| self.source.invalid(fault);
        loop {
            let (position, left) = (check.position(), check.left());
            if left < HEADER_BYTES as u64 {
                return check.end().map(|_| None).map_err(invalid);
            }
            let mut front = [0; FRONT_BYTES];
            let front = &mut front[..FRONT_BYTES.min(usize::try_from(left).unwrap_or(usize::MAX))];
            self.source.read_at(position, front)?;
            let header = check.header(front).map_err(invalid)?;
            if !check.is_at_start() {
                check.pass(&header, front);
                return Ok(Some((position, header)));
            }
            let (bytes, sum) = self.read_bytes(position, header.size(), memory)?;
            check.batch(&header, bytes, sum).map_err(invalid)?;
        }
    }

    /// Reads and checks a batch.
    fn read<'m>(
        &self,
        position: u64,
        header: &BatchHeader,
        memory: &'m mut Vec<u8>,
    ) -> Result<Batch<'m>, SnapshotError> {
        let (bytes, sum) = self.read_bytes(position, header.size(), memory)?;
        check_crc(header, position, sum)
            .and_then(|()| Batch::parse(bytes).map_err(|cause| SnapshotFault::BadBatch { position, cause }))
            .map_err(|fault| self.source.invalid(fault))
    }

    /// The bytes of a batch and their CRC, which is computed while the CPU cache has them.
    fn read_bytes<'m>(
        &self,
        position: u64,
        size: usize,
        memory: &'m mut Vec<u8>,
    ) -> Result<(&'m [u8], u32), SnapshotError> {
        if memory.len() < size + PAGE_BYTES {
            // Free the old memory first.
            *memory = Vec::new();
            *memory = room_for(size);
        }
        let skip = skip_for(memory, position);
        let bytes = &mut memory[skip..skip + size];
        let (mut sum, mut at) = (0, 0);
        for piece in bytes.chunks_mut(READ_BYTES) {
            self.source.read_at(position + at as u64, piece)?;
            sum = crc::extend(sum, &piece[CRC_FROM.saturating_sub(at)..]);
            at += piece.len();
        }
        Ok((bytes, sum))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The threads reach them in any order.
    #[test]
    fn the_first_fault_in_the_file_is_reported() {
        let mut progress = Progress { check: FileCheck::new(100), fault: None };
        for position in [40, 20, 30] {
            let fault = SnapshotFault::BytesAfterFooter { position, bytes: 1 };
            progress.fail(position, SnapshotError::Invalid { path: "a".into(), fault });
        }
        let (position, error) = progress.fault.unwrap();
        let SnapshotError::Invalid { fault, .. } = error else { panic!("{error}") };
        assert_eq!((position, fault), (20, SnapshotFault::BytesAfterFooter { position: 20, bytes: 1 }));
    }
}
