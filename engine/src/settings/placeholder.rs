//! Finds `${provider:[path:]key}` in a value, like Kafka's `ConfigTransformer`.

/// One placeholder. They cannot be nested: each ends at the first `}`.
pub(super) struct Placeholder<'v> {
    /// Position in the value.
    pub(super) start: usize,
    /// From `${` to `}`.
    pub(super) text: &'v str,
    /// `None` for the form of a shell, `${NAME}`, which Kafka does not replace.
    pub(super) provider: Option<&'v str>,
    /// Empty if there is none.
    pub(super) path: &'v str,
    pub(super) key: &'v str,
}

pub(super) fn placeholders(value: &str) -> impl Iterator<Item = Placeholder<'_>> {
    let mut end = 0;
    std::iter::from_fn(move || {
        let start = end + value[end..].find("${")?;
        end = start + value[start..].find('}')? + 1;
        let inner = &value[start + 2..end - 1];
        let (provider, rest) = inner.split_once(':').map_or((None, inner), |(name, rest)| (Some(name), rest));
        let (path, key) = rest.split_once(':').unwrap_or(("", rest));
        Some(Placeholder { start, text: &value[start..end], provider, path, key })
    })
}
