//! The cluster id in the metadata log (KIP-1262): which leader writes which id, and which logs a replay refuses.

use crate::support::records::{abort, begin, cluster_id, end, version};
use crate::support::{Place, lead};
use kraftlog::bare_log::Replayed;
use kraftlog::bootstrap::{BootstrapError, ClusterIdFault, FileFault, HistoryError, ReplayedState};
use kraftlog::internal::{CheckpointTimes, metadata_version_upgrade, zero_checkpoint};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, SnapshotId};
use kraftlog_codecs::features::MetadataVersion;

const ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
const OTHER: &str = "ZTVjNmE4ZDktN2YxMC00Yg";
const GATED: i16 = MetadataVersion::WITH_CLUSTER_ID.0;

/// Opens a new directory with these bootstrap records, and leads epoch 1.
fn formatted(place: &Place, records: &[Vec<u8>], own: Option<&str>) -> (Place, MetadataLog) {
    let place = place.another();
    let checkpoint = zero_checkpoint(0, None, records, CheckpointTimes::all(1)).unwrap();
    place.write(&place.part().join("00000000000000000000-0000000000.checkpoint"), checkpoint);
    let log = open(&place, own);
    lead(&log, 1, 0);
    (place, log)
}

fn open(place: &Place, own: Option<&str>) -> MetadataLog {
    let mut config = LogConfig::default();
    config.cluster_id = own.map(str::to_owned);
    place.open_with(config).0
}

fn replay(log: &MetadataLog) -> Result<ReplayedState, HistoryError> {
    log.update_high_watermark(log.end_offset());
    let (mut state, mut replay) = (ReplayedState::new(), log.replay(None));
    loop {
        let step = replay.next_blocking().unwrap();
        state.apply(&step)?;
        if matches!(step, Replayed::CaughtUp(_)) {
            return Ok(state);
        }
    }
}

