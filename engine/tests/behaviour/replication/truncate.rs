//! A follower removes what the new leader does not have.

use crate::support::sim_node::{DIR, both, disks_during, leader, machine, part, try_open, used_bytes};
use crate::support::{Place, append, append_from_leader, batch, batch_at, big_batch, chain, lead, wait};
use kraftlog::bare_log::{AppendError, ElectionError, Isolation, LogError};
use kraftlog::{Epoch, EpochEnd, ErrorKind, LogConfig, MetadataLog, NodeId, Offset, Voter, VoterSet};
use kraftlog_codecs::batch::{Batch, Batches};
use kraftlog_codecs::index::TimeIndex;
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, FileSystem, Latency, Machine, SimDisk};
use std::cell::Cell;
use std::path::Path;

/// Segments of a few batches.
fn small_segments() -> LogConfig {
    let mut config = LogConfig::default();
    config.segment_bytes_max = 8000;
    config
}

/// Appends batches of 2,000 bytes with one record each, as a follower.
fn follow(log: &MetadataLog, epoch: i32, offsets: std::ops::Range<i64>) {
    for offset in offsets {
        let ticket = log.append_as_follower(Epoch(epoch), big_batch(offset, epoch, 2000)).unwrap().ticket();
        ticket.unwrap().durable_blocking().unwrap();
    }
}

fn place_of(batch: &Batch<'_>) -> (i32, i64) {
    (batch.header().leader_epoch, batch.header().base_offset)
}

/// Epoch and base offset of each batch.
fn batches(log: &MetadataLog) -> Vec<(i32, i64)> {
    let mut found = Vec::new();
    let mut from = log.start_offset();
    while from < log.end_offset() {
        let read = wait(log.read(from, Isolation::Uncommitted, 1 << 20)).unwrap();
        found.extend(Batches::new(&read.bytes).map(|(_, batch)| place_of(&batch.unwrap())));
        from = read.next;
    }
    found
}

