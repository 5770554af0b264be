//! The work of an only voter, from `Leadership::append` until its loader has the records, or a reader has seen them.

use crate::counting::{count, counted, nothing};
use kraftlog_benches::crowd::Crowd;
use kraftlog_benches::one_thread::OnlyVoter;
use kraftlog_benches::quorum::{Load, Mix};

const PARTITIONS: usize = 10_000;
/// After this many records, the mixed load also removes topics and ACLs.
const FIRST_RECORDS: usize = 2_000;

/// How the records are appended.
pub(crate) struct Shape {
    rounds: usize,
    /// The appends of one round wait together.
    appends: usize,
    records: usize,
}

pub(crate) const EACH: Shape = Shape { rounds: 100, appends: 1, records: 1 };
pub(crate) const TOGETHER: Shape = Shape { rounds: 1, appends: 100, records: 1 };
pub(crate) const BATCH: Shape = Shape { rounds: 1, appends: 1, records: 1_000 };

pub(crate) fn commit_and_load(mix: Mix, shape: Shape) {
    let (voter, load) = filled_voter(mix);

    count(nothing, |()| {
        for _ in 0..shape.rounds {
            voter.commit_and_load((0..shape.appends).map(|_| load.records(shape.records)));
        }
    });
}

pub(crate) fn commit_and_read(shape: Shape) {
    assert_eq!(shape.appends, 1, "the reader runs after each append");
    let (voter, load) = filled_voter(Mix::Plain);
    let mut reader = voter.reader();

    count(nothing, |()| {
        for _ in 0..shape.rounds {
            voter.commit_and_read(&mut reader, load.records(shape.records));
        }
    });
}

pub(crate) fn each_type_beside(size: i32) {
    let mut crowd = Crowd::new(size);
    for value in crowd.next_records().iter() {
        crowd.commit_and_load(value);
    }

    for value in crowd.next_records().iter() {
        counted(&mut || _ = crowd.commit_and_load(value));
    }
}

fn filled_voter(mix: Mix) -> (OnlyVoter, Load) {
    let voter = OnlyVoter::start();
    let load = voter.machine.block_on(Load::fill(&voter.leadership, mix, PARTITIONS));

    voter.commit_and_load([load.records(FIRST_RECORDS)]);
    voter.finish_snapshots();
    (voter, load)
}
