//! What open does with the files beside the segments: a damaged `leader-epoch-checkpoint` or `quorum-state`, and temporary files.

use super::damaged_segment::{fresh, fx_log};
use crate::support::case;
use kraftlog::bare_log::OpenError;
use kraftlog::{Epoch, LogConfig};
use kraftlog_codecs::quorum::QuorumStateError;
use std::fs;

on_every_backend! {
    fn a_damaged_epoch_file_blocked_the_start(place: &Place) {
        let nul = [0u8; 16];
        let cases = fs::read_dir(std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/cases")).unwrap();
        let mut texts: Vec<(String, Vec<u8>)> = cases
            .map(|entry| entry.unwrap().path())
            .filter(|path| path.file_name().unwrap().to_str().unwrap().starts_with("epoch-"))
            .map(|path| (path.display().to_string(), fs::read(path).unwrap()))
            .collect();
        texts.push(("empty".into(), Vec::new()));
        texts.push(("NULs".into(), nul.to_vec()));
        assert!(texts.len() >= 8, "{}", texts.len());
        for (name, text) in texts {
            fresh(place, &fx_log());
            let path = place.part().join("leader-epoch-checkpoint");
            place.write(&path, &text);
            if text.starts_with(b"9") {
                let error = place.refused();
                assert!(matches!(error, OpenError::EpochCacheInvalid { .. }), "{name}: {error}");
                assert_eq!(place.read(&path), text);
                continue;
            }
            let (log, report) = place.open();
            assert!(report.epochs_rebuilt.is_some(), "{name}");
            assert_eq!(place.read_text(&path), "0\n2\n1 0\n2 3\n", "{name}");
            assert_eq!(log.last_epoch(), Epoch(2));
        }
    }

    fn incomplete_snapshots_were_used(place: &Place) {
        fresh(place, &fx_log());
        let snapshot = case("fx-snapshot-4-2.hex");
        let names = [
            ("00000000000000000004-0000000002.checkpoint", snapshot.as_slice(), true),
            ("00000000000000000007-0000000002-8123.checkpoint.part", &snapshot[..40], false),
            ("00000000000000000001-0000000001.checkpoint.deleted", &snapshot, false),
            ("00000000000000000004-0000000002.checkpoint.bak", &snapshot, true),
            ("quorum-state.tmp", b"{", false),
            ("00000000000000000000.log.deleted", b"x", false),
            ("notes.txt", b"mine", true),
        ];
        for (name, bytes, _) in names {
            place.write(&place.part().join(name), bytes);
        }
        let (log, report) = place.open();
        for (name, _, stays) in names {
            assert_eq!(place.exists(&place.part().join(name)), stays, "{name}");
        }
        assert_eq!(report.removed.len(), 4, "{:?}", report.removed);
        assert_eq!(log.latest_snapshot(), Some(kraftlog::SnapshotId::new(4, 2)));
    }

    fn a_quorum_state_of_an_unknown_version_was_used(place: &Place) {
        let fine = [
            r#"{"clusterId":"","leaderId":1,"leaderEpoch":2,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}"#,
            r#"{"clusterId":"","leaderId":1,"leaderEpoch":2,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0,"extra":7}"#,
            r#"{"leaderId":-1,"leaderEpoch":2,"votedId":1,"votedDirectoryId":"Y0_TxaqAQb2tTuW2MXphaA","data_version":1}"#,
        ];
        let path = place.part().join("quorum-state");
        for text in fine {
            fresh(place, &fx_log());
            place.write(&path, text);
            drop(place.open());
            place.settle();
            assert_eq!(place.read_text(&path), text);
        }
        let bad = [
            r#"{"leaderId":-1,"leaderEpoch":2,"votedId":-1,"data_version":2}"#,
            r#"{"leaderId":-1,"leaderEpoch":2,"votedId":-1}"#,
            "[]",
            r#"{"leaderId":-1,"leaderEpoch":-5,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#,
            "",
        ];
        for text in bad {
            fresh(place, &fx_log());
            place.write(&path, text);
            let before = place.everything();
            match place.refused() {
                OpenError::UnsupportedQuorumStateVersion { version, .. } => assert_eq!(version, 2),
                OpenError::QuorumStateInvalid { cause, .. } => {
                    assert!(matches!(cause, QuorumStateError::Invalid { .. }), "{cause}");
                    assert!(!text.contains("data_version\":2"));
                }
                error => panic!("{text}: {error}"),
            }
            assert_eq!(place.everything(), before);
        }
        fresh(place, &fx_log());
        place.write(&path, fine[0].replace(r#""clusterId":"""#, r#""clusterId":"other""#));
        let mut config = LogConfig::default();
        config.cluster_id = Some("Jk01gj4RQRegVl2GLqYuTg".into());
        let error = place.try_open(config).err().unwrap();
        assert!(matches!(error, OpenError::ClusterIdMismatch { .. }), "{error}");
    }
}