on_every_backend! {
    // Kafka searches by time in this file.
    fn the_time_index_keeps_the_records_that_stay(place: &Place) {
        let (log, _) = place.open();
        place.run(async {
            for at in 0..8 {
                append_from_leader(&log, 1, batch_at(at * 700, 1, 700, 1000 * at)).await;
            }
            log.truncate_to(Offset(4 * 700)).await.unwrap();
            log.close().await.unwrap();
        });
        let bytes = place.read(&place.part().join("00000000000000000000.timeindex"));
        let times: Vec<_> = TimeIndex::check(&bytes).unwrap().entries().map(|entry| (entry.timestamp, entry.relative_offset)).collect();
        assert_eq!(times, [(1000, 1399), (2000, 2099), (3000, 2799)]);
    }

    fn a_diverged_log_is_truncated_and_gets_the_batches_of_the_new_leader(place: &Place) {
        let (log, _) = place.open_with(small_segments());
        follow(&log, 1, 0..10);
        follow(&log, 2, 10..17);
        // The new leader has epoch 1 up to offset 6 only.
        let end = EpochEnd { epoch: Epoch(1), end_offset: Offset(6) };
        assert_eq!(wait(log.truncate_to_end_offset(end)).unwrap(), Offset(6));
        let ends = log.ends();
        assert_eq!((ends.end, ends.durable_end, log.last_epoch()), (Offset(6), Offset(6), Epoch(1)));
        follow(&log, 3, 6..14);
        let expected: Vec<_> = (0..6).map(|base| (1, base)).chain((6..14).map(|base| (3, base))).collect();
        assert_eq!(batches(&log), expected);
        log.close_blocking().unwrap();

        // The same log without a truncation has the same segments.
        let straight = place.another();
        let (log, _) = straight.open_with(small_segments());
        follow(&log, 1, 0..6);
        follow(&log, 3, 6..14);
        log.close_blocking().unwrap();
        for base in [0, 3, 6, 9, 12] {
            assert!(place.read_segment(base) == straight.read_segment(base), "segment {base}");
        }
        let epochs = |place: &Place| place.read_text(&place.part().join("leader-epoch-checkpoint"));
        assert_eq!(epochs(place), epochs(&straight));
        let (log, report) = place.open_with(small_segments());
        assert_eq!(batches(&log), expected);
        assert!(report.indexes_rebuilt.is_empty() && report.epochs_rebuilt.is_none(), "{report}");
        assert_eq!(report.batches, 1, "closed cleanly");
    }

    fn a_batch_that_contains_the_offset_is_removed_completely(place: &Place) {
        let (log, _) = place.open();
        let _ = log.append_as_follower(Epoch(1), [batch(0, 1, 3), batch(3, 1, 4)].concat()).unwrap();
        wait(log.flush()).unwrap();
        assert_eq!(wait(log.truncate_to(Offset(5))).unwrap(), Offset(3));
        assert_eq!(wait(log.truncate_to(Offset(1))).unwrap(), Offset(0));
        assert_eq!(log.last_epoch(), Epoch(0));
        log.append_as_follower(Epoch(2), batch(0, 2, 1)).unwrap().ticket().unwrap().durable_blocking().unwrap();
        assert_eq!(batches(&log), [(2, 0)]);
    }

    fn committed_records_are_never_truncated(place: &Place) {
        let (log, _) = place.open();
        follow(&log, 1, 0..5);
        log.update_high_watermark(Offset(3));
        let error = wait(log.truncate_to(Offset(2))).unwrap_err();
        assert!(
            matches!(error, LogError::Committed { given: Offset(2), committed: Offset(3) }),
            "{error}"
        );
        assert_eq!(error.kind(), ErrorKind::Refused);
        assert_eq!(log.end_offset(), Offset(5));
        assert_eq!(wait(log.truncate_to(Offset(9))).unwrap(), Offset(5), "it ends before");
        assert_eq!(wait(log.truncate_to(Offset(3))).unwrap(), Offset(3));
        log.close_blocking().unwrap();
        // Also after a restart, when the high watermark is not known yet.
        let (log, _) = place.open();
        assert!(matches!(wait(log.truncate_to(Offset(0))), Err(LogError::Committed { .. })));
    }

    fn a_leader_is_not_truncated(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 3);
        assert!(matches!(wait(log.truncate_to(Offset(1))), Err(LogError::IsLeader { .. })));
        log.resign();
        assert_eq!(wait(log.truncate_to(Offset(1))).unwrap(), Offset(1));
        assert!(matches!(
            log.append_as_leader(Epoch(1), batch(0, 1, 1)),
            Err(AppendError::WrongEpoch { .. })
        ));
        wait(log.initialize_leader_epoch(Epoch(2))).unwrap();
        assert_eq!(append(&log, 2, 1).durable_blocking().unwrap().first, Offset(1));
    }

    fn appends_that_wait_fail_and_later_ones_continue_at_the_new_end(place: &Place) {
        let (log, _) = place.open();
        follow(&log, 1, 0..4);
        let (waiting, truncating) = (log.clone(), log.clone());
        place.together(vec![
            Box::pin(async move {
                for offset in 4..30 {
                    match waiting.append_as_follower(Epoch(1), batch(offset, 1, 1)) {
                        Ok(queued) => match queued.ticket().unwrap().durable().await {
                            Ok(_) | Err(AppendError::Truncated) => {}
                            Err(error) => panic!("{error}"),
                        },
                        Err(AppendError::Truncated | AppendError::Gap { .. }) => break,
                        Err(error) => panic!("{error}"),
                    }
                }
            }),
            Box::pin(async move {
                assert_eq!(truncating.truncate_to(Offset(2)).await.unwrap(), Offset(2));
            }),
        ]);
        let end = wait(log.truncate_to(Offset(2))).unwrap();
        assert_eq!(end, Offset(2));
        follow(&log, 2, 2..4);
        assert_eq!(batches(&log), [(1, 0), (1, 1), (2, 2), (2, 3)]);
    }

    fn no_read_returns_two_histories(place: &Place) {
        let mut config = small_segments();
        config.tail_cache_bytes_max = 0;
        let (log, _) = place.open_with(config);
        follow(&log, 1, 0..12);
        let reading = log.clone();
        place.together(vec![
            Box::pin(async move {
                for _ in 0..60 {
                    let read = reading.read(Offset(1), Isolation::Uncommitted, 1 << 20).await.unwrap();
                    let mut last = (1, 0);
                    for (_, batch) in Batches::new(&read.bytes) {
                        let next = place_of(&batch.unwrap());
                        assert!(next.0 >= last.0 && next.1 == last.1 + 1, "{last:?} is followed by {next:?}");
                        last = next;
                    }
                }
            }),
            Box::pin(async move {
                for epoch in 2..6 {
                    log.truncate_to(Offset(2)).await.unwrap();
                    for offset in 2..6 {
                        append_from_leader(&log, epoch, big_batch(offset, epoch, 2000)).await;
                    }
                }
            }),
        ]);
    }
}

