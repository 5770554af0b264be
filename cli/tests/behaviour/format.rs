//! `kraftlog format`: most tests reproduce a problem that an operator had.

use super::support::{
    DIR_A, DIR_B, DYNAMIC, ID, OTHER_ID, Place, Ran, STATIC, TWO_DIRS, case_bytes, kraftlog,
};
use kraftlog_codecs::batch::Batches;
use kraftlog_codecs::metadata::MetadataRecord;

const CHECKPOINT: &str = "d1/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint";
const LOG: &str = "d1/__cluster_metadata-0/00000000000000000000.log";

fn meta(cluster: &str, node: i32, dir: &str) -> String {
    format!("version=1\ncluster.id={cluster}\nnode.id={node}\ndirectory.id={dir}\n")
}

#[test]
fn an_unusual_cluster_id_is_stored_unchanged_with_a_warning() {
    for (id, warning) in [("MkU3OEVBNTcwNTJENDM2Qk", "not in canonical form"), ("my-cluster", "UUID")] {
        let place = Place::new(STATIC);
        let ran = place.run(&["format", "-t", id, "-c", "F"]);
        assert_eq!(ran.code, 0, "{}", ran.err);
        assert!(ran.err.contains("warning:") && ran.err.contains(warning), "{}", ran.err);
        assert_eq!(place.meta("d1", "cluster.id").as_deref(), Some(id));
        assert_eq!(place.run(&["info", "-c", "F"]).code, 0);
    }
}

#[test]
fn cluster_ids_that_differ_only_in_the_last_character_are_both_shown() {
    let place = Place::new(STATIC);
    place.write("d1/meta.properties", meta("MkU3OEVBNTcwNTJENDM2Qg", 1, DIR_A));
    let err = place.refused(&["format", "-g", "-t", "MkU3OEVBNTcwNTJENDM2Qk", "-c", "F"]).err;
    assert!(
        err.contains("\"MkU3OEVBNTcwNTJENDM2Qg\"") && err.contains("\"MkU3OEVBNTcwNTJENDM2Qk\""),
        "{err}"
    );
    assert!(err.contains("same 16 bytes, different last character"), "{err}");
}

#[test]
fn spaces_and_line_ends_around_the_id_are_refused_and_shown() {
    for (id, shown) in [
        (format!(" {ID}"), format!("\" {ID}\"")),
        (format!("{ID}\r"), format!("\"{ID}\\r\"")),
        (format!("{ID}\n"), format!("\"{ID}\\n\"")),
        (format!("\t{ID}"), format!("\"\\t{ID}\"")),
        (String::new(), "\"\"".to_owned()),
        ("clé".to_owned(), "\"clé\"".to_owned()),
    ] {
        let place = Place::new(STATIC);
        let err = place.refused(&["format", "-c", "F", "-t", &id]).err;
        assert!(err.starts_with("Invalid cluster.id") && err.contains(&shown), "{err}");
    }
}

#[test]
fn directories_of_an_old_cluster_are_not_used_for_a_new_one() {
    let place = Place::new(TWO_DIRS);
    place.write("d1/meta.properties", meta(ID, 1, DIR_A));
    let err = place.refused(&["format", "--ignore-formatted", "-t", OTHER_ID, "-c", "F"]).err;
    assert!(err.contains("d1/meta.properties") && err.contains(ID) && err.contains(OTHER_ID), "{err}");
    assert!(!place.path("d2").exists());
}

#[test]
fn the_error_for_a_missing_cluster_id_names_the_option_and_random_uuid() {
    let err = Place::new(STATIC).refused(&["format", "-c", "F"]).err;
    assert!(err.contains("--cluster-id") && err.contains("random-uuid"), "{err}");
}

