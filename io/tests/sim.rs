//! The simulated machine itself: what a crash can leave, what a sync covers, what faults do, and that a seed
//! repeats a run.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use bytes::{Bytes, BytesMut};
use kraftlog_io::sim::{AllCrashes, Errno, Fault, FileSystem, Latency, Machine, SECTOR_BYTES, SimDisk};
use kraftlog_io::{AppendSyncError, Disk, IoErrorKind, Op, OpenHow, atomic};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::Path;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::Duration;

const NEW: OpenHow = OpenHow::CreateNew { mode: 0o644 };

/// Runs work in a lane and returns its result.
fn lane<T: Send + 'static, F: Future<Output = T>>(
    machine: &Machine,
    work: impl FnOnce(Arc<dyn Disk>) -> F + Send + 'static,
) -> T {
    let answer = Arc::new(Mutex::new(None));
    let to = Arc::clone(&answer);
    let lane = Box::new(move |disk| {
        Box::pin(async move {
            let done = work(disk).await;
            *to.lock().unwrap() = Some(done);
        }) as kraftlog_io::LocalFuture<'static, ()>
    });
    machine.rt().spawn_lane("test", Path::new("/"), lane).unwrap();
    let sleeper = machine.rt();
    machine.block_on(async {
        while answer.lock().unwrap().is_none() {
            sleeper.sleep(Duration::from_micros(10)).await;
        }
    });
    answer.lock().unwrap().take().unwrap()
}

fn every_crash(disk: &SimDisk) -> Vec<SimDisk> {
    let mut walk = AllCrashes::default();
    let found: Vec<SimDisk> = std::iter::from_fn(|| disk.next_crash(&mut walk, 0)).collect();
    assert_eq!(found.len(), disk.crashes(usize::MAX));
    found
}

fn bytes(content: &[u8]) -> Vec<Bytes> {
    vec![Bytes::copy_from_slice(content)]
}

#[test]
fn each_unsynced_sector_length_and_name_survives_independently() {
    let machine = Machine::new(1);
    let path = Path::new("/file");
    lane(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), NEW).await.unwrap();
        file.write_at(0, bytes(&[b'a'; 3 * SECTOR_BYTES])).await.unwrap();
    });
    let found: BTreeSet<Option<Vec<u8>>> =
        every_crash(machine.disk()).iter().map(|disk| disk.read(path)).collect();
    // No name; a name without a length; or three sectors, each written or zero.
    assert_eq!(found.len(), 1 + 1 + 8);
    assert!(found.contains(&None));
    assert!(found.contains(&Some(Vec::new())));
    let mut torn = vec![b'a'; 3 * SECTOR_BYTES];
    torn[SECTOR_BYTES..2 * SECTOR_BYTES].fill(0);
    assert!(found.contains(&Some(torn)), "only the second sector is missing");
}

#[test]
fn on_ext4_a_length_is_not_durable_before_its_bytes() {
    let machine = Machine::with_disk(SimDisk::new(FileSystem::Ext4, 1), Latency::None, 1);
    let path = Path::new("/file");
    lane(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), NEW).await.unwrap();
        file.write_at(0, bytes(&[b'a'; 3 * SECTOR_BYTES])).await.unwrap();
    });
    let found: BTreeSet<Option<Vec<u8>>> =
        every_crash(machine.disk()).iter().map(|disk| disk.read(path)).collect();
    let whole = vec![b'a'; 3 * SECTOR_BYTES];
    assert_eq!(found, BTreeSet::from([None, Some(Vec::new()), Some(whole)]));
}

#[test]
fn a_sync_makes_the_content_durable_but_not_the_name() {
    let machine = Machine::new(1);
    lane(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), NEW).await.unwrap();
        file.append_and_sync(0, &bytes(b"content"), Some(Box::new(|| {}))).await.unwrap();
    });
    let found: BTreeSet<Option<Vec<u8>>> =
        every_crash(machine.disk()).iter().map(|disk| disk.read(Path::new("/file"))).collect();
    assert_eq!(found, BTreeSet::from([None, Some(b"content".to_vec())]));
    lane(&machine, async |disk| disk.sync_dir(Path::new("/")).await.unwrap());
    assert_eq!(machine.disk().crashes(10), 1, "everything is durable");
}

