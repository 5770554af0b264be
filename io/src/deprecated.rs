//! Names of earlier releases. The note of each one says what to use instead.

use std::pin::Pin;

/// A future that stays on its thread.
#[deprecated(note = "use `kraftlog_io::LocalFuture`")]
pub type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// A future that is `Send` and borrows nothing.
#[deprecated(note = "use `kraftlog_io::BoxFuture<'static, T>`")]
pub type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;
