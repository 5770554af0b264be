//! Power cuts and kills.

use super::{append_numbers, numbers, records};
use crate::store::sim::Sim;
use crate::support::sim_node::disks_during;
use kraftlog::bare_log::LogKind;
use kraftlog::io::Op;
use kraftlog_codecs::crc;
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, mpsc};

/// What the application has been told, and what it has asked for.
#[derive(Default, Clone, Copy)]
struct Promises {
    acknowledged_end: u64,
    purge_asked: u64,
    purge_done: u64,
}

#[test]
fn a_power_cut_at_any_step_keeps_each_acknowledged_record_that_was_not_purged() {
    let (sim, promises) = (Sim::new().with_small_segments(), Arc::new(Mutex::new(Promises::default())));
    let (seen, (keep, crashes)) = (Arc::clone(&promises), mpsc::channel());
    sim.disk().on_step(move |disk, step| {
        for seed in (0..3).filter(|_| step.changes()) {
            keep.send((step.to_string(), disk.crash(3 * step.number + seed), *seen.lock().unwrap())).unwrap();
        }
        None
    });

    for kept in [2, 0] {
        let wal = sim.wal();
        for _ in 0..5 {
            sim.block_on(append_numbers(&wal, 1));
            promises.lock().unwrap().acknowledged_end += 1;
        }

        let offset = wal.offsets().end - kept;
        promises.lock().unwrap().purge_asked = offset;
        assert_eq!(sim.block_on(wal.purge_before(offset)).unwrap(), offset);
        promises.lock().unwrap().purge_done = offset;
        sim.block_on(wal.close()).unwrap();
    }
    sim.disk().clear_hook();

    let mut count = 0;
    for (step, disk, Promises { acknowledged_end, purge_asked, purge_done }) in crashes.try_iter() {
        println!("before {step}");
        let restarted = sim.restart_on(disk);
        let wal = restarted.wal();
        restarted.block_on(async {
            let offsets = wal.offsets();
            assert!([purge_done, purge_asked].contains(&offsets.start), "{offsets:?}");
            assert!(offsets.end >= acknowledged_end, "{offsets:?}");
            assert_eq!(records(&wal).await, numbers(offsets.clone()));

            // The application repeats its call, and continues.
            assert_eq!(wal.purge_before(purge_asked).await.unwrap(), purge_asked);
            assert_eq!(wal.append(["next"]).await.unwrap(), offsets.end);
        });
        count += 1;
    }
    assert!(count > 200, "{count} power cuts");
}

#[test]
fn the_records_of_an_append_survive_together_or_not_at_all() {
    let sim = Sim::new();
    let wal = sim.wal();
    sim.block_on(wal.append(["first"])).unwrap();

    let disks = disks_during(&sim, || _ = sim.block_on(wal.append([[b'x'; 700]; 5])).unwrap());
    let crashes = (0..40).map(|seed| disks.last().unwrap().crash(seed));
    let ends = crashes.map(|disk| sim.restart_on(disk).wal().offsets().end);
    assert_eq!(BTreeSet::from_iter(ends), [1, 6].into());
}

/// A kill in the middle of a write leaves its first pages in preallocated space.
#[test]
fn each_kill_in_a_large_append_opens() {
    let sim = Sim::new();
    let wal = sim.wal();
    let mut rng = fastrand::Rng::with_seed(1);
    let records =
        Vec::from_iter((0..1000).map(|_| Vec::from_iter(std::iter::repeat_with(|| rng.u8(1..)).take(4000))));

    // Only this earlier record has zeros.
    sim.block_on(wal.append([[0; 2000]])).unwrap();
    sim.rest();
    let segment = sim.last_file(".log");

    let (keep, before) = mpsc::channel();
    let path = segment.clone();
    sim.disk().on_step(move |disk, step| {
        if step.path == path && step.op == Op::Write {
            keep.send(disk.fork(1)).unwrap();
        }
        None
    });
    sim.block_on(wal.append(&records)).unwrap();
    sim.disk().clear_hook();
    let (before, bytes) = (before.try_iter().last().unwrap(), sim.disk().read(&segment).unwrap());

    let size = |at: usize| 12 + u32::from_be_bytes(bytes[at + 8..at + 12].try_into().unwrap()) as usize;
    let (start, end) = (size(0), size(0) + size(size(0)));
    let old = before.read(&segment).unwrap();
    assert!(old.len() >= end && old[start..].iter().all(|byte| *byte == 0), "the space is preallocated");

    // An open for each place would take long, so this finds those whose CRC differs as it would by one bit.
    let stored = crc::crc32c(&bytes[start + 21..end]);
    let cuts = Vec::from_iter((4096..end).step_by(4096));
    let differences: HashMap<u32, usize> = HashMap::from_iter(
        cuts.iter()
            .map(|&cut| (crc::extend_zeros(crc::crc32c(&bytes[start + 21..cut]), end - cut) ^ stored, cut)),
    );
    let mut is_near = vec![false; 1 << 20];
    differences.keys().for_each(|difference| is_near[(difference >> 12) as usize] = true);

    let (mut one, mut suspects) = (0x82f6_3b78_u32, vec![cuts[500]]);
    for _ in 0..(end - start - 21) * 8 {
        if is_near[(one >> 12) as usize] {
            suspects.extend(differences.get(&one));
        }
        one = (one >> 1) ^ ((one & 1) * 0x82f6_3b78);
    }

    assert!(suspects.len() > 1, "no place looks like a wrong bit");
    for cut in suspects {
        let (disk, mut torn) = (before.fork(1), old.clone());
        torn[..cut].copy_from_slice(&bytes[..cut]);
        disk.write(&segment, &torn).unwrap();
        sim.restart_on(disk)
            .try_open(LogKind::Wal)
            .unwrap_or_else(|error| panic!("a kill after {cut} bytes: {error:?}"));
    }
}
