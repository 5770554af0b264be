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
    Bad(DecodeError, &'a [u8]),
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
                Err(error) => Content::Bad(error, value),
            };
        }
        match MetadataRecord::decode(value) {
            Ok(framed) => Content::Metadata(framed),
            Err(error) => Content::Bad(error, value),
        }
    }

    /// Removes secrets, and values that are not understood and so may contain one. Returns true if there were any. Unknown tagged
    /// fields stay, because only JSON shows them.
    #[inline]
    pub(super) fn hide_secrets(&mut self) -> bool {
        match self {
            Content::Metadata(framed) => match &mut framed.record {
                MetadataRecord::Config(config) => {
                    let shown = config.redacted_value();
                    return std::mem::replace(&mut config.value, shown) != shown;
                }
                MetadataRecord::UserScramCredential(user) => {
                    user.salt = &[];
                    user.stored_key = &[];
                    user.server_key = &[];
                }
                MetadataRecord::Unknown(unknown) => unknown.body = &[],
                _ => return false,
            },
            Content::Control(ControlRecord::Unknown { key, value, .. }) => {
                *key = &[];
                *value = &[];
            }
            Content::Bad(_, value) => *value = &[],
            Content::Text => *self = Content::NotShown,
            Content::Control(_) | Content::NotShown => return false,
        }
        true
    }
}
