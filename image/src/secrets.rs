//! Which values of configs are secrets. In doubt, a value is one.

use crate::settings::ConfigResource;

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

/// True if the value of a config must not be printed: its name is that of a password or a key, it is a config of brokers that
/// Kafka does not define, or it is an address with a login. `resource_type` is that of a [`ConfigResource`].
///
/// The salt and the keys of a [`ScramCredential`](crate::ScramCredential) are always secrets.
///
/// ```
/// use kraftlog_image::{ConfigResource, is_secret_config};
///
/// assert!(!is_secret_config(ConfigResource::BROKER, "log.retention.ms", "5"));
/// assert!(is_secret_config(ConfigResource::BROKER, "remote.storage.pin", "1234"));
/// assert!(is_secret_config(ConfigResource::TOPIC, "mirror", "https://me:word@host"));
/// ```
pub fn is_secret_config(resource_type: i8, name: &str, value: &str) -> bool {
    let has_login = value.rsplit_once('@').is_some_and(|(start, _)| start.contains("://"));
    let name = name.to_lowercase();

    has_login
        || name.ends_with("key")
        || SECRET_PARTS.iter().any(|part| name.contains(part))
        || (resource_type == ConfigResource::BROKER && !is_of_kafka(&name))
}

/// For the name of a broker config.
fn is_of_kafka(name: &str) -> bool {
    let of_listener = name.strip_prefix("listener.name.").and_then(|rest| rest.split_once('.'));
    let own_name = of_listener.map_or(name, |(_, own)| own);
    let has = |words: &str, found: Option<&str>| words.split(' ').any(|word| Some(word) == found);

    has(BROKER_NAMES, Some(own_name))
        || (has(BROKER_WORDS, own_name.split('.').next()) && has(BROKER_ENDINGS, name.rsplit('.').next()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_kafkas_dynamic_broker_configs_only_the_passwords_are_secrets() {
        let is_secret = |name: &str| is_secret_config(ConfigResource::BROKER, name, "");
        let lines = include_str!("dynamic-broker-configs.txt").lines().filter(|line| !line.starts_with('#'));

        for (name, kind) in lines.map(|line| line.split_once(' ').unwrap_or((line, ""))) {
            for name in [name, &format!("listener.name.internal.{name}")] {
                assert_eq!(is_secret(name), kind == "password", "{name}");
            }
        }
        assert!(is_secret("config.providers.vault.param.pin"));
    }
}
