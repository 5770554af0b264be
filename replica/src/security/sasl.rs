//! Mechanism, user, and password.

use super::keys::{Keys, SettingError};
use kraftlog::scram::ScramMechanism;

const JAAS: &str = "sasl.jaas.config";

/// It has no `Debug`, because it contains a password.
#[derive(Clone)]
pub(crate) struct Sasl {
    /// `None` means PLAIN.
    pub(crate) scram: Option<ScramMechanism>,
    pub(crate) user: String,
    pub(crate) password: String,
}

impl Sasl {
    pub(super) fn read(keys: &Keys<'_>, mechanism_key: &str) -> Result<Sasl, SettingError> {
        let mechanism = keys.get(mechanism_key)?.unwrap_or_default();
        let scram = [ScramMechanism::Sha256, ScramMechanism::Sha512]
            .into_iter()
            .find(|known| known.name() == mechanism);
        if scram.is_none() && mechanism != "PLAIN" {
            return Err(keys.error(
                mechanism_key,
                "set it to PLAIN, SCRAM-SHA-256, or SCRAM-SHA-512; other mechanisms are not supported",
            ));
        }
        // A node has one value for each mechanism of a listener.
        let keys =
            Keys { settings: keys.settings, prefix: format!("{}{}.", keys.prefix, mechanism.to_lowercase()) };
        let options = options(keys.require(JAAS)?).unwrap_or_default();
        let option =
            |name: &str| options.iter().rfind(|(key, _)| *key == name).map(|(_, value)| value.clone());
        if option("tokenauth").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
            return Err(keys.error(JAAS, "delegation tokens are not supported; use the password of a user"));
        }
        let form = r#"write it as: LOGIN_MODULE required username="NAME" password="SECRET";"#;
        let (user, password) =
            option("username").zip(option("password")).ok_or_else(|| keys.error(JAAS, form))?;
        Ok(Sasl { scram, user, password })
    }

    pub(crate) fn mechanism(&self) -> &'static str {
        self.scram.map_or("PLAIN", ScramMechanism::name)
    }
}

/// The options of `MODULE FLAG key=value key="value" ...;`
fn options(mut text: &str) -> Option<Vec<(&str, String)>> {
    let mut options = Vec::new();
    while !text.trim_start().starts_with(';') {
        let (before, after) = text.split_once('=')?;
        let (value, rest) = value(after.trim_start())?;
        options.push((before.split_whitespace().next_back()?, value));
        text = rest;
    }
    Some(options)
}

/// A word, or a text in quotes with Java's escapes, and what follows it.
fn value(text: &str) -> Option<(String, &str)> {
    let mut chars = text.chars();
    let Some(quote @ ('"' | '\'')) = chars.next() else {
        let (word, rest) = text.split_at(text.find(|c: char| c.is_whitespace() || c == ';')?);
        return Some((word.to_owned(), rest));
    };
    let mut value = String::new();
    loop {
        value.push(match chars.next()? {
            '\\' => escaped(&mut chars)?,
            c if c == quote => return Some((value, chars.as_str())),
            c => c,
        });
    }
}

fn escaped(chars: &mut std::str::Chars<'_>) -> Option<char> {
    let rest = chars.as_str();
    let octal = |digits: usize| Some((digits, u8::from_str_radix(rest.get(..digits)?, 8).ok()?));
    if let Some((digits, code)) = (1..=3).rev().find_map(octal).filter(|_| !rest.starts_with('+')) {
        *chars = rest[digits..].chars();
        return Some(code.into());
    }
    // These letters stand for the codes from 7 on.
    chars.next().map(|c| "abtnvfr".find(c).map_or(c, |at| char::from(7 + at as u8)))
}
