//! Properties files that people type, such as `server.properties`: each value as Kafka reads it, and its line.
//!
//! Kafka replaces `${provider:[path:]key}` in a value if `config.providers` declares the provider. [`Settings`] does the same
//! for the providers that come with Kafka: environment variables, files, and directories. It resolves a value when it is first
//! asked for, with blocking calls on the caller's thread, so the secrets of other keys are not read. It takes no lock of a log.
//! No error, remark, or
//! `Debug` form of this module contains a value.
//!
//! ```no_run
//! use kraftlog::settings::Settings;
//!
//! let settings = Settings::read("client.properties")?;
//! if let Some(servers) = settings.get("bootstrap.servers")? {
//!     println!("{}: {servers}", settings.location("bootstrap.servers"));
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod error;
pub(crate) mod file;
mod placeholder;
mod provider_files;
pub(crate) mod providers;
mod remark;
pub(crate) mod saved_text;
pub(crate) mod values;

pub use error::{ConfigError, ProviderFault};
pub use file::FileFault;
pub use remark::{Location, Mistake, Remark};
pub use values::Settings;
