//! `repair --rebuild-identity`: which ids it keeps, where it takes the others from, and when it refuses.

use super::check_start_table::prepared;
use super::repair::printed_command;
use super::support::{DYNAMIC, OTHER_ID, Place};
use super::verify::{names, unchanged_json};

const REBUILD: [&str; 5] = ["repair", "-c", "F", "--rebuild-identity", "--yes"];

/// A capture of a quorum in `d1` after these replacements in its `meta.properties`, with the configuration `F` of `node`.
fn damaged(capture: &str, node: u8, changes: &[(&str, &str)]) -> Place {
    let place = Place::new(&DYNAMIC.replace("node.id=1", &format!("node.id={node}")));
    place.unpack(&format!("quorum-4.4.0/{capture}"), "d1");
    let text = String::from_utf8(place.read("d1/meta.properties")).unwrap();
    let change = |text: String, (old, new): &(&str, &str)| {
        assert!(text.contains(old), "{old} in {text}");
        text.replace(old, new)
    };
    place.write("d1/meta.properties", changes.iter().fold(text, change));
    place
}

fn ids(place: &Place) -> [Option<String>; 3] {
    ["node.id", "cluster.id", "directory.id"].map(|key| place.meta("d1", key))
}

#[test]
fn the_disk_of_another_node_does_not_get_the_identity_of_the_configuration() {
    for change in [
        ("version=1", "version=q"),
        ("version=1", "wersion=1"),
        ("node.id=3\n", "node.id=3J"),
        ("node.id=3", "node.id=3\u{b}"),
    ] {
        let place = damaged("c3-stopped", 4, &[change]);
        let (code, plan) = unchanged_json(&place, &REBUILD);
        assert_eq!((code, &plan["after"]["verdict"]), (5, &"foreign".into()), "{change:?}: {plan:#}");
        assert!(!plan["refusedBecause"].to_string().contains("--rebuild-identity"), "{plan:#}");
    }
}

#[test]
fn a_copy_or_an_option_with_another_cluster_id_than_the_damaged_file_is_refused() {
    let place = damaged("c3-stopped", 3, &[("version=1", "version=q")]);
    place.unpack("lived-4.4.0/n1-stopped", "copy");
    for more in [["--from", "copy"], ["--cluster-id", OTHER_ID]] {
        let (code, error) = unchanged_json(&place, &[&REBUILD[..], &more].concat());
        assert!(code == 5 && error.to_string().contains("cluster id"), "{error}");
    }
}

#[test]
fn a_voter_with_a_new_disk_does_not_get_its_old_directory_id_back() {
    // The voter set has another directory id for node 2.
    let (capture, as_node_2) = ("c4-observer-after-snapshot-fetch", ("node.id=4", "node.id=2"));
    let place = damaged(capture, 2, &[as_node_2, ("version=1", "version=q")]);
    let before = ids(&place);
    assert_eq!((place.run(&REBUILD).code, ids(&place)), (0, before.clone()));

    let own = before[2].as_deref().unwrap();
    let place = damaged(capture, 2, &[as_node_2, (own, &format!("!{}", &own[1..]))]);
    let ran = place.run(&REBUILD);
    assert!(ran.code == 0 && ran.out.contains("a new directory.id"), "{}", ran.out);
}

#[test]
fn one_damaged_line_is_damage_and_the_node_gets_all_its_ids_back() {
    let right = ids(&damaged("c3-stopped", 3, &[]));
    for change in [
        ("version=1", "wersion=1"),
        ("version=1", "version=0"),
        ("version=1", "version<1"),
        ("node.id=3", "node.id=s"),
        ("directory.id=J", "directory.id=*"),
        ("\nversion", "Jversion"),
    ] {
        let place = damaged("c3-stopped", 3, &[change]);
        let (_, report) = unchanged_json(&place, &["verify", "-c", "F"]);
        assert_eq!(names(&report, "findings"), ["MetaPropertiesInvalid"], "{change:?}");
        assert_eq!((place.run(&REBUILD).code, ids(&place)), (0, right.clone()), "{change:?}");
    }
}

#[test]
fn a_single_node_without_a_copy_takes_its_cluster_id_from_the_option() {
    let place = prepared("three_runs; rm d/meta.properties");
    let (rebuild, id) =
        (["repair", "-c", "c", "--rebuild-identity"], place.meta("copy", "cluster.id").unwrap());
    let ran = place.run(&rebuild);
    assert!(ran.code == 5 && ran.err.contains("--cluster-id"), "{}", ran.err);
    for wrong in ["", &format!("{id} ")] {
        assert_eq!(unchanged_json(&place, &[&rebuild[..], &["--cluster-id", wrong, "--yes"]].concat()).0, 5);
    }
    assert_eq!(place.run(&["repair", "-c", "c", "--cluster-id", &id]).code, 2);

    let plan = place.run(&[&rebuild[..], &["--cluster-id", &id]].concat()).out;
    assert_eq!(place.shell(&printed_command(&plan, "--yes")).code, 0);
    for key in ["node.id", "cluster.id", "directory.id"] {
        assert_eq!(place.meta("d", key), place.meta("copy", key));
    }
    assert_eq!(place.run(&["check-start", "-c", "c"]).code, 0);
}
