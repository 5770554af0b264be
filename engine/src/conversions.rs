//! Lets `?` convert each error of the engine, and of the crates below it, into an [`EngineError`].

use crate::values::engine_error::EngineError;
use crate::values::error::{ErrorKind, QueueClosed, backend_kind, io_kind, lock_kind};
use crate::values::outcome::log_error::LogError;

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

/// Also to an `io::Error`, which Rust allows only for the types of this crate.
macro_rules! convert_own {
    ($kind:expr => $($error:ty),+ $(,)?) => {
        convert!($kind => $($error),+);
        $(impl From<$error> for std::io::Error {
            fn from(error: $error) -> std::io::Error {
                EngineError::from(error).into()
            }
        })+
    };
}

convert_own!(|error| error.kind() =>
    crate::bare_log::AppendError,
    crate::bare_log::ElectionError,
    crate::bare_log::LogError,
    crate::bare_log::OpenError,
    crate::bootstrap::BootstrapError,
    crate::format::FormatError,
    crate::loader::LoadError,
    crate::node::StartError,
    crate::quorum::QuorumError,
    crate::snapshot::SnapshotError,
    crate::store::StoreError,
);
convert!(|_| ErrorKind::Invalid =>
    crate::settings::ConfigError,
    kraftlog_codecs::error::EncodeError,
    kraftlog_codecs::properties::PropertiesError,
);
convert!(|_| ErrorKind::Corrupt => crate::bootstrap::HistoryError, kraftlog_codecs::error::DecodeError);
convert!(|_| ErrorKind::Fenced => crate::bare_log::Fenced);
convert_own!(|_| ErrorKind::Refused => crate::node::IdentityError);
convert!(|_| ErrorKind::Refused => kraftlog_image::ReplayError, kraftlog_image::WriteError);
convert!(io_kind => kraftlog_io::IoError);
convert!(lock_kind => kraftlog_io::lock::LockError);
convert!(backend_kind => kraftlog_io::BackendError);

impl From<QueueClosed> for EngineError {
    fn from(closed: QueueClosed) -> EngineError {
        LogError::from(closed).into()
    }
}