/// A log of 12 batches in several segments, of which 3 are committed.
fn diverged() -> (Machine, MetadataLog) {
    let machine = machine(Latency::None);
    let log = machine.block_on(async {
        let log = try_open(&machine, small_segments()).await.unwrap().0;
        for offset in 0..12 {
            let epoch = 1 + i32::try_from(offset / 5).unwrap();
            append_from_leader(&log, epoch, big_batch(offset, epoch, 2000)).await;
        }
        log.update_high_watermark(Offset(3));
        log
    });
    (machine, log)
}

#[test]
fn a_power_cut_during_a_truncation_leaves_a_part_of_the_old_log() {
    let (machine, log) = diverged();
    let mut copies = disks_during(&machine, || {
        machine.block_on(async {
            assert_eq!(log.truncate_to(Offset(4)).await.unwrap(), Offset(4));
        });
    });
    copies.push(machine.disk().fork(1));
    assert!(copies.len() > 12, "{} steps", copies.len());
    for (step, copy) in copies.into_iter().enumerate() {
        for seed in 0..12 {
            let found = Machine::with_disk(copy.crash(seed), Latency::None, seed);
            found.block_on(async {
                let opened = try_open(&found, small_segments()).await;
                let log =
                    opened.unwrap_or_else(|error| panic!("step {step}, seed {seed}: {}", chain(&error))).0;
                let end = log.end_offset();
                assert!(
                    (Offset(4)..=Offset(12)).contains(&end),
                    "step {step}, seed {seed}: the log ends at {end}"
                );
                let read = log.read(Offset(0), Isolation::Uncommitted, 1 << 20).await.unwrap();
                assert!(read.bytes.starts_with(&big_batch(0, 1, 2000)));
                // The leader says again where the logs diverge.
                assert_eq!(log.truncate_to(Offset(4)).await.unwrap(), Offset(4));
                append_from_leader(&log, 9, big_batch(4, 9, 2000)).await;
                log.close().await.unwrap();
            });
        }
    }
}

#[test]
fn a_full_disk_can_be_truncated() {
    let (machine, log) = diverged();
    machine.disk().set_capacity(Some(used_bytes(machine.disk())));
    machine.block_on(async {
        assert_eq!(log.truncate_to(Offset(4)).await.unwrap(), Offset(4));
        append_from_leader(&log, 9, big_batch(4, 9, 2000)).await;
    });
}

