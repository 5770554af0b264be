//! How to connect to the controllers, from Kafka's configuration keys. Nothing here connects.

mod config;
mod keys;
mod sasl;
mod stores;
#[cfg(test)]
mod tests;
mod tls;

pub use config::ConnectionConfig;
pub use keys::SettingError;
pub(crate) use sasl::Sasl;
