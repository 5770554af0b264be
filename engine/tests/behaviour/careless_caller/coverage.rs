//! What must occur in the default seeds. Without this, a change of the engine or of the weights could leave the property with
//! nothing but refusals.

use std::collections::BTreeMap;

/// Each call with its frequent outcomes: `ok`, `dropped`, or the variant of an error.
const CALLS: &[(&str, &str)] = &[
    // Elections.
    ("vote", "ok dropped Closed Fenced Io InvalidRequest LeaderKnown OldEpoch VotedAlready"),
    ("follow", "ok dropped Closed Fenced Io EpochGoesDown NegativeId OwnId"),
    ("quorum_state.read", "ok Closed"),
    ("quorum_state.write", "ok dropped Closed Io EpochGoesDown LeaderKnown VoteLeftOut VotedAlready"),
    ("become_leader", "ok dropped Closed EpochGoesDown LeaderKnown LedBefore"),
    ("initialize_leader_epoch", "ok LedBefore NotRecorded"),
    ("append_leader_change", "ok Closed NotFirst WrongEpoch"),
    // A leader.
    ("activate", "ok Closed NotReplayed WrongEpoch"),
    ("append_records", "ok Closed BadRecord QueueFull WrongEpoch"),
    ("append_records_when_possible", "ok Closed BadRecord WrongEpoch"),
    ("append_records_after", "ok Closed BadRecord OtherEnd WrongEpoch"),
    ("append_as_leader", "ok Closed BadRecord QueueFull WrongEpoch"),
    ("append_and_wait", "ok Closed BadRecord NoSpace WrongEpoch"),
    ("append_at", "ok Closed Gap Overlap"),
    ("ticket.durable", "ok dropped EarlierFailed NoSpace"),
    ("ticket.readable", "ok dropped NoSpace"),
    ("answer_fetch", "ok Closed"),
    ("snapshot_bytes", "ok Closed PositionOutOfRange Unknown"),
    // A follower.
    ("apply_fetch(Records)", "ok Closed Fenced NotFollowing Overlap QueueFull Truncated"),
    ("apply_fetch(Diverging)", "ok dropped Closed Fenced Late NotFollowing"),
    ("apply_fetch(Snapshot)", "ok dropped Closed AlreadyKnown NotFollowing"),
    ("append_as_follower", "ok Closed Empty NotFollowing Overlap"),
    ("truncate_to", "ok Closed Committed IsLeader"),
    ("truncate_to_end_offset", "ok Closed"),
    ("truncate_to_latest_snapshot", "ok Closed IsLeader"),
    ("store_snapshot", "ok Closed AlreadyKnown NotFollowing"),
    ("receiver.write", "ok Closed Io NotFollowing OtherLeader"),
    ("receiver.write_at", "ok Io"),
    ("receiver.finish", "ok dropped Closed Incomplete NotFollowing"),
    // The node's own snapshots.
    ("create_snapshot", "ok Closed AboveHighWatermark AlreadyKnown Conflict InsideTransaction Outdated"),
    ("writer.append", "ok"),
    ("writer.append_batch", "ok"),
    ("writer.freeze", "ok NoMetadataVersion"),
    ("open_snapshot", "ok Closed Unknown"),
    ("reader.next_batch", "ok"),
    ("delete_before", "ok Closed UnknownSnapshot"),
    ("clean", "ok Closed"),
    // Reads and waits.
    ("read", "ok Closed OutOfRange"),
    ("committed", "ok dropped Closed"),
    ("watch.changed", "ok dropped Closed"),
    ("watch.wait_for", "ok dropped"),
    ("replay.next", "ok dropped Closed Fenced"),
    ("loader.start", "ok"),
    ("loader.caught_up", "ok dropped"),
    ("loader.next", "ok"),
    ("loader.replayed", "ok dropped Closed"),
    ("loader.wait_for", "ok dropped"),
    ("loader.write_snapshot", "ok Closed InsideTransaction"),
    ("loader.finish_snapshots", "ok"),
    ("flush", "ok Closed"),
    ("record_committed", "ok dropped Closed"),
    ("close", "ok dropped Closed"),
];

const EVENTS: &[&str] = &[
    // Calls that cannot fail.
    "resign",
    "report_conflict",
    "update_high_watermark",
    "the calls that answer from memory",
    // What calls have done.
    "a vote is granted",
    "a candidate is behind",
    "the node wins an election",
    "activate writes the bootstrap records",
    "activate aborts a transaction",
    "the caller begins or ends a transaction",
    "a ticket is dropped",
    "a refusal delivers a failure",
    "an append follows a failure that was received",
    "a leader has removed acknowledged records",
    "a refusal has changed nothing",
    // The machine.
    "the disk is nearly full",
    "a write finds no space",
    "a write fails",
    "a sync fails",
    "the log is fenced",
    "the handles are dropped",
    "the process ends",
    "the power is cut",
    "quorum-state is outdated",
    "quorum-state is missing",
    "open with node_id",
    "open without node_id",
];

pub(super) fn check(counts: &BTreeMap<String, u64>) {
    let mut expected: Vec<String> = EVENTS.iter().map(|event| (*event).to_owned()).collect();
    for (call, outcomes) in CALLS {
        expected.extend(outcomes.split(' ').map(|outcome| format!("{call}: {outcome}")));
    }

    for (event, count) in counts {
        println!("{count:7} {event}");
    }
    expected.retain(|event| !counts.contains_key(event));
    assert!(
        expected.is_empty(),
        "no seed has had these events; adjust the weights of the actions: {expected:#?}"
    );
}
