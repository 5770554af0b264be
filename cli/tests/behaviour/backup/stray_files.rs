//! Files of a node in or above a store do not hide its backups.

use super::{back_up, last_word, place, run};
use crate::support::Place;

/// Also returns the older one of the two backups.
fn with_store() -> (Place, String) {
    let place = place();
    let older = back_up(&place, "early --to store");
    back_up(&place, "late --to store");
    (place, older)
}

fn line_of(backup: &str) -> &str {
    backup.rsplit_once('/').unwrap().0
}

/// An operator saw "Verdict: sound", although no backup was read.
#[test]
fn a_saved_identity_hides_no_damage() {
    let (place, older) = with_store();
    place.write(&older, "cut");
    place.shell("cp -r store/line-* renamed").expect(0, "");

    for folder in ["store", line_of(&older), "renamed"] {
        place.shell(&format!("cp late/meta.properties {folder}")).expect(0, "");
        run(&place, &format!("verify {folder} --deep"), 1, "SHA-256");
    }
    back_up(&place, "late --to store");
}

#[test]
fn an_unpacked_backup_does_not_take_the_place_of_the_newest_one() {
    let (place, older) = with_store();

    for folder in ["store", line_of(&older)] {
        place.shell(&format!("tar xzf {older} -C {folder}")).expect(0, "");
        run(&place, &format!("diff {folder} late"), 0, "note: reading");
    }
    back_up(&place, "late --to store");

    // A backup that was copied into the directory of a node makes no store of it.
    place.shell(&format!("cp {older}* late")).expect(0, "");
    run(&place, "diff late store", 0, "");
}

#[test]
fn a_folder_with_lines_and_the_log_of_a_node_is_read_only_by_its_parts() {
    let (place, older) = with_store();
    place.shell("cp -r early/. store").expect(0, "");

    let refusal = run(&place, "restore -c F --from store", 5, "both backups and a metadata log");
    run(&place, &format!("diff {} early", last_word(&refusal.err)), 0, "");
    run(&place, &format!("diff {} late", line_of(&older)), 0, "");
}

#[test]
fn an_identity_above_stops_only_a_new_store_and_is_named() {
    let place = place();
    back_up(&place, "early --to home/kafka/store");
    place.shell("cp late/meta.properties home").expect(0, "");
    back_up(&place, "late --to home/kafka/store");

    run(&place, "backup late --to home/kafka/new", 2, "home/meta.properties shows").expect(2, "rename it");
    place.shell("mv home/meta.properties home/meta.properties.saved").expect(0, "");
    back_up(&place, "late --to home/kafka/new");
}
