//! What is printed in the place of a secret. `kraftlog_image` says which values are secrets.

use kraftlog_image::is_secret_config;

/// Kafka's text in place of a secret.
pub(crate) const REDACTED: &str = "[redacted]";

/// Whether secrets are printed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Secrets {
    Hidden,
    Shown,
}

impl Secrets {
    /// What is printed for the value of a config.
    pub(crate) fn config<'v>(self, resource_type: i8, name: &str, value: &'v str) -> &'v str {
        let is_hidden = self == Secrets::Hidden && is_secret_config(resource_type, name, value);
        if is_hidden { REDACTED } else { value }
    }
}
