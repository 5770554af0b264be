//! What the answer to a failed request says, in a form that can be printed.
//!
//! The body can repeat the request with its keys and its token. So only the code and the message are taken from it, and each word of the
//! message that may be a secret is hidden.

use super::xml;
use quick_xml::escape::unescape;
use std::fmt;

const STATUS: &str = "non-2xx status code: ";
const CODE_BYTES_MAX: usize = 64;
/// Amazon's message for a missing permission has three ARNs.
const MESSAGE_CHARS_MAX: usize = 600;
const HIDDEN: &str = "(hidden)";
/// A shorter secret, such as `test`, can be a part of a normal word by chance.
const DISTINCT_SECRET_BYTES: usize = 8;
/// The lengths of Amazon's key ids and secret keys. Tokens and signatures are longer.
const KEY_ID_BYTES: usize = 20;
const SECRET_KEY_BYTES: usize = 40;

/// The keys and tokens in the settings.
#[derive(Default)]
pub(super) struct Secrets(pub(super) Vec<String>);

/// Without a status and a code, no server has answered.
pub(super) struct Answer {
    pub(super) status: Option<u16>,
    /// Empty if the body has none. The same holds for the message.
    pub(super) code: String,
    pub(super) message: String,
}

impl Answer {
    /// `text` is that of an error of object_store, which has no other way to the status and the body.
    pub(super) fn parse(text: &str, secrets: &Secrets) -> Answer {
        let after_status = text.split_once(STATUS).map(|(_, rest)| rest);
        let status = after_status.and_then(|rest| rest.get(..3)?.parse().ok());
        let body = after_status.unwrap_or(text);

        let is_code = |code: &&str| {
            code.len() <= CODE_BYTES_MAX
                && code.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._".contains(&byte))
                && !secrets.are_in(code)
        };
        let code = xml::element(body, "Code").filter(is_code).unwrap_or_default().to_owned();
        // Word by word, so that one bad reference does not cost the others.
        let words = xml::element(body, "Message").unwrap_or_default().split_inclusive(' ');
        let message = String::from_iter(words.map(|word| unescape(word).unwrap_or(word.into())));

        Answer { status, code, message: secrets.printable(&message) }
    }

    pub(super) fn is_from_server(&self) -> bool {
        self.status.is_some() || !self.code.is_empty()
    }
}

/// For example `403 AccessDenied: "Access Denied"`.
impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let status = self.status.map(|status| status.to_string()).unwrap_or_default();
        f.write_str(format!("{status} {}", self.code).trim())?;

        if !self.message.is_empty() {
            write!(f, ": \"{}\"", self.message)?;
        }
        Ok(())
    }
}

impl Secrets {
    /// One line of limited length, without secrets, and with escapes for the characters that cannot be printed.
    pub(super) fn printable(&self, text: &str) -> String {
        let words = text.split_whitespace();
        let words = words.map(|word| if self.are_in(word) || looks_like_key(word) { HIDDEN } else { word });
        let mut chars = words.flat_map(|word| " ".chars().chain(word.chars())).skip(1);

        let mut line = String::new();
        for c in chars.by_ref().take(MESSAGE_CHARS_MAX) {
            match c {
                '"' | '\'' | '\\' => line.push(c),
                _ => line.extend(c.escape_debug()),
            }
        }
        if chars.next().is_some() {
            line.push_str("...");
        }
        line
    }

    fn are_in(&self, word: &str) -> bool {
        let is_letter = |c: char| c.is_ascii_alphanumeric();

        self.0.iter().any(|secret| {
            word.match_indices(secret.as_str()).any(|(start, _)| {
                let (before, after) = (&word[..start], &word[start + secret.len()..]);
                let stands_alone = !before.ends_with(is_letter) && !after.starts_with(is_letter);
                stands_alone || secret.len() >= DISTINCT_SECRET_BYTES
            })
        })
    }
}

/// The keys of a role are not in the settings, and a server may repeat a token in another encoding.
fn looks_like_key(word: &str) -> bool {
    if word.trim_start_matches(['"', '\'']).starts_with("arn:") {
        return false;
    }

    word.split(|c: char| !c.is_ascii_alphanumeric() && !"+/=%".contains(c)).any(|run| {
        let is_no_name = run.contains(|c: char| c.is_ascii_digit()) || !run.contains(char::is_lowercase);
        run.len() >= SECRET_KEY_BYTES || (run.len() >= KEY_ID_BYTES && is_no_name)
    })
}
