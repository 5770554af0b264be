//! One error type for a program that does not want to name the error of each call.

use crate::files::dir::{backend_kind, lock_kind};
use crate::values::error::{ErrorKind, io_kind};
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

/// Converts each of these types, with the kind that the function returns.
macro_rules! convert {
    ($kind:expr => $($error:ty),+ $(,)?) => {$(
        impl From<$error> for EngineError {
            fn from(error: $error) -> EngineError {
                let kind: fn(&$error) -> ErrorKind = $kind;
                EngineError::new(kind(&error), error)
            }
        }
    )+};
}

convert!(|error| error.kind() =>
    crate::bootstrap::ActivateError,
    crate::bootstrap::BootstrapError,
    crate::files::dir::DirError,
    crate::format::FormatError,
    crate::log::fetch::FetchError,
    crate::log::replay::ReplayError,
    crate::node::LearnError,
    crate::node::StartError,
    crate::snapshot::SnapshotError,
    crate::snapshot::SnapshotReceiveError,
    crate::snapshot::SnapshotWriteError,
    crate::values::outcome::append::AppendError,
    crate::values::outcome::close::CloseError,
    crate::values::outcome::close::WaitError,
    crate::values::outcome::delete::DeleteError,
    crate::values::outcome::epoch::EpochError,
    crate::values::outcome::epoch::LeadError,
    crate::values::outcome::epoch::LeaderChangeError,
    crate::values::outcome::open_error::OpenError,
    crate::values::outcome::read::ReadError,
    crate::values::outcome::truncate::TruncateError,
    crate::values::outcome::vote::QuorumWriteError,
);
convert!(|_| ErrorKind::Invalid =>
    crate::bootstrap::UpgradeError,
    crate::format::InitialControllersError,
    crate::node::ConfigError,
    crate::scram::ScramError,
    crate::settings::FileError,
    crate::settings::ProviderError,
    crate::values::config::LogConfigError,
    crate::values::outcome::control::ControlError,
    kraftlog_codecs::error::EncodeError,
    kraftlog_codecs::properties::PropertiesError,
);
convert!(|_| ErrorKind::Corrupt => crate::bootstrap::HistoryError, kraftlog_codecs::error::DecodeError);
convert!(|_| ErrorKind::Fenced => crate::values::error::Fenced);
convert!(|_| ErrorKind::Refused => crate::node::IdentityError);
convert!(io_kind => kraftlog_io::IoError);
convert!(lock_kind => kraftlog_io::lock::LockError);
convert!(backend_kind => kraftlog_io::BackendError);

convert!(|error| error.kind() => crate::loader::LoadError);
convert!(|_| ErrorKind::Refused => kraftlog_image::ReplayError, kraftlog_image::WriteError);
