//! Finds the report in a file that a shell or a terminal has saved.
//!
//! PowerShell writes UTF-16 or a byte-order mark. `ssh -t` and `2>&1` add a banner, notes, progress bars, and the codes of a terminal.
//! The file may be a secret that was named by mistake, so no error has a part of its content.

use super::error::ReportError;
use kraftlog_codecs::encoding::ForeignEncoding;
use serde::de::IgnoredAny;
use std::collections::BTreeMap;
use std::ops::Range;

/// Each attempt may read the rest of the file.
const ATTEMPTS_MAX: usize = 64;
/// A report has at least one of these keys. No object inside of it has one.
const KEYS: [&str; 3] = ["logDirectories", "metadataLog", "survey"];
/// Each report has this text once.
const SIGN: &str = "\"logDirectories\"";
const ESCAPE: u8 = 0x1b;

/// Texts that a file has in the place of a report, and what they mean.
const CAUSES: [(&str, &str); 8] = [
    ("Found log director", "it is the output for people, so --output json was missing"),
    ("Found problem", "it is the output for people, so --output json was missing"),
    ("{\"error\":", "it has an error message, so the command has failed"),
    ("error: ", "it has an error message, so the command has failed"),
    ("not found", "it has a message of a shell, which has probably not found kraftlog"),
    ("Permission denied", "it has a message about a missing permission, so the command has not run"),
    ("ssh: ", "it has a message of ssh, which has probably not connected"),
    ("note: ", "it has only notes, so standard error was saved in the place of standard output"),
];

/// Returns the JSON object of the only report in a file, as UTF-8.
pub(super) fn report_in(file: Vec<u8>) -> Result<Vec<u8>, ReportError> {
    let mut text = to_utf8(file)?;
    remove_terminal_codes(&mut text);

    let place = find_report(&text)?;
    if contains(&text[..place.start], SIGN) || contains(&text[place.end..], SIGN) {
        return Err(refusal("it has several reports, as after `>>`; each needs a file of its own"));
    }

    text.truncate(place.end);
    text.drain(..place.start);
    Ok(text)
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

/// A byte-order mark stays: it is text before the report.
fn to_utf8(file: Vec<u8>) -> Result<Vec<u8>, ReportError> {
    if ForeignEncoding::of(&file) != Some(ForeignEncoding::Wide) {
        return Ok(file);
    }

    let unit: fn([u8; 2]) -> u16 = match file[..] {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, ..] => return Err(refusal("it is encoded in UTF-32")),
        [0xfe, 0xff, ..] | [0, ..] => u16::from_be_bytes,
        _ => u16::from_le_bytes,
    };
    let units = file.as_chunks().0.iter().copied().map(unit);
    let chars = char::decode_utf16(units).map(|one| one.unwrap_or(char::REPLACEMENT_CHARACTER));
    Ok(String::from_iter(chars).into_bytes())
}

/// Removes sequences such as `ESC [ 2 K`. JSON cannot have the byte `ESC`, so no value changes.
fn remove_terminal_codes(text: &mut Vec<u8>) {
    if !text.contains(&ESCAPE) {
        return;
    }

    let mut is_after_escape = false;
    let mut is_in_code = false;
    text.retain(|&byte| {
        let is_code = byte == ESCAPE || is_in_code || (is_after_escape && byte == b'[');
        is_in_code = (is_after_escape && byte == b'[') || (is_in_code && matches!(byte, 0x20..=0x3f));
        is_after_escape = byte == ESCAPE;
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
    let content = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
    if content.trim_ascii().is_empty() {
        return "it is empty, so the command has failed or has not run";
    }

    match error {
        Some(error) if error.is_eof() => "its JSON has no end, so the file was cut",
        Some(_) => "its JSON is broken: the file was cut or edited, or a terminal has split its long line",
        None => match CAUSES.iter().find(|(sign, _)| contains(text, sign)) {
            Some((_, cause)) => cause,
            None if next_object(text, 0).is_some() => "it has the JSON of another command",
            None => "it has no JSON object with keys",
        },
    }
}

fn contains(text: &[u8], part: &str) -> bool {
    text.windows(part.len()).any(|window| window == part.as_bytes())
}

fn refusal(cause: &str) -> ReportError {
    ReportError::Syntax { text: cause.to_owned() }
}
