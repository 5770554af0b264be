//! Another file proves that the log had records after its present end. Open and `verify` must both find this loss.

use crate::support::batch;
use crate::support::follower::{file, id};
use crate::support::sim_node::{DIR, in_lane, machine, node_1, part, state, try_open};
use crate::support::snapshots::snapshot_file;
use kraftlog::bare_log::{Evidence, OpenError, Role};
use kraftlog::offline::{Directory, Kind, NodeReport, Target, VerifyOptions};
use kraftlog::{Epoch, LogConfig, Offset, OpenReport, Voter, VoterSet};
use kraftlog_codecs::names::{
    LEADER_EPOCH_CHECKPOINT, QUORUM_STATE, checkpoint_name, offset_index_name, producer_snapshot_name,
    segment_name,
};
use kraftlog_codecs::producer_snapshot;
use kraftlog_codecs::quorum::{QuorumState, VersionData};
use kraftlog_io::sim::{Latency, Machine};
use std::ops::Range;
use std::path::Path;

/// Builds the directory of node 1, one file after the other.
pub(crate) struct Files(pub(crate) Machine);

impl Files {
    pub(crate) fn new() -> Files {
        let machine = machine(Latency::None);
        machine.disk().make_dir(&part("")).unwrap();
        let identity = b"version=1\nnode.id=1\ncluster.id=Jk01gj4RQRegVl2GLqYuTg\n";
        machine.disk().write(&Path::new(DIR).join("meta.properties"), identity).unwrap();
        Files(machine)
    }

    /// One of three voters, which follows node 2 in epoch 1, and has 10 records.
    pub(crate) fn follower() -> Files {
        Files::new()
            .segment(0, &batches(0..10, 1))
            .epochs(&[(1, 0)])
            .vote(state(1, Some(2), None), &[1, 2, 3])
    }

    pub(crate) fn put(self, name: &str, bytes: &[u8]) -> Files {
        self.0.disk().write(&part(name), bytes).unwrap();
        self
    }

    pub(crate) fn remove(self, name: &str) -> Files {
        self.0.disk().remove_file(&part(name)).unwrap();
        self
    }

    pub(crate) fn segment(self, base: i64, bytes: &[u8]) -> Files {
        self.put(&segment_name(base), bytes)
    }

    pub(crate) fn snapshot(self, end: i64, epoch: i32) -> Files {
        self.put(&checkpoint_name(end, epoch), &file(id(end, epoch), 1))
    }

    pub(crate) fn producer_snapshot(self, end: i64) -> Files {
        self.put(&producer_snapshot_name(end), &producer_snapshot::EMPTY)
    }

    pub(crate) fn epochs(self, entries: &[(i32, i64)]) -> Files {
        let lines = String::from_iter(entries.iter().map(|(epoch, start)| format!("{epoch} {start}\n")));
        self.put(LEADER_EPOCH_CHECKPOINT, format!("0\n{}\n{lines}", entries.len()).as_bytes())
    }

