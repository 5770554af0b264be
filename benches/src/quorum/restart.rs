//! The restart of an only voter, from `MemberBuilder::start` until its loader has the image of its snapshot.
//!
//! The snapshot has the mixed cluster, and is in the page cache. No record follows it.

use super::{Quorum, Row, Way, config};
use crate::clock::{self, Spent};
use crate::place::must;
use crate::runtime::Runtime;
use kraftlog::prelude::*;
use kraftlog_codecs::names::{METADATA_PARTITION_DIR, checkpoint_name};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// In this time, the threads of the closed node free its memory and end.
const REST: Duration = Duration::from_millis(200);

/// The directory of a stopped voter.
pub struct Restart {
    runtime: Runtime,
    way: Way,
    config: NodeConfig,
}

/// One restart.
pub struct Restarted {
    /// Until the loader had the image.
    pub spent: Spent,
    /// The number of partitions in that image.
    pub partitions: usize,
}

impl Restart {
    /// Fills a voter in the empty directory `dir`, writes its snapshot, and stops it. Returns the file of that snapshot.
    pub fn prepare(dir: &Path, partitions: usize) -> PathBuf {
        let row = Row::parse(&format!("1x0x{partitions}x1x1,mixed")).expect("a valid row");
        let quorum = Quorum::start(dir, row, Way::Default);
        let voter = quorum.members().next().expect("a voter");

        let (id, _) = *voter.unchecked_log().snapshots().last().expect("a snapshot");
        let part_dir = voter.config().metadata_dir().join(METADATA_PARTITION_DIR);
        quorum.close();
        part_dir.join(checkpoint_name(id.end_offset.0, id.epoch.0))
    }

    /// The voter that [`prepare`](Restart::prepare) has left in `dir`, also in another process.
    pub fn of(dir: &Path, way: Way) -> Restart {
        Restart { runtime: way.runtime(), way, config: must(config(dir, NodeId(1), 1).build(), dir) }
    }

    /// Starts the voter. Its close does not count.
    ///
    /// # Panics
    /// If the image is not that of the snapshot.
    pub fn measure(&self) -> Restarted {
        clock::rest(REST);
        let builder = self.way.place_lane(Member::builder(self.config.clone()), &self.runtime);

        let start = async {
            let member = builder.start().await.expect("the node starts");
            let image = member.loader().wait_for(member.ends().end).await.expect("the loader runs");
            (member, image)
        };
        let (spent, (member, image)) = clock::once(|| self.runtime.block_on(start));

        let loaded_end = member.loader().loaded_snapshot().map(|id| id.end_offset);
        assert_eq!(loaded_end, Some(member.ends().end), "the snapshot has all records");
        self.runtime.block_on(member.close()).expect("the node closes");
        Restarted { spent, partitions: image.topics().partition_count() }
    }
}
