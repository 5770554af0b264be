//! Returns free memory of the allocator to the system.

/// Asks glibc to return the free pages in its heaps to the system. Does nothing with other C libraries.
///
/// glibc has a heap for each thread, and by itself returns only the end of a heap. So memory that many threads have allocated stays in
/// the process after it is freed, and threads with other heaps cannot use it.
///
/// This changes no setting. It locks each heap of the process in turn and can take milliseconds, so call it only after rare, large work.
/// The process must get the returned pages again, so a later load of a snapshot can take as long as the first.
pub fn trim() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    #[expect(unsafe_code, reason = "no crate in use has a safe form of malloc_trim")]
    // SAFETY: any thread may call it, and it changes only memory that is free.
    unsafe {
        libc::malloc_trim(0);
    }
}
