//! Arrays that are not copied: they borrow encoded elements, and decode them during iteration.
//!
//! Invariant: the bytes of an [`Array`] are complete, valid elements. [`Array::read`] checks them, [`ArrayBuf`] writes them, and
//! [`Array::of`] gets as many bytes as its elements need, which are valid with any value. So the iteration cannot fail; a failure
//! would be a bug and panics. In an array of a [`CodeReader`], the bytes are codes, and every code has an element.

use super::coded::{CodeReader, ReplicaCode};
use super::schema::{Field, TagPath, TagVisitor};
use crate::cursor::{Put, Reader};
use crate::error::{DecodeError, EncodeError};
use crate::uuid::Uuid;
use std::fmt;
use std::marker::PhantomData;

/// A type that arrays can contain: `i32`, `Uuid`, `&str`, and the nested structs of the schemas.
pub trait Element<'a>: Field<'a> {
    /// Size of every element in bytes, or 0 if the sizes differ.
    const WIDTH: usize;
    /// The same type with another lifetime.
    type At<'x>: Element<'x>;
}

impl<'a> Element<'a> for i32 {
    const WIDTH: usize = 4;
    type At<'x> = i32;
}

impl<'a> Element<'a> for Uuid {
    const WIDTH: usize = 16;
    type At<'x> = Uuid;
}

impl<'a> Element<'a> for &'a str {
    const WIDTH: usize = 0;
    type At<'x> = &'x str;
}

/// A borrowed array in its encoded form. Two arrays are equal if they have equal elements in the same
/// order.
///
/// It stores no count, because the values that contain it are moved once for every record. The
/// number of elements is computed from the bytes if all elements have the same size, otherwise by
/// iteration.
pub struct Array<'a, T> {
    bytes: &'a [u8],
    /// Set if the bytes are codes.
    codes: Option<&'a CodeReader>,
    of: PhantomData<T>,
}

