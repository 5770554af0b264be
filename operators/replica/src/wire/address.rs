//! The address of a controller.

use kraftlog_core::codecs::properties::AddressParts;
use kraftlog_core::codecs::quoted::Quoted;
use std::fmt;
use std::str::FromStr;

/// Host and port of a controller listener. Its text form is `host:port`, or `[::1]:port`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    pub(crate) host: String,
    pub(crate) port: u16,
}

/// A text that is not an [`Address`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{} is not an address; write host:port, for example controller-1:9093", Quoted(.0))]
pub struct AddressError(String);

impl Address {
    /// `None` unless both can be connected to. A host never has characters that a terminal would interpret.
    pub(crate) fn new(host: &str, port: i32) -> Option<Address> {
        let is_plain = host.chars().all(|c| c.is_ascii_alphanumeric() || "-._:%".contains(c));
        let port = u16::try_from(port).ok().filter(|port| *port > 0)?;
        (is_plain && (1..=255).contains(&host.len())).then(|| Address { host: host.to_owned(), port })
    }
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Address, AddressError> {
        // Kafka's tools ignore the name of a listener before the address.
        AddressParts::split(text.trim())
            .and_then(|parts| Address::new(parts.host, parts.port.parse().ok()?))
            .ok_or_else(|| AddressError(text.to_owned()))
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Address { host, port } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}
