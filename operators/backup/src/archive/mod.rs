//! One backup as a file: a `.tar.gz` with a log directory, encrypted with age if it has recipients.

mod layers;
mod layout;
mod logs;
mod make;
mod pack;
mod unpack;

pub use layers::is_archive;
pub(crate) use layout::VERSION_FILE;
pub use make::Archive;
pub(crate) use unpack::UNPACKED_BYTES_MAX;
pub use unpack::unpack;
