//! A voter refuses a log of a real Kafka that has lost its end, and opens it after the commands that are advised.

use super::support::{DYNAMIC, Place};
use kraftlog_core::bare_log::{Evidence, MetadataDir, OpenError};
use kraftlog_core::{LogConfig, MetadataLog, Offset, OpenReport};
use kraftlog_io::BackendChoice;
use kraftlog_io::rt::block_on;

/// The log of node 3 in `d1` ended at offset 1199, and has lost its last batch. `copy` has all records.
fn cut_voter() -> Place {
    let place = Place::new(&DYNAMIC.replace("node.id=1", "node.id=3"));
    place.unpack("quorum-4.4.0/c3-stopped", "d1");
    place.unpack("quorum-4.4.0/c3-stopped", "copy");
    let cut =
        place.shell("chmod -R u+w d1; truncate -s -20 \"$(ls d1/__cluster_metadata-0/*.log | tail -n 1)\"");
    assert_eq!(cut.code, 0, "{}", cut.err);
    place
}

fn open(place: &Place) -> Result<OpenReport, OpenError> {
    let dir = block_on(MetadataDir::open(&place.path("d1"), BackendChoice::Portable)).unwrap();
    let (log, report) = MetadataLog::open_blocking(dir, LogConfig::default())?;
    log.close_blocking().unwrap();
    Ok(report)
}

/// Open removed the producer snapshot, and then `verify` said "sound".
#[test]
fn a_refused_open_leaves_the_proof_and_names_the_repair() {
    let place = cut_voter();
    let error = open(&place).unwrap_err();
    assert!(
        matches!(
            error,
            OpenError::LostRecords { evidence: Evidence::ProducerSnapshot, offset: Offset(1199), .. }
        ),
        "{error}"
    );
    assert!(error.to_string().contains("`kraftlog repair --from COPY`"), "{error}");

    place.run(&["verify", "-c", "F"]).expect(1, "00000000000000001199.snapshot");
    let check = place.run(&["check-start", "-c", "F", "--output", "json"]);
    let check: serde_json::Value = serde_json::from_str(&check.out).unwrap();
    assert_eq!((&check["kafka"], &check["kraftlog"]), (&"unsafe".into(), &"stops".into()), "{check:#}");

    let repaired = place.run(&["repair", "-c", "F", "--from", "copy", "--yes"]);
    assert_eq!(repaired.code, 0, "{}{}", repaired.out, repaired.err);
    let report = open(&place).unwrap();
    assert!(report.is_quiet() && report.end == Offset(1199), "{report}");
}

/// Kafka has begun the segment at 760, and has written its producer snapshot, before it synced the segment before.
#[test]
fn a_power_cut_in_a_roll_of_kafka_is_a_loss_that_the_operator_can_accept() {
    let place = Place::new(DYNAMIC);
    place.unpack("lived-4.4.0/n1-killed", "all");
    let cut = place.shell(
        "mkdir d1; mv all/meta.properties all/__cluster_metadata-0 d1; cd d1/__cluster_metadata-0; \
         rm -f *771-* *941-* *1103-*; truncate -s 0 *760.log *760.*index; truncate -s -20 *364.log",
    );
    assert_eq!(cut.code, 0, "{}", cut.err);

    place.run(&["verify", "-c", "F"]).expect(1, "LogMayBeShort");
    place.run(&["repair", "-c", "F", "--yes"]).expect(5, "--accept-loss");
    let repaired = place.run(&["repair", "-c", "F", "--accept-loss", "--yes"]);
    assert_eq!(repaired.code, 0, "{}{}", repaired.out, repaired.err);

    let report = open(&place).unwrap();
    assert!(report.is_quiet() && report.end < Offset(760), "{report}");
}
