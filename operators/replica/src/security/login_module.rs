//! Finds the login modules where Kafka looks for them: in `sasl.jaas.config`, or else in a section of the JAAS file.

use super::jaas::{self, Options};
use super::java::JavaProperties;
use super::keys::{Keys, SettingError};
use kraftlog_core::internal::{SavedText, read_file};
use std::path::Path;

const JAAS: &str = "sasl.jaas.config";
const FORM: &str = r#"LOGIN_MODULE required username="NAME" password="SECRET";"#;

pub(super) struct LoginModules<'a> {
    keys: &'a Keys<'a>,
    key: String,
    modules: Vec<Options>,
    /// Set if they are from a file.
    file: Option<(&'a Path, &'a JavaProperties)>,
}

impl<'a> LoginModules<'a> {
    pub(super) fn find(
        keys: &'a Keys<'a>,
        mechanism: &str,
        java: &'a JavaProperties,
    ) -> Result<Self, SettingError> {
        let (key, names) = match &keys.listener {
            // A node has one value for each mechanism of a listener, and ignores the key without them.
            Some(listener) => (
                format!("{}.{JAAS}", mechanism.to_lowercase()),
                vec![format!("{listener}.KafkaServer"), "KafkaServer".to_owned()],
            ),
            None => (JAAS.to_owned(), vec!["KafkaClient".to_owned()]),
        };
        let mut found = LoginModules { keys, key, modules: Vec::new(), file: None };
        if let Some(text) = keys.get(&found.key)? {
            found.modules =
                jaas::modules(text).map_err(|cause| found.error(format!("{cause}; write it as: {FORM}")))?;
            return Ok(found);
        }
        let Some(path) = java.jaas_file() else {
            let is_ignored = keys.settings.written().get(JAAS).is_some();
            return Err(found.error(format!(
                "it is not set{}; set it, or name a JAAS file",
                if is_ignored {
                    ", and a node ignores sasl.jaas.config without listener and mechanism"
                } else {
                    ""
                }
            )));
        };
        found.file = Some((path, java));
        let bytes = read_file(path).map_err(|cause| found.error(cause.fault))?;
        let text = SavedText::decode(&bytes).tolerant().map_err(|cause| found.error(cause))?;
        let mut sections = jaas::sections(&text).map_err(|cause| found.error(cause))?;
        let section = names.iter().find_map(|name| sections.iter().position(|(other, _)| other == name));
        let missing = || found.error(format!("there is no section {}; add it", names.join(" or ")));
        found.modules = sections.swap_remove(section.ok_or_else(missing)?).1;
        Ok(found)
    }

    /// The value in the first module that has this option. Kafka uses that one for each mechanism.
    pub(super) fn option(&self, name: &str) -> Result<Option<String>, SettingError> {
        let found = self.modules.iter().find_map(|options| options.iter().rfind(|(key, _)| key == name));
        found.map(|(name, value)| self.expand(name, value)).transpose()
    }

    /// The options whose names begin with the prefix, without it.
    pub(super) fn with_prefix(&self, prefix: &str) -> Result<Vec<(&str, String)>, SettingError> {
        let options = self.modules.iter().flatten();
        let found = options.filter_map(|(name, value)| Some((name.strip_prefix(prefix)?, value)));
        found.map(|(name, value)| Ok((name, self.expand(name, value)?))).collect()
    }

    pub(super) fn user_and_password(&self) -> Result<(String, String), SettingError> {
        let both = self.option("username")?.zip(self.option("password")?);
        both.ok_or_else(|| {
            self.error(format!("the user name or the password is missing; write it as: {FORM}"))
        })
    }

    pub(super) fn error(&self, cause: impl std::fmt::Display) -> SettingError {
        let key = self.keys.of_listener(&self.key);
        match self.file {
            Some((path, _)) => self
                .keys
                .error(&key, format!("it is not set, and in the JAAS file {}: {cause}", path.display())),
            None if self.keys.settings.written().get(&self.key).is_some() => {
                self.keys.error(&self.key, cause.to_string())
            }
            None => self.keys.error(&key, cause.to_string()),
        }
    }

    fn expand(&self, name: &str, value: &str) -> Result<String, SettingError> {
        let Some((_, java)) = self.file else { return Ok(value.to_owned()) };
        if value.contains(char::REPLACEMENT_CHARACTER) {
            return Err(
                self.error(format!("the value of {name:?} is not valid UTF-8; save the file as UTF-8"))
            );
        }

        let missing =
            || self.error(format!("a ${{property}} in {name:?} has no value; add it to KAFKA_OPTS with -D"));
        java.expand(value).ok_or_else(missing)
    }
}
