//! Each command reads a backup as it reads its directory.

use super::{RECIPIENT, SECRET, back_up, expect, place, run};
use crate::restore::topics;
use crate::support::{DYNAMIC, Place, left_overs};

const KRAFTLOG: &str = env!("CARGO_BIN_EXE_kraftlog");

#[test]
fn a_store_a_backup_and_an_archive_of_tar_have_the_state_of_their_directory() {
    let place = place();
    let file = back_up(&place, &format!("late --to store --recipient {RECIPIENT}"));
    back_up(&place, "late --to one.tar.gz");
    expect(place.shell("tar czf own.tgz \"$PWD/late\" && tar cf plain -C late . && mkdir tmp"), 0, "");
    let state = run(&place, "shell late find", 0, "").out;
    for source in ["store", &file, "one.tar.gz", "own.tgz", "plain"] {
        let run = |args: &[&str]| {
            let ran = place
                .command(args)
                .args(["--identity", "key"])
                .env("TMPDIR", place.path("tmp"))
                .output()
                .unwrap();
            let ran = expect(ran.into(), 0, "");
            assert!(
                !ran.out.contains("kraftlog.tmp-") && !ran.err.contains("kraftlog.tmp-"),
                "{}{}",
                ran.out,
                ran.err
            );
            assert_eq!(left_overs(&place.path("tmp")), [""; 0].map(std::path::PathBuf::from));
            ran.out
        };
        assert_eq!(run(&["shell", source, "find"]), state);
        assert_eq!(run(&["diff", source, "late"]), "");
        assert!(run(&["verify", source, "--deep"]).ends_with("Verdict: sound\n"));
        assert!(run(&["info", source, "--output", "json"]).contains(r#""endOffset":1134"#));
        assert!(run(&["dump", source]).contains("lastOffset: 1133"));
    }
    expect(
        place.shell(&format!("{KRAFTLOG} backup late --to - | {KRAFTLOG} verify -")),
        0,
        "standard input: sound",
    );
    expect(place.shell(&format!("{KRAFTLOG} backup late --to - >/dev/full")), 3, "is not complete");
}

#[test]
fn the_program_age_decrypts_a_backup_and_encrypts_one_that_can_be_read() {
    let place = place();
    if place.shell("command -v age").code != 0 {
        return kraftlog_not_run::not_run!("the program age is missing");
    }
    back_up(&place, &format!("late --to b.tar.gz.age --recipient {RECIPIENT}"));
    expect(place.shell("mkdir dir && age -d -i key b.tar.gz.age | tar xzf - -C dir"), 0, "");
    run(&place, "verify dir --deep", 0, "Verdict: sound");
    expect(place.shell(&format!("tar czf - dir | age -r {RECIPIENT} -o own.age")), 0, "");
    run(&place, "diff own.age late --identity key", 0, "");
}

#[test]
fn at_picks_the_backup_that_has_the_point() {
    let place = place();
    let early = back_up(&place, "early --to store");
    back_up(&place, "late --to store");
    let ran = run(&place, "shell store --at 300 find", 0, &format!("note: reading {early}"));
    assert_eq!(ran.out, run(&place, "shell early --at 300 find", 0, "").out);
    run(&place, "info store --at 300", 0, &early);
    run(&place, "diff store --from 300", 1, "/image/");
    run(&place, "shell store --at 1999-01-01 find", 2, "");
    run(&place, "info late --at 300", 1, "no store is named");
}

#[test]
fn the_printed_command_restores_the_backup_of_the_plan_whatever_its_path_is() {
    let (place, store) = (place(), "it's a \"$(store)\"");
    expect(place.run(&["backup", "early", "--to", store, "--recipient", RECIPIENT]), 0, "backed up");
    let plan = expect(place.run(&["restore", "-c", "F", "--from", store, "--identity", "key"]), 0, "");
    expect(place.run(&["backup", "late", "--to", store]), 0, "backed up");
    expect(place.shell(plan.out.lines().last().unwrap()), 0, "Restored: node 1");
    assert_eq!(crate::restore::log_of(&place, "d1")["endOffset"].as_i64().map(|end| end / 100), Some(4));
    let json = place.run(&["verify", store, "late", "--output", "json"]).out;
    assert!(
        serde_json::from_str::<serde_json::Value>(&json).unwrap()["directories"][0]["path"]
            .as_str()
            .unwrap()
            .contains(store)
    );
}

#[test]
fn restore_waits_for_the_choice_of_a_line_if_the_cluster_was_formatted_again() {
    let place = Place::new(DYNAMIC);
    place.unpack("single-node-4.4.0/stopped", "old");
    place.unpack("began-again-4.4.0/standalone", "empty");
    back_up(&place, "old --to store");
    run(&place, "backup empty --to store", 0, "a new line begins");
    let before = place.tree();
    let refusal = run(&place, "restore -c F --from store --yes", 5, "has 2 lines");
    assert_eq!(place.tree(), before);
    run(&place, "shell store ls", 0, "warning: the store has 2 lines");
    for at in ["30", "2026-12-25T20:00Z"] {
        assert_eq!(
            run(&place, &format!("shell store --at {at} find"), 0, "").out,
            run(&place, &format!("shell old --at {at} find"), 0, "").out
        );
    }
    let rows = Vec::from_iter(refusal.err.lines().map(str::trim));
    let line =
        rows.windows(2).find(|pair| pair[1].contains("topics: ") && !pair[1].contains("topics: 0")).unwrap()
            [0];
    run(&place, &format!("restore -c F --from {line} --yes"), 0, "Restored");
    assert_eq!(topics(&place, "d1"), topics(&place, "old"));
    run(&place, "backup d1 --to store", 0, "a new line begins");
    run(&place, &format!("backup old --to {line}"), 2, "name the store");
}

#[test]
fn repair_takes_a_damaged_batch_from_a_store() {
    let place = place();
    back_up(&place, &format!("late --to store --recipient {RECIPIENT}"));
    let last =
        place.tree().into_iter().rfind(|(name, _)| name.starts_with("late/") && name.ends_with(".log"));
    let (name, (_, Some(sound))) = last.unwrap() else { panic!() };
    let mut bytes = sound.clone();
    bytes[sound.len() - 100] ^= 1;
    place.write(&name, bytes);
    let refusal = run(&place, "backup late --to store", 5, "cannot be backed up");
    expect(place.shell(refusal.err.split_once("see what helps: ").unwrap().1), 1, "CorruptBatch");
    let plan = run(&place, "repair late --from store --identity key", 0, "");
    expect(place.shell(plan.out.lines().last().unwrap()), 0, "");
    assert_eq!(place.read(&name), sound);
}

#[test]
fn max_age_finds_an_old_directory_and_an_old_store() {
    let place = place();
    back_up(&place, "late --to store");
    for source in ["late", "store"] {
        run(&place, &format!("verify {source} --max-age 1h"), 1, "Verdict: too old");
        run(&place, &format!("verify {source} --max-age 99999d"), 0, "Verdict: sound");
        run(&place, &format!("verify {source} --max-age 30"), 2, "its unit");
    }
}

#[test]
fn refusals_change_nothing_and_show_no_secret() {
    let place = place();
    back_up(&place, "late --to one.tar.gz");
    let before = place.tree();
    for (line, code, text) in [
        ("backup early --to one.tar.gz", 5, "exists"),
        ("backup late --to late/backups", 2, "in a log directory"),
        ("backup late --to early/b.tar.gz", 2, "in a log directory"),
        ("backup late --to new.tar.gz.age", 2, "add --recipient"),
        ("backup late --to new.tar.zst", 2, "ends with .tar.gz"),
        ("backup late --to s3:/bucket/prod", 2, "s3://BUCKET"),
        ("backup late --to new.tar.gz --keep 1d", 2, "needs a store"),
        ("backup . --to -", 5, "nothing to back up"),
        (&format!("backup late --to ftp://user:{SECRET}@127.0.0.1/x"), 2, "a store is a folder or s3://"),
        (&format!("backup late --to store --recipient {SECRET}"), 2, "this is a secret key"),
        (&format!("info one.tar.gz --identity {SECRET}"), 1, "takes a file"),
        ("shell one.tar.gz --identity F ls", 2, "line 1"),
        ("repair one.tar.gz", 2, "unpack"),
        (
            "observe --bootstrap-controller 127.0.0.1:1 --once --timeout 1 --dir copy --backup-to copy/backups",
            2,
            "in a log directory",
        ),
        (
            "observe --bootstrap-controller 127.0.0.1:1 --once --timeout 1 --dir copy --keep 1d",
            2,
            "need --backup-to",
        ),
    ] {
        assert!(!run(&place, line, code, text).err.contains(SECRET));
        assert_eq!(place.tree(), before, "{line}");
    }
}

/// Two writers of one file both succeeded. A link without a target passes the first look, as the file of a faster writer does.
#[test]
fn a_name_that_is_taken_at_the_last_moment_is_not_replaced() {
    let place = place();
    std::os::unix::fs::symlink("nothing", place.path("one.tar.gz")).unwrap();
    let before = place.tree();
    run(&place, "backup late --to one.tar.gz", 5, "exists");
    assert_eq!(place.tree(), before);
}
