//! Archives of real directories, and archives that nobody should trust.

use crate::support::{Node, options};
use kraftlog_backup::{Archive, ArchiveFault, BackupError, Identities, unpack};
use kraftlog_core::io::PortableDisk;
use kraftlog_core::io::rt::block_on;
use kraftlog_tests::fixtures::captures_with_image;
use kraftlog_tools::offline::{Directory, Point, Target, VerifyOptions, state_at};
use std::io::Read;
use std::path::PathBuf;
use tar::{EntryType, Header};

const SEGMENT: &str = "__cluster_metadata-0/00000000000000000000.log";

/// The name is not checked, as it would be by the builder of the library.
fn entry(name: &str, kind: EntryType, size: u64) -> Vec<u8> {
    let mut header = Header::new_gnu();
    header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
    header.set_entry_type(kind);
    header.set_link_name("..").unwrap();
    header.set_size(size);
    header.set_cksum();
    header.as_bytes().to_vec()
}

fn file(name: &str) -> Vec<u8> {
    entry(name, EntryType::Regular, 0)
}

/// Returns the log directory. Nothing appears beside the directory into which it is unpacked.
fn unpacked(input: impl Read) -> Result<PathBuf, BackupError> {
    let outer = tempfile::tempdir().unwrap();
    let into = outer.path().join("into");
    std::fs::create_dir(&into).unwrap();
    let dir = unpack(input, "archive", &Identities::default(), &into);
    assert_eq!(std::fs::read_dir(outer.path()).unwrap().count(), 1);
    dir.map(|dir| dir.strip_prefix(&into).unwrap().to_path_buf())
}

fn of_entries(entries: &[Vec<u8>]) -> Result<PathBuf, BackupError> {
    unpacked(entries.concat().chain(&[0; 1024][..]))
}