impl<'a, T: Element<'a>> Array<'a, T> {
    /// An array without elements.
    #[inline]
    pub fn empty() -> Self {
        Array::encoded(&[])
    }

    #[inline(always)]
    fn encoded(bytes: &'a [u8]) -> Self {
        Array { bytes, codes: None, of: PhantomData }
    }

    #[inline(always)]
    fn coded(codes: &'a [ReplicaCode], reader: &'a CodeReader) -> Self {
        Array { bytes: codes.as_flattened(), codes: Some(reader), of: PhantomData }
    }

    /// The array with these elements of a fixed size.
    #[inline(always)]
    pub(super) fn of(bytes: &'a [u8]) -> Self {
        debug_assert!(T::WIDTH != 0 && bytes.len().is_multiple_of(T::WIDTH), "{} bytes", bytes.len());
        Array::encoded(bytes)
    }

    /// Number of elements. If their sizes differ, this iterates over all of them.
    #[inline]
    pub fn len(&self) -> usize {
        if self.codes.is_some() {
            return self.bytes.len() / size_of::<ReplicaCode>();
        }
        self.bytes.len().checked_div(T::WIDTH).unwrap_or_else(|| self.iter().count())
    }

    /// True if there are none.
    #[inline]
    pub fn is_empty(&self) -> bool {
        // An element has at least one byte.
        self.bytes.is_empty()
    }

    /// The encoded elements, without the count. For a list of a [`CodeReader`], such as those of a metadata image, this allocates;
    /// prefer [`iter`](Array::iter).
    #[inline]
    pub fn as_bytes(&self) -> &'a [u8] {
        self.codes.map_or(self.bytes, |reader| reader.elements(self.bytes, T::WIDTH))
    }

    /// As [`as_bytes`](Array::as_bytes), but the list of a [`CodeReader`] is encoded in the result of `scratch` if it fits.
    #[inline(always)]
    pub fn as_bytes_in<'b>(&self, scratch: impl FnOnce() -> &'b mut [u8]) -> &'b [u8]
    where
        'a: 'b,
    {
        let Some(scratch) = self.codes.and_then(|_| scratch().get_mut(..self.len() * T::WIDTH)) else {
            return self.as_bytes();
        };
        self.copy_to(scratch);
        scratch
    }

    /// The elements in order.
    #[inline]
    pub fn iter(&self) -> Iter<'a, T> {
        Iter { rest: Reader::new(self.bytes), codes: self.codes, of: PhantomData }
    }

    /// The element at `index`. If the sizes differ, this iterates up to it.
    #[inline(always)]
    pub fn get(&self, index: usize) -> Option<T> {
        let width = T::WIDTH;
        if width == 0 {
            return self.iter().nth(index);
        }
        let width = if self.codes.is_some() { size_of::<ReplicaCode>() } else { width };
        Array { bytes: self.bytes.get(index.checked_mul(width)?..)?, ..*self }.iter().next()
    }

    /// True if an element equals `value`.
    #[inline]
    pub fn contains(&self, value: T) -> bool {
        self.iter().any(|item| item == value)
    }

    /// Reads `count` elements and checks each of them.
    #[inline(always)]
    pub(crate) fn read(reader: &mut Reader<'a>, count: usize) -> Result<Self, DecodeError> {
        // Kafka has the same rule, and it limits the work here: an element has at least one byte.
        if count > reader.len() {
            return Err(DecodeError::ArrayTooLong);
        }
        let width = T::WIDTH;
        if width != 0 {
            let bytes = reader.take(count.saturating_mul(width))?;
            return Ok(Array::encoded(bytes));
        }
        Array::read_varying(reader, count)
    }

    #[inline(never)]
    fn read_varying(reader: &mut Reader<'a>, count: usize) -> Result<Self, DecodeError> {
        let start = reader.rest();
        for _ in 0..count {
            T::read(reader)?;
        }
        let bytes = start.get(..start.len() - reader.len()).ok_or(DecodeError::Truncated)?;
        Ok(Array::encoded(bytes))
    }

    /// Writes the elements of a fixed size into exactly as many bytes as they need.
    #[inline(always)]
    pub(super) fn copy_to(&self, out: &mut [u8]) {
        let Some(reader) = self.codes else { return out.copy_from_slice(self.bytes) };
        for (place, code) in out.chunks_exact_mut(T::WIDTH).zip(self.bytes.as_chunks().0) {
            place.copy_from_slice(reader.element(*code, T::WIDTH));
        }
    }

    #[cold]
    #[inline(never)]
    fn write_each(&self, out: &mut impl Put) -> Result<(), EncodeError> {
        out.put_compact_len(Some(self.len()))?;
        self.iter().try_for_each(|element| element.write(out))
    }

    pub(crate) fn visit_items(&self, name: &'static str, path: &TagPath<'_>, visit: &mut TagVisitor<'_>) {
        if T::NESTED {
            for (index, item) in self.iter().enumerate() {
                item.visit_tags(&TagPath::Item { parent: path, name, index }, visit);
            }
        }
    }
}

impl<T> Clone for Array<'_, T> {
    #[inline]
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Array<'_, T> {}

impl<'a, T: Element<'a>> Default for Array<'a, T> {
    #[inline]
    fn default() -> Self {
        Array::empty()
    }
}

impl<'a, T: Element<'a>> PartialEq for Array<'a, T> {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        if self.is_empty() || other.is_empty() {
            self.is_empty() == other.is_empty()
        } else if T::WIDTH != 0 && self.codes.is_none() && other.codes.is_none() {
            self.bytes == other.bytes
        } else {
            self.iter().eq(other.iter())
        }
    }
}

impl<'a, T: Element<'a> + fmt::Debug> fmt::Debug for Array<'a, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl<'a, T: Element<'a>> IntoIterator for Array<'a, T> {
    type Item = T;
    type IntoIter = Iter<'a, T>;
    #[inline]
    fn into_iter(self) -> Iter<'a, T> {
        self.iter()
    }
}