    /// With static voters.
    pub(crate) fn vote(self, state: QuorumState, voters: &[i32]) -> Files {
        let voters = Vec::from_iter(voters.iter().map(|id| format!(r#"{{"voterId":{id}}}"#))).join(",");
        let (leader, voted) = (state.leader_id.unwrap_or(-1), state.voted.map_or(-1, |vote| vote.id));
        let text = format!(
            r#"{{"clusterId":"","leaderId":{leader},"leaderEpoch":{},"votedId":{voted},"appliedOffset":0,"currentVoters":[{voters}],"data_version":0}}"#,
            state.leader_epoch
        );
        assert!(matches!(QuorumState::parse(text.as_bytes()).unwrap().version_data, VersionData::V0 { .. }));
        self.put(QUORUM_STATE, text.as_bytes())
    }

    pub(crate) fn judge(&self) -> NodeReport {
        let read = in_lane(&self.0, async |disk| {
            Directory::read(&*disk, &Target::dir(DIR), VerifyOptions::default(), &|_| {}).await
        });
        self.0.block_on(read).unwrap().report
    }

    pub(crate) fn has_finding(&self, kind: Kind) -> bool {
        self.judge().findings.iter().any(|finding| finding.kind == kind)
    }

    /// Opens the log, and closes it.
    pub(crate) fn open(&self, config: LogConfig) -> Result<OpenReport, OpenError> {
        self.0.block_on(async {
            let (log, report) = try_open(&self.0, config).await?;
            log.close().await.unwrap();
            Ok(report)
        })
    }

    /// `verify` finds the loss, and a voter refuses the log without a change.
    #[track_caller]
    pub(crate) fn assert_lost(&self, by: Evidence, reached: i64) {
        assert!(self.has_finding(Kind::LostRecords), "{by}: {:?}", self.judge().findings);

        let before = self.0.disk().files();
        let error = self.open(LogConfig::default()).unwrap_err();
        let OpenError::LostRecords { evidence, offset, .. } = error else { panic!("{by}: {error}") };
        assert_eq!((evidence, offset), (by, Offset(reached)));
        assert!(error.to_string().contains("`kraftlog repair --from COPY`"), "{error}");

        self.0.run_until_idle();
        assert!(self.0.disk().files() == before, "{by}");
    }
}

pub(crate) fn batches(offsets: Range<i64>, epoch: i32) -> Vec<u8> {
    offsets.flat_map(|offset| batch(offset, epoch, 1)).collect()
}

/// Directories that have lost records. Each comes with the kind of file that proves the loss, and the offset that this file names.
fn losses() -> Vec<(Files, Evidence, i64)> {
    let follower = Files::follower;
    let deleted = checkpoint_name(20, 1) + ".deleted";
    let torn = &batches(0..11, 1)[..batches(0..10, 1).len() + 30];
    // No CRC covers the base offset of the first batch in a snapshot.
    let mut damaged = file(id(20, 1), 1);
    damaged[6] ^= 2;
    vec![
        (follower().producer_snapshot(20), Evidence::ProducerSnapshot, 20),
        (
            follower().epochs(&[(1, 0), (3, 15)]).vote(state(3, Some(2), None), &[1, 2, 3]),
            Evidence::EpochCheckpoint,
            15,
        ),
        (follower().put(&deleted, &file(id(20, 1), 1)), Evidence::DeletedSnapshot, 20),
        (follower().producer_snapshot(10).put(&offset_index_name(10), &[]), Evidence::Index, 11),
        (follower().remove(&segment_name(0)), Evidence::Vote, 1),
        (follower().producer_snapshot(10).put(&checkpoint_name(20, 1), &damaged), Evidence::Snapshot, 20),
        // A node that was appending has not fetched its snapshot.
        (follower().producer_snapshot(0).segment(0, torn).snapshot(20, 1), Evidence::Snapshot, 20),
        (follower().producer_snapshot(15).snapshot(20, 1), Evidence::Snapshot, 20),
    ]
}

/// A voter opened such a log, removed the proof, and then voted for a candidate that lacked acknowledged records.
#[test]
fn a_voter_refuses_each_log_whose_loss_is_proved() {
    for (files, evidence, reached) in losses() {
        files.assert_lost(evidence, reached);
    }
}

#[test]
fn an_observer_continues_and_reports_the_loss() {
    let mut config = LogConfig::default();
    config.role = Role::Observer;

    for (files, evidence, reached) in losses() {
        let report = files.open(config.clone()).unwrap();
        let lost = report.lost_end.unwrap_or_else(|| panic!("{evidence}: {report}"));
        assert_eq!((lost.evidence, lost.reached, lost.is_proved), (evidence, Offset(reached), true));
        assert!(!report.is_quiet() && report.to_string().contains("records were lost"), "{report}");
    }
}

#[test]
fn a_snapshot_beyond_the_log_is_a_loss_only_if_the_node_cannot_have_fetched_it() {
    let of_voter = |voter: i32| {
        let snapshot = snapshot_file(id(20, 1), Some(voter), 1);
        Files::follower().producer_snapshot(10).put(&checkpoint_name(20, 1), &snapshot)
    };
    of_voter(1).assert_lost(Evidence::Snapshot, 20);

    let fetched = of_voter(2);
    assert!(!fetched.has_finding(Kind::LostRecords));
    let report = fetched.open(LogConfig::default()).unwrap();
    assert_eq!((report.truncated_to, report.lost_end), (Some(id(20, 1)), None));
}

#[test]
fn the_configuration_also_says_that_a_node_is_the_only_voter() {
    let snapshot = snapshot_file(id(20, 1), None, 1);
    let files =
        Files::follower().remove(QUORUM_STATE).producer_snapshot(10).put(&checkpoint_name(20, 1), &snapshot);
    files.0.disk().remove_file(&Path::new(DIR).join("meta.properties")).unwrap();

    let mut config = node_1();
    let voters = vec![Voter { id: 1, ..Voter::default() }];
    config.static_voters = Some(VoterSet { voters, ..VoterSet::default() });
    let error = files.open(config).unwrap_err();
    assert!(matches!(error, OpenError::LostRecords { evidence: Evidence::Snapshot, .. }), "{error}");
}

#[test]
fn the_mark_of_a_new_voter_is_a_note() {
    let judged = Files::follower().put("kraftlog.new-voter", b"").judge();
    assert!(judged.findings.is_empty(), "{judged:?}");
    assert!(judged.notes.iter().any(|note| note.kind == Kind::NewVoter), "{judged:?}");
}

#[test]
fn an_outdated_vote_is_reported_and_stays() {
    let in_log = || Files::follower().segment(10, &batches(10..20, 3)).epochs(&[(1, 0), (3, 10)]);
    let snapshot = snapshot_file(id(20, 3), None, 1);
    let in_snapshot = Files::follower().remove(&segment_name(0)).segment(20, &[]).epochs(&[]);
    let in_snapshot = in_snapshot.put(&checkpoint_name(20, 3), &snapshot);
    let cases =
        [(in_log(), Some(Epoch(1))), (in_snapshot, Some(Epoch(1))), (in_log().remove(QUORUM_STATE), None)];

    for (files, stored) in cases {
        let before = files.0.disk().read(&part(QUORUM_STATE));
        let report = files.open(LogConfig::default()).unwrap();
        let outdated = report.outdated_vote.unwrap();
        assert_eq!((outdated.stored, outdated.of_log), (stored, Epoch(3)));
        assert!(!report.is_quiet() && report.to_string().contains("quorum-state"), "{report}");

        assert_eq!(files.0.disk().read(&part(QUORUM_STATE)), before);
        let judged = files.judge();
        let kind = if stored.is_some() { Kind::VoteBehindLog } else { Kind::VoteMissing };
        let mut all = judged.findings.iter().chain(&judged.notes);
        assert!(all.any(|finding| finding.kind == kind), "{judged:?}");
    }

    assert!(Files::follower().open(LogConfig::default()).unwrap().is_quiet());
}
