//! Names and values in sentences. Whatever a user of the cluster has chosen stays one word, and cannot control a terminal.

use crate::base::quoting::printable;
use crate::base::secrets::{REDACTED, Secrets};
use crate::views::state::entry;
use crate::views::state::names::{OPERATIONS, PERMISSIONS, RESOURCES, word};
use kraftlog_image::{Acl, Change, ConfigResource, ConfigValue, Quota, QuotaEntity};
use std::fmt::{self, Display};

const DURATIONS: [(i64, &str); 4] =
    [(86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1000, "second")];
const SIZES: [(i64, &str); 4] = [(1 << 40, "TiB"), (1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")];

/// In double quotes, unless it is a plain word.
pub(crate) struct Name<'a>(pub(crate) &'a str);

/// A number and its noun.
pub(crate) struct Count<N>(pub(crate) N, pub(crate) &'static str);

/// The owner of configs, as in `topic payments`.
pub(crate) struct Resource<'a>(pub(crate) &'a ConfigResource);

/// As in `topic payments: retention.ms 30 days -> 43 minutes`.
pub(crate) struct ConfigChange<'a> {
    pub(crate) resource: &'a ConfigResource,
    pub(crate) name: &'a str,
    pub(crate) change: Change<&'a ConfigValue>,
    pub(crate) secrets: Secrets,
    /// A rounded value has its number after it.
    pub(crate) is_exact: bool,
}

#[derive(PartialEq, Eq)]
enum Value<'a> {
    Default,
    Secret,
    Unlimited,
    /// The number, and one of [`DURATIONS`].
    Duration(i64, (i64, &'static str)),
    Size(i64, &'static str),
    Text(&'a str),
}

impl Display for Name<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-:*,=/@+".contains(&byte);
        if !self.0.is_empty() && self.0 != "default" && self.0.bytes().all(is_plain) {
            return f.write_str(self.0);
        }
        write!(f, "\"{}\"", printable(&self.0.replace('\\', r"\\").replace('"', "\\\"")))
    }
}

impl<N: Display + PartialEq + From<u8>> Display for Count<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}{}", self.0, self.1, if self.0 == N::from(1) { "" } else { "s" })
    }
}

impl Display for Resource<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.resource_type {
            ConfigResource::TOPIC => f.write_str("topic ")?,
            ConfigResource::GROUP => f.write_str("group ")?,
            ConfigResource::CLIENT_METRICS => f.write_str("client metrics ")?,
            ConfigResource::BROKER if self.0.name.is_empty() => return f.write_str("all brokers"),
            ConfigResource::BROKER => f.write_str("broker ")?,
            other => write!(f, "resource of type {other} ")?,
        }
        Name(&self.0.name).fmt(f)
    }
}

impl Display for ConfigChange<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: ", Resource(self.resource))?;
        self.write_change("", f)
    }
}

impl ConfigChange<'_> {
    /// As in `retention.ms unlimited -> default`. `about_default` follows the word `default`.
    pub(crate) fn write_change(&self, about_default: &str, f: &mut impl fmt::Write) -> fmt::Result {
        let texts = [self.change.before, self.change.after].map(|value| value.map(ConfigValue::as_str));
        let [before, after] = texts.map(|text| text.map_or(Value::Default, |text| self.value(text)));
        let is_exact = self.is_exact || before == after;
        let [note_before, note_after] = texts.map(|text| if text.is_none() { about_default } else { "" });

        write!(f, "{} ", Name(self.name))?;
        before.write(texts[0].filter(|_| is_exact), f)?;
        write!(f, "{note_before} -> ")?;
        after.write(texts[1].filter(|_| is_exact), f)?;
        f.write_str(note_after)
    }

    /// As in `retention.ms 43 minutes (2592000)`.
    #[cfg(feature = "observe")]
    pub(crate) fn result(&self) -> String {
        format!("{} {}", Name(self.name), self.value_after())
    }

    /// As in `43 minutes (2592000)`.
    #[cfg(feature = "observe")]
    pub(crate) fn value_after(&self) -> String {
        let text = self.change.after.map(ConfigValue::as_str);
        let mut result = String::new();
        let _ = text.map_or(Value::Default, |text| self.value(text)).write(text, &mut result);
        result
    }

    fn value<'v>(&self, text: &'v str) -> Value<'v> {
        if self.secrets.config(self.resource.resource_type, self.name, text) != text {
            return Value::Secret;
        }
        let human = match text.parse::<i64>() {
            Ok(-1) if self.name.contains("retention.") => Some(Value::Unlimited),
            Ok(i64::MAX) => Some(Value::Unlimited),
            Ok(ms) if self.name.ends_with(".ms") => {
                // 90 minutes are not 1 hour.
                let unit = DURATIONS.iter().find(|(unit, _)| ms >= 10 * unit || (ms > 0 && ms % unit == 0));
                // A short retention gets its unit, too: an operator who writes 30 may mean days.
                let of_retention =
                    (ms > 0 && self.name.contains("retention.")).then_some(&(1, "millisecond"));
                unit.or(of_retention).map(|unit| Value::Duration(ms / unit.0, *unit))
            }
            Ok(bytes) if self.name.ends_with(".bytes") => {
                let unit = SIZES.iter().find(|(unit, _)| bytes > 0 && bytes % unit == 0);
                unit.map(|(unit, name)| Value::Size(bytes / unit, name))
            }
            _ => None,
        };
        human.unwrap_or(Value::Text(text))
    }
}