#[test]
fn a_state_file_that_cannot_be_written_leaves_the_log_as_it_was() {
    let (machine, log) = diverged();
    let state = part("kraftlog.state.tmp");
    machine.disk().on_step(move |_, step| {
        (step.path == state && step.changes()).then_some(Fault::Fails(Errno::ACCESS))
    });
    machine.block_on(async {
        let error = log.truncate_to(Offset(4)).await.unwrap_err();
        assert!(matches!(error, LogError::NotTruncated(_)), "{error}");
        machine.disk().clear_hook();
        assert_eq!(log.end_offset(), Offset(12));
        append_from_leader(&log, 3, big_batch(12, 3, 2000)).await;
    });
    assert!(
        machine.disk().read(&Path::new(DIR).join("__cluster_metadata-0/00000000000000000009.log")).is_some()
    );
}

/// Twelve batches in one segment, with an index entry every two or three of them.
async fn twelve_batches(machine: &Machine) -> MetadataLog {
    let log = try_open(machine, LogConfig::default()).await.unwrap().0;
    for offset in 0..12 {
        append_from_leader(&log, 1, big_batch(offset, 1, 2000)).await;
    }
    log
}

/// The index is a cache. With one changed byte in it, a truncation read the same batch for ever, or refused a sound log.
#[test]
fn a_wrong_index_entry_does_not_stop_a_truncation() {
    // The last byte of the offset and of the position in the second entry.
    for (byte, change) in [(11, -1_i8), (11, 1), (15, 1), (14, 1)] {
        let machine = machine(Latency::None);
        machine.block_on(async {
            twelve_batches(&machine).await.close().await.unwrap();
            let index = part("00000000000000000000.index");
            let mut bytes = machine.disk().read(&index).unwrap();
            let entry = i64::from(bytes[11]);
            bytes[byte] = bytes[byte].wrapping_add_signed(change);
            machine.disk().write(&index, &bytes).unwrap();
            let (log, _) = try_open(&machine, LogConfig::default()).await.unwrap();
            for end in [entry + 1, entry, entry - 1] {
                assert_eq!(log.truncate_to(Offset(end)).await.unwrap(), Offset(end), "byte {byte}");
            }
        });
    }
}

/// The answer of another voter arrives while the truncation writes.
#[test]
fn records_that_are_being_truncated_do_not_become_committed() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = twelve_batches(&machine).await;
        let other = log.clone();
        machine.disk().on_step(move |_, step| {
            if step.op == Op::Rename && step.path.ends_with("kraftlog.state.tmp") {
                assert!(other.update_high_watermark(Offset(8)) <= Offset(4));
            }
            None
        });
        assert_eq!(log.truncate_to(Offset(4)).await.unwrap(), Offset(4));
        assert_eq!(log.ends().high_watermark, Offset(4));
    });
}

/// An append waits, the node is elected, and its follower half asks for a truncation at the same time.
#[test]
fn a_leader_that_begins_beside_a_truncation_can_append() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let voter = Voter { id: 1, ..Voter::default() };
        let mut config = LogConfig::default();
        config.static_voters = Some(VoterSet { voters: vec![voter.clone()], ..VoterSet::default() });
        let log = try_open(&machine, config).await.unwrap().0;
        let waiting = log.append_as_follower(Epoch(1), batch(0, 1, 1)).unwrap().ticket().unwrap();
        let begin = log.initialize_leader_epoch(Epoch(5));
        let (begun, truncated) = both(begin, log.truncate_to(Offset(0))).await;
        assert!(matches!(waiting.durable().await, Err(AppendError::Truncated)));
        begun.unwrap();
        assert!(matches!(truncated, Err(LogError::IsLeader { epoch: Epoch(5) })));
        log.append_leader_change(Epoch(5), &voter, &[NodeId(1)]).unwrap().durable().await.unwrap();
        assert_eq!(log.end_offset(), Offset(1));
    });
}