#[test]
fn a_directory_with_an_empty_meta_properties_is_not_formatted_again() {
    for content in ["", "#\n#Mon Nov 30 20:47:25 UTC 2026\n"] {
        let place = Place::new(TWO_DIRS);
        place.write("d1/meta.properties", content);
        place.write(LOG, case_bytes("fx-log.hex"));
        place.write("d2/meta.properties", meta(ID, 1, DIR_A));
        let err = place.refused(&["format", "--ignore-formatted", "-t", ID, "-c", "F"]).err;
        assert!(err.starts_with("d1/meta.properties is empty"), "{err}");
    }
}

#[test]
fn a_denied_write_is_reported_and_no_directory_is_partly_formatted() {
    use std::os::unix::process::CommandExt;
    let place = Place::new(&TWO_DIRS.replace("log.dirs=d1,d2", "log.dirs=d1,d0"));
    let chmod = |name: &str, mode| {
        use std::os::unix::fs::PermissionsExt;
        std::fs::set_permissions(place.path(name), std::fs::Permissions::from_mode(mode)).unwrap();
    };
    std::fs::create_dir(place.path("d0")).unwrap();
    std::fs::create_dir(place.path("d1")).unwrap();
    chmod("", 0o755);
    chmod("d0", 0o777);
    chmod("d1", 0o555);
    let before = place.tree();
    let mut command = place.command(&["format", "-c", "F", "-t", ID]);
    if rustix::process::geteuid().is_root() {
        // Root ignores file modes, so run as another user, who may have no access to the original binary.
        let copy = place.root.path().parent().unwrap().join(format!("kraftlog-{}", std::process::id()));
        // Not with `std::fs::copy`: a child that another test starts meanwhile would inherit the open copy, which then cannot run.
        let cp = std::process::Command::new("cp").arg("-p").arg(kraftlog().get_program()).arg(&copy).status();
        assert!(cp.unwrap().success());
        command = std::process::Command::new(&copy);
        command.args(["format", "-c", "F", "-t", ID]).current_dir(place.root.path());
        command.uid(65534).gid(65534);
        let output = command.output().unwrap();
        std::fs::remove_file(copy).unwrap();
        check(output.into());
    } else {
        check(command.output().unwrap().into());
    }
    fn check(ran: Ran) {
        assert_eq!(ran.code, 1, "{}", ran.out);
        assert!(ran.err.contains("d1/.lock") && ran.err.contains("Permission denied"), "{}", ran.err);
        assert!(ran.err.contains("tried as user "), "{}", ran.err);
        assert!(ran.err.contains("formatted: none; not formatted: d0, d1"), "{}", ran.err);
    }
    assert_eq!(place.tree(), before);
}

