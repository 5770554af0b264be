//! Which values are secrets.

/// Kafka's text in place of a secret.
pub(crate) const REDACTED: &str = "[redacted]";

/// Parts of the names of secret configs. With the ending `key`, they match Kafka's configs of the type password.
const SECRET_PARTS: &str = "passw passphrase secret jaas credential certificate token private user.info";
/// The first words of Kafka's dynamic broker configs. Other configs belong to plugins and can contain anything.
const BROKER_WORDS: &str = "advertised background compression cordoned follower group leader listener listeners log max message \
    metric min num principal producer remote replica sasl share ssl transaction unclean";
const BROKER: i8 = 4;

/// Whether secrets are printed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Secrets {
    Hidden,
    Shown,
}

impl Secrets {
    pub(crate) fn shown_if(show: bool) -> Secrets {
        if show { Secrets::Shown } else { Secrets::Hidden }
    }

    /// What is printed for the value of a config.
    pub(crate) fn config<'v>(self, resource_type: i8, name: &str, value: &'v str) -> &'v str {
        if self == Secrets::Hidden && is_secret(resource_type, &name.to_lowercase()) {
            REDACTED
        } else {
            value
        }
    }
}

fn is_secret(resource_type: i8, name: &str) -> bool {
    let first_word = name.split('.').nth(if name.starts_with("listener.name.") { 3 } else { 0 });
    name.ends_with("key")
        || SECRET_PARTS.split(' ').any(|part| name.contains(part))
        || (resource_type == BROKER && !BROKER_WORDS.split(' ').any(|word| Some(word) == first_word))
}
