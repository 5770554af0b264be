//! Iterators of different types as elements of one list. A chain of a dozen iterators would be large, and slow to compile.

pub(crate) type BoxedIter<'a, T> = Box<dyn Iterator<Item = T> + Send + 'a>;

pub(crate) fn boxed<'a, T>(items: impl IntoIterator<Item = T, IntoIter: Send + 'a>) -> BoxedIter<'a, T> {
    Box::new(items.into_iter())
}
