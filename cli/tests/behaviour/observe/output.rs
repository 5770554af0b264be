//! A reader that stalls holds up nothing, and no change is skipped without a notice.

use super::quorum::{Observing, get, once, quorum, until};
use crate::support::{Place, Ran, ending_signals};
use kraftlog_codecs::metadata::{ConfigRecord, MetadataRecord, RemoveTopicRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_tests::leader::OnlyVoter;
use rustix::process::Signal;
use std::io::{Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;

/// Each has a line of 300 bytes, and a pipe takes 64 KiB.
const TOPICS: usize = 600;

fn name(number: usize) -> String {
    format!("t{number:04}{}", "x".repeat(240))
}

/// Nobody reads standard output.
fn stalled(place: &Place, leader: &OnlyVoter, more: &[&str]) -> (Observing, String) {
    assert_eq!(once(place, &[]).code, 0);
    let (observer, status) = Observing::start(place, &[&["-c", "F", "--print-changes"], more].concat());
    (0..TOPICS).for_each(|number| leader.create_topic(&name(number)).unwrap());
    has_fetched(leader, &status);
    (observer, status)
}

fn has_fetched(leader: &OnlyVoter, status: &str) {
    let end = leader.log().end_offset();
    until(|| get(status, "/metrics").contains(&format!("_committed_offset {end}\n")));
}

fn assert_has_all_topics(printed: &str) {
    assert_eq!((0..TOPICS).find(|number| !printed.contains(&name(*number))), None);
}

#[test]
fn a_full_pipe_holds_up_neither_the_copy_nor_a_signal_and_the_next_run_prints_the_rest() {
    for (signal, code, format) in
        [(Signal::TERM, Some(0), "human"), (Signal::HUP, Some(0), "json"), (Signal::KILL, None, "human")]
    {
        if signal == Signal::HUP && !ending_signals().contains(&signal) {
            continue;
        }
        let place = Place::empty();
        let leader = quorum(&place, "leader");
        let (mut observer, status) = stalled(&place, &leader, &["--output", format]);
        leader.create_topic("later").unwrap();
        has_fetched(&leader, &status);
        assert!(get(&status, "/ready").starts_with("HTTP/1.1 200"));
        let (mut pipe, mut printed) = (observer.output(), String::new());
        assert_eq!(observer.signal(signal), code);
        pipe.read_to_string(&mut printed).unwrap();
        assert!(!printed.contains("later"));

        let next = once(&place, &["--print-changes"]);
        assert!(next.out.contains("later") && next.err.contains("follow as one difference"), "{}", next.err);
        assert_has_all_topics(&(printed + &next.out));
        assert_eq!(once(&place, &["--print-changes"]).out, "");
    }
}

#[test]
fn a_reader_that_continues_gets_a_topic_that_was_created_and_deleted_meanwhile() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    let (mut observer, status) = stalled(&place, &leader, &[]);
    let topic_id = Uuid::from_halves(1, 2);
    leader.append_record(&TopicRecord { name: "brief", topic_id, ..Default::default() }.into()).unwrap();
    has_fetched(&leader, &status);
    leader.append_record(&RemoveTopicRecord { topic_id, ..Default::default() }.into()).unwrap();
    has_fetched(&leader, &status);
    let mut pipe = observer.output();
    let reader = std::thread::spawn(move || std::io::read_to_string(&mut pipe).unwrap());
    assert_eq!(observer.signal(Signal::TERM), Some(0));
    let printed = reader.join().unwrap();
    assert_has_all_topics(&printed);
    assert_eq!(printed.matches("brief").count(), 2);
}

// "A topic was created and deleted, and the audit log has no sign of that."
#[test]
fn sentences_that_are_left_out_above_the_limit_get_a_warning_and_are_in_the_history() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    let (mut observer, status) = stalled(&place, &leader, &["--sentences", "--output", "json"]);
    let encoded = |record: MetadataRecord<'_>| {
        let mut bytes = Vec::new();
        record.encode(0, &mut bytes).unwrap();
        bytes
    };

    // After these, 36 MB wait to be printed.
    let large = encoded(ConfigRecord::topic(&name(0), "key", Some(&"x".repeat(30_000))).into());
    for _ in 0..12 {
        leader.append_records(vec![large.clone(); 100]).unwrap();
        has_fetched(&leader, &status);
    }

    let (first, topic_id) = (leader.log().end_offset().0, Uuid::from_halves(1, 2));
    let created = encoded(TopicRecord { name: "brief", topic_id, ..Default::default() }.into());
    let deleted = encoded(RemoveTopicRecord { topic_id, ..Default::default() }.into());
    leader.append_records(vec![created, deleted]).unwrap();
    has_fetched(&leader, &status);
    // Nothing can be missing for a single record.
    leader.create_topic("single").unwrap();
    has_fetched(&leader, &status);

    let mut pipe = observer.output();
    let reader = std::thread::spawn(move || std::io::read_to_string(&mut pipe).unwrap());
    assert_eq!(observer.signal(Signal::TERM), Some(0));
    let printed = reader.join().unwrap();
    assert!(!printed.contains("brief") && printed.contains("single"));

    let warning = printed.lines().rfind(|line| line.contains(r#""kind":"warning""#)).expect("a warning");
    let warning: serde_json::Value = serde_json::from_str(warning).unwrap();
    assert!(warning["firstOffset"] == first && warning["lastOffset"] == first + 1, "{warning}");
    assert!(warning["text"].as_str().unwrap().contains("`kraftlog history DIR`"), "{warning}");

    let history = place.run(&["history", "copy", "--since", &first.to_string()]).expect(0, "");
    assert_eq!(history.out.matches("brief").count(), 2, "{}", history.out);
}

/// The observer was killed when a snapshot of the leader had replaced its log, and the difference was not printed yet.
#[test]
fn changes_that_a_snapshot_has_replaced_come_from_the_saved_state_or_are_named_as_missing() {
    for has_saved_state in [true, false] {
        let place = Place::empty();
        let leader = quorum(&place, "leader");
        assert_eq!(once(&place, &["--print-changes"]).code, 0);
        let first = leader.log().end_offset();
        leader.create_topic("orders").unwrap();
        leader.clean().unwrap();
        assert!(once(&place, &[]).err.contains("received the snapshot"));
        if !has_saved_state {
            std::fs::remove_dir_all(place.path("copy/kraftlog.earlier")).unwrap();
        }
        let ran = once(&place, &["--print-changes"]);
        let warning = format!("warning: the changes from offset {first} to {first} were not printed");
        assert_eq!(
            (ran.out.contains("orders"), ran.err.contains(&warning)),
            (has_saved_state, !has_saved_state),
            "{}",
            ran.err
        );
        assert!(!once(&place, &["--print-changes"]).err.contains("the changes from"));
        assert_eq!(place.run(&["verify", "copy"]).code, 0);
    }
}

#[test]
fn a_damaged_file_of_the_printed_offset_gives_one_warning() {
    let place = Place::empty();
    let _leader = quorum(&place, "leader");
    assert_eq!(once(&place, &[]).code, 0);
    place.write("copy/kraftlog.printed", "version=2\nend.offset=1\nepoch=1\n");
    for warns in [true, false] {
        assert_eq!(once(&place, &["--print-changes"]).err.contains("may not have been printed"), warns);
    }
}

#[test]
fn once_ends_at_its_timeout_if_nobody_reads() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    assert_eq!(once(&place, &[]).code, 0);
    (0..TOPICS).for_each(|number| leader.create_topic(&name(number)).unwrap());
    let (mut observer, _) =
        Observing::start(&place, &["-c", "F", "--print-changes", "--once", "--timeout", "2"]);
    assert_eq!(observer.wait(), Some(1));
}

