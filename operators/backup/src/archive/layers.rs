//! From the bytes of a file to those of its tar archive: through age and gzip, if it has them.

use super::layout::CHUNK_BYTES;
use crate::error::ArchiveFault;
use crate::keys::{AGE_MAGIC, ARMOR_MAGIC, Identities};
use flate2::bufread::GzDecoder;
use std::io::{self, BufRead, BufReader, Read};

const GZIP_MAGIC: &[u8] = &[0x1f, 0x8b, 8];
/// Those of zstd, xz, bzip2, and zip. They are recognized only to say what to do.
const OTHER_MAGICS: [&[u8]; 4] = [&[0x28, 0xb5, 0x2f, 0xfd], b"\xfd7zXZ\0", b"BZh", b"PK\x03\x04"];
const BLOCK_BYTES: usize = 512;
/// The type of the header that `tar --label` writes first. It has no magic and no size.
const LABEL: u8 = b'V';

type Input<'a> = Box<dyn BufRead + 'a>;

/// All members of a gzip file. The zeros with which some programs fill their last block are skipped.
struct Members<'a>(Option<GzDecoder<Input<'a>>>);

/// True if a file that begins with these bytes is an archive. 512 bytes are enough.
pub fn is_archive(head: &[u8]) -> bool {
    [AGE_MAGIC, ARMOR_MAGIC, GZIP_MAGIC].iter().chain(&OTHER_MAGICS).any(|magic| head.starts_with(magic))
        || tar_header(head).is_some()
}

/// A segment can have any bytes at the place of the magic, so the checksum must be right, too. A label and the format v7 have no magic,
/// but begin with a name, and a segment begins with a zero.
fn tar_header(head: &[u8]) -> Option<&tar::Header> {
    let block =
        head.get(..BLOCK_BYTES).filter(|block| block[257..].starts_with(b"ustar") || block[0] != 0)?;
    let header = tar::Header::from_byte_slice(block);

    let mut summed = header.clone();
    summed.set_cksum();
    (header.cksum().ok() == summed.cksum().ok()).then_some(header)
}

/// Each layer checks its end only when the result is read to its end.
pub(super) fn open<'a>(input: impl Read + 'a, keys: &Identities) -> Result<Input<'a>, ArchiveFault> {
    let (mut head, mut input) = with_head(input)?;
    if head.starts_with(ARMOR_MAGIC) {
        return Err(ArchiveFault::Armored);
    }
    if head.starts_with(AGE_MAGIC) {
        (head, input) = with_head(keys.decrypt(input)?)?;
    }
    if head.starts_with(GZIP_MAGIC) {
        (head, input) = with_head(Members(Some(GzDecoder::new(input))))?;
    }

    let header = tar_header(&head).ok_or(ArchiveFault::OtherFormat)?;
    if header.entry_type().as_byte() == LABEL {
        // The library cannot read it.
        input.read_exact(&mut [0; BLOCK_BYTES]).map_err(unreadable)?;
    }
    Ok(input)
}

/// The first block, and a reader that begins with it again.
fn with_head<'a>(mut input: impl Read + 'a) -> Result<(Vec<u8>, Input<'a>), ArchiveFault> {
    let mut head = Vec::new();
    input.by_ref().take(BLOCK_BYTES as u64).read_to_end(&mut head).map_err(unreadable)?;
    Ok((head.clone(), Box::new(BufReader::with_capacity(CHUNK_BYTES, io::Cursor::new(head).chain(input)))))
}

/// The text may contain names from the archive.
pub(super) fn unreadable(error: io::Error) -> ArchiveFault {
    ArchiveFault::Unreadable(
        error.to_string().chars().take(300).collect::<String>().escape_debug().to_string(),
    )
}

impl Read for Members<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = self.0.as_mut().filter(|_| !buffer.is_empty()) {
            let read = member.read(buffer)?;
            if read > 0 {
                return Ok(read);
            }
            while let zeros @ 1.. = member.get_mut().fill_buf()?.iter().take_while(|byte| **byte == 0).count()
            {
                member.get_mut().consume(zeros);
            }
            let has_more = !member.get_mut().fill_buf()?.is_empty();
            self.0 = self.0.take().filter(|_| has_more).map(|ended| GzDecoder::new(ended.into_inner()));
        }
        Ok(0)
    }
}
