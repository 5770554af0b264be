//! The files with the bootstrap records, and the transaction that a real Kafka writes from them.

use crate::support::{Place, case, fixtures, lead, wait};
use kraftlog::bare_log::Isolation;
use kraftlog::bootstrap::{Bootstrap, BootstrapError, BootstrapSource, FileFault, ReplayedState};
use kraftlog::{Epoch, Offset};
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::MetadataRecord;
use std::path::PathBuf;

fn find(
    place: &Place,
    legacy: Option<&[u8]>,
    zero: Option<&[u8]>,
) -> (PathBuf, Result<Bootstrap, BootstrapError>) {
    let place = place.another();
    if let Some(bytes) = legacy {
        place.write(&place.path().join("bootstrap.checkpoint"), bytes);
    }
    if let Some(bytes) = zero {
        place.write(&place.part().join("00000000000000000000-0000000000.checkpoint"), bytes);
    }
    (place.path().to_path_buf(), find_in(&place))
}

fn find_in(place: &Place) -> Result<Bootstrap, BootstrapError> {
    // The future must be `Send`, so that a task of any runtime can wait for it.
    fn send<F: Future + Send>(future: F) -> F {
        future
    }
    let dir = place.lock();
    place.run(send(Bootstrap::find(&dir)))
}

on_every_backend! {
    fn the_legacy_file_is_used_only_if_the_zero_checkpoint_has_no_records(place: &Place) {
        let (zero, control_only, legacy) =
            (case("fx-zero-checkpoint.hex"), case("zero-control-only.hex"), case("bootstrap-mv20.hex"));
        let level = |bootstrap: &Bootstrap| bootstrap.metadata_version().0;

        for zero in [None, Some(control_only.as_slice())] {
            let (dir, found) = find(place, Some(&legacy), zero);
            let found = found.unwrap();
            assert_eq!(level(&found), 20);
            assert_eq!(found.source(), &BootstrapSource::Legacy(dir.join("bootstrap.checkpoint")));
            let warning = found.warning().unwrap().to_string();
            assert!(warning.contains("which Kafka 5.0 will not read"), "{warning}");
        }
        let found = find(place, None, Some(&zero)).1.unwrap();
        assert_eq!((level(&found), found.source()), (21, &BootstrapSource::ZeroCheckpoint));
        assert!(found.warning().is_none());
        let found = find(place, Some(&legacy), Some(&zero)).1.unwrap();
        assert_eq!((level(&found), found.source()), (21, &BootstrapSource::ZeroCheckpoint));
        let warning = found.warning().unwrap().to_string();
        assert!(warning.contains("bootstrap.checkpoint is ignored"), "{warning}");
        for zero in [None, Some(control_only.as_slice())] {
            let found = find(place, None, zero).1.unwrap();
            assert_eq!((level(&found), found.source()), (33, &BootstrapSource::Default));
        }
    }

    fn a_damaged_legacy_file_is_not_read_if_the_zero_checkpoint_has_records(place: &Place) {
        let found = find(place, Some(b"garbage"), Some(&case("fx-zero-checkpoint.hex"))).1.unwrap();
        assert_eq!(found.metadata_version().0, 21);
    }

    fn damaged_files_are_refused_with_the_reason(place: &Place) {
        let complete = case("fx-snapshot-4-2.hex");
        let fault = |result: (PathBuf, Result<Bootstrap, BootstrapError>)| match result.1 {
            Err(BootstrapError::Invalid { fault, .. }) => fault,
            other => panic!("{other:?}"),
        };
        // A zero checkpoint must be complete.
        assert_eq!(fault(find(place, None, Some(&complete[..174]))), FileFault::NoFooter);
        assert!(matches!(fault(find(place, None, Some(&complete[..200]))), FileFault::Incomplete { .. }));
        assert_eq!(fault(find(place, None, Some(&complete[..83]))), FileFault::NoFooter);
        assert_eq!(fault(find(place, None, Some(&complete[83..]))), FileFault::NoHeader);
        let longer = [&complete[..], &[0]].concat();
        assert_eq!(fault(find(place, None, Some(&longer))), FileFault::BytesAfterFooter);
        // A legacy file may lack the header and the footer, but the rest must be valid.
        assert!(find(place, Some(&complete[..174]), None).1.is_ok());
        assert!(find(place, Some(&complete[83..]), None).1.is_ok());
        assert!(matches!(fault(find(place, Some(&complete[..200]), None)), FileFault::Incomplete { .. }));
        assert_eq!(fault(find(place, Some(&longer), None)), FileFault::BytesAfterFooter);
        let mut flipped = complete.clone();
        flipped[170] ^= 1;
        assert!(matches!(fault(find(place, Some(&flipped), None)), FileFault::BadBatch { position: 83, .. }));
        assert_eq!(fault(find(place, Some(&[]), None)), FileFault::NoMetadataVersion);
        assert_eq!(fault(find(place, Some(&complete[..83]), None)), FileFault::NoMetadataVersion);
    }

    fn an_unknown_metadata_version_is_refused_at_activation_only(place: &Place) {
        let (dir, found) = find(place, None, Some(&case("zero-mv99.hex")));
        assert_eq!(found.unwrap().metadata_version(), MetadataVersion(99));
        let (log, _) = place.at(dir).open();
        lead(&log, 1, 0);
        let error = log.activate_blocking(Epoch(1), &ReplayedState::new(), 1).unwrap_err();
        assert!(matches!(error, BootstrapError::UnsupportedMetadataVersion { level: 99, .. }), "{error}");
        assert!(error.to_string().contains("newer build"), "{error}");
    }

    // Expected: the first transaction in the log of a controller that Kafka 4.4.0 formatted and ran.
    fn the_transaction_is_equal_to_that_of_kafka(place: &Place) {
        place.copy_in(&fixtures().join("formatted-4.4.0/standalone/data"));
        let (log, _) = place.open();
        lead(&log, 1, 0);
        let begin = log.end_offset();
        let activation = log.activate_blocking(Epoch(1), &ReplayedState::new(), 1).unwrap();

        let one_batch = wait(log.read(begin, Isolation::Uncommitted, 1)).unwrap();
        assert_eq!(one_batch.next, log.end_offset());
        let texts: Vec<String> = one_batch
            .records()
            .map(|record| match MetadataRecord::decode(record.unwrap().payload()).unwrap().record {
                MetadataRecord::BeginTransaction(begin) => format!("begin {}", begin.name.unwrap()),
                MetadataRecord::FeatureLevel(f) => format!("{}={}", f.name, f.feature_level),
                MetadataRecord::Config(c) => {
                    format!("{} {:?} {}={}", c.resource_type, c.resource_name, c.name, c.value.unwrap())
                }
                MetadataRecord::EndTransaction(_) => "end".to_owned(),
                other => panic!("{other:?}"),
            })
            .collect();
        assert_eq!(
            texts,
            [
                "begin Bootstrap records",
                "metadata.version=33",
                "eligible.leader.replicas.version=1",
                "group.version=1",
                "share.version=2",
                "streams.version=1",
                "transaction.version=2",
                "4 \"\" min.insync.replicas=1",
                "end"
            ]
        );
        assert_eq!(
            activation.message,
            "Performing controller activation. The metadata log appears to be empty. Appending 6 bootstrap \
             record(s) in metadata transaction at metadata.version 4.4-IV2 from bootstrap source 'bootstrap'."
        );
    }

    fn a_new_leader_writes_the_bootstrap_records_in_one_call(place: &Place) {
        place.copy_in(&fixtures().join("formatted-4.4.0/standalone/data"));
        let (log, _) = place.open();
        lead(&log, 1, 0);
        let begin = log.end_offset();
        let activated = log.activate_blocking(Epoch(1), &ReplayedState::new(), 1).unwrap();
        assert!(activated.bootstrapped, "{activated:?}");
        // Begin, 6 feature levels, min.insync.replicas, End.
        assert_eq!(activated.end_offset, Offset(begin.0 + 9));
        assert_eq!(activated.end_offset, log.durable_end());
        log.update_high_watermark(log.end_offset());

        // A second bootstrap would reset the features of a running cluster.
        let error = log.activate_blocking(Epoch(1), &ReplayedState::new(), 1).unwrap_err();
        assert!(matches!(error, BootstrapError::NotReplayed { offset } if offset == begin), "{error}");
        assert_eq!(log.end_offset(), activated.end_offset);

        let (mut replayed, mut steps) = (ReplayedState::new(), log.replay(None));
        while replayed.metadata_version().is_none() {
            replayed.apply(&steps.next_blocking().unwrap()).unwrap();
        }
        assert_eq!(replayed.metadata_version(), Some(MetadataVersion(33)));
        let caught_up = steps.next_blocking().unwrap();
        drop(steps);

        // The next leader does not read the files, so it does not matter that they are damaged now.
        log.close_blocking().unwrap();
        let (log, _) = place.open();
        place.write(&place.path().join("bootstrap.checkpoint"), "damaged");
        place.write(&place.part().join("00000000000000000000-0000000000.checkpoint"), "damaged");
        wait(log.initialize_leader_epoch(Epoch(2))).unwrap();
        // A loader that stopped early could miss an open transaction, and the next appends would be lost with it.
        let error = log.activate_blocking(Epoch(2), &replayed, 1).unwrap_err();
        assert!(matches!(error, BootstrapError::NotReplayed { .. }), "{error}");
        replayed.apply(&caught_up).unwrap();
        let activated = log.activate_blocking(Epoch(2), &replayed, 1).unwrap();
        assert_eq!((activated.bootstrapped, activated.end_offset), (false, log.end_offset()));
    }

    // With these keys, an attacker can impersonate the server.
    fn debug_output_does_not_contain_the_keys_of_scram_users(place: &Place) {
        place.copy_in(&fixtures().join("formatted-4.4.0/scram/data"));
        let bootstrap = find_in(place).unwrap();
        // The first bytes of the stored key of alice, as `Debug` prints a list of bytes.
        assert!(format!("{:?}", bootstrap.records()).contains("46, 123, 94, 254"));
        let text = format!("{bootstrap:?}");
        assert!(!text.contains("46, 123, 94, 254"), "{text}");
    }
}
