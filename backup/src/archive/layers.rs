//! From the bytes of a file to those of its tar archive: through age and gzip, if it has them.

use super::layout::CHUNK_BYTES;
use crate::error::ArchiveFault;
use crate::keys::{AGE_MAGIC, Identities};
use flate2::bufread::GzDecoder;
use std::io::{self, BufRead, BufReader, Read};

const GZIP_MAGIC: &[u8] = &[0x1f, 0x8b, 8];
/// Those of zstd, xz, bzip2, and zip. They are recognized only to say what to do.
const OTHER_MAGICS: [&[u8]; 4] = [&[0x28, 0xb5, 0x2f, 0xfd], b"\xfd7zXZ\0", b"BZh", b"PK\x03\x04"];
const BLOCK_BYTES: usize = 512;

type Input<'a> = Box<dyn BufRead + 'a>;

/// All members of a gzip file. The zeros with which some programs fill their last block are skipped.
struct Members<'a>(Option<GzDecoder<Input<'a>>>);

/// True if a file that begins with these bytes is an archive. 512 bytes are enough.
pub fn is_archive(head: &[u8]) -> bool {
    [AGE_MAGIC, GZIP_MAGIC].iter().chain(&OTHER_MAGICS).any(|magic| head.starts_with(magic)) || is_tar(head)
}

/// A segment can have any bytes at the place of the magic, so the checksum must be right, too.
fn is_tar(head: &[u8]) -> bool {
    let Some(block) = head.get(..BLOCK_BYTES).filter(|block| block[257..].starts_with(b"ustar")) else {
        return false;
    };
    let (header, mut summed) =
        (tar::Header::from_byte_slice(block), tar::Header::from_byte_slice(block).clone());
    summed.set_cksum();
    header.cksum().ok() == summed.cksum().ok()
}

/// Each layer checks its end only when the result is read to its end.
pub(super) fn open<'a>(input: impl Read + 'a, keys: &Identities) -> Result<Input<'a>, ArchiveFault> {
    let (mut head, mut input) = with_head(input)?;
    if head.starts_with(AGE_MAGIC) {
        (head, input) = with_head(keys.decrypt(input)?)?;
    }
    if head.starts_with(GZIP_MAGIC) {
        (head, input) = with_head(Members(Some(GzDecoder::new(input))))?;
    }
    if is_tar(&head) { Ok(input) } else { Err(ArchiveFault::OtherFormat) }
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
