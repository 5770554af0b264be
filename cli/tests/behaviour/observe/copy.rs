//! The copy, its identity, and what is refused.

use super::quorum::{Observing, get, listen, once, quorum, quorum_behind, quorum_with};
use crate::support::{ID, Place, Ran};
use kraftlog_codecs::metadata::{ConfigRecord, ZkMigrationStateRecord};
use rustix::process::Signal;
use std::net::{Shutdown, TcpStream};

#[test]
fn once_makes_a_private_copy_and_the_next_run_prints_what_diff_prints() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    leader.clean().unwrap();
    let first = once(&place, &["--output", "json"]);
    assert_eq!(first.code, 0, "{}", first.err);
    assert_eq!(first.lines("caughtUp")[0]["offset"], leader.log().end_offset().0);
    assert_eq!(["snapshot", "metadataVersion"].map(|kind| first.lines(kind).len()), [1, 1]);
    assert_eq!(place.tree()["copy"].0 & 0o777, 0o700);
    assert_eq!(place.meta("copy", "cluster.id").unwrap(), ID);

    assert_eq!(once(&place, &["--dir", "before", "--print-changes"]).out, "");
    leader.create_topic("orders").unwrap();
    let changes = once(&place, &["--print-changes"]).out;
    assert!(changes.contains("orders"), "{changes}");
    assert_eq!(changes, place.run(&["diff", "before", "copy"]).out);
}

#[test]
fn a_running_observer_has_a_status_and_a_lock_and_closes_its_log_at_sigterm() {
    let place = Place::empty();
    let _leader = quorum(&place, "leader");
    let (mut observer, status) = Observing::start(&place, &["-c", "F"]);
    let offset = observer.wait_for("caught up at offset ");
    assert!(get(&status, "/ready").starts_with("HTTP/1.1 200"));
    assert!(get(&status, "/metrics").contains(&format!("\nkraftlog_observer_committed_offset {offset}\n")));
    assert_eq!(once(&place, &[]).code, 4);
    assert_eq!(observer.signal(Signal::TERM), Some(0));
    let state = String::from_utf8(place.read("copy/__cluster_metadata-0/kraftlog.state")).unwrap();
    assert!(state.contains("clean true"), "{state}");
}

#[test]
fn once_fails_at_its_timeout_and_at_a_signal() {
    let (place, (_silent, address)) = (Place::empty(), listen());
    let ran = place.run(&[
        "observe",
        "--dir",
        "copy",
        "--bootstrap-controller",
        &address,
        "--once",
        "--timeout",
        "1",
    ]);
    assert!(ran.code == 1 && ran.err.contains("has not caught up"), "{}", ran.err);
    let (mut observer, status) = Observing::start(&place, &["--bootstrap-controller", &address, "--once"]);
    assert!(get(&status, "/ready").starts_with("HTTP/1.1 503"));
    assert_eq!(observer.signal(Signal::TERM), Some(1));
}

#[test]
fn another_history_another_identity_and_the_directory_of_a_node_are_refused() {
    let place = Place::empty();
    let _old = quorum(&place, "old");
    assert_eq!(once(&place, &[]).code, 0);
    let _new = quorum(&place, "new");
    let segment = || place.read("copy/__cluster_metadata-0/00000000000000000000.log");
    let before = segment();
    for (more, text) in [
        (&[][..], "formatted again"),
        (&[], "Its leader is at 127.0.0.1:"),
        (&["--dir", "old"], "belongs to a broker or a controller"),
        (&["--node-id", "77"], "previous node id 77 in"),
        (&["--cluster-id", "elsewhere"], "elsewhere"),
    ] {
        let ran = once(&place, more);
        assert!(ran.code == 5 && ran.err.matches(text).count() == 1, "{}: {}", ran.code, ran.err);
    }
    assert_eq!(segment(), before);
}

#[test]
fn security_settings_without_a_protocol_do_not_lead_to_plaintext() {
    for text in ["security.protocl=SASL_SSL\nsasl.mechanism=PLAIN\n", "\u{feff}security.protocol=SSL\n"] {
        let place = Place::new(text);
        let ran = place.run(&["observe", "--dir", "copy", "--command-config", "F"]);
        assert!(ran.code == 2 && ran.err.contains("F does not set security.protocol"), "{}", ran.err);
    }
}

