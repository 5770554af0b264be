//! Recognizes encodings that editors write, and that no reader of Kafka's text files understands.

/// An encoding that Kafka does not read. `Display` says what to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ForeignEncoding {
    /// UTF-8 with a byte-order mark.
    #[error(
        "the file begins with a byte-order mark (EF BB BF), which Kafka reads as a part of the first line; save it without the mark"
    )]
    ByteOrderMark,
    /// UTF-16 or UTF-32, with or without a byte-order mark.
    #[error("the file is encoded in UTF-16 or UTF-32; save it as ASCII")]
    Wide,
}

impl ForeignEncoding {
    /// Looks at the first bytes of a file.
    pub fn of(bytes: &[u8]) -> Option<ForeignEncoding> {
        match bytes {
            [0xef, 0xbb, 0xbf, ..] => Some(ForeignEncoding::ByteOrderMark),
            [0xff, 0xfe, ..]
            | [0xfe, 0xff, ..]
            | [0, 0, 0xfe, 0xff, ..]
            | [1..=0x7f, 0, 1..=0x7f, 0, ..]
            | [0, 1..=0x7f, 0, 1..=0x7f, ..] => Some(ForeignEncoding::Wide),
            _ => None,
        }
    }
}
