//! `repair --keep-in`: on a full disk, and with a directory that several nodes share.

use super::check_start_table::prepared;
use super::repair::follow_printed;
use super::support::{ID, OTHER_ID, Place};
use super::verify::unchanged_json;

const REPAIR: &str = "repair node --keep-in kept --yes";
const UNDO: &str = "repair node --keep-in kept --undo --yes";
const DISCARD: &str = "repair node --keep-in kept --discard --yes";
const DAMAGE: &str = "echo x >node/__cluster_metadata-0/leader-epoch-checkpoint";

/// Runs a command while the directory `name` is at the path `node`, as on a machine of its own.
fn on(place: &Place, name: &str, line: &str) -> i32 {
    let line = line.replace("repair ", &format!("{} repair ", env!("CARGO_BIN_EXE_kraftlog")));
    place.shell(&format!("mv {name} node && {{ {line}; code=$?; mv node {name}; exit $code; }}")).code
}

fn kept(place: &Place) -> Vec<String> {
    let entries = std::fs::read_dir(place.path("kept")).unwrap();
    Vec::from_iter(entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()))
}

/// Two repaired directories `a` and `b` with equal logs, and these node, cluster, and directory ids.
fn repaired(ids: [(u8, &str, &str); 2]) -> Place {
    let place = prepared("three_runs; mv d a; mv copy b");
    for (name, (node, cluster, directory)) in ["a", "b"].into_iter().zip(ids) {
        let identity = format!("version=1\nnode.id={node}\ncluster.id={cluster}\ndirectory.id={directory}\n");
        place.write(&format!("{name}/meta.properties"), identity);
        // It names the cluster of the capture.
        std::fs::remove_file(place.path(&format!("{name}/__cluster_metadata-0/quorum-state"))).unwrap();
        assert_eq!(on(&place, name, &format!("{DAMAGE} && {REPAIR}")), 0);
    }
    place
}

/// Gives the folders the names of earlier releases, which have no ids.
fn remove_ids_from_names(place: &Place) {
    for name in kept(place) {
        let (path, number) = (&name[.."kraftlog.repair-12345678".len()], name.rsplit('-').next().unwrap());
        std::fs::rename(place.path(&format!("kept/{name}")), place.path(&format!("kept/{path}-{number}")))
            .unwrap();
    }
}

const TWO_NODES: [(u8, &str, &str); 2] = [(1, ID, ID), (2, ID, OTHER_ID)];

#[test]
fn nodes_with_one_path_undo_and_discard_only_their_own_bytes() {
    let pairs = [TWO_NODES, [(1, ID, ID), (1, OTHER_ID, ID)], [(1, ID, ID), (1, ID, OTHER_ID)]];
    for (ids, has_old_names) in pairs.into_iter().flat_map(|ids| [(ids, false), (ids, true)]) {
        let place = repaired(ids);
        if has_old_names {
            remove_ids_from_names(&place);
        }
        assert_eq!((on(&place, "a", UNDO), kept(&place).len()), (0, 1), "{ids:?}");
        assert_eq!(place.read("a/__cluster_metadata-0/leader-epoch-checkpoint"), b"x\n");
        assert_eq!(
            (on(&place, "a", UNDO), on(&place, "a", DISCARD), kept(&place).len()),
            (5, 0, 1),
            "{ids:?}"
        );
        // The node has run.
        place.write("b/__cluster_metadata-0/00000000000000000999.snapshot", "");
        assert_eq!((on(&place, "b", DISCARD), kept(&place).len()), (0, 0), "{ids:?}");
    }
}

#[test]
fn a_folder_that_another_node_is_still_filling_stays() {
    for has_old_names in [false, true] {
        let place = repaired(TWO_NODES);
        if has_old_names {
            remove_ids_from_names(&place);
        }
        assert_eq!(place.shell("rm kept/*-2/journal").code, 0);
        assert_eq!(on(&place, "a", &format!("{DAMAGE} && {REPAIR} && {UNDO} && {DISCARD}")), 0);
        assert!(matches!(&kept(&place)[..], [name] if name.ends_with("-2")));
    }
}

