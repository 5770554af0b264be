//! The macro `schema!`, which declares the records.
//!
//! Each record file is one [`schema!`] block with one line per field, in Kafka's order:
//!
//! ```text
//! name: Type [since V] [debug F] = default => tag T,
//! ```
//!
//! - `Option<..>` means nullable. The lifetime `'a` is that of the decoded bytes.
//! - `[since V]` is the first version that has the field. Without it, all versions have the field. For
//!   lower versions, a decoded field has its default, and only the default can be encoded.
//! - `[debug F]` is for a field that can contain a secret. `Debug` shows what the closure `F` makes of the record.
//! - `= default` is Kafka's default. Without it, the default of the type is used (0, empty, null).
//! - `=> tag T` makes it a tagged field, which is written only if it differs from its default.
//!
//! Kafka's name of a field is the Rust name in lowerCamelCase, which the compiler creates. Decoding,
//! encoding, JSON, defaults, and the visitor for unknown tags are generated from the same lines.

use crate::cursor::{Put, Reader};
use crate::error::{DecodeError, EncodeError};
use crate::json;
use crate::tagged::UnknownTags;
use crate::uuid::Uuid;
use std::fmt;

/// Called with the path, the tag, and the data of an unknown tagged field.
pub type TagVisitor<'v> = dyn FnMut(&TagPath<'_>, u32, &[u8]) + 'v;

/// The path of an unknown tagged field in a record. It is displayed as `endPoints[0]`, or as an empty text
/// for the record itself.
#[derive(Debug, Clone, Copy)]
pub enum TagPath<'p> {
    /// The record itself.
    Record,
    /// An element of an array field.
    Item {
        /// The struct that contains the array.
        parent: &'p TagPath<'p>,
        /// Kafka's name of the array field.
        name: &'static str,
        /// Index in the array.
        index: usize,
    },
}

impl fmt::Display for TagPath<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TagPath::Record => Ok(()),
            TagPath::Item { parent: TagPath::Record, name, index } => write!(f, "{name}[{index}]"),
            TagPath::Item { parent, name, index } => write!(f, "{parent}.{name}[{index}]"),
        }
    }
}

/// The type of a field, with Kafka's compact encoding.
pub trait Field<'a>: Copy + PartialEq {
    /// True if the value can contain structs with their own tagged fields.
    const NESTED: bool = false;
    /// Reads and checks the value.
    ///
    /// # Errors
    /// If the bytes are not a valid value.
    fn read(reader: &mut Reader<'a>) -> Result<Self, DecodeError>;
    /// Reads the value if it has the form of almost all values. `None` for another form and for bytes that are not valid, which
    /// [`read`](Field::read) tells apart.
    #[inline(always)]
    fn read_usual(reader: &mut Reader<'a>) -> Option<Self> {
        Self::read(reader).ok()
    }
    /// Appends the value.
    ///
    /// # Errors
    /// If a length is too large for the encoding.
    fn write(&self, out: &mut impl Put) -> Result<(), EncodeError>;
    /// Appends the value as Kafka's JSON converters print it.
    fn json(&self, out: &mut Vec<u8>);
    /// Calls `visit` for unknown tagged fields inside the field with this name.
    #[inline]
    fn visit_field(&self, _name: &'static str, _path: &TagPath<'_>, _visit: &mut TagVisitor<'_>) {}
    /// Calls `visit` for unknown tagged fields of this struct.
    #[inline]
    fn visit_tags(&self, _path: &TagPath<'_>, _visit: &mut TagVisitor<'_>) {}
    /// Appends a random value.
    #[cfg(test)]
    fn random(dice: &mut super::tests::Dice, out: &mut Vec<u8>);
}

macro_rules! plain {
    ($($ty:ty: $from:expr, $write:ident, $json:ident;)*) => {$(
        impl<'a> Field<'a> for $ty {
            #[inline(always)]
            fn read(reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
                reader.array().map($from)
            }
            #[inline]
            fn write(&self, out: &mut impl Put) -> Result<(), EncodeError> {
                out.$write(*self);
                Ok(())
            }
            #[inline]
            fn json(&self, out: &mut Vec<u8>) {
                json::$json(out, *self);
            }
            #[cfg(test)]
            fn random(dice: &mut super::tests::Dice, out: &mut Vec<u8>) {
                dice.plain::<$ty>(out);
            }
        }
    )*};
}

plain! {
    // Every value except zero is true, as in Kafka.
    bool: |[byte]: [u8; 1]| byte != 0, put_bool, put_bool;
    i8: i8::from_be_bytes, put_i8, put_int;
    i16: i16::from_be_bytes, put_i16, put_int;
    u16: u16::from_be_bytes, put_u16, put_int;
    i32: i32::from_be_bytes, put_i32, put_int;
    i64: i64::from_be_bytes, put_i64, put_int;
    // The conversion from an integer keeps every bit pattern.
    f64: |bits| f64::from_bits(u64::from_be_bytes(bits)), put_f64, put_f64;
    Uuid: Uuid, put_uuid, put_uuid;
}

impl<'a> Field<'a> for &'a str {
    #[inline]
    fn read(reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
        reader.string()
    }
    #[inline]
    fn write(&self, out: &mut impl Put) -> Result<(), EncodeError> {
        out.put_string(self)
    }
    #[inline]
    fn json(&self, out: &mut Vec<u8>) {
        json::put_str(out, self);
    }
    #[cfg(test)]
    fn random(dice: &mut super::tests::Dice, out: &mut Vec<u8>) {
        dice.string(out);
    }
}

