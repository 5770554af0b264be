//! The file `kraftlog.printed` of a copy: up to where `--print-changes` has printed.
//!
//! It is durable before the first change is fetched, or a warning says that it is not; `report.rs` does that. `changes.rs` replaces it after
//! the output has arrived, so it is never ahead of the output.

use kraftlog_codecs::properties::Properties;
use kraftlog_image::Image;
use kraftlog_io::access::FILE_MODE;
use kraftlog_io::{IoError, PortableDisk, atomic, disk, rt};
use std::path::Path;

pub(super) const NAME: &str = "kraftlog.printed";
const VERSION: &str = "1";
const BYTES_MAX: usize = 4096;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Printed {
    pub(super) end_offset: i64,
    /// Of the last record.
    epoch: i32,
}

/// The file exists, and is damaged or of a newer kraftlog.
pub(super) struct Unreadable;

impl Printed {
    pub(super) fn up_to(image: &Image) -> Printed {
        Printed { end_offset: image.provenance().end_offset, epoch: image.provenance().epoch }
    }

    pub(super) fn read(dir: &Path) -> Result<Option<Printed>, Unreadable> {
        let read = rt::block_on(disk::read_file(&*PortableDisk::new(), &dir.join(NAME), BYTES_MAX));
        read.map_err(|_| Unreadable)?.map(|bytes| Printed::parse(&bytes).ok_or(Unreadable)).transpose()
    }

    pub(super) fn write(self, dir: &Path) -> Result<(), IoError> {
        let text = format!("version={VERSION}\nend.offset={}\nepoch={}\n", self.end_offset, self.epoch);
        rt::block_on(atomic::replace(&*PortableDisk::new(), &dir.join(NAME), text.as_bytes(), FILE_MODE))
    }

    fn parse(bytes: &[u8]) -> Option<Printed> {
        let file = Properties::parse(bytes).ok().filter(|file| file.get("version") == Some(VERSION))?;
        let end_offset = file.get("end.offset")?.parse().ok().filter(|offset| *offset >= 0)?;
        Some(Printed { end_offset, epoch: file.get("epoch")?.parse().ok()? })
    }
}
