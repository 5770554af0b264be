//! One wrong answer to a Fetch neither stops the observer nor harms its copy. Many of these end a Kafka node.

use super::quorum::{address, batch};
use super::world::{World, honest};
use crate::wire::{Api, Request, Response};
use kraftlog_core::codecs::batch::{BatchHeader, CRC_FROM};
use kraftlog_core::codecs::crc::crc32c;
use kraftlog_core::{Epoch, EpochEnd, FetchAnswer, Leader, NodeId, Offset, SnapshotId};

const OWN_ID: i32 = 77;

/// For a copy that ends at `end`, and follows node 2 in epoch 1.
fn answers(end: i64, committed: i64) -> Vec<(&'static str, Response)> {
    let from = |node, epoch, answer| {
        Response::Fetched(Some(Leader { node: NodeId(node), epoch: Epoch(epoch) }), answer)
    };
    let empty = |offset| FetchAnswer::Records { bytes: Default::default(), high_watermark: Offset(offset) };
    let records = |bytes: &[u8]| {
        from(2, 1, FetchAnswer::Records { bytes: bytes.to_vec().into(), high_watermark: Offset(committed) })
    };
    let diverging =
        |offset| from(2, 1, FetchAnswer::Diverging(EpochEnd { epoch: Epoch(1), end_offset: Offset(offset) }));
    let at = |base, epoch| batch(base, epoch, &[vec![b'x'; 10]]);
    let mut damaged = at(end, 1);
    damaged[70] ^= 1;
    let mut no_records = BatchHeader::parse(&damaged).unwrap();
    (no_records.batch_length, no_records.records_count) = (49, 0);
    no_records.crc = crc32c(&no_records.encode()[CRC_FROM..]);
    vec![
        ("nothing new", records(&[])),
        ("unknown server error", Response::Error(Api::Fetch, -1)),
        ("not authorized", Response::Error(Api::Fetch, 31)),
        ("not controller", Response::Error(Api::Fetch, 41)),
        ("invalid request", Response::Error(Api::Fetch, 42)),
        ("other cluster", Response::Error(Api::Fetch, 104)),
        ("no high watermark", from(2, 1, empty(-1))),
        ("high watermark beyond the log", from(2, 1, empty(committed + 1000))),
        ("lower high watermark", from(2, 1, empty(committed - 10))),
        ("older epoch", from(2, 0, empty(committed))),
        ("another leader", from(3, 1, empty(committed))),
        ("another leader, with an error", Response::NotLeader(Some(address(3)))),
        ("leader without an address", Response::NotLeader(None)),
        ("the observer as the next leader", from(OWN_ID, 2, empty(committed))),
        ("unknown leader", from(55, 2, empty(committed))),
        ("diverging at the end", diverging(end)),
        ("diverging below the high watermark", diverging(committed - 20)),
        ("old snapshot", from(2, 1, FetchAnswer::Snapshot(SnapshotId::new(5, 1)))),
        ("snapshot that the leader refuses", from(2, 1, FetchAnswer::Snapshot(SnapshotId::new(end + 5, 1)))),
        ("damaged batch", records(&damaged)),
        ("batch of a later epoch", records(&at(end, 2))),
        ("half a batch", records(&at(end, 1)[..50])),
        ("garbage", records(&[7; 90])),
        ("batch below the end", records(&at(end - 1, 1))),
        ("batch after a gap", records(&at(end + 5, 1))),
        ("batch without records", records(&no_records.encode())),
    ]
}

#[test]
fn every_faulty_answer_is_survived() {
    for (name, faulty) in answers(46, 43) {
        println!("{name}");
        let mut world = World::new(1);
        (world.config.node_id, world.config.once) = (Some(NodeId(OWN_ID)), false);
        world.quorum.grow(20);
        world.quorum.append_topics(3);
        let (mut faulty, mut asked_again) = (Some(faulty), false);
        let ended = world.run(std::time::Duration::from_secs(5), |asked| {
            if matches!(asked.request, Request::Fetch { position, .. } if position.end_offset.0 == 46)
                && !asked_again
            {
                if let Some(faulty) = faulty.take() {
                    return Ok(faulty);
                }
                // The last batch was never committed.
                asked.quorum.elect(1, asked.quorum.committed);
                asked.quorum.grow(3);
                asked_again = true;
            }
            honest(asked)
        });
        assert!(ended.is_none() && asked_again, "{ended:?}");
        world.config.once = true;
        world.catch_up();
    }
}

#[test]
fn the_batches_before_a_damaged_one_are_kept() {
    let mut world = World::new(1);
    world.quorum.grow(5);
    world.catch_up_with(|asked| {
        let mut response = honest(asked)?;
        if let Response::Fetched(_, FetchAnswer::Records { bytes, .. }) = &mut response {
            let first = &bytes[..BatchHeader::frame(bytes).unwrap()];
            let mut twice = first.repeat(2);
            twice[first.len() + 70] ^= 1;
            *bytes = twice.into();
        }
        Ok(response)
    });
}

#[test]
fn a_high_watermark_inside_a_batch_does_not_block_the_observer() {
    let (mut world, mut inside) = (World::new(1), Some(Offset(4)));
    world.quorum.grow(20);
    world.catch_up_with(|asked| {
        let mut response = honest(asked)?;
        if let Response::Fetched(_, FetchAnswer::Records { high_watermark, .. }) = &mut response {
            *high_watermark = inside.take().unwrap_or(*high_watermark);
        }
        Ok(response)
    });
}
