//! The listeners of a node: `listeners`, `advertised.listeners`, and which of them are for controllers.

use crate::settings::ConfigError;
use kraftlog_codecs::properties::{AddressParts, Properties, split_list, trim};

/// One entry of `listeners` or `advertised.listeners`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listener {
    /// Name in upper case.
    pub name: String,
    /// Host. `None` if there is none, or if it is `0.0.0.0`, to which other nodes cannot connect.
    pub host: Option<String>,
    /// Port as configured. Like Kafka, this crate checks its range only when it uses the port.
    pub port: i32,
}

/// All listeners of a node.
pub(super) struct Listeners {
    /// Names of the controller listeners, in upper case.
    controller_names: Vec<String>,
    bound: Vec<Listener>,
    advertised: Option<Vec<Listener>>,
    /// For this, as in Kafka, a name that is configured in lower case matches no listener.
    pub(super) has_controller_listener: bool,
}

impl Listeners {
    pub(super) fn from_properties(
        properties: &Properties,
        controller_listener_names: &[String],
    ) -> Result<Listeners, ConfigError> {
        let known =
            names_with_protocol(properties.get("listener.security.protocol.map"), controller_listener_names);
        let bound = parse_all(properties.get("listeners").unwrap_or("PLAINTEXT://:9092"), &known)?;
        let advertised = properties.get("advertised.listeners").filter(|text| !trim(text).is_empty());
        let advertised = advertised.map(|text| parse_all(text, &known)).transpose()?;
        let controller_names = controller_listener_names.iter().map(|name| name.to_uppercase()).collect();
        let has_controller_listener = bound.iter().any(|one| controller_listener_names.contains(&one.name));
        Ok(Listeners { controller_names, bound, advertised, has_controller_listener })
    }

    fn is_for_controllers(&self, listener: &Listener) -> bool {
        self.controller_names.contains(&listener.name)
    }

    pub(super) fn has_only_controller_listeners(&self) -> bool {
        self.bound.iter().all(|listener| self.is_for_controllers(listener))
    }

    pub(super) fn has_every_controller_listener(&self) -> bool {
        self.controller_names.iter().all(|name| self.bound.iter().any(|listener| listener.name == *name))
    }

    /// Returns true if clients can reach a broker on this node.
    pub(super) fn has_listener_for_clients(&self) -> bool {
        let reachable = self.advertised.as_ref().unwrap_or(&self.bound);
        !reachable.iter().all(|listener| self.is_for_controllers(listener))
    }

    /// Returns each controller listener as other nodes see it: the advertised one, or else the bound one.
    pub(super) fn for_controllers(&self) -> Vec<Listener> {
        let all = || self.advertised.iter().flatten().chain(&self.bound);
        let find = |name: &String| all().find(|listener| listener.name == *name).cloned();
        self.controller_names.iter().filter_map(find).collect()
    }
}

/// Returns the listener names that have a security protocol: those of the map. Without a map, these are the
/// names of the protocols and of the controller listeners. The latter are not changed to upper case. Kafka
/// looks for the name in upper case, so it does not find one that is configured in lower case.
fn names_with_protocol(map: Option<&str>, controller_names: &[String]) -> Vec<String> {
    if let Some(entries) = map.map(split_list) {
        let names = entries.iter().filter_map(|entry| entry.split_once(':'));
        return names.map(|(name, _)| trim(name).to_uppercase()).collect();
    }
    let protocols = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
    protocols.into_iter().map(str::to_owned).chain(controller_names.iter().cloned()).collect()
}

fn parse_all(text: &str, known: &[String]) -> Result<Vec<Listener>, ConfigError> {
    let entries = split_list(text);
    let fail = |reason: String| ConfigError::Listeners { listeners: entries.join(", "), reason };
    let mut listeners = Vec::new();
    for entry in &entries {
        let listener =
            parse(entry).ok_or_else(|| fail(format!("Unable to parse {entry} to a broker endpoint")))?;
        if !known.contains(&listener.name) {
            return Err(fail(format!("No security protocol defined for listener {}", listener.name)));
        }
        listeners.push(listener);
    }
    Ok(listeners)
}

/// Parses `NAME://host:port`. The host may be empty or in brackets.
pub fn parse(entry: &str) -> Option<Listener> {
    let AddressParts { name, host, port, .. } =
        AddressParts::split(entry).filter(|_| entry.contains("://"))?;
    let port: i32 = port.parse().ok()?;
    if !is_host(host) {
        return None;
    }
    let host = Some(host).filter(|host| !host.is_empty() && *host != "0.0.0.0").map(str::to_owned);
    Some(Listener { name: name.to_uppercase(), host, port })
}

/// Parses `host:port` or `NAME://host:port`, and removes the brackets of the host. `None` if Kafka refuses the address.
pub fn host_and_port(address: &str) -> Option<(&str, u16)> {
    let AddressParts { name, host, port, .. } = AddressParts::split(address)?;

    let is_valid = is_host(name) && !name.contains(':') && is_host(host) && !port.starts_with('+');
    Some((host, port.parse().ok()?)).filter(|_| is_valid)
}

/// True if Kafka accepts each character in a host.
pub fn is_host(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-%._:".contains(&byte))
}