fn fault(result: Result<PathBuf, BackupError>) -> ArchiveFault {
    match result {
        Err(BackupError::Archive { source, .. }) => source,
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_backup_of_each_real_directory_is_sound_and_has_its_state() {
    let (disk, mut deep, mut count) = (&*PortableDisk::new(), VerifyOptions::default(), 0);
    deep.deep = true;
    for capture in captures_with_image()
        .iter()
        .filter(|one| one.name.starts_with("lived-") || one.name.starts_with("quorum-"))
    {
        let (source, into) = (capture.unpack(), tempfile::tempdir().unwrap());
        let archive = Archive::make(source.dir(), &options(), &|_| {}).unwrap();
        let tar = std::process::Command::new("tar")
            .arg("xzf")
            .arg(archive.path())
            .current_dir(into.path())
            .status();
        assert!(tar.unwrap().success());
        let report =
            block_on(Directory::read(disk, &Target::dir(into.path()), deep, &|_| {})).unwrap().report;
        assert_eq!(report.findings, [], "{}", capture.name);
        let [ours, theirs] = [into.path(), source.dir()]
            .map(|dir| block_on(state_at(disk, dir, Point::End, &|_| {})).unwrap());
        assert_eq!((ours.end, ours.image.topics()), (theirs.end, theirs.image.topics()), "{}", capture.name);
        count += 1;
    }
    assert!(count > 20, "{count}");
}

#[test]
fn no_path_and_no_link_leads_out_of_the_directory() {
    assert!(matches!(fault(of_entries(&[file("a/../../x"), file(SEGMENT)])), ArchiveFault::Path(_)));
    assert_eq!(of_entries(&[file(&format!("/var/kafka/{SEGMENT}"))]).unwrap(), PathBuf::from("var/kafka"));
    for kind in [EntryType::Symlink, EntryType::Link] {
        assert_eq!(of_entries(&[entry("up", kind, 0), file("up/x"), file(SEGMENT)]).unwrap(), PathBuf::new());
        assert!(matches!(fault(of_entries(&[entry(SEGMENT, kind, 0)])), ArchiveFault::Link(_)));
    }
}

#[test]
fn sizes_are_refused_before_their_bytes_are_read() {
    let endless = |head: Vec<u8>| fault(unpacked(head.chain(std::io::repeat(b'a')))).to_string();
    assert!(endless(entry(SEGMENT, EntryType::Regular, 33 << 30)).contains("bytes outside of topics"));
    assert!(
        endless(entry("orders-0/x", EntryType::Regular, 257 << 30)).contains("more than 274877906944 bytes")
    );
    for kind in [EntryType::GNULongName, EntryType::XHeader] {
        assert!(endless(entry("x", kind, 1 << 32)).contains("a header is larger than 1 MiB"));
    }
    assert!(endless(file(&"a/".repeat(33))).contains("folders in one path"));
    assert!(fault(of_entries(&vec![file("x"); 20_001])).to_string().contains("20000 files"));
}

#[test]
fn the_log_is_the_one_above_all_others() {
    let at = |dir: &str| file(&format!("{dir}/{SEGMENT}"));
    let topic = file("kafka-1/orders-0/00000000000000000000.log");
    assert_eq!(
        of_entries(&[at("kafka-1/kraftlog.earlier/1"), topic.clone(), at("kafka-1")]).unwrap(),
        PathBuf::from("kafka-1")
    );
    assert!(matches!(fault(of_entries(&[topic])), ArchiveFault::NoLog));
    let sparse = file("a/__cluster_metadata-0/GNUSparseFile.7/00000000000000000009.log");
    assert!(matches!(fault(of_entries(&[at("a"), sparse])), ArchiveFault::Sparse(_)));
    for other in ["b", "b/c"] {
        assert!(matches!(fault(of_entries(&[at("a"), at(other)])), ArchiveFault::SeveralLogs(..)));
    }
}

/// A user saw: `restore` took the old log in `kafka` for "the newest one", and did not name that in `kafka/data`.
#[test]
fn only_the_logs_in_our_own_folders_are_passed_over() {
    let beside_log = |other: &str| of_entries(&[file(&format!("kafka/{SEGMENT}")), file(other)]);

    for other in [
        &format!("kafka/data/{SEGMENT}"),
        "kafka/__cluster_metadata-0.bak/00000000000000000000.log",
        "kafka/metadata-20261228/quorum-state",
    ] {
        assert!(matches!(fault(beside_log(other)), ArchiveFault::SeveralLogs(..)), "{other}");
    }
    for other in [
        &format!("kafka/.backup/tmp/{SEGMENT}"),
        &format!("kafka/kraftlog.old-1/{SEGMENT}"),
        "kafka/__cluster_metadata-0/kraftlog.repair-1/00000000000000000000.log",
        "kafka/__cluster_metadata-0.0123456789abcdef0123456789abcdef-delete/quorum-state",
        "kafka/orders-0.bak/00000000000000000000.log",
    ] {
        assert_eq!(beside_log(other).unwrap(), PathBuf::from("kafka"), "{other}");
    }
}

#[test]
fn many_zeros_after_the_last_file_count_only_as_the_rest_of_a_large_record() {
    let of_length = |bytes: u64| unpacked(file(SEGMENT).chain(std::io::repeat(0)).take(bytes));

    of_length(2 << 20).unwrap();
    for bytes in [(2 << 20) + 10_240, u64::MAX] {
        assert!(fault(of_length(bytes)).to_string().contains("zeros after its last file"));
    }
}

#[test]
fn every_cut_archive_is_refused_and_so_is_a_newer_format() {
    let archive = Archive::make(Node::formatted(1).path(), &options(), &|_| {}).unwrap();
    let bytes = std::fs::read(archive.path()).unwrap();
    let mut plain = Vec::new();
    flate2::read::GzDecoder::new(&bytes[..]).read_to_end(&mut plain).unwrap();
    (0..bytes.len()).step_by(3).chain([bytes.len() - 1]).for_each(|len| drop(fault(unpacked(&bytes[..len]))));
    (0..plain.len() - 512).step_by(256).for_each(|len| drop(fault(unpacked(&plain[..len]))));
    unpacked(bytes.chain(&[0; 9000][..])).unwrap();

    assert_eq!(&plain[512..530], b"kraftlog.backup 1\n");
    plain[528] = b'2';
    assert!(matches!(unpacked(&plain[..]), Err(BackupError::Newer { found: 2, .. })));
}
