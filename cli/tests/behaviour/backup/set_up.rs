//! Mistakes with targets, owners, keys, and archives that people make. The printed advice is followed.

use super::{RECIPIENT, SECRET, place};
use crate::observe::quorum::{Observing, listen, quorum};
use crate::support::{Place, Ran, binary};
use std::os::unix::process::CommandExt;
use std::process::Command;

const SERVICE: u32 = 12345;

/// Runs a line with `sh`, in which `$KL` is the program.
#[track_caller]
fn sh(place: &Place, line: &str, code: i32, text: &str) -> Ran {
    place.shell(&format!("KL='{}'; {line}", binary().display())).expect(code, text)
}

/// A user saw: "backed up", and the backups were in the local folder `user@host:`.
#[test]
fn a_target_that_looks_remote_is_refused_until_its_folder_exists() {
    let place = place();

    for target in
        ["user@host:/srv/kafka", "remote:bucket/x", "s3//bucket/p", "arn:aws:s3:::b/p", "host:x.tar.gz"]
    {
        let before = place.tree();
        sh(&place, &format!("$KL backup early --to {target}"), 2, "write ./ before it");
        assert!(place.tree() == before, "{target}");

        let local = sh(&place, &format!("$KL backup early --to ./{target}"), 0, "backed up");
        assert!(!local.err.contains("another machine"), "{}", local.err);
    }

    sh(&place, "$KL backup late --to user@host:/srv/kafka", 0, "is a folder on this one");
    sh(&place, "$KL verify user@host:/srv/kafka | cat", 0, "2 backup(s)");

    let refused = sh(&place, "$KL backup late --to me:hidden@host/x", 2, "another machine");
    assert!(!refused.err.contains("hidden"), "{}", refused.err);
}

#[test]
fn the_observer_refuses_a_target_that_looks_remote() {
    let place = Place::empty();
    let _leader = quorum(&place, "leader");

    sh(&place, "$KL observe -c F --dir copy --once --backup-to host:/srv", 2, "write ./ before it");
}

/// Runs a copy of the program, because other users may not reach the folder of the build.
fn as_service(place: &Place, line: &str) -> Ran {
    let mut command = Command::new("sh");
    command.args(["-c", line]).current_dir(place.path("")).uid(SERVICE).gid(SERVICE);
    command.output().unwrap().into()
}

/// A user saw: after one `sudo kraftlog backup`, each backup of the service failed with "Permission denied".
#[test]
fn what_root_writes_into_a_store_belongs_to_its_owner() {
    if !rustix::process::geteuid().is_root() {
        return kraftlog_not_run::not_run!("this test needs root");
    }
    let place = place();
    sh(&place, &format!("cp $KL kl; chmod -R a+rX .; install -d -o {SERVICE} -g {SERVICE} store"), 0, "");

    sh(&place, "$KL backup early --to store && ! find store -uid 0 -o -gid 0 | grep .", 0, "");
    as_service(&place, "./kl backup late --to store").expect(0, "backed up");

    // The service writes to a volume of root through its group.
    sh(&place, &format!("install -d -m 770 -g {SERVICE} volume"), 0, "");
    as_service(&place, "./kl backup early --to volume").expect(0, "backed up");
    sh(&place, "$KL backup late --to volume", 0, "");
    as_service(&place, "./kl diff volume late").expect(0, "");

    // A single file is in no store.
    sh(&place, "$KL backup late --to store/one.tar.gz && stat -c owner=%u store/one.tar.gz", 0, "owner=0");

    // Release 0.1.1 left such files.
    let read = "./kl shell store ls /image";
    for harm in ["chown 0:0 store/*/*", "chown 0:0 store/line-*; chmod 700 store/line-*"] {
        sh(&place, harm, 0, "");
        let denied = as_service(&place, read).expect(3, "belongs to user 0");
        sh(&place, denied.err.split_once("As root, run: ").unwrap().1, 0, "");
        as_service(&place, read).expect(0, "topics");
    }

    sh(&place, "chmod 0 store/*/*", 0, "");
    let denied = as_service(&place, read).expect(3, "chmod");
    as_service(&place, denied.err.split_once("of the store: ").unwrap().1).expect(0, "");
    as_service(&place, read).expect(0, "topics");
}

