//! How to connect to the controllers, from Kafka's configuration keys. Nothing here connects.
//!
//! `store/` reads key stores, and `server_certificate` and `client_certificate` decide which certificates count. A login comes from
//! `login_module`, in the syntax of `jaas`. `plugins` refuses the settings that need Java code.

mod client_certificate;
mod config;
#[cfg(fuzzing)]
pub(crate) mod fuzzing;
mod hooks;
mod jaas;
mod java;
mod keys;
mod login_module;
mod plugins;
mod sasl;
mod server_certificate;
mod store;
mod stores;
#[cfg(test)]
mod tests;
mod tls;

pub(crate) use client_certificate::{Choice, watch_choice};
pub use config::ConnectionConfig;
pub(crate) use config::{Credentials, Source};
pub use java::JavaProperties;
pub use keys::SettingError;
pub(crate) use sasl::Sasl;
pub(crate) use tls::{Tls, reason};
