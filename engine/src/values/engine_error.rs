//! One error type for a program that does not want to name the error of each call.

use crate::values::error::ErrorKind;
use std::error::Error;
use std::fmt;

/// Any error of the engine. `?` converts the others into it, and [`kind`](EngineError::kind) says what to do.
///
/// Its text and its `source` are those of the error inside.
/// `{:#}` also prints the causes, and so does `Debug`, which is what a `main` function shows.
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
