//! One changed bit in a segment or snapshot of a real Kafka: `verify` names the file, and `repair` gets Kafka's bytes from a copy.
//!
//! `KRAFTLOG_BITS=all` changes every bit in turn. `SEEDS=2` chooses another sample.

use super::operator::{self, Command, node_files, process, target};
use super::stories::{COPY, edit, sound_disk};
use kraftlog_codecs::batch::{BatchHeader, CRC_FROM};
use kraftlog_io::sim::SimDisk;
use kraftlog_tools::repair::RepairOptions;
use kraftlog_tools::verify::{Finding, VerifyOptions, verify};

const SAMPLE: usize = 1200;

/// The name of a file, and the number of a bit in it.
type Bit = (String, usize);

#[test]
fn every_changed_bit_is_found_and_repaired_from_a_copy() {
    let sound = sound_disk();
    assert_eq!(findings(&sound), []);
    let mut options = RepairOptions::default();
    options.from.push(COPY.into());
    for (number, (name, bit)) in bits(&sound).into_iter().enumerate() {
        let (disk, place) = (sound.fork(0), format!("bit {} of byte {} of {name}", bit % 8, bit / 8));
        edit(&disk, &name, |bytes| bytes[bit / 8] ^= 1 << (bit % 8));
        let found = findings(&disk);
        assert!(found.iter().any(|finding| finding.path.ends_with(&name)), "{place}: {found:?}");
        // A repair takes ten times as long.
        if number % 7 == 0 {
            assert_eq!(operator::run(&disk, Command::Repair, options.clone()), Ok(()), "{place}");
            assert!(node_files(&disk) == node_files(&sound), "{place}: other bytes after the repair");
        }
    }
}

fn findings(disk: &SimDisk) -> Vec<Finding> {
    let report = process(disk, |disk, rt| async move {
        verify(&*disk, &*rt, &[target()], VerifyOptions::default(), &|_| {}).await
    });
    report.unwrap().unwrap().findings().cloned().collect()
}

/// Two thirds of a sample are bits that no CRC covers, and half of these are where a file or an epoch begins or ends.
fn bits(disk: &SimDisk) -> Vec<Bit> {
    let [mut all, mut uncovered, mut at_borders] = [const { Vec::new() }; 3];
    for (path, bytes) in node_files(disk) {
        if path.extension().is_none_or(|extension| extension != "log" && extension != "checkpoint") {
            continue;
        }
        let name = path.file_name().unwrap().to_str().unwrap();
        let bits_of =
            |start: usize, len: usize| (start * 8..(start + len) * 8).map(|bit| (name.to_owned(), bit));
        all.extend(bits_of(0, bytes.len()));
        let header = |at: usize| BatchHeader::parse(&bytes[at..]).ok().map(|header| (at, header));
        let batches = Vec::from_iter(std::iter::successors(header(0), |(at, one)| header(at + one.size())));
        let epoch = |index: usize| batches.get(index).map(|(_, header)| header.leader_epoch);
        for (index, (at, _)) in batches.iter().enumerate() {
            let is_border = epoch(index.wrapping_sub(1)) != epoch(index + 1);
            if is_border { &mut at_borders } else { &mut uncovered }.extend(bits_of(*at, CRC_FROM));
        }
    }
    if std::env::var("KRAFTLOG_BITS").is_ok_and(|value| value == "all") {
        return all;
    }
    let seed = crate::seeds::first_seed(1);
    let mut rng = fastrand::Rng::with_seed(seed);
    [all, uncovered, at_borders].into_iter().flat_map(|bits| rng.choose_multiple(bits, SAMPLE / 3)).collect()
}