#[test]
fn what_is_written_out_can_be_lost_until_it_is_synced() {
    let machine = Machine::new(1);
    let path = Path::new("/file");
    machine.disk().write(path, b"").unwrap();
    lane(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), OpenHow::Write).await.unwrap();
        file.write_at(0, bytes(b"content")).await.unwrap();
        file.write_out(0..7).await.unwrap();
    });
    let found: BTreeSet<Vec<u8>> =
        every_crash(machine.disk()).iter().map(|disk| disk.read(path).unwrap()).collect();
    assert!(found.contains(&b""[..]) && found.contains(&b"content"[..]), "{found:?}");
}

#[test]
fn half_a_rename_can_survive_on_a_weak_file_system_but_not_on_ext4() {
    for (file_system, ways) in [(FileSystem::Weak, 4), (FileSystem::Ext4, 2)] {
        let disk = SimDisk::new(file_system, 1);
        disk.write(Path::new("/old"), b"content").unwrap();
        let machine = Machine::with_disk(disk, Latency::None, 1);
        lane(&machine, async |disk| disk.rename(Path::new("/old"), Path::new("/new")).await.unwrap());
        let found: BTreeSet<Vec<_>> =
            every_crash(machine.disk()).iter().map(|disk| disk.files().into_keys().collect()).collect();
        assert_eq!(found.len(), ways, "{file_system:?}: {found:?}");
    }
}

#[test]
fn after_a_failed_sync_the_next_one_returns_ok_and_writes_nothing() {
    for cache_keeps in [true, false] {
        let disk = SimDisk::new(FileSystem::Weak, 3);
        disk.write(Path::new("/file"), &[b'o'; 8 * SECTOR_BYTES]).unwrap();
        let machine = Machine::with_disk(disk, Latency::None, 1);
        let mut failed = false;
        machine.disk().on_step(move |_, step| {
            let fails = step.op == Op::Sync && !std::mem::replace(&mut failed, step.op == Op::Sync);
            fails.then_some(Fault::LostSync { cache_keeps })
        });
        let read = lane(&machine, async |disk| {
            let file = disk.open(Path::new("/file"), OpenHow::Write).await.unwrap();
            let new = [b'n'; 8 * SECTOR_BYTES];
            let appended = file.append_and_sync(0, &bytes(&new), Some(Box::new(|| {}))).await;
            assert!(
                matches!(appended, Err(AppendSyncError::Sync(error)) if error.kind() == IoErrorKind::Failed)
            );
            file.sync_data().await.unwrap();
            file.read_at(0, 1 << 20, BytesMut::new()).await.unwrap()
        });
        let found = machine.disk().crash(1).read(Path::new("/file")).unwrap();
        assert!(found.contains(&b'o') && found.contains(&b'n'), "a part is durable, a part is lost");
        if cache_keeps {
            assert!(read.iter().all(|byte| *byte == b'n'), "the cache has what was written");
        } else {
            assert_eq!(read, found, "the cache has what is durable");
        }
    }
}

#[test]
fn bytes_that_a_truncation_with_a_failed_sync_removed_do_not_come_back_when_the_file_grows() {
    for seed in 0..32 {
        let disk = SimDisk::new(FileSystem::Weak, seed);
        disk.write(Path::new("/file"), b"kept, removed").unwrap();
        let machine = Machine::with_disk(disk, Latency::None, seed);

        let mut has_failed = false;
        machine.disk().on_step(move |_, step| {
            let fails = step.op == Op::Sync && !std::mem::replace(&mut has_failed, true);
            fails.then_some(Fault::LostSync { cache_keeps: false })
        });
        lane(&machine, async |disk| {
            let file = disk.open(Path::new("/file"), OpenHow::Write).await.unwrap();
            file.set_len(4).await.unwrap();
            file.sync_data().await.unwrap_err();

            file.write_at(4, bytes(b"!")).await.unwrap();
            file.sync_data().await.unwrap();
            file.set_len(8).await.unwrap();
        });

        assert_eq!(machine.disk().read(Path::new("/file")).unwrap(), b"kept!\0\0\0", "seed {seed}");
    }
}

#[test]
fn a_short_write_is_continued_and_a_full_disk_takes_what_fits() {
    let disk = SimDisk::new(FileSystem::Weak, 3);
    disk.set_capacity(Some(1000));
    let machine = Machine::with_disk(disk, Latency::None, 1);
    let writes = Arc::new(Mutex::new(0));
    let count = Arc::clone(&writes);
    machine.disk().on_step(move |_, step| {
        (step.op == Op::Write).then(|| *count.lock().unwrap() += 1);
        (step.op == Op::Write && step.len > 100).then_some(Fault::ShortWrite)
    });
    let full = lane(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), NEW).await.unwrap();
        file.write_at(0, bytes(&[b'a'; 900])).await.unwrap();
        file.write_at(900, bytes(&[b'b'; 200])).await.unwrap_err().kind()
    });
    assert_eq!(full, IoErrorKind::NoSpace);
    assert!(*writes.lock().unwrap() > 3);
    let content = machine.disk().read(Path::new("/file")).unwrap();
    assert!(content.starts_with(&[b'a'; 900]));
    assert_eq!(content.len(), 1000, "what fits was written");
}

