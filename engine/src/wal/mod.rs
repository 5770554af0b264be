//! A write-ahead log for any bytes. Begin with [`Wal`].

// The caller's thread runs this folder. It takes locks only through `store/` and `log/`.

mod handle;
mod options;
mod records;

pub use handle::{Snapshot, Wal};
pub use options::WalOptions;
pub use records::{Record, Records};