impl Value<'_> {
    /// If the value is rounded, `exact` follows it.
    fn write(&self, exact: Option<&str>, f: &mut impl fmt::Write) -> fmt::Result {
        match *self {
            Value::Default => f.write_str("default"),
            Value::Secret => f.write_str(REDACTED),
            Value::Unlimited => f.write_str("unlimited"),
            Value::Duration(count, (unit_ms, unit)) => {
                write!(f, "{}", Count(count, unit))?;
                exact
                    .filter(|text| text.parse() != Ok(count * unit_ms))
                    .map_or(Ok(()), |text| write!(f, " ({text})"))
            }
            Value::Size(count, unit) => write!(f, "{count} {unit}"),
            Value::Text(text) => write!(f, "{}", Name(text)),
        }
    }
}

/// As in `quota of user alice: producer_byte_rate none -> 1024`.
pub(crate) fn quota_change(entity: &QuotaEntity, name: &str, change: Change<Quota>) -> String {
    let part = |(kind, name): (&str, Option<&str>)| match name {
        Some(name) => format!("{} {}", Name(kind), Name(name)),
        None => format!("the default {}", Name(kind)),
    };
    let mut parts: Vec<_> = entity.parts().map(part).collect();
    parts.reverse();

    let value = |quota: Option<Quota>| match quota {
        Some(Quota(value)) if value.abs() < 1e18 => value.to_string(),
        Some(quota) => entry::quota(quota).text,
        None => "none".to_owned(),
    };

    format!(
        "quota of {}: {} {} -> {}",
        parts.join(" and "),
        Name(name),
        value(change.before),
        value(change.after)
    )
}

/// As in `allow User:alice READ on topic payments`.
pub(crate) fn acl(acl: &Acl) -> String {
    let [permission, resource] = [word(PERMISSIONS, acl.permission_type), word(RESOURCES, acl.resource_type)]
        .map(|word| lower_case(&word));
    let prefix = if acl.pattern_type == Acl::PREFIXED { " with the prefix" } else { "" };
    let name = Name(&acl.resource_name);
    let host = if &*acl.host == "*" { String::new() } else { format!(" from {}", Name(&acl.host)) };
    format!(
        "{permission} {} {} on {resource}{prefix} {name}{host}",
        Name(&acl.principal),
        word(OPERATIONS, acl.operation)
    )
}

/// A constant of Kafka as words.
pub(crate) fn lower_case(constant: &str) -> String {
    constant.to_lowercase().replace('_', " ")
}

/// As in `2 partitions, 2 replicas, 3 configs`.
pub(crate) fn definition(partitions: usize, replicas: usize, configs: usize) -> String {
    format!(
        "{}, {}, {}",
        Count(partitions, "partition"),
        Count(replicas, "replica"),
        Count(configs, "config")
    )
}

/// As in `11,12`.
pub(crate) fn ids(ids: impl IntoIterator<Item = i32>) -> String {
    let ids: Vec<_> = ids.into_iter().map(|id| id.to_string()).collect();
    if ids.is_empty() { "none".to_owned() } else { ids.join(",") }
}
