//! The one decoder for text that a person or a shell has saved, such as a key, a list of arguments, or the output of a command.
//!
//! The text is UTF-8, unless a byte-order mark says UTF-16. Nothing is guessed. Properties files and the files of config providers do not
//! come here, because they must mean what they mean to Kafka.

use super::file::{FileFault, UnreadableFile, read_file};
use std::borrow::Cow;
use std::path::Path;

/// The content of a file that a person or a shell has saved: UTF-8, or UTF-16 with a byte-order mark.
///
/// It has no `Debug`, because it may be a secret.
#[non_exhaustive]
pub struct SavedText<'a> {
    /// Without its byte-order mark. It has U+FFFD in the place of invalid bytes.
    pub text: Cow<'a, str>,
    /// True if there were such bytes.
    pub has_invalid_bytes: bool,
}

impl<'a> SavedText<'a> {
    /// Decodes the bytes of a file. Valid UTF-8 is not copied.
    pub fn decode(bytes: &'a [u8]) -> SavedText<'a> {
        let (text, _, has_invalid_bytes) = encoding_rs::UTF_8.decode(bytes);
        SavedText { text, has_invalid_bytes }
    }

    /// Returns the text of a file that has parts without a meaning, such as comments. The caller must take no value with U+FFFD from it.
    ///
    /// # Errors
    /// [`FileFault::ZeroByte`].
    pub fn tolerant(self) -> Result<Cow<'a, str>, FileFault> {
        if self.text.contains('\0') { Err(FileFault::ZeroByte) } else { Ok(self.text) }
    }

    /// Returns the text of a file in which each character counts.
    ///
    /// # Errors
    /// [`FileFault::ZeroByte`] and [`FileFault::NotUtf8`].
    pub fn exact(self) -> Result<Cow<'a, str>, FileFault> {
        let has_invalid_bytes = self.has_invalid_bytes;
        let text = self.tolerant()?;

        match text.split_once(char::REPLACEMENT_CHARACTER) {
            Some((valid, _)) if has_invalid_bytes => Err(FileFault::not_utf8_after(valid.as_bytes())),
            _ => Ok(text),
        }
    }
}

/// Reads a text in UTF-8, or in UTF-16 with a byte-order mark. The result does not have the mark.
///
/// # Errors
/// As [`read_file`], or the file has another encoding.
pub fn read_text(path: &Path) -> Result<String, UnreadableFile> {
    let bytes = read_file(path)?;
    SavedText::decode(&bytes).exact().map(Cow::into_owned).map_err(|fault| fault.at(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "one\r\ngr\u{fc}n \u{1f511} \u{fffd}\n";

    fn exact(bytes: &[u8]) -> Result<String, FileFault> {
        SavedText::decode(bytes).exact().map(Cow::into_owned)
    }

    fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn a_mark_names_the_encoding_and_is_no_part_of_the_text() {
        let marked = format!("\u{feff}{TEXT}");
        let wide = [utf16(&marked, u16::to_le_bytes), utf16(&marked, u16::to_be_bytes)];

        for bytes in wide.into_iter().chain([marked.into_bytes(), TEXT.into()]) {
            assert_eq!(exact(&bytes).as_deref(), Ok(TEXT), "{bytes:?}");
        }
    }

    #[test]
    fn another_encoding_is_refused() {
        let utf32 = Vec::from_iter("\u{feff}one".chars().flat_map(|c| u32::from(c).to_le_bytes()));
        let unmarked = utf16(TEXT, u16::to_le_bytes);
        // As `>>` of PowerShell leaves a file of another shell.
        let mixed = [TEXT.as_bytes(), &unmarked].concat();

        for bytes in [utf32, unmarked, mixed] {
            assert_eq!(exact(&bytes), Err(FileFault::ZeroByte), "{bytes:?}");
        }
        assert_eq!(exact(b"one\ngr\xfcn\n"), Err(FileFault::NotUtf8 { line: 2 }));
    }
}
