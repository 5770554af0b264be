//! An error or a panic becomes a Java exception.
//!
//! Kafka catches some exceptions and continues. So each one is also printed, and the checks read that output.

use jni::errors::ErrorPolicy;
use jni::strings::JNIString;
use jni::{Env, EnvUnowned};
use kraftlog_core::ErrorKind;
use kraftlog_core::bare_log::{AppendError, ElectionError, LogError, OpenError};
use kraftlog_core::codecs::quorum::QuorumStateError;
use kraftlog_core::io::LockError;
use kraftlog_core::snapshot::SnapshotError;
use std::any::Any;
use std::error::Error;

const CORRUPT_RECORD: &str = "org/apache/kafka/common/errors/CorruptRecordException";
const OUT_OF_RANGE: &str = "org/apache/kafka/common/errors/OffsetOutOfRangeException";
const TOO_LARGE: &str = "org/apache/kafka/common/errors/RecordTooLargeException";
const ILLEGAL_ARGUMENT: &str = "java/lang/IllegalArgumentException";
const ILLEGAL_STATE: &str = "java/lang/IllegalStateException";
/// Kafka catches no subclass of `Error`, and no test expects one.
const PANIC: &str = "java/lang/InternalError";

pub(crate) type Result<T> = std::result::Result<T, Exception>;

/// What a native method throws.
pub(crate) struct Exception {
    class: &'static str,
    message: String,
}

/// Runs the body of a native method.
pub(crate) fn call<'local, T: Default>(
    mut env: EnvUnowned<'local>,
    body: impl FnOnce(&mut Env<'local>) -> Result<T>,
) -> T {
    env.with_env(body).resolve::<Throw>()
}

impl Exception {
    /// The message is the name of the variant, the text, and its causes.
    fn new(class: &'static str, error: &dyn Error) -> Exception {
        let variant: String = format!("{error:?}").chars().take_while(char::is_ascii_alphanumeric).collect();
        let causes = std::iter::successors(Some(error), |error| (*error).source());

        let message = causes.fold(variant, |message, cause| format!("{message}: {cause}"));
        Exception { class, message }
    }

    /// A test that expects a refusal must not pass by a fault of the disk.
    fn of_kind(kind: ErrorKind, error: &dyn Error) -> Exception {
        let is_refusal = matches!(kind, ErrorKind::Refused | ErrorKind::Invalid);
        Exception::new(if is_refusal { ILLEGAL_ARGUMENT } else { ILLEGAL_STATE }, error)
    }

    fn throw(self, env: &mut Env<'_>) {
        eprintln!("kraftlog throws {}", self.message);

        if !env.exception_check() {
            // The result says only that an exception is pending.
            let _ = env.throw_new(JNIString::new(self.class), JNIString::new(self.message));
        }
    }
}

impl From<AppendError> for Exception {
    fn from(error: AppendError) -> Exception {
        match error {
            AppendError::BadBatch { .. } => Exception::new(CORRUPT_RECORD, &error),
            AppendError::BatchTooLarge { .. } => Exception::new(TOO_LARGE, &error),
            _ => Exception::of_kind(error.kind(), &error),
        }
    }
}

impl From<LogError> for Exception {
    fn from(error: LogError) -> Exception {
        match error {
            LogError::OutOfRange { .. } => Exception::new(OUT_OF_RANGE, &error),
            _ => Exception::of_kind(error.kind(), &error),
        }
    }
}

macro_rules! thrown_by_kind {
    ($($error:ty),*) => {$(
        impl From<$error> for Exception {
            fn from(error: $error) -> Exception {
                Exception::of_kind(error.kind(), &error)
            }
        }
    )*};
}

macro_rules! thrown_as_illegal_state {
    ($($error:ty),*) => {$(
        impl From<$error> for Exception {
            fn from(error: $error) -> Exception {
                Exception::new(ILLEGAL_STATE, &error)
            }
        }
    )*};
}

thrown_by_kind!(ElectionError, SnapshotError);
thrown_as_illegal_state!(LockError, OpenError, QuorumStateError);
thrown_as_illegal_state!(jni::errors::Error, std::io::Error, std::num::TryFromIntError);

struct Throw;

impl<T: Default> ErrorPolicy<T, Exception> for Throw {
    type Captures<'local: 'method, 'method> = ();

    fn on_error<'local: 'method, 'method>(
        env: &mut Env<'local>,
        (): &mut (),
        error: Exception,
    ) -> jni::errors::Result<T> {
        error.throw(env);
        Ok(T::default())
    }

    fn on_panic<'local: 'method, 'method>(
        env: &mut Env<'local>,
        (): &mut (),
        _: Box<dyn Any + Send>,
    ) -> jni::errors::Result<T> {
        let message = "Panic: its text and place are on standard error".to_owned();
        Exception { class: PANIC, message }.throw(env);
        Ok(T::default())
    }
}
