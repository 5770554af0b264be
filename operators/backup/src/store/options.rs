//! The options of a store.

/// How a store is reached.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct StoreOptions {
    /// Without keys in the environment, it may ask the metadata service of the machine or of its container for credentials.
    pub asks_metadata_service: bool,
}
