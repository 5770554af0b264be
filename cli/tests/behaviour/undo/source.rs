//! A program that calls the library has the refusals of `revert` for its source.

use kraftlog_core::Offset;
use kraftlog_core::io::PortableDisk;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::settings::Settings;
use kraftlog_replica::revert::{Destination, Revert, RevertError, SourceError};
use kraftlog_replica::{ConnectionConfig, ObserverConfig};
use kraftlog_tests::fixtures::capture;
use kraftlog_tools::offline::{Directory, Point, State, Target, VerifyOptions, state_at};
use std::path::Path;
use std::time::Duration;

/// Kafka has written its log from offset 0 on.
const CAPTURE: &str = "single-node-4.4.0/stopped";

fn read(dir: &Path, point: Point) -> State {
    block_on(state_at(&*PortableDisk::new(), dir, point, &|_| {})).expect("the capture has the point")
}

fn check(state: &State, destination: Destination<'_>) -> Result<Option<String>, SourceError> {
    Revert::from_state(state, destination, &|_| true).map(|revert| revert.cluster_id.map(str::to_owned))
}

#[test]
fn a_point_inside_a_batch_is_refused() {
    let unpacked = capture(CAPTURE).unpack();
    let disk = &*PortableDisk::new();
    let target = Target::dir(unpacked.dir());
    let directory =
        block_on(Directory::read(disk, &target, VerifyOptions::default(), &|_| {})).expect("a log");

    let mut refusals = 0;
    for offset in (0..directory.report.history.end.0).map(Offset) {
        let header = block_on(directory.batch_at(disk, offset)).unwrap().expect("the log has no gap");
        let batch = Offset(header.base_offset)..Offset(header.next_offset());
        let state = read(unpacked.dir(), Point::Offset(offset));
        let checked = check(&state, Destination::SameCluster);

        if state.image.metadata_version().is_none() {
            assert_eq!(checked, Err(SourceError::NoMetadata), "offset {offset}");
        } else if offset + 1 < batch.end {
            assert!(
                matches!(checked, Err(SourceError::InsideBatch { batch: named, .. }) if named == batch),
                "offset {offset}"
            );
            refusals += 1;
        } else {
            assert_eq!(checked, Ok(state.cluster_id), "offset {offset}");
        }
    }
    assert!(refusals > 0, "the capture has a batch with several records");
}

#[test]
fn a_source_must_reach_the_time_and_tell_its_cluster() {
    let unpacked = capture(CAPTURE).unpack();
    let mut state = read(unpacked.dir(), Point::End);
    let later = Point::TimeMs(state.image.provenance().timestamp_ms + 1);
    let too_early = check(&read(unpacked.dir(), later), Destination::SameCluster);
    assert!(matches!(too_early, Err(SourceError::EndsBeforeTime { last, .. }) if last + 1 == state.end));

    let named = Destination::SameClusterWithId("other");
    assert!(matches!(check(&state, named), Err(SourceError::OtherCluster { .. })));
    assert_eq!(check(&state, Destination::OtherCluster(None)), Ok(None));

    state.cluster_id = None;
    assert_eq!(check(&state, Destination::SameCluster), Err(SourceError::NoClusterId));
    assert_eq!(check(&state, named), Ok(Some("other".to_owned())));
}

#[test]
fn a_revert_is_not_applied_through_an_observer_of_another_cluster() {
    let unpacked = capture(CAPTURE).unpack();
    let state = read(unpacked.dir(), Point::End);
    let revert = Revert::from_state(&state, Destination::SameCluster, &|_| true).unwrap();

    let dir = tempfile::tempdir().unwrap();
    let connection = ConnectionConfig::of_client(&Settings::default()).unwrap();
    let mut config = ObserverConfig::new(dir.path(), connection);
    config.cluster_id = Some("other".to_owned());

    let outcome = block_on(revert.apply(&revert.plan(&state.image), config, Duration::ZERO, |_| {}));
    assert!(matches!(outcome.read_back, Err(RevertError::TwoClusterIds)));
}
