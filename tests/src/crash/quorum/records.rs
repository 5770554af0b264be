//! The records of a history, as values and as bytes.

use kraftlog::{Endpoint, Epoch, NodeId, Voter, VoterSet};
use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchOptions};
use kraftlog_codecs::control::{ControlRecord, KRaftVersion};

pub(super) const NODES: [NodeId; 3] = [NodeId(0), NodeId(1), NodeId(2)];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Value {
    LeaderChange,
    /// kraft.version 1.
    Version,
    /// The same three voters with another port, so that a majority is always two.
    Voters(u16),
    Data(u64),
}

/// The static voters have port 0.
pub(super) fn voters(port: u16) -> VoterSet {
    let endpoint = Endpoint { name: "CONTROLLER".into(), host: "node".into(), port, ..Endpoint::default() };
    let voter = |node: NodeId| Voter {
        id: node.0,
        endpoints: vec![endpoint.clone()],
        kraft_version_max: 1,
        ..Voter::default()
    };
    VoterSet { voters: NODES.map(voter).into(), ..VoterSet::default() }
}

pub(super) fn port(voters: &VoterSet) -> u16 {
    voters.voters[0].endpoints[0].port
}

/// A batch of data, or of control records.
pub(super) fn encode(epoch: Epoch, values: &[Value]) -> Vec<u8> {
    let options =
        if matches!(values[0], Value::Data(_)) { BatchOptions::data } else { BatchOptions::control };
    let mut batch = Vec::new();
    let mut builder = BatchBuilder::new(&mut batch, options(0, epoch.0, 1_700_000_000_000));
    for value in values {
        let version = KRaftVersion { kraft_version: 1, ..KRaftVersion::default() };
        let is_appended = match *value {
            Value::Data(number) => builder.append(None, &number.to_be_bytes()).is_ok(),
            Value::Version => builder.append_control(&ControlRecord::KRaftVersion(version)).is_ok(),
            Value::Voters(port) => builder.append_control(&ControlRecord::Voters(voters(port))).is_ok(),
            Value::LeaderChange => unreachable!("the engine writes the leader change"),
        };
        assert!(is_appended, "{value:?} does not fit into a batch");
    }
    builder.finish();
    batch
}

pub(super) fn decode(batch: &Batch<'_>) -> Vec<Value> {
    let records = batch.records().expect("a valid batch").map(|record| {
        let record = record.expect("a valid record");
        if !batch.header().is_control() {
            return Value::Data(number(record.payload()));
        }
        match ControlRecord::decode(record.key.unwrap_or_default(), record.payload()) {
            Ok(ControlRecord::LeaderChange(_)) => Value::LeaderChange,
            Ok(ControlRecord::KRaftVersion(_)) => Value::Version,
            Ok(ControlRecord::Voters(voters)) => Value::Voters(port(&voters)),
            other => panic!("no leader has appended {other:?}"),
        }
    });
    records.collect()
}

/// The number in a data record.
pub(super) fn number(payload: &[u8]) -> u64 {
    u64::from_be_bytes(payload.try_into().expect("a record of eight bytes"))
}