on_every_backend! {
    fn the_first_leader_writes_the_cluster_id_with_the_metadata_version(place: &Place) {
        for (records, own) in [
            (vec![version(GATED), cluster_id(ID)], Some(ID)),
            // This node does not know its cluster.
            (vec![version(GATED), cluster_id(ID)], None),
            // Another tool formatted the directory.
            (vec![version(GATED)], Some(ID)),
        ] {
            let (_, log) = formatted(place, &records, own);
            assert!(log.activate_blocking(Epoch(1), &ReplayedState::new(), 1).unwrap().bootstrapped);
            let state = replay(&log).unwrap();
            assert_eq!(state.metadata_version(), Some(MetadataVersion::WITH_CLUSTER_ID));
            assert_eq!(state.cluster_id(), Some(ID));
            // After the Begin record and the metadata.version.
            assert_eq!(state.cluster_id_offset(), Some(Offset(2)));
        }
        // A released metadata.version does not have the record.
        let (_, log) = formatted(place, &[version(33)], Some(ID));
        log.activate_blocking(Epoch(1), &ReplayedState::new(), 1).unwrap();
        assert_eq!(replay(&log).unwrap().cluster_id(), None);
    }

    fn bootstrap_records_that_no_log_may_have_are_refused(place: &Place) {
        for (records, expected) in [
            (vec![version(33), cluster_id(ID)], FileFault::ClusterIdNotSupported { version: MetadataVersion(33) }),
            (vec![version(GATED), cluster_id(ID), cluster_id(OTHER)], FileFault::ClusterIdChanged { record: 2 }),
            (vec![begin(), version(33), end()], FileFault::TransactionMarker { record: 0 }),
        ] {
            let (_, log) = formatted(place, &records, Some(ID));
            let before = log.end_offset();
            let error = log.activate_blocking(Epoch(1), &ReplayedState::new(), 1).unwrap_err();
            assert!(
                matches!(
                    &error,
                    BootstrapError::Invalid { fault, .. } if *fault == expected
                ),
                "{error}"
            );
            assert_eq!(log.end_offset(), before);
        }
    }

    fn a_leader_of_another_cluster_writes_nothing(place: &Place) {
        let (_, log) = formatted(place, &[version(GATED), cluster_id(ID)], Some(OTHER));
        let before = log.end_offset();
        let error = log.activate_blocking(Epoch(1), &ReplayedState::new(), 1).unwrap_err();
        assert!(
            matches!(
                &error,
                BootstrapError::ClusterId(ClusterIdFault::Mismatch { expected, found })
                    if expected == OTHER && found == ID
            ),
            "{error}"
        );
        assert_eq!(log.end_offset(), before);
    }

    fn an_id_is_created_only_once(place: &Place) {
        let (place, log) = formatted(place, &[version(GATED)], None);
        log.activate_blocking(Epoch(1), &ReplayedState::new(), 1).unwrap();
        let created = replay(&log).unwrap().cluster_id().unwrap().to_owned();
        assert!(created.parse::<kraftlog_codecs::uuid::Uuid>().is_ok(), "{created}");

        // The leader stops after a part of its transaction, and the next one does not know the id either.
        for discard in [vec![], vec![abort()]] {
            let (place, log) = formatted(&place, &[version(GATED)], None);
            log.append_records(Epoch(1), [begin(), cluster_id(ID)]).unwrap().durable_blocking().unwrap();
            if !discard.is_empty() {
                log.append_records(Epoch(1), discard).unwrap().durable_blocking().unwrap();
            }
            log.close_blocking().unwrap();
            let log = open(&place, None);
            lead(&log, 2, 0);
            log.activate_blocking(Epoch(2), &ReplayedState::new(), 1).unwrap();
            assert_eq!(replay(&log).unwrap().cluster_id(), Some(ID));
        }
    }

    fn an_upgrade_adds_the_id_to_the_log_of_an_older_cluster(place: &Place) {
        let (place, log) = formatted(place, &[version(33)], Some(ID));
        log.activate_blocking(Epoch(1), &ReplayedState::new(), 1).unwrap();
        let before = replay(&log).unwrap();
        let upgrade = metadata_version_upgrade(&before, MetadataVersion::WITH_CLUSTER_ID, Some(ID)).unwrap();
        log.append_records(Epoch(1), upgrade).unwrap().durable_blocking().unwrap();
        assert_eq!(replay(&log).unwrap().cluster_id(), Some(ID));
        // The next start reads the new level.
        log.close_blocking().unwrap();
        assert_eq!(replay(&open(&place, Some(ID))).unwrap().cluster_id(), Some(ID));
    }

    fn a_replay_refuses_logs_that_contradict_themselves(place: &Place) {
        let gated = MetadataVersion::WITH_CLUSTER_ID;
        let missing = |at| HistoryError::ClusterIdMissing { at: Offset(at), version: gated };
        let unsupported = |at, level: Option<i16>| {
            HistoryError::ClusterIdNotSupported { at: Offset(at), version: level.map(MetadataVersion) }
        };
        let changed = |at| HistoryError::ClusterIdChanged {
            at: Offset(at),
            expected: ID.into(),
            found: OTHER.into(),
        };
        for (what, batches, expected) in [
            ("one batch", vec![vec![version(GATED), cluster_id(ID)]], Ok(Some(ID))),
            ("one transaction", vec![vec![begin(), version(GATED)], vec![cluster_id(ID), end()]], Ok(Some(ID))),
            ("the id again", vec![vec![version(GATED), cluster_id(ID)], vec![cluster_id(ID)]], Ok(Some(ID))),
            ("an open transaction", vec![vec![begin(), version(GATED)], vec![cluster_id(ID)]], Ok(None)),
            ("two batches", vec![vec![version(GATED)], vec![cluster_id(ID)]], Err(missing(0))),
            ("no id", vec![vec![version(33)], vec![version(GATED)]], Err(missing(1))),
            (
                "no id in the transaction",
                vec![vec![begin()], vec![version(GATED), end()]],
                Err(missing(2)),
            ),
            (
                "an id in a discarded transaction only",
                vec![vec![begin(), cluster_id(ID), abort()], vec![version(GATED)]],
                Err(missing(3)),
            ),
            ("an id below the level", vec![vec![version(33), cluster_id(ID)]], Err(unsupported(1, Some(33)))),
            ("an id before the bootstrap", vec![vec![cluster_id(ID)]], Err(unsupported(0, None))),
            ("two ids", vec![vec![version(GATED), cluster_id(ID)], vec![cluster_id(OTHER)]], Err(changed(2))),
            (
                "another id in a discarded transaction",
                vec![vec![begin(), cluster_id(ID), abort()], vec![version(GATED), cluster_id(OTHER)]],
                Err(changed(4)),
            ),
            ("a transaction in a transaction", vec![vec![begin()], vec![begin()]],
                Err(HistoryError::BeginInside { at: Offset(1), open: Offset(0) })),
            ("an end without a begin", vec![vec![end()]], Err(HistoryError::EndOutside { at: Offset(0) })),
        ] {
            let (log, _) = place.another().open();
            lead(&log, 1, 0);
            for batch in batches {
                log.append_records(Epoch(1), batch).unwrap().durable_blocking().unwrap();
            }
            let found = replay(&log);
            let found = found.as_ref().map(ReplayedState::cluster_id).map_err(Clone::clone);
            assert_eq!(found, expected, "{what}");
        }
    }

    fn a_snapshot_is_checked_as_a_whole(place: &Place) {
        for (batches, is_complete) in [
            (vec![vec![version(GATED)], vec![cluster_id(ID)]], true),
            (vec![vec![version(GATED)]], false),
        ] {
            let (log, _) = place.another().open();
            lead(&log, 1, 3);
            log.update_high_watermark(log.end_offset());
            let mut writer = log.create_snapshot_blocking(SnapshotId::new(3, 1)).unwrap();
            for batch in batches {
                writer.append_blocking(&batch).unwrap();
            }
            writer.freeze_blocking().unwrap();
            match replay(&log) {
                Ok(state) => assert!(is_complete && state.cluster_id() == Some(ID)),
                Err(error) => {
                    assert!(!is_complete);
                    assert!(matches!(error, HistoryError::ClusterIdMissing { at: Offset(3), .. }), "{error}");
                }
            }
        }
    }
}
