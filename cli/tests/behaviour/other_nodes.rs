//! Nodes that differ from the usual one: by the spelling of `meta.properties`, by new addresses, or by the owners of their files.

use super::restore::{json, survivor};
use super::restore_plans::step;
use super::support::Place;
use std::os::unix::fs::MetadataExt;

/// A broker that was migrated from ZooKeeper has `broker.id`. The command moved nothing there, and did not say so.
#[test]
fn a_log_is_set_aside_for_each_spelling_of_its_node_id() {
    let place = survivor();
    place.write("broker/recovery-point-offset-checkpoint", "0\n0\n");
    let plan = json(&place, &["--from", "broker", "--older-copy", "d1"]);
    let command = step(&plan, "Empty __cluster_metadata-0 of broker 9")["commands"][0].as_str().unwrap();
    assert!(!command.contains('\n'));

    let log = "broker/__cluster_metadata-0/0.log";
    for (identity, is_own) in [
        ("version=1\nnode.id=9\n", true),
        ("version=0\nbroker.id=9\n", true),
        ("broker.id=9", true),
        ("node.id=9\r\nversion=1\r\n", true),
        ("node.id=9\rversion=1\r", true),
        ("  version : 1\n\tnode.id = 09\n", true),
        ("version 1\nnode.id=8\nnode.id:9\n", true),
        ("version=1\nnode.id=90\n", false),
        ("version=1\nnode.id=8\nbroker.id=9\n#node.id=9\n", false),
        ("version=1\nnode.id=9\nnode.id=8\n", false),
        ("", false),
    ] {
        std::fs::remove_dir_all(place.path("broker")).unwrap();
        place.write(log, "records");
        place.write("broker/meta.properties", identity);

        let ran = place.shell(command);
        let said = if is_own { "" } else { "The log of node 9 was not moved.\n" };
        assert_eq!((ran.code == 0, ran.err.as_str()), (is_own, said), "{identity:?}");
        assert_eq!(place.path(log).exists(), !is_own, "{identity:?}");
        place.shell(command).expect(1, "was not moved");
    }
}

/// Voter 2 of three, whose log has the ports 22302 to 22304 of 127.0.0.1.
fn voter(listener: &str, servers: &str) -> Place {
    let place = Place::new(&format!(
        "process.roles=controller\nnode.id=2\nlog.dirs=d\ncontroller.listener.names=CONTROLLER\n\
         listeners=CONTROLLER://{listener}\ncontroller.quorum.bootstrap.servers={servers}\n"
    ));
    place.unpack("quorum-4.4.0/c2-stopped-voter", "d");
    place
}

/// All controllers had new ports, and elected no leader. Nothing named the cause.
#[test]
fn a_voter_with_a_new_address_gets_a_warning_with_the_old_ones() {
    for (listener, has_moved) in [
        ("127.0.0.1:22302", false),
        ("localhost:22302", false),
        (":22302", false),
        (":24053", true),
        ("127.0.0.1:24053", true),
        ("new.example:22302", true),
    ] {
        let ran = voter(listener, "127.0.0.1:22303").run(&["check-start", "-c", "F"]).expect(0, "");
        let has_warning = ran.out.contains("2@127.0.0.1:22302, 3@127.0.0.1:22303");
        assert_eq!(
            (has_warning, ran.out.contains("`kraftlog restore`")),
            (has_moved, has_moved),
            "{listener}: {}",
            ran.out
        );
    }
}

#[test]
fn a_restore_keeps_new_bootstrap_servers_and_ends_the_warning() {
    let servers = "127.0.0.1:24052,127.0.0.1:24053,127.0.0.1:24054";
    let place = voter("127.0.0.1:24052", servers);
    let plan = json(&place, &["--from", "d", "--yes"]);
    let check = step(&plan, "Check the configuration")["commands"][0].as_str().unwrap();
    assert!(check.ends_with(&format!("bootstrap.servers={servers}")), "{check}");

    let ran = place.run(&["check-start", "-c", "F"]).expect(0, "");
    assert!(!ran.out.contains("2230"), "{}", ran.out);
}

/// The log directory was a mount point of root, which Kafka wrote through its group. Kafka could not use the new files.
#[test]
fn root_takes_the_owner_from_the_files_in_a_directory_of_root() {
    if !rustix::process::geteuid().is_root() {
        return kraftlog_not_run::not_run!("only root can give files to another user");
    }

    for (owners, user) in [
        ("chown 11 d1; chown 12 d1/meta.properties; chown 13 d1/__*; chown 14 .", 11),
        ("chown 12 d1/meta.properties; chown 13 d1/__*; chown 14 .", 12),
        ("chown 13 d1/__*; chown 14 .", 13),
        ("chown 14 .", 14),
        ("chown 15 broker", 0),
    ] {
        let place = survivor();
        place.shell(&format!("chown -R 0:0 .; {owners}")).expect(0, "");
        json(&place, &["--from", "broker", "--yes"]);
        let entries = std::fs::read_dir(place.path("d1/__cluster_metadata-0")).unwrap();
        let mut paths = entries.map(|entry| entry.unwrap().path());
        let segment = paths.find(|path| path.extension().is_some_and(|end| end == "log")).unwrap();
        assert_eq!(segment.metadata().unwrap().uid(), user, "{owners}");
    }
}