/// Other nodes may have the truncated records of that epoch.
#[test]
fn an_epoch_is_not_led_twice() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = try_open(&machine, LogConfig::default()).await.unwrap().0;
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        log.append_as_leader(Epoch(1), batch(0, 1, 3)).unwrap().durable().await.unwrap();
        log.resign();
        log.truncate_to(Offset(0)).await.unwrap();
        let again = log.initialize_leader_epoch(Epoch(1)).await;
        assert!(matches!(again, Err(ElectionError::LedBefore { led: Epoch(1), .. })), "{again:?}");
    });
}

/// The batches are larger than what is read at once, so a truncation comes between the parts of a read.
#[test]
fn a_read_during_a_truncation_returns_nothing_that_was_removed() {
    for seed in 0..20 {
        let disk = SimDisk::new(FileSystem::Weak, seed);
        disk.make_dir(Path::new(DIR)).unwrap();
        let machine = Machine::with_disk(disk, Latency::Of(Op::Read, 10, 1000), seed);
        machine.block_on(async {
            let mut config = LogConfig::default();
            config.tail_cache_bytes_max = 0;
            let log = try_open(&machine, config).await.unwrap().0;
            let append = async |epoch| {
                for offset in log.end_offset().0..6 {
                    append_from_leader(&log, epoch, big_batch(offset, epoch, 300_000)).await;
                }
            };
            append(1).await;
            let is_truncated = Cell::new(false);
            let read = async {
                let read = log.read(Offset(2), Isolation::Uncommitted, 1 << 20).await;
                (read, is_truncated.get())
            };
            let truncate = async {
                log.truncate_to(Offset(2)).await.unwrap();
                is_truncated.set(true);
                append(2).await;
            };
            let ((read, is_late), ()) = both(read, truncate).await;
            let read = read.unwrap_or_else(|error| panic!("seed {seed}: {}", chain(&error)));
            let found = Batches::new(&read.bytes).map(|(_, batch)| place_of(&batch.unwrap()).0);
            let expected = if is_late { 2 } else { 1 };
            assert!(
                found.into_iter().all(|epoch| epoch == expected),
                "seed {seed}, after the truncation: {is_late}"
            );
        });
    }
}

/// The node was elected, wrote nothing, and now follows the next leader, which does not know its epoch.
#[test]
fn an_epoch_without_records_is_forgotten() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = twelve_batches(&machine).await;
        log.initialize_leader_epoch(Epoch(3)).await.unwrap();
        log.resign();
        assert_eq!(log.last_epoch(), Epoch(3));
        let end = EpochEnd { epoch: Epoch(1), end_offset: Offset(12) };
        assert_eq!(log.truncate_to_end_offset(end).await.unwrap(), Offset(12));
        assert_eq!(log.last_epoch(), Epoch(1));
        append_from_leader(&log, 4, batch(12, 2, 1)).await;
    });
}

/// The largest torn write that open accepts, in bytes, as `kraftlog.state` has it.
fn torn_bytes_max(machine: &Machine) -> u64 {
    let state = String::from_utf8(machine.disk().read(&part("kraftlog.state")).unwrap()).unwrap();
    let line = state.lines().find_map(|line| line.strip_prefix("group-bytes-max "));
    line.unwrap_or_else(|| panic!("{state}")).parse().unwrap()
}

/// While a truncation runs, open must accept a torn write as large as what is removed. If this stayed, open would later take
/// corruption of acknowledged records for a torn write, and remove them.
#[test]
fn after_a_truncation_a_torn_write_is_at_most_as_large_as_a_group() {
    for is_full in [false, true] {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let log = twelve_batches(&machine).await;
            let (state, mut replaced) = (part("kraftlog.state.tmp"), 0);
            machine.disk().on_step(move |_, step| {
                replaced += usize::from(step.path == state && step.op == Op::Write);
                (is_full && replaced > 1).then_some(Fault::Fails(Errno::NOSPC))
            });
            assert_eq!(log.truncate_to(Offset(4)).await.unwrap(), Offset(4));
            machine.disk().clear_hook();
            assert_eq!(torn_bytes_max(&machine) > 4096, is_full);
            append_from_leader(&log, 1, big_batch(4, 1, 2000)).await;
            assert!(torn_bytes_max(&machine) <= 4096, "{}, full: {is_full}", torn_bytes_max(&machine));
        });
    }
}