#[test]
fn one_unusable_directory_is_skipped_unless_it_is_the_metadata_directory() {
    let place = Place::new(&TWO_DIRS.replace("log.dirs=d1,d2", "log.dirs=d1,d2,d3"));
    place.write("d2", "a file");
    let ran = place.format(&[]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(ran.out.contains("I/O error trying to read log directory d2. Ignoring...\n"), "{}", ran.out);
    assert!(ran.err.contains("warning: d2 is skipped: d2 is not a directory"), "{}", ran.err);
    assert!(place.meta("d1", "cluster.id").is_some() && place.meta("d3", "cluster.id").is_some());

    let place = Place::new(&TWO_DIRS.replace("log.dirs=d1,d2", "log.dirs=d1,d2,d3"));
    place.write("d1", "a file");
    let err = place.refused(&["format", "-c", "F", "-t", ID]).err;
    assert!(err.contains("the metadata directory d1 cannot be used"), "{err}");
}

#[test]
fn only_the_replaced_metadata_disk_is_formatted() {
    let config =
        format!("{}metadata.log.dir=m\n", DYNAMIC.replace("controller\nnode", "broker,controller\nnode"))
            .replace("listeners=CONT", "listeners=PLAINTEXT://h:9092,CONT")
            .replace("log.dirs=d1", "log.dirs=d1,d2");
    let place = Place::new(&config);
    place.write("d1/meta.properties", meta(ID, 1, DIR_A));
    place.write("d2/meta.properties", meta(ID, 1, DIR_B));
    let refused = place.refused(&["format", "-c", "F", "-t", ID, "-N"]).err;
    assert!(
        refused.starts_with("Log directory d1 is already formatted. Use --ignore-formatted"),
        "{refused}"
    );
    assert!(refused.contains("formatted: d1, d2") && refused.contains("not formatted: m"), "{refused}");
    let (d1, d2) = (place.read("d1/meta.properties"), place.read("d2/meta.properties"));
    let ran = place.format(&["-N", "--ignore-formatted"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!((place.read("d1/meta.properties"), place.read("d2/meta.properties")), (d1, d2));
    let id = place.meta("m", "directory.id").unwrap();
    assert!(ran.err.contains(&id) && ran.err.contains("voter set still lists the old one"), "{}", ran.err);
}

/// An operator replaced the disk of a voter and ran the command again with which the cluster had begun.
#[test]
fn a_first_voter_with_a_new_metadata_disk_is_told_not_to_start() {
    let config = format!("{}metadata.log.dir=m\n", DYNAMIC.replace("log.dirs=d1", "log.dirs=d1,d2"));
    let place = Place::new(&config);
    place.write("d1/meta.properties", meta(ID, 1, DIR_A));
    place.write("d2/meta.properties", meta(ID, 1, DIR_B));
    let ran = place.format(&["--standalone", "--ignore-formatted"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(
        ran.err.contains("do not start this node") && ran.err.contains("--no-initial-controllers"),
        "{}",
        ran.err
    );
}

#[test]
fn a_controller_that_was_started_without_a_format_is_told_how_to_format_it() {
    let place = Place::new(DYNAMIC);
    place.write("d1/meta.properties", format!("version=2\nnode.id=1\ndirectory.id={DIR_A}\n"));
    for more in [&["-s"][..], &["-s", "-g"]] {
        let err = place.refused(&[&["format", "-c", "F", "-t", ID], more].concat()).err;
        assert!(err.contains("d1/meta.properties") && err.contains("delete this file"), "{err}");
    }
}

#[test]
fn a_static_voter_with_a_new_metadata_disk_gets_a_warning() {
    let place = Place::new(&format!("{TWO_DIRS}metadata.log.dir=m\n"));
    place.write("d1/meta.properties", meta(ID, 1, DIR_A));
    place.write("d2/meta.properties", meta(ID, 1, DIR_B));
    let ran = place.format(&["--ignore-formatted"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(ran.err.contains("start it only while all other controllers run"), "{}", ran.err);
    // A new data disk has no committed metadata.
    std::fs::remove_dir_all(place.path("d2")).unwrap();
    let ran = place.format(&["--ignore-formatted"]);
    assert_eq!((ran.code, ran.err.as_str()), (0, ""));
}

#[test]
fn no_initial_controllers_only_leaves_out_the_voters() {
    let place = Place::new(STATIC);
    assert_eq!(place.format(&["-N", "-r", "3.7", "--layout", "4.4"]).code, 0);
    assert_eq!(kinds(&place.read(CHECKPOINT)).0, ["SnapshotHeader", "SnapshotFooter"]);
    let place = Place::new(DYNAMIC);
    assert_eq!(place.format(&["-N"]).code, 0);
    assert_eq!(kinds(&place.read(CHECKPOINT)).0, ["SnapshotHeader", "KRaftVersion", "SnapshotFooter"]);
    let err = Place::new(DYNAMIC).refused(&["format", "-c", "F", "-t", ID]).err;
    for flag in ["--standalone", "--initial-controllers", "--no-initial-controllers"] {
        assert!(err.contains(flag), "{err}");
    }
}

/// The types of the control records and the values of the data records of a snapshot.
fn kinds(bytes: &[u8]) -> (Vec<String>, Vec<Vec<u8>>) {
    let (mut control, mut data) = (Vec::new(), Vec::new());
    for (_, batch) in Batches::new(bytes) {
        let batch = batch.unwrap();
        for record in batch.records().unwrap() {
            let record = record.unwrap();
            match record.key {
                Some(key) => control
                    .push(format!("{:?}", kraftlog_codecs::control::ControlKey::decode(key).unwrap().kind)),
                None => data.push(record.value.unwrap().to_vec()),
            }
        }
    }
    (control, data)
}

#[test]
fn release_versions_may_have_a_patch_level_and_unknown_ones_are_refused_with_the_choices() {
    for version in ["3.9", "3.9-IV0", "3.9.1"] {
        let place = Place::new(STATIC);
        let ran = place.format(&["-r", version]);
        assert!(
            ran.out.contains("featureLevel=21") && ran.out.contains("metadata.version 3.9-IV0."),
            "{}",
            ran.out
        );
        assert_eq!(ran.err.contains("uses metadata.version 3.9-IV0"), version == "3.9.1", "{}", ran.err);
    }
    for version in ["3.99", "4", "latest", "", "3.9-IV7"] {
        let err = Place::new(STATIC).refused(&["format", "-c", "F", "-t", ID, "-r", version]).err;
        assert!(err.contains("3.3-IV3") && err.contains("4.4-IV2"), "{err}");
    }
}

#[test]
fn arguments_without_effect_are_reported() {
    let place = Place::new(STATIC);
    place.write("d1/meta.properties", meta(ID, 1, DIR_A));
    let before = place.tree();
    let ran = place.format(&[
        "--ignore-formatted",
        "--add-scram",
        "SCRAM-SHA-256=[name=alice,password=s3cret]",
        "-r",
        "3.9",
    ]);
    assert_eq!((ran.code, ran.out.as_str()), (0, "All of the log directories are already formatted.\n"));
    assert!(
        ran.err.contains("not applied") && ran.err.contains("--add-scram, --release-version"),
        "{}",
        ran.err
    );
    assert!(!ran.err.contains("s3cret"));
    assert_eq!(place.tree(), before);
}

#[test]
fn scram_users_with_special_characters_are_stored_and_never_printed() {
    for (user, name, password) in [
        (r#"SCRAM-SHA-256=[name=alice,password="a,b=c;d"]"#, "alice", "a,b=c;d"),
        ("SCRAM-SHA-512=[name=alice, password=p w, iterations=8192]", "alice", "p w"),
        (r#"SCRAM-SHA-256=[name="al ice",password="q\"q"]"#, "al ice", r#"q"q"#),
    ] {
        let place = Place::new(STATIC);
        let ran = place.format(&["-S", user]);
        assert_eq!(ran.code, 0, "{}", ran.err);
        assert!(!ran.out.contains(password) && ran.out.contains("storedKey=(redacted)"), "{}", ran.out);
        let (_, records) = kinds(&place.read(CHECKPOINT));
        let MetadataRecord::UserScramCredential(stored) =
            MetadataRecord::decode(records.last().unwrap()).unwrap().record
        else {
            panic!("the last record is not a SCRAM user")
        };
        let stored = kraftlog_core::internal::ScramCredential {
            name: stored.name.to_owned(),
            mechanism: match stored.mechanism {
                1 => kraftlog_core::internal::ScramMechanism::Sha256,
                _ => kraftlog_core::internal::ScramMechanism::Sha512,
            },
            salt: stored.salt.to_vec(),
            stored_key: stored.stored_key.to_vec(),
            server_key: stored.server_key.to_vec(),
            iterations: stored.iterations.cast_unsigned(),
        };
        assert_eq!(stored.name, name);
        assert!(stored.verify(password), "{user}");
    }
    for user in [
        "SCRAM-SHA-256=[name=alice]",
        "SCRAM-SHA-256=[password=s3cret]",
        "SCRAM-SHA-256=name=alice,password=s3cret",
        "SCRAM-SHA-1=[name=alice,password=s3cret]",
        "SCRAM-SHA-512=[name=alice,saltedpassword=\"s3cret\"]",
    ] {
        let ran = Place::new(STATIC).refused(&["format", "-c", "F", "-t", ID, "-S", user]);
        assert!(!ran.err.contains("s3cret") && !ran.out.contains("s3cret"), "{}", ran.err);
        assert!(ran.err.contains("--add-scram argument 1"), "{}", ran.err);
    }

    let (sound, unknown_key) =
        ("SCRAM-SHA-256=[name=a,password=b]", "SCRAM-SHA-256=[name=c,password=d,foo=1]");
    let ran = Place::new(STATIC).refused(&["format", "-c", "F", "-t", ID, "-S", sound, "-S", unknown_key]);
    assert!(ran.err.contains("component 3 of --add-scram argument 2"), "{}", ran.err);
}

/// An operator was told that the directory was "in use by this process", and later to move the only log away.
#[test]
fn a_link_to_another_log_directory_is_named_as_the_same_directory() {
    const SAME: &str = "d1 and link are the same directory";
    let place = Place::new(DYNAMIC);
    place.write("twice", DYNAMIC.replace("log.dirs=d1", "log.dirs=d1,link"));
    place.shell("mkdir d1 && ln -s d1 link").expect(0, "");

    place.refused(&["format", "-c", "twice", "-t", ID, "-s"]).expect(1, SAME).expect(1, "use only one");
    place.format(&["-s"]).expect(0, "");
    for command in ["check-start", "verify"] {
        let ran = place.run(&[command, "-c", "twice"]).expect(1, SAME).expect(1, "use only one");
        assert!(!ran.out.contains("move it away"), "{}", ran.out);
        place.run(&[command, "-c", "F"]).expect(0, "");
    }
    place.run(&["info", "-c", "twice"]).expect(1, SAME);

    place.write("new", DYNAMIC.replace("log.dirs=d1", "log.dirs=d1/../d2,d2"));
    place.run(&["format", "-c", "new", "-t", ID, "-s"]).expect(1, "are the same directory");
}

#[test]
fn the_directory_id_of_a_listed_controller_is_that_of_the_list() {
    for list in [
        "1@ctrl-1.example:9093:$a",
        "1@[2001:db8::1]:9093:$a",
        "1@10.0.0.1:9093:$a,2@ctrl_2.ns.svc:9093:$b",
        " 1@ctrl-1.example:9093:$a , 2@ctrl-2.example:9093:$b ,",
    ] {
        let place = Place::new(DYNAMIC);
        let ran = place.format(&["-I", &list.replace("$a", DIR_A).replace("$b", DIR_B)]);
        assert_eq!(ran.code, 0, "{}", ran.err);
        assert!(ran.out.contains("Formatting dynamic metadata voter directory d1"), "{}", ran.out);
        assert_eq!(place.meta("d1", "directory.id").as_deref(), Some(DIR_A));
    }
    let place = Place::new(DYNAMIC);
    let ran = place.format(&["-I", &format!("2@ctrl-2.example:9093:{DIR_B}")]);
    assert!(ran.out.contains("Formatting dynamic metadata directory d1"), "{}", ran.out);
    assert!(ran.err.contains("node 1 is not in the list"), "{}", ran.err);
    assert_ne!(place.meta("d1", "directory.id").as_deref(), Some(DIR_B));
    for (list, entry) in [("1@:9093:$a", 1), ("1@h:9093:$a,2@h:0:$b", 2), ("1@h:9093:$a,2@h:9093:$a", 2)] {
        let list = list.replace("$a", DIR_A).replace("$b", DIR_B);
        let err = Place::new(DYNAMIC).refused(&["format", "-c", "F", "-t", ID, "-I", &list]).err;
        assert!(err.contains(&format!("entry {entry} of --initial-controllers")), "{err}");
    }
}

#[test]
fn two_spellings_of_one_directory_are_refused() {
    for dirs in ["log.dirs=data/k/\nmetadata.log.dir=data/k\n", "log.dirs=data/k/,data/k\n"] {
        let place = Place::new(&DYNAMIC.replace("log.dirs=d1\n", dirs));
        let err = place.refused(&["format", "-c", "F", "-t", ID, "-s"]).err;
        assert!(err.contains("data/k/ and data/k are the same directory"), "{err}");
    }
}

#[test]
fn the_directory_id_of_a_listed_controller_must_be_new() {
    let place = Place::new(&format!("{DYNAMIC}metadata.log.dir=m\n"));
    place.write("d1/meta.properties", meta(ID, 1, DIR_A));
    let list = |id| format!("1@ctrl-1.example:9093:{id}");
    let err = place.refused(&["format", "-c", "F", "-t", ID, "-g", "-I", &list(DIR_A)]).err;
    assert!(err.contains("It was the ID of d1, but also of m") && err.contains(DIR_A), "{err}");
    let ran = place.format(&["-g", "-I", &list(DIR_B)]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
fn a_directory_with_a_metadata_log_but_no_identity_is_not_formatted() {
    for meta in [Some("version=0\nbroker.id=7\n"), None] {
        let place = Place::new(STATIC);
        place.write(LOG, case_bytes("fx-log.hex"));
        if let Some(meta) = meta {
            place.write("d1/meta.properties", meta);
        }
        for flag in [&[][..], &["-g"]] {
            let err = place.refused(&[&["format", "-c", "F", "-t", ID], flag].concat()).err;
            assert!(err.starts_with(LOG) && err.contains("a metadata log"), "{err}");
        }
    }
}

/// An operator saw: a data disk whose meta.properties was lost got the id of a new cluster, and kept its old topics.
#[test]
fn a_directory_with_topics_but_no_identity_is_not_formatted() {
    let place = Place::new(TWO_DIRS);
    place.write("d2/orders-0/00000000000000000000.log", "records");
    for meta in [None, Some("version=0\nbroker.id=1\n")] {
        if let Some(meta) = meta {
            place.write("d2/meta.properties", meta);
        }
        for flag in [&[][..], &["-g"]] {
            let err = place.refused(&[&["format", "-c", "F", "-t", ID], flag].concat()).err;
            assert!(err.starts_with("d2/orders-0 is a partition of a topic, and it is not known"), "{err}");
        }
    }
    // This file names the cluster of the topics.
    place.write("d2/meta.properties", format!("version=0\nbroker.id=1\ncluster.id={ID}\n"));
    let ran = place.format(&["-g"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
fn unknown_directories_are_not_changed_and_are_reported_once() {
    let place = Place::new(STATIC);
    for name in ["lost+found", ".snapshot", "data"] {
        place.write(&format!("d1/{name}/x"), "x");
    }
    let ran = place.format(&[]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!(ran.err.lines().count(), 1, "{}", ran.err);
    assert!(ran.err.starts_with("note: d1 ") && ran.err.contains("data"), "{}", ran.err);
    assert_eq!(place.read("d1/lost+found/x"), b"x");
    assert_eq!(place.run(&["info", "-c", "F"]).code, 0);
}

#[test]
fn an_old_bootstrap_checkpoint_is_removed() {
    let place = Place::new(STATIC);
    place.write("d1/bootstrap.checkpoint", case_bytes("bootstrap-mv20.hex"));
    let ran = place.format(&[]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(ran.err.contains("removed d1/bootstrap.checkpoint, "), "{}", ran.err);
    assert!(!place.path("d1/bootstrap.checkpoint").exists());
    assert!(place.path(CHECKPOINT).exists());
}

#[test]
fn an_interrupted_format_can_be_run_again() {
    let place = Place::new(DYNAMIC);
    place.write("d1/meta.properties.tmp", "half");
    place.write("d1/__cluster_metadata-0/00000000000000000000-0000000000-5.checkpoint.part", "half");
    place.write(CHECKPOINT, "old");
    let ran = place.format(&["-s"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    let (control, data) = kinds(&place.read(CHECKPOINT));
    assert_eq!(control, ["SnapshotHeader", "KRaftVersion", "KRaftVoters", "SnapshotFooter"]);
    assert_eq!(data.len(), 6);
    assert!(!place.path("d1/meta.properties.tmp").exists());
}

#[test]
fn an_interrupted_format_continues_only_with_the_same_ids() {
    let place = Place::new(TWO_DIRS);
    place.write("d2/meta.properties", meta(ID, 1, DIR_B));
    place.write("d1/kraftlog.format", meta(ID, 1, DIR_A));
    let info = place.run(&["info", "-c", "F"]);
    assert_eq!(info.code, 1);
    assert!(
        info.out.contains("d1 is not formatted: a format was interrupted; run it again\n"),
        "{}",
        info.out
    );

    let err = place.refused(&["format", "-c", "F", "-t", OTHER_ID]).err;
    assert!(err.starts_with("Invalid cluster.id in: d1/kraftlog.format.") && err.contains(ID), "{err}");
    assert!(
        err.contains("a format with other ids was interrupted; run it again, or delete d1/kraftlog.format"),
        "{err}"
    );
    place.write("G", TWO_DIRS.replace("node.id=1", "node.id=7").replace("=1@", "=7@"));
    let err = place.refused(&["format", "-c", "G", "-t", ID]).err;
    assert!(err.contains("in d1/kraftlog.format.") && err.contains("was interrupted"), "{err}");

    let ran = place.format(&[]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(ran.err.starts_with("note: this continues") && ran.err.lines().count() == 1, "{}", ran.err);
    assert_eq!(place.meta("d1", "directory.id").as_deref(), Some(DIR_A));
    assert!(!place.path("d1/kraftlog.format").exists() && place.path(CHECKPOINT).exists());
    assert_eq!(place.run(&["info", "-c", "F"]).code, 0);
}

/// An operator saw: with `-r 4.2`, a broker of Kafka 4.2.1 never finished its start, because that release reads
/// only the voters from the zero checkpoint.
#[test]
fn releases_before_4_4_get_the_files_that_they_read() {
    for (more, layout) in [
        (&["-r", "4.2"][..], "4.3"),
        (&["-f", "metadata.version=30"], "4.3"),
        (&["-r", "4.2", "--layout", "4.4"], "4.4"),
        (&["-r", "4.4"], "4.4"),
        (&[], "4.4"),
    ] {
        let place = Place::new(DYNAMIC);
        let ran = place.format(&[&["-s", "--output", "json"], more].concat());
        assert_eq!(ran.code, 0, "{}", ran.err);
        let report: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
        assert_eq!(report["layout"], layout, "{more:?}");
        let is_old = layout == "4.3";
        assert_eq!(place.path("d1/bootstrap.checkpoint").exists(), is_old, "{more:?}");
        assert_eq!(kinds(&place.read(CHECKPOINT)).1.is_empty(), is_old, "{more:?}");
    }
}

#[test]
fn a_dry_run_writes_nothing_and_prints_the_plan() {
    let place = Place::new(TWO_DIRS);
    let before = place.tree();
    let ran = place.format(&["--dry-run", "--output", "json"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!(place.tree(), before);
    let report: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    assert_eq!(report["dryRun"], true);
    assert_eq!(report["directories"][0]["path"], "d2", "the metadata directory is last");
    assert_eq!(report["directories"][1]["zeroCheckpoint"], true);
    assert_eq!(report["features"]["metadata.version"], 33);
}

#[test]
fn a_directory_in_use_is_refused() {
    let place = Place::new(STATIC);
    std::fs::create_dir(place.path("d1")).unwrap();
    let lock = kraftlog_io::DirLock::acquire(&place.path("d1")).unwrap();
    let err = place.refused(&["format", "-c", "F", "-t", ID]).err;
    assert!(err.starts_with("d1 is in use by"), "{err}");
    drop(lock);
    assert_eq!(place.format(&[]).code, 0);
}

/// The shell limits the size of files to 0, so the same write fails as on a full disk.
#[test]
fn a_full_disk_is_reported_with_the_file_and_format_leaves_no_files() {
    let place = Place::new(&TWO_DIRS.replace("log.dirs=d1,d2", "log.dirs=new/d1,d2"));
    std::fs::create_dir(place.path("d2")).unwrap();
    let before = place.tree();
    let ran: Ran = std::process::Command::new("sh")
        .args(["-c", "ulimit -f 0; exec \"$0\" format -c F -t \"$1\""])
        .arg(kraftlog().get_program())
        .arg(ID)
        .current_dir(place.root.path())
        .output()
        .unwrap()
        .into();
    assert_eq!(ran.code, 1, "{}", ran.out);
    assert!(ran.err.contains("could not write d2/kraftlog.format.tmp"), "{}", ran.err);
    assert!(ran.err.contains("ulimit -f"), "{}", ran.err);
    assert!(ran.err.contains("formatted: none; not formatted: d2, new/d1"), "{}", ran.err);
    assert_eq!(place.tree(), before, "format left files");
}

/// One `--add-scram` option for each user, as the lines of an argument file.
fn users(count: usize) -> String {
    let secret = "salt=c2FsdHNhbHQ=,saltedpassword=mT0yyUUxnlJaC99HXgRTSYlbuqa4FSGtJCJfTMvjYCE=";
    (0..count).map(|user| format!("--add-scram=SCRAM-SHA-256=[name=user-{user},{secret}]\n")).collect()
}

#[test]
fn a_cluster_that_no_kafka_could_start_needs_an_option() {
    let place = Place::new(STATIC);
    // With 9 other records, a Kafka controller writes exactly 10,000, and then an empty batch.
    place.write("users", users(9_991));
    let err = place.refused(&["format", "-c", "F", "-t", ID, "@users"]).err;
    assert!(err.contains("10000 records") && err.contains("--allow-kraftlog-only"), "{err}");
    let ran = place.format(&["--allow-kraftlog-only", "@users"]);
    assert_eq!(ran.code, 0, "{}", ran.err);

    let place = Place::new(STATIC);
    let salt = "A".repeat(120_000);
    let user = |user| format!("--add-scram=SCRAM-SHA-256=[name=u{user},saltedpassword=cHc=,salt={salt}]\n");
    place.write("users", (0..100).map(user).collect::<String>());
    let err = place.refused(&["format", "-c", "F", "-t", ID, "@users"]).err;
    assert!(err.contains("records 1 to 109") && err.contains("one batch of 90"), "{err}");
}

#[test]
fn the_cluster_id_is_in_the_log_only_with_the_experimental_option() {
    let place = Place::new(STATIC);
    let ran = place.format(&["--experimental-cluster-id-record"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(ran.out.contains(&format!("ClusterIdRecord(clusterId='{ID}')")), "{}", ran.out);
    assert!(ran.out.contains("with metadata.version 1262."), "{}", ran.out);
    let dump = place.run(&["dump", "--output", "json", CHECKPOINT]);
    assert!(dump.out.contains(r#""type":"CLUSTER_ID_RECORD""#), "{} {}", dump.out, dump.err);

    for more in [&["-r", "4.4"][..], &["-f", "metadata.version=33"]] {
        let line = [&["format", "-c", "F", "-t", ID, "--experimental-cluster-id-record"], more].concat();
        let err = Place::new(STATIC).refused(&line).err;
        assert!(err.contains("determines the metadata.version"), "{err}");
    }
    // The listings are those of Kafka.
    let refused = Place::new(STATIC).run(&["feature-dependencies", "-f", "metadata.version=1262"]);
    assert_eq!((refused.code, refused.err.trim()), (1, "Unknown metadata.version 1262"));
}
