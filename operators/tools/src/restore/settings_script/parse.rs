//! Reads a script, which an operator may have edited. A line of a topic that is not understood is an error, and is never left out.

use super::script::{HEADER_START, Header, LINES_END, LINES_START, ScriptError, SettingsScript, is_plain};
use kraftlog_core::internal::SavedText;
use std::collections::BTreeMap;

/// 0.1.1 wrote one command for each topic, with these words around its options.
const COMMAND_START: &str = "kafka-configs.sh \"$@\" --alter ";
const COMMAND_END: &str = "|| failed=1";
/// Each script of 0.1.1 has this line, also one without a topic.
const COMMANDS_START: &str = "failed=0";
/// Only the code of 0.1.2 has these words.
const UNCHECKED_FALLBACK: &str = "which checks neither the cluster nor newer settings";

const NOT_UNDERSTOOD: &str = "is not understood";

impl SettingsScript {
    /// Reads the bytes of a script. Of two lines that set one key of one topic, the later one counts.
    ///
    /// # Errors
    /// [`ScriptError::NoScript`], [`ScriptError::Truncated`], and [`ScriptError::BadLine`].
    pub fn parse(bytes: &[u8]) -> Result<SettingsScript, ScriptError> {
        let text = SavedText::decode(bytes).exact().map_err(|_| ScriptError::NoScript)?;

        let mut script = SettingsScript::default();
        let (mut is_script, mut is_in_lines) = (false, false);
        for (number, whole) in (1..).zip(text.split_inclusive('\n')) {
            let bad = |fault| ScriptError::BadLine { line: number, fault };
            let line = whole.trim();

            if let Some(json) = line.strip_prefix(HEADER_START) {
                let header: Header = serde_json::from_str(json).map_err(|_| bad("is a damaged header"))?;
                (script.cluster_id, script.epoch) = (header.cluster_id, Some(header.epoch));
                script.next_producer_id = header.next_producer_id;
            } else if line.is_empty() || line.starts_with('#') {
                continue;
            } else if line == LINES_START || line == LINES_END {
                (is_script, is_in_lines) = (true, line == LINES_START);
            } else if is_in_lines {
                if !whole.ends_with('\n') {
                    return Err(ScriptError::Truncated);
                }
                script.add(line).map_err(bad)?;
            } else if let Some(options) = line.strip_prefix(COMMAND_START) {
                // A number that is cut short would be a shorter retention.
                if !whole.ends_with('\n') && !line.ends_with(COMMAND_END) {
                    return Err(ScriptError::Truncated);
                }
                is_script = true;
                script.add(&options.replacen(COMMAND_END, "", 1)).map_err(bad)?;
            } else if line.contains("--topic") {
                return Err(bad("is not in the list of topics"));
            } else {
                is_script |= line == COMMANDS_START;
                script.has_unchecked_fallback |= line.contains(UNCHECKED_FALLBACK);
            }
        }

        match (is_script, is_in_lines) {
            (false, _) => Err(ScriptError::NoScript),
            (true, true) => Err(ScriptError::Truncated),
            (true, false) => Ok(script),
        }
    }

    fn add(&mut self, line: &str) -> Result<(), &'static str> {
        let words = shlex::split(line).ok_or("has a quote without an end")?;
        let mut words = words.iter().map(String::as_str);

        let (mut topic, mut settings) = (None, Vec::new());
        while let Some(word) = words.next() {
            let (option, value) = match word.split_once('=') {
                Some(both) => both,
                None => (word, words.next().ok_or("ends without a value")?),
            };
            match option {
                "--topic" if topic.is_none() => topic = Some(value),
                "--add-config" => settings.extend(added(value)?),
                "--delete-config" => settings.extend(value.split(',').map(|key| (key.trim(), None))),
                _ => return Err(NOT_UNDERSTOOD),
            }
        }

        let topic = topic.filter(|name| is_plain(name)).ok_or("has no valid name of a topic")?;
        let by_key = BTreeMap::from_iter(settings.iter().copied());
        if by_key.len() < settings.len() {
            return Err("has one key twice");
        }
        if by_key.is_empty() || !by_key.keys().all(|key| is_plain(key)) {
            return Err(NOT_UNDERSTOOD);
        }

        let owned = by_key.into_iter().map(|(key, value)| (key.to_owned(), value.map(str::to_owned)));
        self.topics.entry(topic.to_owned()).or_default().extend(owned);
        Ok(())
    }
}

/// The keys and values of `a=1,b=[2,3]`.
fn added(mut rest: &str) -> Result<Vec<(&str, Option<&str>)>, &'static str> {
    let mut settings = Vec::new();
    loop {
        let (key, after_key) = rest.split_once('=').ok_or("has a key without a value")?;
        let (value, after_value) = match after_key.strip_prefix('[') {
            Some(list) => list.split_once(']').ok_or("has a list without an end")?,
            None => after_key.split_at(after_key.find(',').unwrap_or(after_key.len())),
        };
        // The shell would have replaced a variable or a command.
        if value.contains(|c: char| c.is_control() || "$`=[]".contains(c)) {
            return Err("has a value with an unusual character");
        }
        settings.push((key.trim(), Some(value.trim())));

        if after_value.is_empty() {
            return Ok(settings);
        }
        rest = after_value.strip_prefix(',').ok_or(NOT_UNDERSTOOD)?;
    }
}
