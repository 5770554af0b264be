//! Tests with a new ring whether the kernel and the sandbox allow each operation that `entry.rs` uses.
//!
//! A filter of io_uring can deny single operations, and child processes inherit it. The kernel checks it when it takes an entry, and
//! completes a denied one at once. So the test waits for nothing. Its entries name a descriptor that cannot exist, and touch no file.

use super::drive::RING_ENTRIES;
use super::entry::push_bare;
use crate::refusal::UringRefusal;
use io_uring::types::Fd;
use io_uring::{IoUring, opcode, squeue};
use std::ffi::CStr;
use std::ptr::{null, null_mut};
use std::sync::Arc;

const NO_FILE: Fd = Fd(-1);
/// It is relative to [`NO_FILE`], so the kernel never looks for it.
const NAME: &CStr = c"kraftlog-probe";
/// The entries at the start of [`entries`] that do nothing.
const EMPTY_ENTRIES: usize = 2;

/// Tries a new ring. True if rings may change files.
///
/// Some time after a ring is closed, the kernel interrupts each thread that has used it, and a system call there can fail with
/// `EINTR`. So the test has a thread of its own, which inherits the caller's filters.
pub(crate) fn test_kernel() -> Result<bool, UringRefusal> {
    let test = || try_each_operation(IoUring::new(RING_ENTRIES).map_err(UringRefusal::from_start)?);
    let started = std::thread::Builder::new().name("kraftlog-probe".into()).spawn(test);
    let thread = started.map_err(|error| UringRefusal::Failed(Arc::new(error)))?;
    thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

fn try_each_operation(mut ring: IoUring) -> Result<bool, UringRefusal> {
    // This came with Linux 5.6, as the entry for a read did.
    if !ring.params().is_feature_rw_cur_pos() {
        return Err(UringRefusal::TooOld);
    }

    let entries = entries();
    for (number, (_, entry)) in (0..).zip(&entries) {
        // SAFETY: the only address in the entries is that of the static `NAME`. They have no buffers.
        unsafe { ring.submission().push(&entry.clone().user_data(number)) }.expect("a new ring has space");
    }
    submit_all(&mut ring)?;

    let mut empty_ended = 0;
    for completion in ring.completion() {
        let number = completion.user_data() as usize;
        if is_denied(completion.result()) {
            return Err(UringRefusal::Denied { operation: entries[number].0 });
        }
        empty_ended += usize::from(number < EMPTY_ENTRIES);
    }

    // The kernel completes an empty entry during the call that submits it.
    if empty_ended < EMPTY_ENTRIES {
        return Err(UringRefusal::Silent);
    }
    Ok(ring.params().is_feature_native_workers())
}

/// Tries what a task does with the ring of the runtime on this thread. The caller submits the entries.
pub(super) async fn test_ring_of_runtime() -> Result<(), UringRefusal> {
    for (operation, entry) in entries() {
        if !matches!(operation, "WRITEV" | "FSYNC" | "SYNC_FILE_RANGE" | "FALLOCATE") {
            continue;
        }
        // The program has chosen the flags of this ring, and some of them exclude these operations.
        match push_bare(entry.flags(squeue::Flags::ASYNC)).await {
            result if result == -libc::EBADF => {}
            result if is_denied(result) => return Err(UringRefusal::Denied { operation }),
            result => return Err(UringRefusal::Failed(Arc::new(std::io::Error::from_raw_os_error(-result)))),
        }
    }
    Ok(())
}

fn is_denied(result: i32) -> bool {
    [libc::EACCES, libc::EPERM].contains(&-result)
}

/// A submission stops after an entry that is denied, or that an old kernel does not know. `EAGAIN` and `EINTR` do not last.
fn submit_all(ring: &mut IoUring) -> Result<(), UringRefusal> {
    const ATTEMPTS: usize = 100;

    let mut last = Ok(0);
    for _ in 0..ATTEMPTS {
        last = ring.submit();
        if ring.submission().is_empty() {
            return Ok(());
        }
    }
    Err(last.map_or_else(UringRefusal::from_start, |_| UringRefusal::Silent))
}

/// One entry for each operation, with its name in the kernel. A filter can see flags, so these are the flags of the real calls.
fn entries() -> [(&'static str, squeue::Entry); 12] {
    let name = NAME.as_ptr();
    let create = libc::O_RDWR | libc::O_CREAT | libc::O_CLOEXEC;

    [
        ("NOP", opcode::Nop::new().build()),
        ("NOP", opcode::Nop::new().build()),
        ("READ", opcode::Read::new(NO_FILE, null_mut(), 0).build()),
        ("WRITEV", opcode::Writev::new(NO_FILE, null(), 0).build().flags(squeue::Flags::ASYNC)),
        ("FSYNC", opcode::Fsync::new(NO_FILE).build()),
        ("SYNC_FILE_RANGE", opcode::SyncFileRange::new(NO_FILE, 0).build()),
        ("FALLOCATE", opcode::Fallocate::new(NO_FILE, 1).build()),
        ("OPENAT", opcode::OpenAt::new(NO_FILE, name).flags(create).build()),
        ("STATX", opcode::Statx::new(NO_FILE, name, null_mut()).build()),
        ("MKDIRAT", opcode::MkDirAt::new(NO_FILE, name).build()),
        ("RENAMEAT", opcode::RenameAt::new(NO_FILE, name, NO_FILE, name).build()),
        ("UNLINKAT", opcode::UnlinkAt::new(NO_FILE, name).build()),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use io_uring::register::Restriction;
    use std::io;

    /// What `entry.rs` uses.
    const OPERATIONS: [(&str, u8); 11] = [
        ("NOP", opcode::Nop::CODE),
        ("READ", opcode::Read::CODE),
        ("WRITEV", opcode::Writev::CODE),
        ("FSYNC", opcode::Fsync::CODE),
        ("SYNC_FILE_RANGE", opcode::SyncFileRange::CODE),
        ("FALLOCATE", opcode::Fallocate::CODE),
        ("OPENAT", opcode::OpenAt::CODE),
        ("STATX", opcode::Statx::CODE),
        ("MKDIRAT", opcode::MkDirAt::CODE),
        ("RENAMEAT", opcode::RenameAt::CODE),
        ("UNLINKAT", opcode::UnlinkAt::CODE),
    ];

    /// A ring in which the kernel allows only our operations, except `denied`. It answers as under a filter.
    fn restricted_ring(denied: Option<u8>) -> io::Result<IoUring> {
        let allowed = OPERATIONS.iter().map(|(_, code)| *code).filter(|code| Some(*code) != denied);
        let mut rules: Vec<Restriction> = allowed.map(Restriction::sqe_op).collect();
        rules.push(Restriction::sqe_flags_allowed(squeue::Flags::ASYNC.bits()));

        let ring = IoUring::builder().setup_r_disabled().build(RING_ENTRIES)?;
        ring.submitter().register_restrictions(&mut rules)?;
        ring.submitter().register_enable_rings()?;
        Ok(ring)
    }

    /// A sandbox allowed rings, and denied their syncs. With `auto`, a start failed, although plain calls worked.
    #[test]
    fn each_denied_operation_is_found_and_named() {
        match restricted_ring(None) {
            Ok(ring) => assert_eq!(try_each_operation(ring).unwrap(), test_kernel().unwrap()),
            Err(error) => return kraftlog_not_run::not_run!("no ring can be restricted: {error}"),
        }

        for (name, code) in OPERATIONS {
            let found = try_each_operation(restricted_ring(Some(code)).unwrap());
            assert!(
                matches!(found, Err(UringRefusal::Denied { operation }) if operation == name),
                "{name}: {found:?}"
            );
        }
    }
}
