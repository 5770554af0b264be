//! The only voter of a quorum, on the engine. Observers of Kafka and of kraftlog can follow it over TCP.

mod alterations;
mod requests;

pub use alterations::{ALTER_CONFIGS, CREATE_ACLS, CREATE_TOPICS, DELETE_ACLS, Trouble};

use kraftlog::bare_log::{Replayed, Ticket};
use kraftlog::bootstrap::ReplayedState;
use kraftlog::io::rt::block_on;
use kraftlog::node::{Node, NodeConfig};
use kraftlog::{Epoch, MetadataLog, Offset};
use kraftlog_codecs::metadata::{MetadataRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::Image;
use parking_lot::Mutex;
use requests::Server;
use std::error::Error;
use std::net::TcpListener;
use std::sync::Arc;

/// Leads one epoch.
pub struct OnlyVoter {
    server: Arc<Server>,
    _node: Node,
}

impl OnlyVoter {
    /// Starts a node that was formatted as standalone, and begins the next epoch.
    pub fn start(config: NodeConfig) -> Result<OnlyVoter, Box<dyn Error>> {
        let node = Node::start_blocking(config)?;
        let (log, _) = node.open_log_blocking()?;
        let epoch = Epoch(block_on(log.quorum_state().read())?.map_or(0, |state| state.leader_epoch) + 1);
        let voter = log.voters().and_then(|mut set| set.voters.pop()).ok_or("the log has no voter")?;
        let first =
            log.become_leader_blocking(epoch, &voter, &[node.identity().node_id()])?.durable_blocking()?;
        log.update_high_watermark(first.end());
        if first.first == Offset::ZERO {
            log.update_high_watermark(log.activate_blocking(epoch, &ReplayedState::new(), 1)?.end_offset);
        }
        let cluster_id = node.log_config().cluster_id.ok_or("the node has no cluster id")?;
        Ok(OnlyVoter {
            server: Arc::new(Server {
                log,
                epoch,
                voter,
                cluster_id,
                is_down: false.into(),
                troubles: Mutex::new(Box::new(|_| Trouble::default())),
            }),
            _node: node,
        })
    }

    /// Answers requests in the background, until the process ends.
    pub fn serve(&self, listener: TcpListener) {
        let server = Arc::clone(&self.server);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let server = Arc::clone(&server);
                std::thread::spawn(move || {
                    server.serve(stream).map_err(|error| eprintln!("a connection ended: {error}"))
                });
            }
        });
    }

    /// Its log.
    pub fn log(&self) -> &MetadataLog {
        &self.server.log
    }

    /// Commits a batch.
    pub fn append(&self, batch: Vec<u8>) -> Result<(), Box<dyn Error>> {
        self.commit(&self.log().append_as_leader(self.server.epoch, batch)?)
    }

    /// Commits a topic without partitions.
    pub fn create_topic(&self, name: &str) -> Result<(), Box<dyn Error>> {
        let topic_id = Uuid::random(|| self.log().rt().random());
        self.append_record(&TopicRecord { name, topic_id, ..TopicRecord::default() }.into())
    }

    /// Commits a record in its version 0.
    pub fn append_record(&self, record: &MetadataRecord<'_>) -> Result<(), Box<dyn Error>> {
        let mut bytes = Vec::new();
        record.encode(0, &mut bytes)?;
        self.append_records(vec![bytes])
    }

    /// Commits encoded records as one batch.
    pub fn append_records(&self, records: Vec<Vec<u8>>) -> Result<(), Box<dyn Error>> {
        self.server.commit(records)
    }

    /// The state at the end of a log that was never cleaned.
    pub fn image(&self) -> Result<Image, Box<dyn Error>> {
        self.server.image()
    }

    /// The state after each batch of a log that was never cleaned. A request that changes something writes one batch.
    pub fn images(&self) -> Result<Vec<Image>, Box<dyn Error>> {
        let mut images = Vec::new();
        self.server.replay(|image| images.push(image.clone()))?;
        Ok(images)
    }

    /// Decides by its key what happens to each later request that changes the cluster.
    pub fn set_troubles(&self, troubles: impl FnMut(i16) -> Trouble + Send + 'static) {
        *self.server.troubles.lock() = Box::new(troubles);
        self.server.is_down.store(false, std::sync::atomic::Ordering::SeqCst);
    }

    /// Replaces the log by a snapshot. No record of this leader changes an earlier one, so the snapshot has them all.
    pub fn clean(&self) -> Result<(), Box<dyn Error>> {
        let (mut records, mut replay) = (Vec::new(), self.log().replay(None));
        let id = loop {
            match replay.next_blocking()? {
                Replayed::Batch(batch) => {
                    for record in batch.records()? {
                        let value = record?.payload();
                        let record = MetadataRecord::decode(value)?.record;
                        if !matches!(
                            record,
                            MetadataRecord::BeginTransaction(_) | MetadataRecord::EndTransaction(_)
                        ) {
                            records.push(value.to_vec());
                        }
                    }
                }
                Replayed::CaughtUp(id) => break id,
                _ => {}
            }
        };
        let mut writer = self.log().create_snapshot_blocking(id)?;
        records.chunks(1000).try_for_each(|records| writer.append_blocking(records))?;
        writer.freeze_blocking()?;
        block_on(self.log().delete_before(id))?;
        Ok(())
    }

    fn commit(&self, ticket: &Ticket) -> Result<(), Box<dyn Error>> {
        self.log().update_high_watermark(ticket.durable_blocking()?.end());
        Ok(())
    }
}
