//! The files that the config providers of one configuration have read, and the limit on their work.
//!
//! Each file is read and parsed once, so all keys see the same content. A file is UTF-8, and a byte-order mark is a part of it, as in Kafka.

use super::file::{BYTES_MAX, FileFault, UnreadableFile, read_file};
use kraftlog_codecs::encoding::ForeignEncoding;
use kraftlog_codecs::properties::Properties;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The limit for all placeholders together. One file of the largest size can be read, and be used once.
pub(super) const SUM_BYTES_MAX: usize = 2 * BYTES_MAX + (1 << 20);

#[derive(Clone, Default)]
pub(super) struct ProviderFiles {
    texts: BTreeMap<PathBuf, Result<Arc<str>, UnreadableFile>>,
    parsed: BTreeMap<PathBuf, Result<Arc<ParsedFile>, UnreadableFile>>,
    sum_bytes: usize,
}

pub(super) struct ParsedFile {
    pub(super) values: Properties,
    /// The values that the file would have without its byte-order mark. Empty if it has none.
    pub(super) without_mark: Properties,
}

impl ProviderFiles {
    /// Counts bytes that a provider has read or given.
    pub(super) fn count(&mut self, bytes: usize) {
        self.sum_bytes = self.sum_bytes.saturating_add(bytes);
    }

    pub(super) fn is_over_limit(&self) -> bool {
        self.sum_bytes > SUM_BYTES_MAX
    }

    pub(super) fn text(&mut self, path: &Path) -> Result<Arc<str>, UnreadableFile> {
        if let Some(known) = self.texts.get(path) {
            return known.clone();
        }

        let bytes = read_file(path);
        self.count(match &bytes {
            Ok(bytes) => bytes.len(),
            Err(error) if error.fault == FileFault::TooLarge => BYTES_MAX,
            Err(_) => 0,
        });

        let text = bytes.and_then(|bytes| utf8(&bytes).map(Arc::from).map_err(|fault| fault.at(path)));
        self.texts.insert(path.to_path_buf(), text.clone());
        text
    }

    pub(super) fn properties(&mut self, path: &Path) -> Result<Arc<ParsedFile>, UnreadableFile> {
        if let Some(known) = self.parsed.get(path) {
            return known.clone();
        }

        let file = parse(&self.text(path)?).map(Arc::new).map_err(|fault| fault.at(path));
        self.parsed.insert(path.to_path_buf(), file.clone());
        file
    }
}

fn utf8(bytes: &[u8]) -> Result<&str, FileFault> {
    if ForeignEncoding::of(bytes) == Some(ForeignEncoding::Wide) {
        return Err(FileFault::Encoding(ForeignEncoding::Wide));
    }
    str::from_utf8(bytes).map_err(|error| FileFault::not_utf8_after(&bytes[..error.valid_up_to()]))
}

fn parse(text: &str) -> Result<ParsedFile, FileFault> {
    let values = Properties::parse_text(text).map_err(FileFault::Syntax)?;
    let without_mark = text.strip_prefix('\u{feff}').and_then(|rest| Properties::parse_text(rest).ok());

    Ok(ParsedFile { values, without_mark: without_mark.unwrap_or_default() })
}
