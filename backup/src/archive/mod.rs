//! One backup as a file: a `.tar.gz` with a log directory, encrypted with age if it has recipients.

mod layers;
mod make;
mod pack;
mod unpack;

pub use layers::is_archive;
pub use make::Archive;
pub(crate) use unpack::UNPACKED_BYTES_MAX;
pub use unpack::unpack;

/// The first file in each of our archives. Its first line is this name and the format.
const VERSION_FILE: &str = "kraftlog.backup";
const CHUNK_BYTES: usize = 256 << 10;