#[test]
fn timestamps_are_in_each_message_and_quiet_prints_only_problems() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    let is_time = |text: &str| text.ends_with('Z') && text.parse::<jiff::Timestamp>().is_ok();
    let (good, refused) = (once(&place, &["--timestamps"]), once(&place, &["--timestamps", "-t", "other"]));
    assert!(good.err.contains("Z caught up at") && refused.code == 5);
    assert!(good.err.lines().chain(refused.err.lines()).all(|line| is_time(line.split(' ').next().unwrap())));
    assert!(is_time(
        once(&place, &["--timestamps", "--output", "json"]).lines("caughtUp")[0]["time"].as_str().unwrap()
    ));

    leader.create_topic("orders").unwrap();
    let quiet = once(&place, &["--quiet", "--print-changes", "--status-listener", "127.0.0.1:0"]);
    assert!(quiet.code == 0 && quiet.out.contains("orders") && quiet.err.is_empty(), "{}", quiet.err);
    assert_eq!(once(&place, &["--quiet", "--output", "json"]).out, "");
    leader.create_topic("audited").unwrap();
    let change = &once(&place, &["--print-changes", "--timestamps", "--output", "json"]).lines("added")[0];
    assert!(is_time(change["time"].as_str().unwrap()) && change["endOffset"] == leader.log().end_offset().0);
    leader.create_topic("later").unwrap();
    leader.clean().unwrap();
    let warned = once(&place, &["--quiet"]).err;
    assert!(warned.starts_with("warning: ") && warned.lines().count() == 1, "{warned}");
}

