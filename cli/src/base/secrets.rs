//! What is printed in the place of a secret. `kraftlog_codecs` says which values are secrets.

pub(crate) use kraftlog_codecs::secrets::REDACTED;
use kraftlog_codecs::secrets::redact_config;

/// Whether secrets are printed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Secrets {
    Hidden,
    Shown,
}

impl Secrets {
    /// What is printed for the value of a config.
    pub(crate) fn config<'v>(self, resource_type: i8, name: &str, value: &'v str) -> &'v str {
        match self {
            Secrets::Hidden => redact_config(resource_type, name, value),
            Secrets::Shown => value,
        }
    }
}
