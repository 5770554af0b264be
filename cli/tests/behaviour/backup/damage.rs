//! A store with damaged, missing, or unfinished files gives no false success, and its advice works.

use super::{RECIPIENT, back_up, last_word, place, run};

#[test]
fn without_the_key_only_hashes_are_compared_and_a_wrong_key_is_named() {
    let place = place();
    let file = back_up(&place, &format!("late --to store --recipient {RECIPIENT}"));
    run(&place, "verify store", 6, "Verdict: not replayed").expect(6, "add --accept-not-replayed");
    run(&place, "verify store --accept-not-replayed", 0, "Verdict: not replayed");
    run(&place, "verify store --accept-not-replayed --identity other-key", 1, "Verdict: wrong key");
    run(&place, "verify store --identity other-key", 1, "Verdict: wrong key");
    run(&place, "verify store --identity other-key --identity key", 0, "Verdict: sound");
    run(&place, "restore -c F --from store --yes", 2, "--identity FILE");
    run(&place, "restore -c F --from store --yes --identity other-key", 2, "for another key");
    assert!(!place.path("d1").exists());
    let manifest = String::from_utf8(place.read(&format!("{file}.json"))).unwrap();
    assert!(
        crate::restore::topics(&place, "late").iter().all(|topic| !manifest.contains(&format!("{topic}\""))),
        "{manifest}"
    );
    run(&place, "backup late --to store", 0, "backed up");
    run(&place, "backup late --to store", 0, "the store already has");
    // The first backup reaches further back, so the second one is tried before it.
    std::fs::remove_dir_all(place.path("store")).unwrap();
    back_up(&place, "late --to store");
    back_up(&place, &format!("late --to store --recipient {RECIPIENT}"));
    run(&place, "diff store late --identity other-key", 0, "for another key");
}

#[test]
fn an_older_backup_never_takes_the_place_of_a_damaged_or_missing_one_by_itself() {
    for is_missing in [false, true] {
        let place = place();
        let early = back_up(&place, "early --to store");
        let late = back_up(&place, &format!("late --to store --recipient {RECIPIENT}"));
        let mut bytes = place.read(&late);
        bytes[500] ^= 1;
        place.write(&late, bytes);
        if is_missing {
            std::fs::remove_file(&late).unwrap();
        }
        run(&place, "verify store", 1, "Verdict: corrupt");
        run(&place, &format!("verify {late} --identity key"), if is_missing { 3 } else { 1 }, &late);
        let refusal = run(
            &place,
            "restore -c F --from store --identity key --yes",
            3,
            "lacks the records from offset 438 on",
        );
        assert_eq!((last_word(&refusal.err), place.path("d1").exists()), (&*early, false));
        run(&place, &format!("restore -c F --from {early}"), 0, "Nothing was changed");

        assert_eq!(place.shell(&format!("mkdir damaged && mv {late}* damaged")).code, 0);
        back_up(&place, "late --to store");
        run(&place, "diff store late", 0, "");
    }
}

#[test]
fn only_deep_finds_damage_in_an_older_backup() {
    let place = place();
    place.unpack("single-node-4.4.0/two-runs", "first");
    place.unpack("single-node-4.4.0/three-runs", "second");
    let older = back_up(&place, "first --to store");
    back_up(&place, "second --to store");
    place.write(&older, "cut");
    run(&place, "verify store", 0, "Not checked: the content of the older backups");
    run(&place, "verify store --deep", 1, &older);
}

#[test]
fn an_archive_without_a_manifest_does_not_count_but_can_be_named() {
    let place = place();
    back_up(&place, "early --to store");
    let late = back_up(&place, "late --to store");
    std::fs::remove_file(format!("{late}.json")).unwrap();
    run(&place, "verify store", 0, "1 file(s) of unfinished uploads");
    let ran = run(&place, "diff store early", 0, "has no manifest");
    run(&place, &format!("diff {} late", last_word(&ran.err)), 0, "");
    place.write(&format!("{late}.json"), r#"{"format":2}"#);
    run(&place, "verify store", 1, "upgrade kraftlog");
}

/// An operator saw "Verdict: sound" for a corrupt store, because a second store was named.
#[test]
fn a_store_has_its_verdict_beside_other_names() {
    let place = place();
    place.unpack("single-node-4.4.0/two-runs", "first");
    place.unpack("single-node-4.4.0/three-runs", "second");
    let older = back_up(&place, "first --to one");
    back_up(&place, "second --to one");
    back_up(&place, "second --to two");
    place.write(&older, "cut");

    let ran = run(&place, "verify --deep one two", 1, &older);
    assert!(ran.out.contains("agree from offset") && ran.out.ends_with("Verdict: corrupt\n"), "{}", ran.out);
    run(&place, "verify one second", 0, "Not checked: the content of the older backups");
    run(&place, "verify --deep one --at 1m", 0, "Not checked: the other backups of the store");

    let json = run(&place, "verify --deep second one two --output json", 1, "").out;
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    let verdicts =
        [&json, &json["stores"][0], &json["stores"][1], &json["directories"][1]].map(|part| &part["verdict"]);
    assert_eq!(verdicts, ["corrupt", "corrupt", "sound", "sound"]);
}

#[test]
fn a_store_that_was_not_replayed_is_not_called_sound_beside_a_directory() {
    let place = place();
    place.unpack("single-node-4.4.0/two-runs", "first");
    place.unpack("single-node-4.4.0/three-runs", "second");
    back_up(&place, &format!("first --to store --recipient {RECIPIENT}"));
    back_up(&place, "second --to store");

    run(&place, "verify --deep store", 6, "Verdict: not replayed");
    run(&place, "verify --deep store second", 6, "Verdict: not replayed");
}

#[test]
fn history_prints_all_that_comes_before_a_backup_of_a_newer_format() {
    let place = place();
    for (name, capture) in [("first", "n1-running"), ("second", "n1-killed")] {
        place.unpack(&format!("lived-4.4.0/{capture}"), name);
    }
    back_up(&place, "first --to store");
    let expected = run(&place, "history store", 0, "").out;

    let newer = back_up(&place, "second --to store");
    place.write(&format!("{newer}.json"), r#"{"format":999}"#);
    assert_eq!(run(&place, "history store", 3, "999").out, expected);
}

#[test]
fn an_archive_takes_nothing_from_the_files_around_it_and_hides_none() {
    let place = place();
    let pack = "mkdir beside && cp early/meta.properties beside && tar czf beside/__cluster_metadata-0 -C late/__cluster_metadata-0 .";
    assert_eq!(place.shell(pack).code, 0);
    run(&place, "restore -c F --from beside/__cluster_metadata-0", 2, "--cluster-id");

    let damage = "cp -r late 'standard input' && echo damage >'standard input/meta.properties' && tar czf late.tgz late";
    assert_eq!(place.shell(damage).code, 0);
    let verify = format!("{} verify 'standard input' - <late.tgz", crate::support::binary().display());
    assert_eq!(place.shell(&verify).code, 1);
}
