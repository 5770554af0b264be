//! `partition.metadata`: the topic id of a partition, as two lines of text without a line end after the
//! second.

use crate::quoted::Quoted;
use crate::text_lines;
use crate::uuid::Uuid;

/// Content of the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PartitionMetadata {
    /// Version of the file. Kafka writes 0 and reads every version that is not negative.
    pub version: i32,
    /// Id of the topic, not zero. That of the metadata partition is [`Uuid::METADATA_TOPIC`].
    pub topic_id: Uuid,
}

/// Why the text is not a `partition.metadata` file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PartitionMetadataError {
    /// A line is missing.
    #[error("line {line} is missing, expected {expected}")]
    MissingLine {
        /// Number of the line, from 1.
        line: usize,
        /// The expected text.
        expected: &'static str,
    },
    /// A line does not have the expected form.
    #[error("line {line}: {} is not {expected}", Quoted(.text))]
    BadLine {
        /// Number of the line, from 1.
        line: usize,
        /// The text of the line.
        text: String,
        /// The expected text.
        expected: &'static str,
    },
}

impl PartitionMetadata {
    /// The content for the metadata partition.
    pub const CLUSTER_METADATA: PartitionMetadata =
        PartitionMetadata { version: 0, topic_id: Uuid::METADATA_TOPIC };

    /// Parses the content of the file. Lines after the second are ignored, as in Kafka.
    ///
    /// # Errors
    /// [`PartitionMetadataError`] contains the line number and its text.
    pub fn parse(bytes: &[u8]) -> Result<PartitionMetadata, PartitionMetadataError> {
        const VERSION: &str = "`version: <number>`";
        const TOPIC_ID: &str = "`topic_id: <id other than zero>`";
        let text = String::from_utf8_lossy(bytes);
        let mut lines = text_lines::lines(&text);
        let mut field = |line, name, expected| {
            let text = lines.next().ok_or(PartitionMetadataError::MissingLine { line, expected })?;
            let value = text.split_once(':').filter(|(found, _)| *found == name).map(|(_, rest)| rest);
            let value = value.and_then(|rest| {
                let trimmed = rest.trim_start_matches([' ', '\t']);
                (trimmed.len() < rest.len()).then_some(trimmed)
            });
            Ok((value.unwrap_or_default().to_owned(), bad_line(line, text, expected)))
        };
        let (version, bad) = field(1, "version", VERSION)?;
        let version = version.parse().ok().filter(|version| *version >= 0).ok_or(bad)?;
        let (topic_id, bad) = field(2, "topic_id", TOPIC_ID)?;
        let topic_id = topic_id.parse().ok().filter(|id| *id != Uuid::ZERO).ok_or(bad)?;
        Ok(PartitionMetadata { version, topic_id })
    }

    /// The content of the file, with the same bytes as Kafka writes.
    pub fn format(&self) -> String {
        format!("version: {}\ntopic_id: {}", self.version, self.topic_id)
    }
}

fn bad_line(line: usize, text: &str, expected: &'static str) -> PartitionMetadataError {
    PartitionMetadataError::BadLine { line, text: text.to_owned(), expected }
}