/// No CRC covers the base offset, the length, and the leader epoch of a batch. With one changed bit there, a truncation
/// kept other records than it said, and the next open refused the log.
#[test]
fn a_changed_bit_in_a_header_does_not_move_the_new_end() {
    let len = big_batch(0, 1, 2000).len();
    let mut refused = 0;
    // The last byte of each field.
    for (field, changed, bit) in [7, 11, 15]
        .into_iter()
        .flat_map(|field| (4..8).flat_map(move |changed| [1, 2, 4, 8].map(|bit| (field, changed, bit))))
    {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let log = twelve_batches(&machine).await;
            let segment = part("00000000000000000000.log");
            let mut bytes = machine.disk().read(&segment).unwrap();
            bytes[changed * len + field] ^= bit;
            machine.disk().write(&segment, &bytes).unwrap();
            let at = format!("byte {field} of batch {changed}, bit {bit}");
            for to in (5..10).rev() {
                match log.truncate_to(Offset(to)).await {
                    Ok(end) => {
                        assert_eq!(end, Offset(to), "{at}");
                        let bytes = machine.disk().read(&segment).unwrap().len();
                        assert_eq!(bytes, usize::try_from(to).unwrap() * len, "{at}, to {to}");
                    }
                    Err(error) => {
                        assert!(matches!(error, LogError::Damaged(_)), "{at}, to {to}: {}", chain(&error));
                        refused += 1;
                    }
                }
            }
        });
    }
    assert!(refused > 0);
}

/// "The disk was full, so the follower could not remove the records that its leader did not have, and stopped."
#[test]
fn a_truncation_needs_neither_the_old_index_files_nor_space_for_new_ones() {
    for (name, op, errno) in [
        ("00000000000000000000.timeindex", Op::Read, Errno::IO),
        ("00000000000000000000.timeindex", Op::Create, Errno::NOSPC),
        ("00000000000000000000.index", Op::Create, Errno::NOSPC),
    ] {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let log = twelve_batches(&machine).await;
            let path = part(name);
            machine
                .disk()
                .on_step(move |_, step| (step.path == path && step.op == op).then_some(Fault::Fails(errno)));
            let truncated = log.truncate_to(Offset(5)).await;
            machine.disk().clear_hook();
            assert!(truncated.is_ok(), "{name}, {op:?}: {}", chain(&truncated.unwrap_err()));
            append_from_leader(&log, 2, big_batch(5, 2, 2000)).await;
            log.close().await.unwrap();
            let (log, report) = try_open(&machine, LogConfig::default()).await.unwrap();
            assert_eq!((log.end_offset(), report.batches), (Offset(6), 1), "{report}");
        });
    }
}

/// The log in memory is truncated, but its file is not.
#[test]
fn a_truncation_that_fails_at_the_file_fences_the_log_and_every_caller_gets_an_answer() {
    let machine = machine(Latency::Between(5, 20));
    machine.block_on(async {
        let log = leader(&machine).await;
        for _ in 0..100 {
            log.append_and_wait_as_task(Epoch(1), big_batch(0, 1, 5000)).await.unwrap();
        }
        log.resign();
        machine.disk().on_step(|_, step| {
            let is_segment = step.path.extension().is_some_and(|extension| extension == "log");
            (step.op == Op::SetLen && is_segment).then_some(Fault::Fails(Errno::IO))
        });
        assert!(log.truncate_to(Offset(5)).await.is_err());
        let flushed = log.flush().await;
        assert!(flushed.as_ref().is_err_and(|error| error.to_string().contains("fenced")), "{flushed:?}");
    });
}