impl<'a> Field<'a> for Option<&'a str> {
    #[inline]
    fn read(reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
        reader.nullable_string()
    }
    #[inline]
    fn write(&self, out: &mut impl Put) -> Result<(), EncodeError> {
        out.put_nullable_string(*self)
    }
    #[inline]
    fn json(&self, out: &mut Vec<u8>) {
        match self {
            Some(text) => json::put_str(out, text),
            None => json::put_null(out),
        }
    }
    #[cfg(test)]
    fn random(dice: &mut super::tests::Dice, out: &mut Vec<u8>) {
        dice.nullable_string(out);
    }
}

impl<'a> Field<'a> for &'a [u8] {
    #[inline]
    fn read(reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
        reader.bytes()
    }
    #[inline]
    fn write(&self, out: &mut impl Put) -> Result<(), EncodeError> {
        out.put_bytes(self)
    }
    #[inline]
    fn json(&self, out: &mut Vec<u8>) {
        json::put_bytes(out, self);
    }
    #[cfg(test)]
    fn random(dice: &mut super::tests::Dice, out: &mut Vec<u8>) {
        dice.bytes(out);
    }
}

/// Number of bytes of `,"camelCase":` for a name in `snake_case`.
pub(super) const fn key_len(name: &str) -> usize {
    let (name, mut at, mut len) = (name.as_bytes(), 0, 4);
    while at < name.len() {
        #[expect(clippy::indexing_slicing, reason = "below its length; evaluated by the compiler")]
        if name[at] != b'_' {
            len += 1;
        }
        at += 1;
    }
    len
}

/// Returns `,"camelCase":` for a name in `snake_case`.
#[expect(clippy::indexing_slicing, reason = "evaluated by the compiler, which stops at an index too large")]
pub(super) const fn key<const N: usize>(name: &str) -> [u8; N] {
    let (name, mut out) = (name.as_bytes(), [b'"'; N]);
    out[0] = b',';
    let (mut from, mut to) = (0, 2);
    while from < name.len() {
        if name[from] == b'_' {
            from += 1;
            out[to] = name[from].to_ascii_uppercase();
        } else {
            out[to] = name[from];
        }
        from += 1;
        to += 1;
    }
    assert!(to + 2 == N);
    out[to + 1] = b':';
    out
}