#[test]
fn changes_show_secrets_only_on_request() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    assert_eq!(once(&place, &[]).code, 0);
    for (secret, more) in
        [("secret-1", "--output=text"), ("secret-2", "--output=json"), ("secret-3", "--show-secrets")]
    {
        let name = "listener.name.a.ssl.key.password";
        let config = ConfigRecord {
            resource_type: 4,
            resource_name: "1",
            name,
            value: Some(secret),
            ..ConfigRecord::default()
        };
        leader.append_record(&config.into()).unwrap();
        let ran = once(&place, &["--print-changes", more]);
        assert!(ran.out.contains(name) && !ran.err.contains("secret-"), "{}{}", ran.out, ran.err);
        assert_eq!(ran.out.contains("secret-"), more == "--show-secrets", "{}", ran.out);
    }
}

#[test]
fn once_names_a_closed_output_and_a_damaged_copy() {
    let place = Place::empty();
    let _leader = quorum(&place, "leader");
    // A socket, because the child of another test could keep a pipe open.
    let (closed, _other_end) = std::os::unix::net::UnixStream::pair().unwrap();
    closed.shutdown(Shutdown::Write).unwrap();
    let mut command = place.command(&["observe", "-c", "F", "--dir", "copy", "--once", "--output", "json"]);
    let ran = Ran::from(command.stdout(std::os::fd::OwnedFd::from(closed)).output().unwrap());
    assert!(ran.code == 1 && ran.err.contains("standard output was closed"), "{}: {}", ran.code, ran.err);

    assert_eq!(once(&place, &[]).code, 0);
    let segment = "copy/__cluster_metadata-0/00000000000000000000.log";
    let mut bytes = place.read(segment);
    let middle = bytes.len() / 2;
    bytes[middle..middle + 30].fill(0x55);
    place.write(segment, &bytes);
    let ran = once(&place, &[]);
    assert!(ran.code == 5 && ran.err.contains("kraftlog verify copy"), "{}: {}", ran.code, ran.err);
    assert_eq!(place.read(segment), bytes);
}

/// The segment ends with a complete batch. The observer warned only if a batch was torn.
#[test]
fn a_copy_that_may_have_lost_its_end_gives_one_warning() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    once(&place, &[]).expect(0, "caught up");

    // An entry of the index has an offset and a position.
    let beyond_the_end = [1000_u32, 1 << 20].map(u32::to_be_bytes).concat();
    place.write("copy/__cluster_metadata-0/00000000000000000000.index", beyond_the_end);

    let warning = format!("at offset {}, but", leader.log().end_offset());
    let ran = once(&place, &["--quiet"]).expect(0, &warning);
    assert_eq!(ran.err.matches(&warning).count(), 1, "{}", ran.err);

    let next = once(&place, &[]).expect(0, "caught up");
    assert!(!next.err.contains(&warning), "{}", next.err);
}

