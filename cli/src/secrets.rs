//! Which values are secrets.

/// Kafka's text in place of a secret.
pub(crate) const REDACTED: &str = "[redacted]";

/// Parts of the names of secret configs. With the ending `key`, they match Kafka's configs of the type password.
const SECRET_PARTS: [&str; 9] =
    ["passw", "passphrase", "secret", "jaas", "credential", "certificate", "token", "private", "user.info"];
/// The first words of Kafka's dynamic broker configs. Other configs belong to plugins and can contain anything.
const BROKER_WORDS: &str = "advertised background compression cordoned follower group leader listener listeners log max message \
    metric min num principal producer remote replica sasl share ssl transaction unclean";
/// Their last words. A plugin can use one of the first words, as in `remote.storage.pin`.
const BROKER_ENDINGS: &str = "algorithm bytes class connections dir dirs enable enabled factor fetchers hours ip jitter level \
    listeners location map mechanisms messages minutes ms name overrides policy preallocate protocol protocols provider rate ratio \
    replicas reporters rules second seconds size suites threads type";
/// Kafka's dynamic broker configs that have other words, and are no secrets.
const BROKER_NAMES: &str = "config.providers errors.deadletterqueue.auto.create.topics.enable \
    errors.deadletterqueue.topic.name.prefix sasl.kerberos.kinit.cmd sasl.kerberos.min.time.before.relogin ssl.client.auth \
    ssl.secure.random.implementation";
const BROKER: i8 = kraftlog_image::ConfigResource::BROKER;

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
        let has_login = value.rsplit_once('@').is_some_and(|(start, _)| start.contains("://"));
        if self == Secrets::Hidden && (has_login || is_secret(resource_type, &name.to_lowercase())) {
            REDACTED
        } else {
            value
        }
    }
}

fn is_secret(resource_type: i8, name: &str) -> bool {
    name.ends_with("key")
        || SECRET_PARTS.iter().any(|part| name.contains(part))
        || (resource_type == BROKER && !is_of_kafka(name))
}

/// For the name of a broker config.
fn is_of_kafka(name: &str) -> bool {
    let own_name = name
        .strip_prefix("listener.name.")
        .and_then(|rest| rest.split_once('.'))
        .map_or(name, |(_, own)| own);
    let has = |words: &str, found: Option<&str>| words.split(' ').any(|word| Some(word) == found);
    has(BROKER_NAMES, Some(own_name))
        || (has(BROKER_WORDS, own_name.split('.').next()) && has(BROKER_ENDINGS, name.rsplit('.').next()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn configs_of_plugins_and_addresses_with_a_login_are_hidden() {
        assert_eq!(Secrets::Hidden.config(BROKER, "log.retention.ms", "5"), "5");
        assert_eq!(Secrets::Hidden.config(BROKER, "remote.storage.pin", "1234"), REDACTED);
        assert_eq!(Secrets::Hidden.config(2, "mirror", "https://me:word@host"), REDACTED);
    }

    #[test]
    fn of_kafkas_dynamic_broker_configs_only_the_passwords_are_hidden() {
        let lines =
            include_str!("../tests/dynamic-broker-configs.txt").lines().filter(|line| !line.starts_with('#'));
        for (name, kind) in lines.map(|line| line.split_once(' ').unwrap_or((line, ""))) {
            for name in [name, &format!("listener.name.internal.{name}")] {
                assert_eq!(is_secret(BROKER, name), kind == "password", "{name}");
            }
        }
        assert!(is_secret(BROKER, "config.providers.vault.param.pin"));
    }
}