#[test]
fn a_record_that_does_not_fit_is_shown_by_a_metric_and_the_pause_of_the_changes_by_a_warning() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    let (mut observer, status) = Observing::start(&place, &["-c", "F", "--print-changes"]);
    observer.wait_for("caught up");
    assert!(get(&status, "/metrics").contains("_image_stale 0\n"));
    leader.append_record(&RemoveTopicRecord::default().into()).unwrap();
    observer.wait_for("warning: no changes are printed until");
    let metrics = get(&status, "/metrics");
    assert!(
        metrics.contains("_image_stale 1\n") && metrics.contains("_lacks_own_snapshots 1\n"),
        "{metrics}"
    );
}

/// The reader had ended with changes in its pipe, and no run printed them.
#[cfg(target_os = "linux")]
#[test]
fn changes_that_a_reader_has_left_in_its_pipe_are_printed_again() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    let (mut observer, status) = Observing::start(&place, &["-c", "F", "--print-changes"]);
    observer.wait_for("caught up");
    for name in ["first", "second"] {
        // The offset is stored once a second.
        std::thread::sleep(std::time::Duration::from_millis(1100));
        leader.create_topic(name).unwrap();
        has_fetched(&leader, &status);
    }
    drop(observer.output());
    assert_eq!(observer.signal(Signal::TERM), Some(0));
    assert!(once(&place, &["--print-changes"]).out.contains("first"));
}

#[test]
fn messages_that_nobody_reads_hold_up_neither_the_changes_nor_the_end() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    assert_eq!(once(&place, &[]).code, 0);
    leader.create_topic("orders").unwrap();
    for (more, code, has_topic) in [(&[][..], 1, true), (&["--cluster-id", "other"], 5, false)] {
        let (mut full, _other_end) = UnixStream::pair().unwrap();
        full.set_nonblocking(true).unwrap();
        while full.write(&[0; 512]).is_ok() {}
        full.set_nonblocking(false).unwrap();
        let mut command = place.command(&[
            "observe",
            "-c",
            "F",
            "--dir",
            "copy",
            "--print-changes",
            "--once",
            "--timeout",
            "5",
        ]);
        let ran = Ran::from(command.args(more).stderr(OwnedFd::from(full)).output().unwrap());
        assert_eq!((ran.code, ran.out.contains("orders")), (code, has_topic));
    }
}

/// The reader had ended after the observer, with changes in its pipe, and no run printed them.
#[cfg(target_os = "linux")]
#[test]
fn changes_count_as_printed_only_when_the_reader_has_taken_them_from_the_pipe() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    assert_eq!(once(&place, &[]).code, 0);

    let (mut observer, status) = Observing::start(&place, &["-c", "F", "--print-changes"]);
    observer.wait_for("caught up");
    leader.create_topic("orders").unwrap();
    has_fetched(&leader, &status);
    assert_eq!(observer.signal(Signal::TERM), Some(0));
    observer.wait_for("warning: the output was not read to its end");

    let start_once = || {
        let args = ["observe", "-c", "F", "--dir", "copy", "--once", "--print-changes"];
        let mut observer = Observing::spawn(place.command(&args));
        let pipe = observer.output();
        until(|| rustix::io::ioctl_fionread(&pipe).unwrap() > 0);
        (observer, pipe)
    };

    let (mut observer, pipe) = start_once();
    drop(pipe);
    assert_eq!(observer.wait(), Some(1));

    let (mut observer, pipe) = start_once();
    assert!(std::io::read_to_string(pipe).unwrap().contains("orders"));
    assert_eq!(observer.wait(), Some(0));
    assert_eq!(once(&place, &["--print-changes"]).out, "");
}
