//! An archive is read from a temporary directory, but people know it by its own name. All output replaces the one by the other, also in
//! the messages of the engine and in commands that are printed.

use std::borrow::Cow;
use std::sync::{PoisonError, RwLock};

/// Each temporary path is random, and no other one begins with it.
static ALIASES: RwLock<Vec<(String, String)>> = RwLock::new(Vec::new());

/// From now on, `name` is shown in the place of the directory.
#[cfg(feature = "backup")]
pub(crate) fn add(temporary: &std::path::Path, name: &str) {
    let mut aliases = ALIASES.write().unwrap_or_else(PoisonError::into_inner);
    let temporary = temporary.display().to_string();
    aliases.retain(|(known, _)| *known != temporary);
    aliases.push((temporary, name.to_owned()));
}

pub(crate) fn is_unused() -> bool {
    ALIASES.read().unwrap_or_else(PoisonError::into_inner).is_empty()
}

pub(crate) fn in_text(text: &str) -> Cow<'_, str> {
    replace(text, str::to_owned)
}

pub(crate) fn in_json(json: &str) -> Cow<'_, str> {
    replace(json, |text| {
        let quoted = serde_json::Value::from(text).to_string();
        quoted[1..quoted.len() - 1].to_owned()
    })
}

fn replace(text: &str, written: impl Fn(&str) -> String) -> Cow<'_, str> {
    let aliases = ALIASES.read().unwrap_or_else(PoisonError::into_inner);
    aliases
        .iter()
        .fold(text.into(), |text, (temporary, name)| text.replace(&written(temporary), &written(name)).into())
}
