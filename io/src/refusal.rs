//! Why io_uring is not available.

use crate::error::IoErrorKind;
use std::io;
use std::sync::Arc;

/// Why io_uring is not available.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum UringRefusal {
    /// Another operating system, or a build without the feature.
    #[error("this build has no io_uring (it needs Linux with glibc and the feature `uring`)")]
    NotBuilt,
    /// `EPERM` or `EACCES`.
    #[error("io_uring is forbidden here (sysctl kernel.io_uring_disabled, or a container's seccomp profile)")]
    Forbidden,
    /// A ring can be created, but a filter of io_uring denies an operation that is needed.
    #[error("a filter of io_uring denies the operation IORING_OP_{operation}")]
    Denied {
        /// Its name in the kernel, without `IORING_OP_`.
        operation: &'static str,
    },
    /// `ENOSYS`.
    #[error("this kernel has no io_uring")]
    NoKernelSupport,
    /// `ENOMEM`.
    #[error("there is no memory for a ring (raise the limit on locked memory, `ulimit -l`)")]
    NoMemory,
    /// `EINVAL` or `EOPNOTSUPP`.
    #[error("the io_uring of this kernel is too old; Linux 5.6 or later is needed")]
    TooOld,
    /// The ring was created, but its operations do not complete.
    #[error("io_uring does not answer; a sandbox may intercept it")]
    Silent,
    /// A test of the ring did not end in time. This crate does not return it, because its test never waits.
    #[error("a read through io_uring did not end within {seconds} seconds")]
    TimedOut {
        /// The time limit.
        seconds: u64,
    },
    /// Any other error.
    #[error("io_uring failed")]
    Failed(#[source] Arc<io::Error>),
}

impl UringRefusal {
    /// True if file handles, threads, or memory are short, so that a later attempt may work.
    pub fn is_shortage(&self) -> bool {
        match self {
            UringRefusal::NoMemory => true,
            // `ENOSPC` is the limit for the watches of epoll.
            UringRefusal::Failed(cause) => {
                IoErrorKind::of(cause).is_shortage() || cause.kind() == io::ErrorKind::StorageFull
            }
            _ => false,
        }
    }
}

#[cfg(all(target_os = "linux", target_env = "gnu", feature = "uring"))]
impl UringRefusal {
    /// The reason for an error while creating a ring.
    pub(crate) fn from_start(error: io::Error) -> UringRefusal {
        use rustix::io::Errno;
        match Errno::from_io_error(&error) {
            Some(Errno::PERM | Errno::ACCESS) => UringRefusal::Forbidden,
            Some(Errno::NOSYS) => UringRefusal::NoKernelSupport,
            Some(Errno::NOMEM) => UringRefusal::NoMemory,
            Some(Errno::INVAL | Errno::OPNOTSUPP) => UringRefusal::TooOld,
            _ => UringRefusal::Failed(Arc::new(error)),
        }
    }
}
