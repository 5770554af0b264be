//! A Kafka quorum of the voters 1 to 3, as a plain list of batches. It shares no code with the log of the engine.

use crate::wire::{Address, Member, Quorum, Replica, Request, Response, code};
use bytes::Bytes;
use kraftlog_core::codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_core::codecs::control::{ControlRecord, KRaftVersion};
use kraftlog_core::codecs::metadata::{FeatureLevelRecord, MetadataRecord, TopicRecord};
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::internal::{Head, SnapshotEncoder};
use kraftlog_core::snapshot::SnapshotBytes;
use kraftlog_core::{
    Endpoint, Epoch, EpochEnd, FetchAnswer, Leader, NodeId, Offset, SnapshotId, Voter, VoterSet,
};

/// The wall clock of a simulated machine.
pub(super) const NOW_MS: i64 = 1_700_000_000_000;
/// Small, so that a short log needs several answers.
const ANSWER_BYTES: usize = 600;

#[derive(Clone)]
pub(super) struct Entry {
    pub(super) end: i64,
    pub(super) bytes: Vec<u8>,
    pub(super) records: Vec<Vec<u8>>,
    epoch: i32,
}

#[derive(Clone)]
pub(super) struct Model {
    pub(super) cluster_id: String,
    pub(super) leader: Leader,
    /// All batches from offset 0, also those before the log start.
    pub(super) log: Vec<Entry>,
    /// The number of committed batches.
    pub(super) committed: usize,
    pub(super) observers: Vec<Member>,
    /// The log starts at its end.
    pub(super) snapshot: Option<(SnapshotId, Bytes)>,
    voters: VoterSet,
    next_topic: u64,
}

pub(super) fn address(node: i32) -> Address {
    Address::new("simulated.invalid", node).unwrap()
}

pub(super) fn batch(base: i64, epoch: i32, records: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(base, epoch, NOW_MS));
    records.iter().for_each(|record| builder.append(None, record).unwrap());
    builder.finish();
    bytes
}

pub(super) fn encoded<'a>(record: impl Into<MetadataRecord<'a>>) -> Vec<u8> {
    let mut bytes = Vec::new();
    record.into().encode(0, &mut bytes).unwrap();
    bytes
}

pub(super) fn metadata_version(feature_level: i16) -> Vec<u8> {
    encoded(FeatureLevelRecord { name: "metadata.version", feature_level, ..FeatureLevelRecord::default() })
}

impl Model {
    /// Each `format` has the same cluster id, but other directories and topics.
    pub(super) fn new(format: u64) -> Model {
        let voters = (1..=3).map(|id| Voter {
            id,
            directory_id: Uuid::from_halves(format, id as u64),
            endpoints: vec![Endpoint {
                name: "C".into(),
                host: address(id).host,
                port: id as u16,
                ..Endpoint::default()
            }],
            kraft_version_max: 1,
            ..Voter::default()
        });
        let voters = VoterSet { voters: voters.collect(), ..VoterSet::default() };
        let mut bytes = Vec::new();
        let mut first = BatchBuilder::new(&mut bytes, BatchOptions::control(0, 1, NOW_MS));
        first
            .append_control(&ControlRecord::KRaftVersion(KRaftVersion {
                kraft_version: 1,
                ..KRaftVersion::default()
            }))
            .unwrap();
        first.append_control(&ControlRecord::Voters(voters.clone())).unwrap();
        first.finish();
        let mut model = Model {
            cluster_id: "Jk01gj4RQRegVl2GLqYuTg".to_owned(),
            leader: Leader { node: NodeId(2), epoch: Epoch(1) },
            log: vec![Entry { end: 2, bytes, records: Vec::new(), epoch: 1 }],
            committed: 2,
            observers: Vec::new(),
            snapshot: None,
            voters,
            next_topic: format << 32,
        };
        model.append(vec![metadata_version(25)]);
        model
    }

    /// Formatted with the directory ids of format 1, as by the same `--initial-controllers`.
    pub(super) fn with_same_voters(format: u64) -> Model {
        Model { next_topic: format << 32, ..Model::new(1) }
    }

    pub(super) fn end(&self) -> i64 {
        self.log.last().unwrap().end
    }

    pub(super) fn committed_end(&self) -> i64 {
        self.log[self.committed - 1].end
    }

    pub(super) fn append(&mut self, records: Vec<Vec<u8>>) {
        let (base, epoch) = (self.end(), self.leader.epoch.0);
        self.log.push(Entry {
            end: base + records.len() as i64,
            bytes: batch(base, epoch, &records),
            records,
            epoch,
        });
    }

