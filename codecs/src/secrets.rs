//! What must not be printed without a request: the values of some configs, and bytes that may contain records. In doubt, a value is a
//! secret.

use std::borrow::Cow;
use std::fmt;

/// Kafka's text in place of a secret.
pub const REDACTED: &str = "[redacted]";

/// The resource type of a broker.
pub(crate) const BROKER: i8 = 4;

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

/// What `Debug` shows in place of bytes that may contain a secret, such as `12 bytes`.
#[derive(Clone, Copy)]
pub struct Length(usize);

impl Length {
    /// The length of these bytes.
    pub fn of(bytes: &[u8]) -> Length {
        Length(bytes.len())
    }
}

impl fmt::Debug for Length {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0)
    }
}

/// True if the value of a config must not be printed: its name is that of a password or a key, it is a config of brokers that
/// Kafka does not define, or it is an address with a login. `resource_type` is that of a `ConfigRecord`.
///
/// The salt and the keys of a SCRAM credential are always secrets.
///
/// ```
/// use kraftlog_codecs::metadata::ConfigRecord;
/// use kraftlog_codecs::secrets::is_secret_config;
///
/// assert!(!is_secret_config(ConfigRecord::BROKER, "log.retention.ms", "5"));
/// assert!(is_secret_config(ConfigRecord::BROKER, "remote.storage.pin", "1234"));
/// assert!(is_secret_config(ConfigRecord::TOPIC, "mirror", "https://me:word@host"));
/// ```
pub fn is_secret_config(resource_type: i8, name: &str, value: &str) -> bool {
    let has_login = value.rsplit_once('@').is_some_and(|(start, _)| start.contains("://"));
    // A dump asks for each config record, so the usual name needs no allocation.
    let is_lower_case = name.bytes().all(|byte| byte.is_ascii() && !byte.is_ascii_uppercase());
    let name = if is_lower_case { Cow::Borrowed(name) } else { Cow::Owned(name.to_lowercase()) };

    has_login
        || name.ends_with("key")
        || SECRET_PARTS.iter().any(|part| name.contains(part))
        || (resource_type == BROKER && !is_of_kafka(&name))
}

/// The value of a config, or [`REDACTED`] if [`is_secret_config`] says so.
pub fn redact_config<'v>(resource_type: i8, name: &str, value: &'v str) -> &'v str {
    if is_secret_config(resource_type, name, value) { REDACTED } else { value }
}

/// For the name of a broker config.
fn is_of_kafka(name: &str) -> bool {
    let of_listener = name.strip_prefix("listener.name.").and_then(|rest| rest.split_once('.'));
    let own_name = of_listener.map_or(name, |(_, own)| own);
    let has = |words: &str, found: Option<&str>| words.split(' ').any(|word| Some(word) == found);

    has(BROKER_NAMES, Some(own_name))
        || (has(BROKER_WORDS, own_name.split('.').next()) && has(BROKER_ENDINGS, name.rsplit('.').next()))
}
