//! What a program that embeds the crate needs beside the log: futures that it can spawn, and the records of a read.

use crate::support::snapshots::{numbered, snapshot_file};
use crate::support::{NO_OP, append_from_leader, batch, voters_batch, wait};
use kraftlog::bare_log::{Isolation, MetadataDir, Replayed};
use kraftlog::bootstrap::Bootstrap;
use kraftlog::codecs::batch::{Attributes, Batch, CRC_FROM, HEADER_BYTES, LENGTH_OVERHEAD};
use kraftlog::codecs::crc::crc32c;
use kraftlog::codecs::error::DecodeError;
use kraftlog::format::{FormatPlan, FormatRequest};
use kraftlog::internal::{Ensemble, StartFindings};
use kraftlog::io::{BackendChoice, Disk, Rt};
use kraftlog::node::Node;
use kraftlog::snapshot::{self};
use kraftlog::{Bytes, LogConfig, MetadataLog, Offset, SnapshotId};
use std::io::Write;

/// What `tokio::spawn` asks of a future.
fn send<F: Future + Send>(future: F) -> F {
    future
}

#[expect(dead_code, reason = "the compiler is the test")]
fn futures_without_a_log_are_send(disk: &dyn Disk, rt: &dyn Rt, request: &FormatRequest) {
    let (config, path) = (&request.config, request.config.metadata_dir());
    drop(send(async {
        let plan = FormatPlan::make(disk, request, &mut || rt.random()).await.unwrap();
        plan.execute(disk, rt, |_| {}).await.unwrap();
        kraftlog::format::format(request).await.unwrap();
    }));
    drop(send(snapshot::verify(disk, path)));
    drop(send(snapshot::read_batches(disk, path, |_, _| {})));
    drop(send(Ensemble::load(disk, &[], path)));
    drop(send(StartFindings::read(disk, config)));
    drop(send(kraftlog::internal::check_log(disk, config)));
    drop(send(async {
        Node::start(config.clone()).await.unwrap().open_log().await.unwrap();
        let dir = MetadataDir::open(path, BackendChoice::Auto).await.unwrap();
        Bootstrap::find(&dir).await.unwrap();
        let (log, _) = MetadataLog::open(dir, LogConfig::default()).await.unwrap();
        log.free_before(Offset::ZERO).await.unwrap();
    }));
}

pub(crate) fn gzip(batch: &[u8]) -> Vec<u8> {
    let batch = Batch::parse(batch).unwrap();
    let mut encoder = flate2::write::GzEncoder::new(vec![0; HEADER_BYTES], flate2::Compression::fast());
    encoder.write_all(batch.records_bytes()).unwrap();
    let (mut bytes, mut header) = (encoder.finish().unwrap(), *batch.header());
    header.attributes = Attributes(header.attributes.0 | 1);
    header.batch_length = i32::try_from(bytes.len() - LENGTH_OVERHEAD).unwrap();
    header.crc = crc32c(&[&header.encode()[CRC_FROM..], &bytes[HEADER_BYTES..]].concat());
    bytes[..HEADER_BYTES].copy_from_slice(&header.encode());
    bytes
}

on_every_backend! {
    fn a_read_has_one_iterator_over_its_metadata_records(place: &Place) {
        let (log, _) = place.open();
        place.run(append_from_leader(&log, 1, [batch(0, 1, 2), voters_batch(2, 1, 7), batch(4, 1, 1)].concat()));
        let mut read = wait(log.read(Offset(0), Isolation::Uncommitted, 1 << 20)).unwrap();
        assert_eq!(read.records().map(|record| record.unwrap().offset).collect::<Vec<_>>(), [0, 1, 4]);
        read.bytes = Bytes::copy_from_slice(&read.bytes[..read.bytes.len() - 1]);
        assert_eq!(read.records().last(), Some(Err(DecodeError::Truncated)));
    }

    // Open accepted the log of another writer, and its replay failed.
    fn compressed_batches_of_log_and_snapshot_are_replayed(place: &Place) {
        let id = SnapshotId::new(1, 1);
        let plain = snapshot_file(id, None, 1);
        let batches = kraftlog::codecs::batch::Batches::new(&plain).map(|(_, batch)| batch.unwrap().bytes());
        let [header, data, footer] = batches.collect::<Vec<_>>()[..] else { panic!("three batches") };
        place.write(&kraftlog::internal::checkpoint_path(&place.part(), id), [header, &gzip(data), footer].concat());
        place.put_segment(1, &[gzip(&voters_batch(1, 1, 7)), gzip(&batch(3, 1, 2))].concat());
        // The second open has a state file.
        for _ in 0..2 {
            let (log, _) = place.open();
            assert_eq!(log.voters().unwrap().voters[0].id, 7);
            log.update_high_watermark(Offset(5));
            let (mut replay, mut values) = (log.replay(None), Vec::new());
            while replay.next_offset() != Some(Offset(5)) {
                if let Replayed::Batch(batch) = replay.next_blocking().unwrap() {
                    values.extend(batch.records().unwrap().map(|record| record.unwrap().payload().to_vec()));
                }
            }
            assert_eq!(values, [numbered(0), NO_OP.to_vec(), NO_OP.to_vec()]);
            log.close_blocking().unwrap();
        }
    }
}