/// The name in the result of [`key`].
pub(super) const fn key_name(key: &'static [u8]) -> &'static str {
    let (_, name) = key.split_at(2);
    let (name, _) = name.split_at(name.len() - 2);
    match std::str::from_utf8(name) {
        Ok(name) => name,
        Err(_) => panic!("field names are ASCII"),
    }
}

/// Ends an object whose fields all begin with a comma: replaces the first comma with `{`.
#[inline]
pub(super) fn close_object(out: &mut Vec<u8>, start: usize) {
    match out.get_mut(start) {
        Some(comma) => *comma = b'{',
        None => out.push(b'{'),
    }
    out.push(b'}');
}

/// Calls `visit` for the unknown fields of one struct.
pub(super) fn visit_unknown(tags: &UnknownTags<'_>, path: &TagPath<'_>, visit: &mut TagVisitor<'_>) {
    for (tag, data) in tags {
        visit(path, tag, data);
    }
}

/// Declares a record (`Name<'a> = key, TYPE_NAME, versions 0..=N { fields }`) or a nested struct (`Name<'a>
/// { fields }`). The module documentation describes the fields.
macro_rules! schema {
    (
        $(#[$doc:meta])*
        $name:ident<'a> = $key:literal, $type_name:ident, versions 0..=$last:literal { $($fields:tt)* }
    ) => {
        schema!(@struct [$(#[$doc])*] $name { $($fields)* });

        impl<'a> $name<'a> {
            /// Kafka's number for this record type.
            pub const API_KEY: i16 = $key;
            /// Kafka's name for this record type in `MetadataRecordType`.
            pub const TYPE_NAME: &'static str = stringify!($type_name);
            /// The highest known version. The lowest is 0.
            pub const HIGHEST_VERSION: i16 = $last;

            /// Reads a body with or without tagged fields. It must fill `body`. This function is not
            /// optimized.
            #[inline(never)]
            pub(crate) fn read_whole(
                body: $crate::cursor::Reader<'a>,
                version: i16,
            ) -> Result<Self, $crate::error::DecodeError> {
                let mut reader = body;
                let value = $name::read_with_tags(&mut reader, version)?;
                if !reader.is_empty() {
                    return Err($crate::error::DecodeError::TrailingBytes);
                }
                Ok(value)
            }
        }
    };
    ($(#[$doc:meta])* $name:ident<'a> { $($fields:tt)* }) => {
        schema!(@struct [$(#[$doc])*] $name { $($fields)* });

        impl<'a> $crate::metadata::schema::Field<'a> for $name<'a> {
            const NESTED: bool = true;

            #[inline]
            fn read(
                reader: &mut $crate::cursor::Reader<'a>,
            ) -> Result<Self, $crate::error::DecodeError> {
                $name::read_with_tags(reader, 0)
            }

            #[inline]
            fn write(
                &self,
                out: &mut impl $crate::cursor::Put,
            ) -> Result<(), $crate::error::EncodeError> {
                self.write_body(0, out)
            }

            #[inline]
            fn json(&self, out: &mut Vec<u8>) {
                self.write_json(0, out);
            }

            fn visit_tags(
                &self,
                path: &$crate::metadata::schema::TagPath<'_>,
                visit: &mut $crate::metadata::schema::TagVisitor<'_>,
            ) {
                self.visit_unknown_tags(path, visit);
            }

            #[cfg(test)]
            fn random(dice: &mut $crate::metadata::tests::Dice, out: &mut Vec<u8>) {
                $name::random_body(dice, 0, out);
            }
        }

        impl<'a> $crate::metadata::array::Element<'a> for $name<'a> {
            const WIDTH: usize = 0;
            type At<'x> = $name<'x>;
        }
    };
    (@struct [$(#[$doc:meta])*] $name:ident {
        $(
            $(#[$field_doc:meta])*
            $field:ident: $ty:ty $([since $since:literal])? $([debug $debug:expr])? $(= $default:expr)? $(=> tag $tag:literal)?
        ),* $(,)?
    }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq)]
        pub struct $name<'a> {
            $($(#[$field_doc])* pub $field: $ty,)*
            /// Unknown tagged fields, which are kept unchanged.
            pub unknown_tags: $crate::tagged::UnknownTags<'a>,
        }

        impl std::fmt::Debug for $name<'_> {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.debug_struct(stringify!($name))
                    $(.field(stringify!($field), &schema!(@debug self, $field $(, $debug)?)))*
                    .field("unknown_tags", &self.unknown_tags)
                    .finish()
            }
        }

        impl Default for $name<'_> {
            /// All fields have Kafka's defaults.
            #[inline]
            fn default() -> Self {
                $name {
                    $($field: schema!(@default $($default)?),)*
                    unknown_tags: $crate::tagged::UnknownTags::EMPTY,
                }
            }
        }

        #[allow(
            unused_mut,
            unused_variables,
            unused_imports,
            unused_comparisons,
            clippy::reversed_empty_ranges,
            reason = "not every schema has every kind of field"
        )]
        impl<'a> $name<'a> {
            /// The number of known tags. They have no gaps, see `tagged`.
            const KNOWN_TAGS: u32 = {
                let mask = 0u32 $($(| (1 << $tag))?)*;
                assert!(mask & (mask + 1) == 0);
                mask.count_ones()
            };

            /// Reads a body whose fields have their usual form, without tagged fields, and passes them to `make` in registers.
            /// `None` for any other body, which [`read_whole`](Self::read_whole) reads. Every start of a node depends on the speed
            /// of this function: there is one way out, and no value is created in memory and then moved into its enum.
            #[inline(always)]
            #[allow(dead_code, reason = "nested structs are read with their tags at once")]
            pub(crate) fn read_usual_body<T>(
                mut body: $crate::cursor::Reader<'a>,
                version: i16,
                make: impl FnOnce(Self) -> T,
            ) -> Option<T> {
                let reader = &mut body;
                $(let $field: $ty = schema!(@read [read_usual] reader, version, $ty, [$($default)?] [$($since)?] [$($tag)?]);)*
                if reader.rest() != [0] {
                    return None;
                }
                Some(make($name { $($field,)* unknown_tags: $crate::tagged::UnknownTags::EMPTY }))
            }

            fn read_with_tags(
                reader: &mut $crate::cursor::Reader<'a>,
                version: i16,
            ) -> Result<Self, $crate::error::DecodeError> {
                $(let $field: $ty = schema!(@read [read] reader, version, $ty, [$($default)?] [$($since)?] [$($tag)?]);)*
                let mut value = $name { $($field,)* unknown_tags: $crate::tagged::UnknownTags::EMPTY };
                value.unknown_tags = $crate::tagged::read(reader, Self::KNOWN_TAGS, |tag, data| {
                    $(schema!(@read_tag value, tag, data, version, $field, $ty, [$($since)?] [$($tag)?]);)*
                    Err($crate::error::DecodeError::TagVersion)
                })?;
                Ok(value)
            }

            pub(crate) fn write_body(
                &self,
                version: i16,
                out: &mut impl $crate::cursor::Put,
            ) -> Result<(), $crate::error::EncodeError> {
                use $crate::metadata::schema::Field as _;
                let defaults = Self::default();
                let mut known = 0u32;
                $(schema!(@write self, defaults, out, version, known, $name, $field, [$($since)?] [$($tag)?]);)*
                $crate::tagged::put_count(out, known, Self::KNOWN_TAGS, &self.unknown_tags)?;
                if known > 0 {
                    for tag in 0..Self::KNOWN_TAGS {
                        match tag {
                            $($(
                                $tag if self.$field != defaults.$field => {
                                    let mut size = $crate::cursor::Sizer::default();
                                    self.$field.write(&mut size)?;
                                    $crate::tagged::put_field_head(out, tag, size.0)?;
                                    self.$field.write(out)?;
                                }
                            )?)*
                            _ => {}
                        }
                    }
                }
                $crate::tagged::put_unknown(out, &self.unknown_tags);
                Ok(())
            }

            /// Appends the fields as Kafka's JSON converter for this `version` prints them: in the order of
            /// the schema, and tagged fields only if they differ from their default. Unknown tagged fields
            /// and fields that the version does not have are not printed.
            pub fn write_json(&self, version: i16, out: &mut Vec<u8>) {
                use $crate::metadata::schema::Field as _;
                let defaults = Self::default();
                let start = out.len();
                $(
                    if version >= schema!(@since $($since)?) && schema!(@shown self, defaults, $field, [$($tag)?]) {
                        const KEY: &[u8] = schema!(@key $field);
                        out.extend_from_slice(KEY);
                        self.$field.json(out);
                    }
                )*
                $crate::metadata::schema::close_object(out, start);
            }

            /// Calls `visit` for every unknown tagged field: first those of this struct, then those of
            /// nested structs.
            pub(crate) fn visit_unknown_tags(
                &self,
                path: &$crate::metadata::schema::TagPath<'_>,
                visit: &mut $crate::metadata::schema::TagVisitor<'_>,
            ) {
                use $crate::metadata::schema::{Field, visit_unknown};
                visit_unknown(&self.unknown_tags, path, visit);
                $(
                    if <$ty as Field<'a>>::NESTED {
                        const NAME: &str = $crate::metadata::schema::key_name(schema!(@key $field));
                        self.$field.visit_field(NAME, path, visit);
                    }
                )*
            }

            /// Appends a random body with unknown tagged fields, in the form that Kafka writes.
            #[cfg(test)]
            pub(crate) fn random_body(
                dice: &mut $crate::metadata::tests::Dice,
                version: i16,
                out: &mut Vec<u8>,
            ) {
                use $crate::metadata::schema::Field;
                $(schema!(@random dice, version, $ty, out, [$($since)?] [$($tag)?]);)*
                let mut fields: Vec<(u32, Vec<u8>)> = Vec::new();
                $($(
                    let mut data = Vec::new();
                    <$ty as Field<'_>>::random(dice, &mut data);
                    // The type can need any lifetime, so the test leaks a few bytes.
                    let data: &'static [u8] = data.leak();
                    let read = <$ty as Field<'_>>::read(&mut $crate::cursor::Reader::new(data)).unwrap();
                    let is_default = read == $name::default().$field;
                    if schema!(@has_field version, [$field] $name) && !is_default {
                        fields.push(($tag, data.to_vec()));
                    }
                )?)*
                fields.sort();
                dice.section(fields, Self::KNOWN_TAGS, out);
            }

            #[cfg(test)]
            #[allow(unreachable_code, dead_code, reason = "only schemas with tagged fields ask")]
            fn since(field: &str) -> i16 {
                $(if field == stringify!($field) {
                    return schema!(@since $($since)?);
                })*
                0
            }
        }
    };
    (@random $dice:ident, $version:ident, $ty:ty, $out:ident, [$($since:literal)?] [$tag:literal]) => {};
    (@random $dice:ident, $version:ident, $ty:ty, $out:ident, [$($since:literal)?] []) => {
        if $version >= schema!(@since $($since)?) {
            <$ty as Field<'_>>::random($dice, $out);
        }
    };
    (@has_field $version:ident, [$field:ident] $name:ident) => { $version >= $name::since(stringify!($field)) };
    (@debug $self:ident, $field:ident) => { $self.$field };
    (@debug $self:ident, $field:ident, $debug:expr) => {{
        let shown: fn(&Self) -> _ = $debug;
        shown($self)
    }};
    (@default) => { Default::default() };
    (@default $default:expr) => { $default };
    (@since) => { 0 };
    (@since $since:literal) => { $since };
    (@key $field:ident) => {
        &$crate::metadata::schema::key::<{ $crate::metadata::schema::key_len(stringify!($field)) }>(
            stringify!($field),
        )
    };
    (@shown $self:ident, $defaults:ident, $field:ident, []) => { true };
    (@shown $self:ident, $defaults:ident, $field:ident, [$tag:literal]) => { $self.$field != $defaults.$field };
    // Tagged fields are read with the tag section.
    (@read [$read:ident] $reader:ident, $version:ident, $ty:ty, [$($default:expr)?] [$($since:literal)?] [$tag:literal]) => {
        schema!(@default $($default)?)
    };
    (@read [$read:ident] $reader:ident, $version:ident, $ty:ty, [$($default:expr)?] [] []) => {
        <$ty as $crate::metadata::schema::Field<'a>>::$read($reader)?
    };
    (@read [$read:ident] $reader:ident, $version:ident, $ty:ty, [$($default:expr)?] [$since:literal] []) => {
        if $version >= $since {
            <$ty as $crate::metadata::schema::Field<'a>>::$read($reader)?
        } else {
            schema!(@default $($default)?)
        }
    };
    (@read_tag $value:ident, $seen:ident, $data:ident, $version:ident, $field:ident, $ty:ty,
     [$($since:literal)?] []) => {};
    (@read_tag $value:ident, $seen:ident, $data:ident, $version:ident, $field:ident, $ty:ty,
     [$($since:literal)?] [$tag:literal]) => {
        if $seen == $tag && $version >= schema!(@since $($since)?) {
            $value.$field = <$ty as $crate::metadata::schema::Field<'a>>::read($data)?;
            return Ok(());
        }
    };
    (@write $self:ident, $defaults:ident, $out:ident, $version:ident, $known:ident, $name:ident, $field:ident,
     [] []) => {
        $self.$field.write($out)?;
    };
    (@write $self:ident, $defaults:ident, $out:ident, $version:ident, $known:ident, $name:ident, $field:ident,
     [$since:literal] []) => {
        if $version >= $since {
            $self.$field.write($out)?;
        } else if $self.$field != $defaults.$field {
            return Err(schema!(@unsupported $version, $name, $field));
        }
    };
    (@write $self:ident, $defaults:ident, $out:ident, $version:ident, $known:ident, $name:ident, $field:ident,
     [$($since:literal)?] [$tag:literal]) => {
        if $self.$field != $defaults.$field {
            if $version < schema!(@since $($since)?) {
                return Err(schema!(@unsupported $version, $name, $field));
            }
            $known += 1;
        }
    };
    (@unsupported $version:ident, $name:ident, $field:ident) => {{
        const NAME: &str = $crate::metadata::schema::key_name(schema!(@key $field));
        $crate::error::EncodeError::UnsupportedField { record: stringify!($name), field: NAME, version: $version }
    }};
}

pub(super) use schema;
