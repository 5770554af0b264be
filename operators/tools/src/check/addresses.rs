//! How Kafka reads hosts, ports, and maps such as `IN:SSL,OUT:PLAINTEXT`. No name is looked up.

use kraftlog_codecs::properties::trim;
use kraftlog_core::internal::host_and_port;
use std::collections::BTreeMap;

/// The host on which a listener accepts all connections. Nobody can connect to it.
pub(super) const WILDCARD: &str = "0.0.0.0";

/// The host of `HOST:PORT` or `NAME://HOST:PORT`, without brackets. `None` if Kafka refuses the address.
pub(super) fn host_of(address: &str) -> Option<&str> {
    host_and_port(address).map(|(host, _)| host)
}

/// `None` if an entry has no colon. Commas at the end do no harm, and the last value of a key counts.
pub(super) fn map_entries(text: &str) -> Option<BTreeMap<&str, &str>> {
    let text = text.trim_end_matches(|letter: char| letter == ',' || letter.is_ascii_whitespace());
    let pairs = text.split_terminator(',').map(|entry| entry.rsplit_once(':'));
    pairs.map(|pair| pair.map(|(key, value)| (trim(key), trim(value)))).collect()
}