#[test]
fn a_saved_state_can_be_restored_and_no_plan_takes_the_copy_for_a_broker() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    assert_eq!([once(&place, &[]).code, once(&place, &["--dir", "before"]).code], [0, 0]);
    leader.create_topic("orders").unwrap();
    leader.clean().unwrap();
    let saved = once(&place, &["--output", "json"]).lines("saved");
    let saved = saved[0]["path"].as_str().unwrap();
    assert_eq!(place.run(&["diff", "before", saved]).code, 0);
    for dir in ["copy", saved] {
        let ran = place.run(&["info", dir]);
        assert!(ran.code == 0 && ran.out.contains("role: observer"), "{}{}", ran.out, ran.err);
    }
    place.write("F", [&place.read("F")[..], b"log.dirs=restored\n"].concat());
    let ran = place.run(&["restore", "-c", "F", "--from", "copy", "--from", saved, "--older-copy", saved]);
    assert!(ran.code == 0 && ran.out.contains(" observer "), "{}{}", ran.out, ran.err);
    assert!(!ran.out.contains(&format!("broker {}", place.meta("copy", "node.id").unwrap())), "{}", ran.out);
    let ran = place.run(&["restore", "-c", "F", "--from", saved, "--yes"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
fn the_snapshot_of_a_copy_has_the_state_of_a_migration() {
    let place = Place::empty();
    let leader = quorum_with(&place, "leader", &["--release-version", "3.9"], ID);
    leader
        .append_record(&ZkMigrationStateRecord { zk_migration_state: 1, ..Default::default() }.into())
        .unwrap();
    place.write("F", [&place.read("F")[..], b"metadata.log.max.record.bytes.between.snapshots=1\n"].concat());
    assert_eq!(once(&place, &[]).code, 0);
    let snapshot =
        place.tree().into_keys().rfind(|name| name.starts_with("copy/") && name.ends_with(".checkpoint"));
    assert!(place.run(&["dump", &snapshot.unwrap()]).out.contains(r#""zkMigrationState":1"#));
}

/// `kafka-storage format` takes any text, for example an unset variable.
#[test]
fn a_cluster_with_an_id_that_our_format_refuses_is_copied_and_restored() {
    for (written, id) in [("", ""), (r"\ a ", " a "), (r"a\r", "a\r")] {
        let place = Place::empty();
        let _leader = quorum_with(&place, "leader", &[], written);
        for more in [&[][..], &[], &["--cluster-id", id]] {
            let ran = once(&place, more);
            assert!(
                ran.code == 0 && ran.err.contains(&format!("observing cluster {id:?} as")),
                "{}",
                ran.err
            );
        }
        assert_eq!(place.meta("copy", "cluster.id"), place.meta("leader", "cluster.id"));
        place.write("F", [&place.read("F")[..], b"log.dirs=restored\n"].concat());
        let ran = place.run(&["restore", "-c", "F", "--from", "copy", "--yes"]);
        assert_eq!(ran.code, 0, "{id:?}: {}", ran.err);
    }
}

#[test]
fn a_cluster_id_that_cannot_be_stored_is_refused_as_that_of_the_cluster() {
    let place = Place::empty();
    let _leader = quorum_with(&place, "leader", &[], "grün");
    let ran = once(&place, &[]);
    assert!(ran.code == 5 && ran.err.contains("the cluster has the id"), "{}", ran.err);
    assert_eq!(place.path("copy").read_dir().unwrap().count(), 0);
}

#[test]
fn a_url_is_no_directory() {
    let place = Place::empty();
    let _leader = quorum(&place, "leader");
    let ran = once(&place, &["--dir", "s3://bucket/x"]);
    assert!(ran.code == 2 && ran.err.contains("is a URL") && !place.path("s3:").exists(), "{}", ran.err);
}

#[test]
fn a_closed_connection_points_to_the_security_settings_only_before_a_leader_has_answered() {
    let place = Place::empty();
    let (proxy, address) = listen();
    let (_leader, behind) = quorum_behind(&place, &address);
    let (mut observer, _) = Observing::start(&place, &["--bootstrap-controller", &address]);
    proxy.accept().unwrap().0.shutdown(Shutdown::Both).unwrap();
    let warning = format!("warning: cannot fetch from {address}: ");
    assert!(observer.wait_for(&warning).contains("security.protocol"));

    let near = proxy.accept().unwrap().0;
    let far = TcpStream::connect(behind).unwrap();
    for (from, to) in [(&near, &far), (&far, &near)] {
        let (mut from, mut to) = (from.try_clone().unwrap(), to.try_clone().unwrap());
        std::thread::spawn(move || std::io::copy(&mut from, &mut to));
    }
    observer.wait_for("caught up at offset ");
    near.shutdown(Shutdown::Both).unwrap();
    assert!(observer.wait_for(&warning).contains("as when a controller stops"));

    // A controller that stops still accepts connections. The next attempt shows that the observer has seen the end of this one.
    proxy.accept().unwrap().0.shutdown(Shutdown::Both).unwrap();
    let _next = proxy.accept().unwrap();
    observer.signal(Signal::TERM);
    let messages = observer.other_messages();
    assert!(!messages.iter().any(|line| line.contains("security.protocol")), "{messages:?}");
}