impl<'a, T: Element<'a>> IntoIterator for &Array<'a, T> {
    type Item = T;
    type IntoIter = Iter<'a, T>;
    #[inline]
    fn into_iter(self) -> Iter<'a, T> {
        self.iter()
    }
}

/// Iterator over the elements of an [`Array`].
#[derive(Clone, Debug)]
pub struct Iter<'a, T> {
    rest: Reader<'a>,
    codes: Option<&'a CodeReader>,
    of: PhantomData<T>,
}

impl<'a, T: Element<'a>> Iterator for Iter<'a, T> {
    type Item = T;

    #[inline(always)]
    fn next(&mut self) -> Option<T> {
        if let Some(reader) = self.codes {
            return Some(element(&mut Reader::new(reader.element(self.rest.array().ok()?, T::WIDTH))));
        }
        // An element has at least one byte.
        if self.rest.is_empty() { None } else { Some(element(&mut self.rest)) }
    }

    #[inline]
    fn size_hint(&self) -> (usize, Option<usize>) {
        let bytes = self.rest.len();
        match bytes.checked_div(if self.codes.is_some() { size_of::<ReplicaCode>() } else { T::WIDTH }) {
            Some(exact) => (exact, Some(exact)),
            None => (usize::from(bytes > 0), Some(bytes)),
        }
    }
}

impl ExactSizeIterator for Iter<'_, i32> {}
impl ExactSizeIterator for Iter<'_, Uuid> {}

#[inline]
fn element<'a, T: Element<'a>>(reader: &mut Reader<'a>) -> T {
    match T::read(reader) {
        Ok(item) => item,
        Err(error) => broken(error),
    }
}

#[cold]
#[inline(never)]
fn broken(error: DecodeError) -> ! {
    panic!("an array was valid when it was created, but an element cannot be decoded: {error}")
}

impl CodeReader {
    /// The broker of each code; -1 if the code has no pair.
    #[inline(always)]
    pub fn brokers<'a>(&'a self, codes: &'a [ReplicaCode]) -> Array<'a, i32> {
        Array::coded(codes, self)
    }

    /// The directory of each code; [`Uuid::ZERO`] if the code has no pair.
    #[inline(always)]
    pub fn directories<'a>(&'a self, codes: &'a [ReplicaCode]) -> Array<'a, Uuid> {
        Array::coded(codes, self)
    }
}

/// Encoded elements in an owned buffer. A new record can borrow them as an [`Array`].
///
/// ```
/// use kraftlog_codecs::metadata::{ArrayBuf, PartitionRecord};
/// let replicas = ArrayBuf::of([1, 2, 3])?;
/// let record = PartitionRecord { replicas: replicas.array(), isr: replicas.array(), ..Default::default() };
/// assert_eq!(record.isr.iter().collect::<Vec<_>>(), [1, 2, 3]);
/// # Ok::<(), kraftlog_codecs::error::EncodeError>(())
/// ```
#[derive(Clone, Debug)]
pub struct ArrayBuf<T> {
    bytes: Vec<u8>,
    count: usize,
    of: PhantomData<T>,
}

impl<T: Element<'static>> Default for ArrayBuf<T> {
    fn default() -> Self {
        ArrayBuf { bytes: Vec::new(), count: 0, of: PhantomData }
    }
}

