//! The work of an only voter, from `Leadership::append` until its loader has the records.

use crate::work::{count, nothing, temp_dir};
use kraftlog::NodeId;
use kraftlog_benches::one_thread;
use kraftlog_benches::quorum::{Load, Mix, format_voter};
use kraftlog_benches::runtime::Runtime;
use kraftlog_io::sim::Machine;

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
    let dir = temp_dir();
    let builder = Runtime::tokio().block_on(format_voter(dir.path(), NodeId(1), 1));
    let machine = Machine::new(1);
    let builder = builder.runtime(one_thread::rt(&machine), machine.backend());

    let member = machine.block_on(builder.start()).expect("the node starts");
    let leadership = machine.block_on(member.lead_alone()).expect("the only voter leads");
    machine.block_on(leadership.activate()).expect("the leader becomes active");
    let load = machine.block_on(Load::fill(&leadership, mix, PARTITIONS));

    let round = async |appends, records| {
        let append = |_| leadership.append(load.records(records)).expect("the leader takes the records");
        for commit in Vec::from_iter((0..appends).map(append)) {
            commit.committed().await.expect("the leader stays");
        }
        member.loader().wait_for(member.ends().high_watermark).await.expect("the loader runs");
    };
    machine.block_on(round(1, FIRST_RECORDS));
    machine.block_on(member.loader().finish_snapshots());

    count(nothing, |()| {
        for _ in 0..shape.rounds {
            machine.block_on(round(shape.appends, shape.records));
        }
    });
}