#[test]
fn flipped_bits_and_misdirected_accesses_return_no_error() {
    for fault in [Fault::BitFlip, Fault::Misdirected] {
        for op in [Op::Read, Op::Write] {
            let disk = SimDisk::new(FileSystem::Weak, 5);
            let sectors: Vec<u8> = (0..16_u8).flat_map(|sector| [sector; SECTOR_BYTES]).collect();
            disk.write(Path::new("/file"), &sectors).unwrap();
            let machine = Machine::with_disk(disk, Latency::None, 1);
            machine.disk().on_step(move |_, step| (step.op == op).then_some(fault));
            let (at, new) = (3 * SECTOR_BYTES, [b'n'; SECTOR_BYTES]);
            let read = lane(&machine, async move |disk| {
                let file = disk.open(Path::new("/file"), OpenHow::Write).await.unwrap();
                file.write_at(at as u64, bytes(&new)).await.unwrap();
                file.read_at(at as u64, SECTOR_BYTES, BytesMut::new()).await.unwrap()
            });
            assert_ne!(&read[..], &new[..], "{fault:?} of {op:?}");
        }
    }
}

#[test]
fn bytes_after_a_truncation_read_as_zeros_when_the_file_grows_again_also_after_a_crash() {
    let machine = Machine::new(1);
    lane(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), NEW).await.unwrap();
        file.write_at(0, bytes(&[b'a'; 700])).await.unwrap();
        file.sync_all().await.unwrap();
        disk.sync_dir(Path::new("/")).await.unwrap();
        file.set_len(600).await.unwrap();
        file.set_len(700).await.unwrap();
    });
    for found in every_crash(machine.disk()) {
        let content = found.read(Path::new("/file")).unwrap();
        assert!(content.len() == 600 || content.len() == 700);
        assert!(content[..600].iter().all(|byte| *byte == b'a'));
        let tail = &content[600..];
        assert!(tail.iter().all(|byte| *byte == b'a') || tail.iter().all(|byte| *byte == 0));
    }
}

#[test]
fn a_directory_with_an_unsynced_name_is_lost_with_all_its_files() {
    let machine = Machine::new(1);
    lane(&machine, async |disk| {
        disk.create_dir(Path::new("/dir")).await.unwrap();
        atomic::replace(&*disk, Path::new("/dir/file"), b"content", 0o644).await.unwrap();
    });
    let found: BTreeSet<_> =
        every_crash(machine.disk()).iter().map(|disk| disk.read(Path::new("/dir/file"))).collect();
    assert_eq!(found, BTreeSet::from([None, Some(b"content".to_vec())]));
}

/// Three clients, each of which writes and syncs a file. Returns every step as text.
fn history(seed: u64) -> (Vec<String>, u64, u64) {
    let machine = Machine::with_disk(SimDisk::new(FileSystem::Weak, seed), Latency::Between(1, 100), seed);
    let seen = Arc::new(Mutex::new(Vec::new()));
    let note = Arc::clone(&seen);
    machine.disk().on_step(move |disk, step| {
        note.lock().unwrap().push(format!("{step} on {:x}", disk.fingerprint()));
        (step.number % 7 == 0 && step.op == Op::Write).then_some(Fault::Fails(Errno::IO))
    });
    let left = Rc::new(RefCell::new(3));
    for client in 0..3 {
        let rt = machine.rt();
        rt.spawn_lane(
            "client",
            Path::new("/"),
            Box::new(move |disk| {
                Box::pin(async move {
                    let path = format!("/client-{client}");
                    let file = disk.open(Path::new(&path), NEW).await.unwrap();
                    for round in 0..10 {
                        let _ = file
                            .append_and_sync(round * 600, &bytes(&[client; 600]), Some(Box::new(|| {})))
                            .await;
                    }
                })
            }),
        )
        .unwrap();
        let (left, rt) = (Rc::clone(&left), machine.rt());
        machine.spawn(async move {
            rt.sleep(Duration::from_millis(50 + rt.random() % 50)).await;
            *left.borrow_mut() -= 1;
        });
    }
    let rt = machine.rt();
    machine.block_on(rt.sleep(Duration::from_secs(1)));
    assert_eq!(*left.borrow(), 0, "all clients ended");
    let text = seen.lock().unwrap().clone();
    assert!(text.len() > 50, "{} steps", text.len());
    (text, machine.disk().crash(seed).fingerprint(), rt.random())
}