#[test]
fn the_folders_of_a_node_are_found_while_it_has_no_identity_and_after_it_got_a_new_one() {
    let rebuild = format!("repair -c c --keep-in kept --rebuild-identity --cluster-id {ID} --yes");
    for last in [format!("{UNDO} && [ ! -e node/meta.properties ] && {DISCARD}"), DISCARD.to_owned()] {
        let place = repaired(TWO_NODES);
        assert_eq!(place.shell("sed s/log.dirs=d/log.dirs=node/ c >new && mv new c").code, 0);
        // The first folder has the old directory id, and the logs of the nodes differ.
        assert_eq!(on(&place, "b", "rm node/__*/*195.snapshot"), 0);
        assert_eq!(on(&place, "b", &format!("{DISCARD} && {DAMAGE} && {REPAIR}")), 0);
        assert_eq!(on(&place, "a", &format!("rm node/meta.properties && {rebuild}")), 0);
        assert_eq!((kept(&place).len(), on(&place, "a", &last)), (3, 0));
        assert!(matches!(&kept(&place)[..], [name] if name.contains(OTHER_ID)), "{:?}", kept(&place));
    }
}

#[test]
fn a_missing_directory_is_created_but_not_its_parent_and_not_in_a_log_directory() {
    let place = prepared("three_runs; damage $M/leader-epoch-checkpoint 5");
    for wrong in ["not-mounted/kept", "d/kept", "c"] {
        assert_eq!(unchanged_json(&place, &["repair", "d", "--keep-in", wrong, "--yes"]).0, 5, "{wrong}");
    }
    assert_eq!(unchanged_json(&place, &["repair", "d", "--keep-in", "kept"]).0, 0);
    let done = place.run(&["repair", "d", "--keep-in", "kept", "--yes"]).out;
    assert_eq!(kept(&place).len(), 1);
    assert_eq!((follow_printed(&place, &done, "--discard"), kept(&place).len()), (0, 0));
}

/// Runs a script in which `full/d` is a copy of `d` on a full disk, and `$0` the binary. `None` if that is not possible here.
fn on_a_full_disk(place: &Place, script: &str) -> Option<String> {
    // The mount ends with its namespace.
    let fill = "mkdir full; mount -t tmpfs -o size=1m tmpfs full || exit 125
        cp -r d full; head -c 2000000 /dev/zero >full/filler 2>/dev/null; echo full";
    place.write("script", format!("{fill}\n{script}"));
    let ran = place.shell(&format!("unshare -rm sh -c \"$(cat script)\" {}", env!("CARGO_BIN_EXE_kraftlog")));
    let Some(out) = ran.out.strip_prefix("full\n") else {
        kraftlog_not_run::not_run!("no tmpfs can be mounted here");
        return None;
    };
    assert_eq!(ran.code, 0, "{out}{}", ran.err);
    Some(out.to_owned())
}

#[test]
fn on_a_full_disk_the_printed_command_moves_old_files_away_and_can_be_undone() {
    let script = r#""$0" verify full/d >&2; echo $?
        "$0" repair full/d --yes >printed 2>&1; echo $?
        command=$(sed -n 's#.*  \(.*\)/PATH/ON/ANOTHER/DISK$#\1elsewhere#p' printed)
        eval "$command --yes" >&2; echo $?
        "$0" verify --deep full/d >&2; echo $?
        (cd full/d/__cluster_metadata-0 && echo *.log *.checkpoint)
        "$0" diff full/d copy && rm full/filler && eval "$command --undo --yes" >&2 && diff -r d full/d"#;
    let left = "00000000000000000142.log 00000000000000000000-0000000000.checkpoint 00000000000000000174-0000000003.checkpoint";
    for (damage, codes) in [("damage $M/leader-epoch-checkpoint 5", "1\n5"), (":", "0\n1")] {
        let Some(out) = on_a_full_disk(&prepared(&format!("three_runs; {damage}")), script) else { return };
        assert_eq!(out, format!("{codes}\n0\n0\n{left}\n"), "{damage}");
    }
}
