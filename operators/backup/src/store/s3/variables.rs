//! The `AWS_` variables of the environment.

use super::answer::Secrets;
use std::collections::BTreeMap;

const SECRET_NAMES: [&str; 5] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
    "AWS_TOKEN",
    "AWS_SSE_CUSTOMER_KEY_BASE64",
];

/// An empty one is not set.
pub(super) struct Variables(BTreeMap<String, String>);

impl Variables {
    pub(super) fn of_process() -> Variables {
        let all = std::env::vars_os();
        Variables::new(
            all.filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?))),
        )
    }

    pub(super) fn new(all: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>) -> Variables {
        let trimmed =
            all.into_iter().map(|(name, value)| (name.as_ref().to_owned(), value.as_ref().trim().to_owned()));
        Variables(trimmed.filter(|(name, value)| name.starts_with("AWS_") && !value.is_empty()).collect())
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// These are the words that object_store takes for true.
    pub(super) fn is_true(&self, name: &str) -> bool {
        let value = self.get(name).unwrap_or_default();
        ["1", "true", "on", "yes", "y"].iter().any(|word| value.eq_ignore_ascii_case(word))
    }

    /// The values that no message may repeat.
    pub(super) fn secrets(&self) -> Secrets {
        Secrets(SECRET_NAMES.iter().filter_map(|name| self.get(name)).map(str::to_owned).collect())
    }
}
