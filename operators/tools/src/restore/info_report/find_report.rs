//! Finds the report in a file that a shell or a terminal has saved.
//!
//! `ssh -t` and `2>&1` add a banner, notes, progress bars, and the codes of a terminal.
//! The file may be a secret that was named by mistake, so no error has a part of its content.

use super::error::ReportError;
use kraftlog_core::internal::SavedText;
use serde::de::IgnoredAny;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

/// Each attempt may read the rest of the file.
const ATTEMPTS_MAX: usize = 64;
/// A report has at least one of these keys. No object inside of it has one.
const KEYS: [&str; 3] = ["logDirectories", "metadataLog", "survey"];
/// Each report has this text once.
const SIGN: &str = "\"logDirectories\"";
const ESCAPE: char = '\x1b';

/// Returns the JSON object of the only report in a file.
pub(super) fn report_in(file: &[u8]) -> Result<Cow<'_, str>, ReportError> {
    let saved = SavedText::decode(file);
    let has_invalid_bytes = saved.has_invalid_bytes;
    let mut text = saved.tolerant().map_err(ReportError::File)?;
    remove_terminal_codes(&mut text);

    let place = find_report(text.as_bytes())?;
    if text[..place.start].contains(SIGN) || text[place.end..].contains(SIGN) {
        return Err(refusal("it has several reports, as after `>>`; each needs a file of its own"));
    }
    if has_invalid_bytes && text[place.clone()].contains(char::REPLACEMENT_CHARACTER) {
        return Err(refusal("its JSON is not valid UTF-8, so a program has saved it in another encoding"));
    }

    // A report can have a gigabyte, so it is not copied.
    Ok(match text {
        Cow::Borrowed(text) => Cow::Borrowed(&text[place]),
        Cow::Owned(mut text) => {
            text.truncate(place.end);
            text.drain(..place.start);
            Cow::Owned(text)
        }
    })
}

/// What is wrong with a field of a report. `message` is that of the JSON parser, which may quote a value.
pub(super) fn wrong_field(message: &str) -> String {
    if message.starts_with("missing field") {
        return message.to_owned();
    }

    let is_place = |place: &&str| place.split(" column ").all(|number| number.parse::<u64>().is_ok());
    let place = message.rsplit_once(" at line ").map(|(_, place)| place).filter(is_place);
    let place = place.map_or_else(String::new, |place| format!(" at line {place} of the JSON"));
    format!("a value{place} is not valid, so the file was edited, or another release has written it")
}

/// Removes sequences such as `ESC [ 2 K`. JSON cannot have the character `ESC`, so no value changes.
fn remove_terminal_codes(text: &mut Cow<'_, str>) {
    if !text.contains(ESCAPE) {
        return;
    }

    let mut is_after_escape = false;
    let mut is_in_code = false;
    text.to_mut().retain(|c| {
        let is_code = c == ESCAPE || is_in_code || (is_after_escape && c == '[');
        is_in_code = (is_after_escape && c == '[') || (is_in_code && matches!(c, ' '..='?'));
        is_after_escape = c == ESCAPE;
        !is_code
    });
}

fn find_report(text: &[u8]) -> Result<Range<usize>, ReportError> {
    let mut from = 0;
    let mut first_error = None;

    for _ in 0..ATTEMPTS_MAX {
        let Some(start) = next_object(text, from) else { break };
        let mut objects = serde_json::Deserializer::from_slice(&text[start..]).into_iter();
        let object: Option<Result<BTreeMap<String, IgnoredAny>, _>> = objects.next();
        let end = start + objects.byte_offset();

        match object {
            Some(Ok(keys)) if KEYS.iter().any(|key| keys.contains_key(*key)) => return Ok(start..end),
            Some(Ok(_)) => from = end,
            Some(Err(error)) => {
                first_error.get_or_insert(error);
                from = start + 1;
            }
            None => break,
        }
    }
    Err(refusal(likely_cause(text, first_error.as_ref())))
}

/// The next `{` that a key follows.
fn next_object(text: &[u8], from: usize) -> Option<usize> {
    (from..text.len()).find(|&at| text[at] == b'{' && text[at + 1..].trim_ascii_start().starts_with(b"\""))
}

/// `error` is that of the first object that is not valid JSON.
fn likely_cause(text: &[u8], error: Option<&serde_json::Error>) -> &'static str {
    if text.trim_ascii().is_empty() {
        return "it is empty, so the command has failed or has not run";
    }

    match error {
        Some(error) if error.is_eof() => "its JSON has no end, so the file was cut",
        Some(_) => "its JSON is broken: the file was cut or edited, or a terminal has split its long line",
        None => "it has other output, so the command has failed, or --output json was missing",
    }
}

fn refusal(cause: &str) -> ReportError {
    ReportError::Syntax { text: cause.to_owned() }
}
