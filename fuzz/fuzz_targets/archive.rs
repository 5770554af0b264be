//! The reader of archives: whatever it is given, it creates only files and folders inside its directory.
//! An archive is encrypted with age, compressed with gzip, or plain.
#![no_main]

use kraftlog_backup::{Identities, unpack};
use libfuzzer_sys::fuzz_target;
use std::path::Path;
use std::sync::LazyLock;

/// The key of the encrypted seed.
const SECRET: &str = "AGE-SECRET-KEY-1WQ0LXN2HCNEK2KDKD5ENRX8W0CY76UAWPQXSQY4WN49PCWGX6XMQ3SU74D";

static KEYS: LazyLock<Identities> = LazyLock::new(|| {
    let (file, mut keys) = (tempfile::NamedTempFile::new().unwrap(), Identities::default());
    std::fs::write(file.path(), SECRET).unwrap();
    keys.add_file(file.path()).unwrap();
    keys
});

/// A changed header would nearly never have its checksum. A sparse file stays below 2 MiB, because it needs no input.
fn with_checksums(input: &[u8]) -> Vec<u8> {
    let mut bytes = input.to_vec();
    for block in bytes.chunks_exact_mut(512).filter(|block| block[257..].starts_with(b"ustar")) {
        block[483..487].fill(b'0');
        block[148..156].fill(b' ');
        let sum: u32 = block.iter().copied().map(u32::from).sum();
        block[148..156].copy_from_slice(format!("{sum:06o}\0 ").as_bytes());
    }
    bytes
}

fn assert_plain(dir: &Path) {
    for entry in std::fs::read_dir(dir).unwrap().map(Result::unwrap) {
        let kind = entry.file_type().unwrap();
        assert!(kind.is_file() || kind.is_dir(), "{entry:?}");
        if kind.is_dir() {
            assert_plain(&entry.path());
        }
    }
}

fuzz_target!(|input: &[u8]| {
    let outer = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
    let into = outer.path().join("into");
    std::fs::create_dir(&into).unwrap();
    if let Ok(dir) = unpack(&with_checksums(input)[..], "input", &KEYS, &into) {
        assert!(dir.canonicalize().unwrap().starts_with(into.canonicalize().unwrap()), "{dir:?}");
    }
    assert_eq!(std::fs::read_dir(outer.path()).unwrap().count(), 1);
    assert_plain(&into);
});