#[test]
fn a_key_comes_from_standard_input_as_the_advice_says() {
    let place = place();
    sh(&place, &format!("$KL backup late --to store --recipient {RECIPIENT}"), 0, "");
    place.write("binary.age", b"age-encryption.org/v1\n-> scrypt \xff");
    place.write("armored.age", "-----BEGIN AGE ENCRYPTED FILE-----\nYWdl\n");

    for name in ["-", "binary.age", "armored.age"] {
        sh(&place, &format!("$KL verify store --identity {name} <key"), 2, "--identity /dev/stdin");
    }
    sh(&place, "cat key | $KL verify store --identity /dev/stdin", 0, "Verdict: sound");
    sh(&place, "cat key | $KL restore -c F --from store --identity /dev/stdin --yes", 0, "Restored");
}

#[test]
fn a_file_of_recipients_encrypts_or_is_refused() {
    let place = place();
    let back_up = "$KL backup late --to store --recipients-file team";

    for (text, message) in [
        ("# nobody\n".to_owned(), "team has no key"),
        (format!("{RECIPIENT}\nssh-ed25519 AAAA\n"), "team, line 2"),
        (format!("{SECRET}\n"), "this is a secret key"),
    ] {
        place.write("team", text);
        let refused = sh(&place, back_up, 2, message);
        assert!(!refused.err.contains(SECRET) && !place.path("store").exists(), "{}", refused.err);
    }

    place.write("team", format!("\u{feff}# Ann\r\n\r\n {RECIPIENT} \r\n"));
    sh(&place, &format!("{back_up} --no-encryption"), 2, "cannot be used with");
    sh(&place, back_up, 0, ".tar.gz.age");
    sh(&place, "$KL verify store --identity key", 0, "Verdict: sound");
}

/// A user saw: "it has no metadata log", "damaged", and "no tar archive" for good last copies.
#[test]
fn an_archive_that_people_make_is_read_or_gets_advice_that_works() {
    let place = place();
    let copy = |name| {
        format!(
            "cp -r late/__cluster_metadata-0 {name}; tar czf a.tgz {name}; rm -r {name}; $KL verify a.tgz"
        )
    };

    sh(&place, &copy("__cluster_metadata-0-2026-12-28"), 0, "sound");
    sh(&place, &copy("metadata-20261228"), 1, "\"metadata-20261228\", which is skipped");
    sh(&place, "tar xf a.tgz; $KL verify metadata-20261228", 0, "sound");

    sh(
        &place,
        "$KL backup late --to store; tar cf a.tar store; $KL verify a.tar",
        1,
        "name one of them, or their store",
    );
    sh(
        &place,
        "cp -r late early/data; tar cf a.tar early; $KL restore -c F --from a.tar",
        3,
        "\"early/data\"",
    );

    sh(
        &place,
        r"printf '\50\265\57\375' | tee a.zst >a.tzst; $KL verify a.tzst",
        1,
        "the program that made it",
    );
    sh(&place, "$KL verify a.zst", 3, "unpack it first");
    sh(&place, "echo '-----BEGIN AGE ENCRYPTED FILE-----' >a.txt; $KL verify a.txt", 1, "age --decrypt");
    sh(&place, "tar cf - late | $KL verify /dev/stdin", 3, "name `-`");
    sh(&place, "tar cf - late | $KL verify -", 0, "sound");

    if !place.shell("tar --version").out.contains("GNU tar") {
        return kraftlog_not_run::not_run!("the rest of this test needs GNU tar");
    }
    for options in ["-b 4096", "-V label", "-V label -b 4096 -z", "--format v7", "--format pax -V label"] {
        sh(&place, &format!("tar -c {options} -f a.tar late; $KL verify a.tar"), 0, "sound");
    }
}

/// The unit of systemd has the first one, and `OPTIONS` the second.
#[test]
fn a_second_status_listener_replaces_one_whose_port_is_taken() {
    let (place, (_other_program, taken)) = (Place::empty(), listen());
    let _leader = quorum(&place, "leader");
    let unit = ["observe", "-c", "F", "--dir", "copy", "--status-listener", &taken];

    let mut observer =
        Observing::spawn(place.command(&[&unit[..], &["--status-listener", "127.0.0.1:0"]].concat()));
    assert_ne!(observer.wait_for("serving /metrics and /ready on "), taken);
}
