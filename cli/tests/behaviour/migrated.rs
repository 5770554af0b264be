//! Identities and small files that look unusual, but on which Kafka starts. `operators/tests/start/table` has its verdicts.

use super::check_start_table::prepared;
use super::support::{Place, Ran};
use super::verify::{names, unchanged_json};

const REBUILD: &str = "repair -c c --rebuild-identity --from copy --yes";
const CRLF: &str = "crlf d/meta.properties d/*-checkpoint d/*/leader-epoch-checkpoint d/*/partition.metadata $M/quorum-state";
/// The node is broker 5 of the voter 1.
const AS_BROKER: &str = "broker; with node.id=5 controller.quorum.voters=1@$C; edit d/meta.properties 's/node.id=1/node.id=5/; s/directory.id=m/directory.id=n/'";

fn run(place: &Place, line: &str) -> Ran {
    place.run(&Vec::from_iter(line.split(' ')))
}

#[track_caller]
fn expect_success(place: &Place, lines: &[&str]) {
    for line in lines {
        let ran = run(place, line);
        assert_eq!(ran.code, 0, "{line}: {}{}", ran.out, ran.err);
    }
}

fn ids(place: &Place) -> [Option<String>; 5] {
    ["version", "node.id", "broker.id", "cluster.id", "directory.id"].map(|key| place.meta("d", key))
}

/// A broker that was migrated from ZooKeeper was "foreign", with the advice to move its log away.
#[test]
fn every_command_takes_a_migrated_node_in_each_role_and_small_files_with_crlf() {
    for change in [
        "migrated d",
        "controller; migrated d",
        &format!("{AS_BROKER}; migrated d"),
        "migrated d; edit d/meta.properties /^version/d",
        "second_dir; migrated e",
        CRLF,
    ] {
        let place = prepared(&format!("three_runs; {change}"));
        let identity = place.read("d/meta.properties");

        expect_success(
            &place,
            &["verify -c c --deep", "verify d copy", "check-start -c c", "info -c c", "info d"],
        );
        expect_success(
            &place,
            &["shell d ls /", "history d", "diff d copy", "repair -c c --rebuild-identity --yes"],
        );
        if !change.starts_with("controller") {
            expect_success(&place, &["info -c c --partitions --output json"]);
        }
        if cfg!(feature = "observe") {
            expect_success(&place, &["backup d --to store", "verify store --deep", "diff store copy"]);
        }
        assert_eq!(place.read("d/meta.properties"), identity, "{change}");
    }
}

#[test]
fn a_migrated_node_is_repaired_and_restored_and_its_log_restores_another_node() {
    let place = prepared("three_runs; migrated d; damage $MIDDLE 600");
    expect_success(&place, &["repair -c c --from copy --yes", "verify -c c --deep"]);
    assert_eq!(place.meta("d", "version").as_deref(), Some("0"));

    let before = place.meta("d", "directory.id");
    let place = prepared("three_runs; migrated d; migrated copy; rm -r $M");
    expect_success(&place, &["restore -c c --from copy --yes", "verify --deep d"]);
    assert_eq!(place.meta("d", "directory.id"), before);

    let place = prepared("three_runs; migrated copy; controller; rm -r d; mkdir d");
    expect_success(&place, &["restore -c c --from copy --yes", "verify --deep d"]);
}

#[test]
fn a_damaged_identity_of_a_migrated_node_gets_its_ids_and_its_version_back() {
    let right = ids(&prepared("three_runs; migrated d"));

    for edit in
        ["s/version=0/version=1/", "s/version=0/version=p/", "/^cluster.id/d", "s/broker.id=/broker.id</"]
    {
        let place = prepared(&format!("three_runs; migrated d; edit d/meta.properties '{edit}'"));
        let (_, report) = unchanged_json(&place, &["verify", "-c", "c"]);
        assert_eq!(names(&report, "findings"), ["MetaPropertiesInvalid"], "{edit}");

        expect_success(&place, &[REBUILD, "verify -c c", "check-start -c c"]);
        assert_eq!(ids(&place), right, "{edit}");
    }
}

#[test]
fn the_disk_of_another_migrated_broker_is_foreign_also_if_its_identity_is_damaged() {
    for edit in ["", "s/version=0/version=p/"] {
        let place = prepared(&format!(
            "three_runs; migrated d; edit d/meta.properties 's/broker.id=1/broker.id=2/; {edit}'"
        ));
        run(&place, "verify -c c").expect(1, "NodeIdMismatch");
        assert_eq!(run(&place, REBUILD).code, 5);
    }
}

#[test]
fn what_may_still_belong_to_zookeeper_is_named() {
    // The record that begins a migration.
    let place = prepared("three_runs; migrated d; append 0115000100");
    run(&place, "verify d").expect(1, "rolled back to ZooKeeper");

    let place = prepared("three_runs; migrated d; rm -r $M");
    run(&place, "verify d").expect(0, "if its cluster still uses ZooKeeper");
}

/// `verify` printed "node 1 of cluster , a voter", and no note.
#[test]
fn an_odd_cluster_id_is_shown_in_quotes_and_gets_a_note() {
    for id in ["", "abc "] {
        let place =
            prepared(&format!("three_runs; edit d/meta.properties 's/cluster.id=.*/cluster.id={id}/'"));
        run(&place, "verify d")
            .expect(0, &format!("node 1 of cluster \"{id}\", a voter"))
            .expect(0, "OddClusterId");

        if cfg!(feature = "observe") {
            expect_success(&place, &["backup d --to store", "verify store --deep"]);
        }
        run(&place, "restore -c c --from d --yes").expect(0, &format!("of cluster \"{id}\", in "));
    }
}
