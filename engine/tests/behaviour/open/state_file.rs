//! How open uses the hints in `kraftlog.state`.

use crate::support::sim_node::{leader, machine, open, state};
use crate::support::{Place, batch, case, lead};
use kraftlog::bare_log::{LogError, Scanned};
use kraftlog::{Epoch, Offset};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::control::{ControlRecord, KRaftVersion};
use kraftlog_io::sim::{Latency, Machine};
use std::time::Duration;

/// Replaces the lines of `kraftlog.state` and its CRC. A line for which `edit` returns `None` is removed.
pub(crate) fn edit_state(place: &Place, edit: impl Fn(&str) -> Option<String>) {
    let path = place.part().join("kraftlog.state");
    let text = place.read_text(&path);
    let lines = text.lines().filter(|line| !line.starts_with("crc ")).filter_map(edit);
    let mut body: String = lines.map(|line| line + "\n").collect();
    body += &format!("crc {:08x}\n", kraftlog_codecs::crc::crc32c(body.as_bytes()));
    place.write(&path, body);
}

/// Removes the hints from the state file that allow open to read the last batch only.
pub(crate) fn remove_hints(place: &Place) {
    edit_state(place, |line| (!line.starts_with("segment ")).then(|| line.to_string()));
}

on_every_backend! {
    // "Each start of the node reads the complete log, since old segments were removed." The state file named
    // a control record that had been removed with them.
    fn control_records_below_the_log_start_do_not_make_open_read_everything(place: &Place) {
        place.put_segment(5_000_000_000, &case("log-big-offset.hex"));
        place.write(&place.part().join("00000000005000000000-0000000002.checkpoint"), case("fx-snapshot-4-2.hex"));
        let (log, _) = place.open();
        log.close_blocking().unwrap();
        edit_state(place, |line| Some(line.replace("clean true", "clean true\ncontrol 7")));
        let (_, report) = place.open();
        assert_eq!(report.scanned, Scanned::Tail, "{report}");
    }

    fn a_control_record_is_found_by_its_own_offset_and_by_that_of_its_batch(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 3);
        log.resign();
        let mut bytes = Vec::new();
        let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::control(3, 1, 1_700_000_000_000));
        for kraft_version in [0, 1] {
            let version = KRaftVersion { kraft_version, ..KRaftVersion::default() };
            builder.append_control(&ControlRecord::KRaftVersion(version)).unwrap();
        }
        builder.finish();
        log.append_as_follower(Epoch(1), bytes).unwrap().ticket().unwrap().durable_blocking().unwrap();
        log.append_as_follower(Epoch(1), batch(5, 1, 1)).unwrap().ticket().unwrap().durable_blocking().unwrap();
        log.close_blocking().unwrap();
        for control in ["control 3", "control 4", "control 3\ncontrol 4"] {
            edit_state(place, |line| (!line.starts_with("control ")).then(|| line.replace("clean true", &format!("clean true\n{control}"))));
            let (log, report) = place.open();
            assert_eq!(report.scanned, Scanned::Tail, "{control:?}: {report}");
            assert_eq!(log.kraft_version(), 1, "{control:?}");
            log.close_blocking().unwrap();
        }
    }
}

/// `committed` is in the state file only. So the file must be replaced after the last append too.
#[test]
fn committed_records_of_a_log_with_votes_only_are_not_truncated_after_a_power_cut() {
    let machine = machine(Latency::Between(5, 20));
    machine.block_on(async {
        let log = leader(&machine).await;
        for _ in 0..10 {
            log.append_and_wait_as_task(Epoch(1), batch(0, 1, 1)).await.unwrap();
        }
        log.update_high_watermark(Offset(10));
        machine.rt().sleep(Duration::from_secs(60)).await;
        log.quorum_state().write(&state(2, None, Some(1))).await.unwrap();
        machine.rt().sleep(Duration::from_secs(1)).await;
    });
    let after = Machine::with_disk(machine.disk().crash(1), Latency::None, 1);
    after.block_on(async {
        let truncated = open(&after).await.truncate_to(Offset(5)).await;
        assert!(matches!(truncated, Err(LogError::Committed { committed: Offset(10), .. })), "{truncated:?}");
    });
}