#[test]
fn a_seed_repeats_a_history_byte_for_byte_and_another_seed_does_not() {
    for seed in [1, 2, 77] {
        assert_eq!(history(seed), history(seed), "seed {seed}");
    }
    assert_ne!(history(1), history(2));
}

#[test]
fn a_blocked_machine_panics_instead_of_waiting_forever() {
    let blocked = std::panic::catch_unwind(|| {
        let machine = Machine::new(9);
        machine.block_on(std::future::pending::<()>());
    });
    let text = *blocked.unwrap_err().downcast::<String>().unwrap();
    assert!(text.contains("is blocked") && text.contains("seed 9"), "{text}");
}

#[test]
fn a_crashed_disk_has_no_locks() {
    let disk = SimDisk::new(FileSystem::Weak, 1);
    disk.make_dir(Path::new("/dir")).unwrap();
    let machine = Machine::with_disk(disk.clone(), Latency::None, 1);
    let lock = machine.rt().lock_dir(Path::new("/dir")).unwrap();
    assert!(lock.is_intact());
    assert!(machine.rt().lock_dir(Path::new("/dir/../dir")).is_err(), "both paths name the same directory");
    let found = disk.crash(1);
    let after = Machine::with_disk(found, Latency::None, 1);
    after.rt().lock_dir(Path::new("/dir")).unwrap();
    drop(lock);
    machine.rt().lock_dir(Path::new("/dir")).unwrap();
}

/// Starts work in a lane and does not wait for it.
fn start<F: Future<Output = ()> + 'static>(
    machine: &Machine,
    work: impl FnOnce(Arc<dyn Disk>) -> F + Send + 'static,
) {
    let lane = Box::new(move |disk| Box::pin(work(disk)) as kraftlog_io::LocalFuture<'static, ()>);
    machine.rt().spawn_lane("test", Path::new("/"), lane).unwrap();
}

/// A machine on which a sync of this kind takes a millisecond, with a durable file of three sectors.
fn slow_sync(op: Op) -> Machine {
    let disk = SimDisk::new(FileSystem::Weak, 1);
    disk.write(Path::new("/file"), &[b'o'; 3 * SECTOR_BYTES]).unwrap();
    Machine::with_disk(disk, Latency::Of(op, 1000, 1000), 1)
}

fn wait(machine: &Machine, micros: u64) {
    machine.block_on(machine.rt().sleep(Duration::from_micros(micros)));
}

/// Every content that `/file` may have after a power cut, one letter for each sector.
fn sectors_after_a_crash(machine: &Machine) -> BTreeSet<String> {
    let letters = |disk: &SimDisk| {
        let content = disk.read(Path::new("/file")).unwrap();
        let sectors = content.chunks(SECTOR_BYTES);
        sectors.map(|sector| char::from(sector[0])).collect::<String>()
    };
    every_crash(machine.disk()).iter().map(letters).collect()
}

fn strings<const N: usize>(texts: [&str; N]) -> BTreeSet<String> {
    texts.map(str::to_owned).into()
}

#[test]
fn a_power_cut_during_a_sync_leaves_any_part_of_what_the_sync_covers() {
    let machine = slow_sync(Op::Sync);
    start(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), OpenHow::Write).await.unwrap();
        file.write_at(0, bytes(&[b'n'; 2 * SECTOR_BYTES])).await.unwrap();
        file.sync_data().await.unwrap();
    });
    wait(&machine, 500);
    assert_eq!(sectors_after_a_crash(&machine), strings(["ooo", "noo", "ono", "nno"]));
    wait(&machine, 1000);
    assert_eq!(sectors_after_a_crash(&machine), strings(["nno"]), "the sync has ended");
}

#[test]
fn a_sync_does_not_cover_what_is_written_while_it_runs() {
    let machine = slow_sync(Op::Sync);
    start(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), OpenHow::Write).await.unwrap();
        file.write_at(0, bytes(&[b'n'; 2 * SECTOR_BYTES])).await.unwrap();
        file.sync_data().await.unwrap();
    });
    wait(&machine, 500);
    lane(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), OpenHow::Write).await.unwrap();
        file.write_at(SECTOR_BYTES as u64, bytes(&[b'l'; 2 * SECTOR_BYTES])).await.unwrap();
    });
    wait(&machine, 1000);
    assert_eq!(sectors_after_a_crash(&machine), strings(["nno", "nlo", "nnl", "nll"]));
}

