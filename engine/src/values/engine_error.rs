//! One error type for a program that does not want to name the error of each call.

use crate::values::error::ErrorKind;
use std::error::Error;
use std::sync::Arc;
use std::{fmt, io};

/// Any error of the engine. `?` converts the others into it, and [`kind`](EngineError::kind) says what to do.
///
/// Its text and its `source` are those of the error inside.
/// `{:#}` also prints the causes, and so does `Debug`, which is what a `main` function shows.
///
/// It converts to an [`io::Error`] of the closest kind, whose [`downcast`](io::Error::downcast) gives it back.
pub struct EngineError {
    kind: ErrorKind,
    inner: Box<dyn Error + Send + Sync>,
}

impl EngineError {
    /// Wraps an error of your own, such as a timeout of your network.
    pub fn new(kind: ErrorKind, error: impl Into<Box<dyn Error + Send + Sync>>) -> EngineError {
        EngineError { kind, inner: error.into() }
    }

    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// The error inside, if it has this type.
    pub fn downcast_ref<E: Error + 'static>(&self) -> Option<&E> {
        self.inner.downcast_ref()
    }
}

impl fmt::Display for EngineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.inner)?;
        if f.alternate() {
            for cause in std::iter::successors(self.source(), |cause| (*cause).source()) {
                write!(f, ": {cause}")?;
            }
        }
        Ok(())
    }
}

impl fmt::Debug for EngineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:#} ({:?})", self.kind)
    }
}

impl Error for EngineError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.inner.source()
    }
}

impl From<EngineError> for io::Error {
    fn from(error: EngineError) -> io::Error {
        let inner: &(dyn Error + 'static) = &*error.inner;
        let mut causes = std::iter::successors(Some(inner), |cause| (*cause).source());
        let of_system = causes.find_map(|cause| {
            let shared = || cause.downcast_ref::<Arc<io::Error>>().map(|cause| cause.kind());
            cause.downcast_ref::<io::Error>().map(io::Error::kind).or_else(shared)
        });

        let kind = match (error.kind, of_system) {
            (ErrorKind::Locked, _) => io::ErrorKind::ResourceBusy,
            (ErrorKind::Unsupported, _) => io::ErrorKind::Unsupported,
            (ErrorKind::Purged, _) => io::ErrorKind::NotFound,
            // The cause of a fence, such as a full disk, would suggest that the call can be repeated.
            (ErrorKind::Fenced | ErrorKind::LeadershipEnded | ErrorKind::OutcomeUnknown, _) => {
                io::ErrorKind::Other
            }
            (_, Some(kind)) => kind,
            (ErrorKind::Invalid, None) => io::ErrorKind::InvalidInput,
            (ErrorKind::Corrupt, None) => io::ErrorKind::InvalidData,
            (ErrorKind::Retry | ErrorKind::Refused, None) => io::ErrorKind::Other,
        };
        io::Error::new(kind, error)
    }
}
