//! Decodes the value of a record.

use kraftlog_codecs::batch::{BatchHeader, Record};
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::metadata::{Framed, MetadataRecord};

/// The decoded value of a record.
pub(super) enum Content<'a> {
    /// A metadata record. Its type or version may be unknown.
    Metadata(Framed<'a>),
    /// A control record. Its type may be unknown.
    Control(ControlRecord<'a>),
    /// A value that does not have the expected format.
    Bad(DecodeError),
    /// Key and value are shown as text.
    Text,
    /// Key and value are not shown.
    NotShown,
}

impl<'a> Content<'a> {
    #[inline]
    pub(super) fn of(header: &BatchHeader, record: &Record<'a>) -> Content<'a> {
        let value = record.value.unwrap_or_default();
        if header.is_control() {
            return match ControlRecord::decode(record.key.unwrap_or_default(), value) {
                Ok(control) => Content::Control(control),
                Err(error) => Content::Bad(error),
            };
        }
        match MetadataRecord::decode(value) {
            Ok(framed) => Content::Metadata(framed),
            Err(error) => Content::Bad(error),
        }
    }
}