#[test]
fn a_directory_sync_takes_effect_at_its_end_and_covers_only_earlier_names() {
    let machine = slow_sync(Op::SyncDir);
    let create = async |disk: Arc<dyn Disk>, path: &str| drop(disk.open(Path::new(path), NEW).await.unwrap());
    let names = |machine: &Machine| -> BTreeSet<String> {
        let name = |path: &std::path::PathBuf| path.to_string_lossy().into_owned();
        let names = |disk: &SimDisk| disk.files().keys().map(name).collect::<String>();
        every_crash(machine.disk()).iter().map(names).collect()
    };
    start(&machine, async move |disk| {
        create(Arc::clone(&disk), "/before").await;
        disk.sync_dir(Path::new("/")).await.unwrap();
    });
    wait(&machine, 500);
    assert_eq!(names(&machine), strings(["/file", "/before/file"]));
    lane(&machine, async move |disk| create(disk, "/during").await);
    wait(&machine, 1000);
    assert_eq!(names(&machine), strings(["/before/file", "/before/during/file"]));
}

#[test]
fn an_append_that_writes_and_syncs_in_one_step_covers_only_its_own_bytes() {
    let machine = slow_sync(Op::Sync);
    start(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), OpenHow::Write).await.unwrap();
        file.write_at(0, bytes(&[b'n'; SECTOR_BYTES])).await.unwrap();
        file.append_and_sync(3 * SECTOR_BYTES as u64, &bytes(&[b'a'; SECTOR_BYTES]), None).await.unwrap();
    });
    wait(&machine, 500);
    let during = strings(["ooo", "noo", "ooo\0", "noo\0", "oooa", "nooa"]);
    assert_eq!(sectors_after_a_crash(&machine), during);
    wait(&machine, 1000);
    assert_eq!(sectors_after_a_crash(&machine), strings(["oooa", "nooa"]));
}

#[test]
fn a_failed_sync_loses_only_what_it_covered() {
    let machine = slow_sync(Op::Sync);
    let mut failed = false;
    machine.disk().on_step(move |_, step| {
        let fails = step.op == Op::Sync && !std::mem::replace(&mut failed, step.op == Op::Sync);
        fails.then_some(Fault::LostSync { cache_keeps: true })
    });
    start(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), OpenHow::Write).await.unwrap();
        file.write_at(0, bytes(&[b'n'; SECTOR_BYTES])).await.unwrap();
        file.sync_data().await.unwrap_err();
    });
    wait(&machine, 500);
    assert_eq!(sectors_after_a_crash(&machine), strings(["ooo", "noo"]), "nothing is decided yet");
    lane(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), OpenHow::Write).await.unwrap();
        file.write_at(2 * SECTOR_BYTES as u64, bytes(&[b'l'; SECTOR_BYTES])).await.unwrap();
    });
    wait(&machine, 1000);
    let found = sectors_after_a_crash(&machine);
    assert!(found == strings(["ooo", "ool"]) || found == strings(["noo", "nol"]), "{found:?}");
    lane(&machine, async |disk| {
        let file = disk.open(Path::new("/file"), OpenHow::Write).await.unwrap();
        file.sync_data().await.unwrap();
    });
    let found = sectors_after_a_crash(&machine);
    assert!(found == strings(["ool"]) || found == strings(["nol"]), "{found:?}");
}

#[test]
fn the_end_of_a_sync_is_the_last_moment_at_which_a_power_cut_loses_a_part() {
    for latency in [Latency::None, Latency::Between(1, 100)] {
        let disk = SimDisk::new(FileSystem::Weak, 1);
        let machine = Machine::with_disk(disk, latency, 1);
        let seen = Arc::new(Mutex::new(Vec::new()));
        let record = Arc::clone(&seen);
        machine.disk().on_sync_end(move |disk, step| {
            record.lock().unwrap().push((step.op, disk.crashes(100), disk.fork(0)));
        });
        lane(&machine, async |disk| {
            atomic::replace(&*disk, Path::new("/file"), b"content", 0o644).await.unwrap();
        });
        let seen: Vec<(Op, usize)> = seen.lock().unwrap().iter().map(|(op, ways, _)| (*op, *ways)).collect();
        // The temporary file: no name, no length, zeros, or the content. Then both names of the rename.
        assert_eq!(seen, [(Op::Sync, 4), (Op::SyncDir, 4)], "{latency:?}");
        assert_eq!(machine.disk().crashes(100), 1);
    }
}
