//! One of the 90 brokers of the mixed cluster is fenced.
//!
//! The time counts from the leader's decision until the readers of three voters and of a broker have seen each
//! change. All four ask for the partitions of the fenced broker, so none can skip a change. That broker is the
//! observer, with a log and a loader. As in Kafka, it still fetches while it is fenced.

use super::reader::BROKER;
use super::{Quorum, Reader, Row, Way, config, format_node};
use crate::clock::{self, Spent};
use crate::cluster::{self, PartitionUpdate};
use crate::place::must;
use kraftlog::image::Partition;
use kraftlog::prelude::*;
use kraftlog_codecs::metadata::BrokerRegistrationChangeRecord;
use std::path::Path;
use std::rc::Rc;

/// The values of the field `fenced` in a change of a registration.
const FENCE: i8 = 1;
const UNFENCE: i8 = -1;

/// Three voters and a broker, each with a reader.
pub struct Fencing {
    quorum: Quorum,
    broker: Member,
}

impl Fencing {
    /// Starts the nodes in the empty directory `dir`, and fills the cluster.
    pub fn start(dir: &Path, partitions: usize, way: Way) -> Fencing {
        let row = Row::parse(&format!("3x0x{partitions}x1x1,mixed,reader")).expect("a valid row");
        let mut quorum = Quorum::start(dir, row, way);
        let Quorum { runtime, voters, readers, tasks, .. } = &mut quorum;

        let config = must(config(dir, BROKER, row.voters).broker().build(), dir);
        let builder = way.place_lane(runtime.block_on(format_node(config)), runtime);
        let broker = runtime.block_on(async {
            let broker = must(builder.start().await, dir);
            tasks.spawn_local(Rc::clone(voters).run(broker.clone()));
            readers.push(Reader::start(&broker).await.spawn(tasks));
            broker
        });
        Fencing { quorum, broker }
    }

    /// Fences the broker. Returns what that took, and the number of changed partitions. The broker then returns,
    /// which does not count.
    ///
    /// # Panics
    /// If a reader has seen another number of changes.
    pub fn measure(&self) -> (Spent, usize) {
        let quorum = &self.quorum;
        let seen_before = quorum.block_on(self.settle());

        let fence = async {
            let changes = self.change_partitions(Some(FENCE), cluster::fence).await;
            (changes, quorum.wait_for_readers().await)
        };
        let (spent, (changes, seen)) = clock::once(|| quorum.block_on(fence));
        for (before, after) in seen_before.into_iter().zip(seen) {
            assert_eq!(after - before, changes, "each reader sees each change once");
        }

        quorum.block_on(async {
            self.change_partitions(Some(UNFENCE), cluster::join).await;
            self.change_partitions(None, cluster::prefer).await;
        });
        (spent, changes)
    }

    /// As [`Quorum::close`].
    pub fn close(mut self) {
        self.quorum.end_tasks();
        self.quorum.block_on(self.broker.close()).expect("the broker closes");
        self.quorum.close();
    }

    /// Waits until no node has work left. Returns the number of changes that each reader has seen so far.
    async fn settle(&self) -> Vec<usize> {
        self.quorum.settle().await;
        self.broker.loader().finish_snapshots().await;
        self.quorum.wait_for_readers().await
    }

    /// Commits one decision about the broker and all its partitions. Returns the number of changed partitions.
    async fn change_partitions(
        &self,
        fenced: Option<i8>,
        step: fn(i32, &Partition<'_>) -> Option<PartitionUpdate>,
    ) -> usize {
        let broker_id = BROKER.0;
        let decided = self.quorum.leadership.write(|image, records| {
            if let Some(fenced) = fenced {
                let broker_epoch = image.brokers().get(&broker_id).expect("the broker is registered").epoch;
                records.push(BrokerRegistrationChangeRecord {
                    broker_id,
                    broker_epoch,
                    fenced,
                    ..Default::default()
                });
            }

            let mut changes = 0;
            for (topic, partition) in image.partitions_of(broker_id) {
                if let Some(change) = step(broker_id, &partition) {
                    records.push(change.record(topic.id(), partition.id));
                    changes += 1;
                }
            }
            Ok(changes)
        });
        decided.await.expect("the leader takes the records")
    }
}
