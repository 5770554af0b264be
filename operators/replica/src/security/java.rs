//! The system properties with which a Kafka client or node would be started.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

const JAAS_FILE: &str = "java.security.auth.login.config";

/// Java's system properties. They name the JAAS file, fill the `${name}` in it, and may name the truststore. The default has none.
#[derive(Clone, Default)]
pub struct JavaProperties {
    values: BTreeMap<String, String>,
    jaas_file: Option<PathBuf>,
}

impl JavaProperties {
    /// Those that Kafka's scripts would have in this environment: from `JAVA_TOOL_OPTIONS`, `JDK_JAVA_OPTIONS`, and `KAFKA_OPTS`.
    pub fn from_env() -> JavaProperties {
        let mut properties = JavaProperties::default();
        for (name, variable) in [("user.name", "USER"), ("user.home", "HOME")] {
            properties.values.extend(std::env::var(variable).map(|value| (name.to_owned(), value)));
        }
        for variable in ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "KAFKA_OPTS"] {
            properties.add_options(&std::env::var(variable).unwrap_or_default());
        }
        properties
    }

    /// Takes each `-Dname=value` of these options, which are separated by blanks.
    pub fn add_options(&mut self, options: &str) {
        for (name, value) in
            options.split_whitespace().filter_map(|word| word.strip_prefix("-D")?.split_once('='))
        {
            let value = value.trim_matches(['"', '\'']);
            if name == JAAS_FILE {
                // A second = tells Java to read no other file.
                let path = value.strip_prefix('=').unwrap_or(value);
                self.jaas_file = Some(file_of_url(path).unwrap_or_else(|| path.into()));
            }
            self.values.insert(name.to_owned(), value.to_owned());
        }
    }

    /// Names the JAAS file, as `-Djava.security.auth.login.config` does.
    pub fn set_jaas_file(&mut self, path: impl Into<PathBuf>) {
        self.jaas_file = Some(path.into());
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    pub(super) fn jaas_file(&self) -> Option<&PathBuf> {
        self.jaas_file.as_ref()
    }

    /// Replaces each `${name}`. `None` if one has no value.
    pub(super) fn expand(&self, text: &str) -> Option<String> {
        let (mut expanded, mut rest) = (String::new(), text);
        while let Some((before, (name, after))) =
            rest.split_once("${").and_then(|(before, more)| Some((before, more.split_once('}')?)))
        {
            expanded.extend([before, if name == "/" { name } else { self.values.get(name)? }]);
            rest = after;
        }
        Some(expanded + rest)
    }
}

impl fmt::Debug for JavaProperties {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JavaProperties").field("jaas_file", &self.jaas_file).finish_non_exhaustive()
    }
}

/// The path of a `file:` URL, without its host. Like Kafka, this does not decode `%20`.
pub(super) fn file_of_url(url: &str) -> Option<PathBuf> {
    let rest = url.get(5..).filter(|_| url[..5].eq_ignore_ascii_case("file:"))?;
    let path = rest.strip_prefix("//").map_or(Some(rest), |host| host.get(host.find('/')?..))?;
    Some(path.into())
}
