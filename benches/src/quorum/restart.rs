//! The restart of an only voter, from `MemberBuilder::start` until its loader has the image of its snapshot.
//!
//! The snapshot has the mixed cluster, and is in the page cache. No record follows it.

use super::{Quorum, Row, Way};
use crate::clock::{self, Spent};
use crate::runtime::Runtime;
use kraftlog::prelude::*;
use std::path::Path;
use std::time::Duration;

/// In this time, the threads of the closed node free its memory and end.
const REST: Duration = Duration::from_millis(200);

/// The directory of a stopped voter.
pub struct Restart {
    runtime: Runtime,
    way: Way,
    config: NodeConfig,
    snapshot_end: Offset,
}

impl Restart {
    /// Fills a voter in the empty directory `dir`, writes its snapshot, and stops it.
    pub fn prepare(dir: &Path, partitions: usize, way: Way) -> Restart {
        let row = Row::parse(&format!("1x0x{partitions}x1x1,mixed")).expect("a valid row");
        let quorum = Quorum::start(dir, row, way);
        let config = quorum.members().next().expect("a voter").config().clone();
        let snapshot_end = quorum.voters.high_watermark();
        quorum.close();

        Restart { runtime: way.runtime(), way, config, snapshot_end }
    }

    /// Starts the voter, and returns what that took. Its close does not count.
    ///
    /// # Panics
    /// If the image is not that of the snapshot.
    pub fn measure(&self) -> Spent {
        clock::rest(REST);
        let builder = self.way.place_lane(Member::builder(self.config.clone()), &self.runtime);

        let start = async {
            let member = builder.start().await.expect("the node starts");
            member.loader().wait_for(self.snapshot_end).await.expect("the loader runs");
            member
        };
        let (spent, member) = clock::once(|| self.runtime.block_on(start));

        let loaded_end = member.loader().loaded_snapshot().map(|id| id.end_offset);
        assert_eq!(loaded_end, Some(self.snapshot_end), "the snapshot has all records");
        self.runtime.block_on(member.close()).expect("the node closes");
        spent
    }
}