    pub(super) fn append_kraft_version(&mut self, kraft_version: i16) {
        let (mut bytes, base, epoch) = (Vec::new(), self.end(), self.leader.epoch.0);
        let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::control(base, epoch, NOW_MS));
        builder
            .append_control(&ControlRecord::KRaftVersion(KRaftVersion {
                kraft_version,
                ..KRaftVersion::default()
            }))
            .unwrap();
        builder.finish();
        self.log.push(Entry { end: base + 1, bytes, records: Vec::new(), epoch });
    }

    pub(super) fn append_topics(&mut self, count: u64) {
        let topic = |id| {
            encoded(TopicRecord {
                name: &format!("t{id}"),
                topic_id: Uuid::from_halves(1, id),
                ..TopicRecord::default()
            })
        };
        self.append((self.next_topic..self.next_topic + count).map(topic).collect());
        self.next_topic += count;
    }

    /// Appends batches, and commits everything.
    pub(super) fn grow(&mut self, batches: usize) {
        (0..batches).for_each(|_| self.append_topics(2));
        self.committed = self.log.len();
    }

    /// The next voter leads after this many epochs. It has only the first batches.
    pub(super) fn elect(&mut self, epochs: i32, batches: usize) {
        self.leader =
            Leader { node: NodeId(self.leader.node.0 % 3 + 1), epoch: Epoch(self.leader.epoch.0 + epochs) };
        self.log.truncate(batches);
        self.committed = self.committed.min(batches);
        self.append_topics(1);
    }

    /// Replaces everything that is committed by a snapshot.
    pub(super) fn clean(&mut self) {
        let id = SnapshotId::new(self.committed_end(), self.log[self.committed - 1].epoch);
        let head = Head {
            last_contained_log_timestamp: NOW_MS,
            kraft_version: 1,
            voters: Some(self.voters.clone()),
        };
        let mut file = Vec::new();
        let mut encoder = SnapshotEncoder::new(id.epoch, &head, NOW_MS, &mut file);
        assert_eq!(encoder.append(&self.records_before(id.end_offset), || NOW_MS).unwrap(), None);
        file.extend(encoder.finish(NOW_MS));
        self.snapshot = Some((id, file.into()));
    }

    pub(super) fn records_before(&self, end: Offset) -> Vec<Vec<u8>> {
        self.log.iter().filter(|entry| entry.end <= end.0).flat_map(|entry| entry.records.clone()).collect()
    }

    pub(super) fn answer(&self, to: &Address, request: &Request) -> Response {
        let leader = address(self.leader.node.0);
        if let Request::Fetch { sender, .. } | Request::FetchSnapshot { sender, .. } = request {
            assert!(
                sender.replica.is_none_or(|replica| replica.node.0 > 3),
                "a Fetch with the id of a voter"
            );
            if sender.cluster_id.as_ref().is_some_and(|id| *id != self.cluster_id) {
                return Response::Error(request.api(), code::INCONSISTENT_CLUSTER_ID);
            }
            if sender.epoch != self.leader.epoch || *to != leader {
                return Response::NotLeader(Some(leader));
            }
        }
        match (request, &self.snapshot) {
            (Request::DescribeCluster, _) => Response::ClusterId(self.cluster_id.clone()),
            (Request::DescribeQuorum, _) if *to == leader => Response::Quorum(self.describe()),
            (Request::DescribeQuorum, _) => Response::NotLeader(None),
            (Request::Fetch { position, .. }, _) => {
                Response::Fetched(Some(self.leader), self.fetch(*position))
            }
            (Request::FetchSnapshot { id, position, .. }, Some((known, file))) if id == known => {
                let part = file.slice(*position as usize..file.len().min(*position as usize + ANSWER_BYTES));
                Response::SnapshotPart(SnapshotBytes::new(*id, file.len() as u64, *position, part))
            }
            _ => Response::Error(request.api(), -1),
        }
    }

    fn high_watermark(&self) -> Offset {
        Offset(if self.log[self.committed - 1].epoch == self.leader.epoch.0 {
            self.committed_end()
        } else {
            -1
        })
    }

    fn describe(&self) -> Quorum {
        let member = |voter: &Voter| Member {
            replica: Replica { node: NodeId(voter.id), directory: voter.directory_id },
            end: Offset(self.end()),
            last_fetch_ms: NOW_MS,
        };
        Quorum {
            leader: self.leader,
            high_watermark: self.high_watermark(),
            voters: self.voters.voters.iter().map(member).collect(),
            observers: self.observers.clone(),
            listeners: (1..=3).map(|node| ("C".to_owned(), address(node))).collect(),
        }
    }

    fn fetch(&self, EpochEnd { epoch, end_offset }: EpochEnd) -> FetchAnswer {
        if let Some((id, _)) = self.snapshot
            && (end_offset < id.end_offset
                || epoch < id.epoch
                || end_offset == id.end_offset && epoch != id.epoch)
        {
            return FetchAnswer::Snapshot(id);
        }
        let (found, end) = self
            .log
            .iter()
            .rfind(|entry| entry.epoch <= epoch.0)
            .map_or((0, 0), |entry| (entry.epoch, entry.end));
        if found != epoch.0 || end < end_offset.0 {
            return FetchAnswer::Diverging(EpochEnd { epoch: Epoch(found), end_offset: Offset(end) });
        }
        // As in Kafka, the last batch may be incomplete.
        let bytes = self.log.iter().filter(|entry| entry.end > end_offset.0).flat_map(|entry| &entry.bytes);
        FetchAnswer::Records {
            bytes: bytes.copied().take(ANSWER_BYTES).collect(),
            high_watermark: self.high_watermark(),
        }
    }
}
