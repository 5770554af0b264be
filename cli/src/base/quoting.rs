//! Text that is safe for a terminal, and commands that can be copied into a shell.

use std::path::{Path, PathBuf};

/// Escapes what could control a terminal, begin a line, or change the direction of the text.
pub(crate) fn printable(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        if c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}') {
            out.extend(c.escape_default());
        } else {
            out.push(c);
        }
    }
    out
}

/// Quotes a word, if a shell would change it.
pub(crate) fn quote(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-+=:,@%".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// The same without any control character, so that the command is one line and can be copied from a terminal.
pub(crate) fn quote_printable(word: &str) -> String {
    if printable(word) == word {
        return quote(word);
    }
    // A shell removes the line ends after the output of a command.
    let start = word.trim_end_matches('\n');
    let format: String = start
        .bytes()
        .map(|byte| match byte {
            b' ' | b'/' | b'.' | b':' | b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' => {
                char::from(byte).to_string()
            }
            _ => format!("\\{byte:03o}"),
        })
        .collect();
    format!("\"$(printf '{format}')\"{}", r"$'\n'".repeat(word.len() - start.len()))
}

/// An option with its value, which may look like an option or a file of arguments.
pub(crate) fn option(name: &str, value: &str) -> String {
    format!("--{name}{}{}", if value.starts_with(['-', '@']) { '=' } else { ' ' }, quote_printable(value))
}

/// The same for a path.
pub(crate) fn quote_path(path: &Path) -> String {
    quote(&path.to_string_lossy())
}

/// The same for a path, from the root, so that the command works in every directory.
pub(crate) fn quote_absolute(path: &Path) -> String {
    quote_path(&absolute(path))
}

/// A path from the root. It stays as it is if the current directory is not known, and if it is the URL of a store.
pub(crate) fn absolute(path: &Path) -> PathBuf {
    if path.as_os_str().as_encoded_bytes().starts_with(b"s3://") {
        return path.to_path_buf();
    }
    std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf())
}

/// The name of this program, as the user can call it.
pub(crate) fn program() -> String {
    let name = std::env::args_os().next().unwrap_or_else(|| "kraftlog".into());
    if Path::new(&name).components().count() == 1 {
        // The shell found it in its path.
        return quote(&name.to_string_lossy());
    }
    quote_absolute(Path::new(&name))
}

#[cfg(test)]
mod tests {
    use super::quote;

    #[test]
    fn only_words_that_a_shell_would_change_are_quoted() {
        assert_eq!(quote("/srv/kafka-1/meta.properties"), "/srv/kafka-1/meta.properties");
        assert_eq!(quote("a b"), "'a b'");
        assert_eq!(quote("it's $HOME"), r"'it'\''s $HOME'");
        assert_eq!(quote(""), "''");
    }
}