impl<T: Element<'static>> ArrayBuf<T> {
    /// Encodes `items`.
    ///
    /// # Errors
    /// If a string is longer than the format allows, or there are more than 2^31 - 2 elements.
    pub fn of<'a, I>(items: impl IntoIterator<Item = I>) -> Result<ArrayBuf<T>, EncodeError>
    where
        I: Element<'a, At<'static> = T>,
    {
        let mut buf = ArrayBuf::default();
        for item in items {
            buf.push(item)?;
        }
        Ok(buf)
    }

    /// Encodes one more element.
    ///
    /// # Errors
    /// As [`ArrayBuf::of`]. The array is unchanged.
    pub fn push<'a, I>(&mut self, item: I) -> Result<(), EncodeError>
    where
        I: Element<'a, At<'static> = T>,
    {
        let count = self.count + 1;
        if count >= i32::MAX as usize {
            return Err(EncodeError::TooLong { len: count });
        }
        let before = self.bytes.len();
        if let Err(error) = item.write(&mut self.bytes) {
            self.bytes.truncate(before);
            return Err(error);
        }
        self.count = count;
        Ok(())
    }

    /// Removes all elements and keeps the memory.
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.count = 0;
    }

    /// The elements as an [`Array`] for a record.
    #[inline]
    pub fn array(&self) -> Array<'_, T::At<'_>> {
        Array::encoded(&self.bytes)
    }
}

impl<'a, T: Element<'a>> Field<'a> for Array<'a, T> {
    const NESTED: bool = T::NESTED;

    #[inline(always)]
    fn read(reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
        let count = reader.compact_len()?.ok_or(DecodeError::UnexpectedNull)?;
        Array::read(reader, count)
    }

    #[inline(always)]
    fn read_usual(reader: &mut Reader<'a>) -> Option<Self> {
        if T::WIDTH == 0 {
            return <Self as Field>::read(reader).ok();
        }
        // One byte for the number of elements plus one.
        let [count @ 1..0x80, ..] = *reader.rest() else { return None };
        let (array, rest) = reader.rest().split_at_checked(usize::from(count) * T::WIDTH + 1 - T::WIDTH)?;
        let (_, bytes) = array.split_first()?;
        *reader = Reader::new(rest);
        Some(Array::encoded(bytes))
    }

    #[inline(always)]
    fn write(&self, out: &mut impl Put) -> Result<(), EncodeError> {
        if self.is_empty() {
            return out.put_compact_len(Some(0));
        }
        if self.codes.is_some() {
            return self.write_each(out);
        }
        out.put_compact_len(Some(self.len()))?;
        out.put(self.bytes);
        Ok(())
    }

    #[inline]
    fn json(&self, out: &mut Vec<u8>) {
        crate::json::put_array(out, self.iter(), |out, item| item.json(out));
    }

    #[inline]
    fn visit_field(&self, name: &'static str, path: &TagPath<'_>, visit: &mut TagVisitor<'_>) {
        self.visit_items(name, path, visit);
    }

    #[cfg(test)]
    fn random(dice: &mut super::tests::Dice, out: &mut Vec<u8>) {
        let count = dice.below(5);
        out.put_compact_len(Some(count)).unwrap();
        for _ in 0..count {
            T::random(dice, out);
        }
    }
}

impl<'a, T: Element<'a>> Field<'a> for Option<Array<'a, T>> {
    const NESTED: bool = T::NESTED;

    #[inline(always)]
    fn read(reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
        match reader.compact_len()? {
            Some(count) => Ok(Some(Array::read(reader, count)?)),
            None => Ok(None),
        }
    }

    #[inline]
    fn write(&self, out: &mut impl Put) -> Result<(), EncodeError> {
        match self {
            Some(array) => array.write(out),
            None => out.put_compact_len(None),
        }
    }

    #[inline]
    fn json(&self, out: &mut Vec<u8>) {
        match self {
            Some(array) => array.json(out),
            None => crate::json::put_null(out),
        }
    }

    #[inline]
    fn visit_field(&self, name: &'static str, path: &TagPath<'_>, visit: &mut TagVisitor<'_>) {
        if let Some(array) = self {
            array.visit_items(name, path, visit);
        }
    }

    #[cfg(test)]
    fn random(dice: &mut super::tests::Dice, out: &mut Vec<u8>) {
        if dice.below(4) == 0 {
            return out.push(0);
        }
        Array::<'a, T>::random(dice, out);
    }
}
