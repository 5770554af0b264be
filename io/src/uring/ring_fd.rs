//! The descriptor of the ring of the caller's runtime.
//!
//! tokio-uring submits only when its thread is about to sleep, and does not tell when its drop has ended the calls in the ring. With the
//! descriptor, we can submit at once and see that end. tokio-uring keeps it private, so we add an entry with a mark, and look
//! for the ring that lists it in `/proc/self/fdinfo`. Linux does that since 5.16, and since then each ring has an inode of its own.

use super::entry::push_bare;
use io_uring::opcode;
use io_uring::types::Fd;
use rustix::io::Errno;
use std::fs::{self, File};
use std::io::{self, Read, Seek};
use std::os::fd::RawFd;
use std::panic::catch_unwind;
use std::sync::atomic::{AtomicU32, Ordering};
use tokio::runtime;

/// A ring that we do not own. A copy of the descriptor would not tell when the runtime closes its own.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RingFd {
    fd: RawFd,
    file: FileId,
    runtime: runtime::Id,
}

type FileId = (libc::dev_t, libc::ino64_t);

/// The descriptors of the rings of this process, each with its file in `/proc/self/fdinfo`.
pub(crate) struct OpenRings(io::Result<Vec<(RawFd, File)>>);

/// This takes long in a process with many open files.
pub(crate) fn open_rings() -> OpenRings {
    let ring = |entry: io::Result<fs::DirEntry>| {
        let entry = entry.ok()?;
        fs::read_link(entry.path()).ok().filter(|target| target.as_os_str() == "anon_inode:[io_uring]")?;
        let fd = entry.file_name().to_str()?.parse().ok()?;
        Some((fd, File::open(format!("/proc/self/fdinfo/{fd}")).ok()?))
    };
    OpenRings(fs::read_dir("/proc/self/fd").map(|entries| entries.filter_map(ring).collect()))
}

impl RingFd {
    /// The ring of the runtime that runs on this thread, or why it was not found.
    pub(super) fn find(rings: OpenRings) -> Result<RingFd, String> {
        /// The kernel lists nothing while one of its threads has locked the ring.
        const ATTEMPTS: usize = 8;
        static SEARCHES: AtomicU32 = AtomicU32::new(0);

        let rings =
            rings.0.map_err(|error| format!("the ring cannot be found without /proc/self/fd: {error}"))?;

        // The mark is a descriptor that cannot exist, and differs from that of a search on another thread.
        let mark = i32::MIN + (SEARCHES.fetch_add(1, Ordering::Relaxed) % (1 << 30)).cast_signed();
        // tokio-uring has no other way to tell whether it runs here.
        if rings.is_empty() || catch_unwind(|| drop(push_bare(opcode::Fsync::new(Fd(mark)).build()))).is_err()
        {
            return Err("this thread has no runtime of tokio-uring 0.5".to_owned());
        }

        // With SQPOLL, only a thread of the kernel takes entries, and our submission would not wake it.
        let is_usable =
            |info: String| info.contains(&format!(" fd:{mark},")) && info.contains("SqThread:\t-1");
        let found = (0..ATTEMPTS).flat_map(|_| &rings).find(|(_, info)| read(info).is_ok_and(is_usable));
        let ring = found
            .and_then(|&(fd, _)| Some(RingFd { fd, file: file_id(fd).ok()?, runtime: current_runtime()? }));
        ring.ok_or_else(|| {
            "the ring was not found in /proc/self/fdinfo, which needs Linux 5.16 and a ring without SQPOLL"
                .to_owned()
        })
    }

    /// False if new entries would go to another ring, or to none. A program can run one `LocalSet` in several runtimes.
    pub(super) fn is_current(self) -> bool {
        current_runtime() == Some(self.runtime)
    }

    /// True if the runtime was dropped. It closes its ring after the kernel has ended each call in it.
    pub(super) fn is_closed(self) -> bool {
        match file_id(self.fd) {
            Ok(found) => found != self.file,
            Err(error) => Errno::from_io_error(&error) == Some(Errno::BADF),
        }
    }

    /// Gives the kernel the entries that wait, also those of the program. It stops after an invalid one. Only for a task of the runtime.
    pub(super) fn submit(self) -> io::Result<()> {
        self.enter(i32::MAX, 0)
    }

    /// Delivers the completions for which the ring had no space, without waiting for any. Only for a task of the runtime.
    pub(super) fn flush_completions(self) -> io::Result<()> {
        const IORING_ENTER_GETEVENTS: i32 = 1;
        self.enter(0, IORING_ENTER_GETEVENTS)
    }

    /// rustix has this call only for a descriptor that is known to be open.
    fn enter(self, entries_max: i32, flags: i32) -> io::Result<()> {
        let [fd, entries_max, flags, none] = [self.fd, entries_max, flags, 0].map(libc::c_long::from);
        // SAFETY: the call gets no address. tokio-uring may submit at any time, so each entry in its ring is complete and valid.
        match unsafe { libc::syscall(libc::SYS_io_uring_enter, fd, entries_max, none, flags, none, none) } {
            0.. => Ok(()),
            _ => Err(io::Error::last_os_error()),
        }
    }
}

fn current_runtime() -> Option<runtime::Id> {
    runtime::Handle::try_current().ok().map(|runtime| runtime.id())
}

fn file_id(fd: RawFd) -> io::Result<FileId> {
    // SAFETY: the struct has only integers.
    let mut found: libc::stat64 = unsafe { std::mem::zeroed() };
    // SAFETY: the call writes only to `found`. It changes no file, whatever `fd` is by now.
    match unsafe { libc::fstat64(fd, &raw mut found) } {
        0 => Ok((found.st_dev, found.st_ino)),
        _ => Err(io::Error::last_os_error()),
    }
}

fn read(mut file: &File) -> io::Result<String> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::fd::AsRawFd;

    #[test]
    fn a_ring_is_closed_also_if_another_ring_has_its_descriptor_now() {
        let [Ok(first), Ok(second)] = [1, 1].map(io_uring::IoUring::new) else {
            return kraftlog_not_run::not_run!("io_uring is not available");
        };
        let runtime = runtime::Builder::new_current_thread().build().unwrap().handle().id();
        let ring = RingFd { fd: first.as_raw_fd(), file: file_id(first.as_raw_fd()).unwrap(), runtime };

        assert!(!ring.is_closed());
        assert!(RingFd { fd: second.as_raw_fd(), ..ring }.is_closed());
        assert!(RingFd { fd: -1, ..ring }.is_closed());
    }
}
