//! Proof refuses, and suspicion warns: states of a real only voter, with the verdicts of Kafka from their `ORIGIN.md`.

use super::run;
use crate::members::stop;
use crate::repair::printed_command;
use crate::support::{Place, Ran};
use kraftlog_core::prelude::*;
use kraftlog_core::quorum::QuorumError;
use kraftlog_core::settings::Settings;
use kraftlog_io::rt::block_on;

const STATES: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/fixtures/node-states-4.4.0/states.tar.gz");

/// Each harmful state that has a proof, and the words that name it.
const PROVEN: [(&str, &str); 3] = [
    ("one-older-log", "n1/data/payments-0"),
    ("pair-last-replica-replaced", "n1/data is empty"),
    ("pair-killed-failed-disk-removed", "no meta.properties has the directory.id"),
];
/// Harmless states that look like an older log, and their directories.
const LEFT_OVER: [(&str, &str); 2] =
    [("disks-back-weeks-after-delete", "n1/b/old-?"), ("one-foreign-folder", "n1/data/imported-0")];

/// `c` is the configuration of node 1, and `copy` has its whole log.
fn state(name: &str) -> Place {
    let place = Place::empty();
    let commands = format!(
        r#"set -e; tar -xzof '{STATES}' --strip-components=1 {name}; sed "s|n1/|$PWD/n1/|g" 1.properties >c
        mkdir copy; cp -r n1/*/__cluster_metadata-0 n1/*/__cluster_metadata-0/../meta.properties copy"#
    );
    place.shell(&commands).expect(0, "");
    place
}

/// Also checks that no line but a shell command is too long for a reader in an outage.
#[track_caller]
fn says(place: &Place, command: &str, code: i32, text: &str) -> Ran {
    let ran = run(place, command).expect(code, text);
    for line in ran.out.lines().chain(ran.err.lines()).filter(|line| !line.contains(" && ")) {
        assert!(line.split_whitespace().count() <= 60, "{command}: {line}");
    }
    ran
}

fn leads(place: &Place) -> bool {
    let config = NodeConfig::from_settings(&Settings::read(place.path("c")).unwrap()).unwrap();
    let member = block_on(Member::start(config)).unwrap();
    let error = block_on(member.lead_alone()).err();
    stop(member);

    error
        .inspect(|error| assert!(matches!(error.downcast_ref(), Some(QuorumError::LostLog { .. }))))
        .is_none()
}

fn restore_with_surveys(place: &Place, options: &str) {
    for (config, file) in [("c", "1.json"), ("2.properties", "2.json")] {
        place.write(file, place.run(&["info", "-c", config, "--partitions", "--output", "json"]).out);
    }

    let plan = run(place, &format!("restore --from 1.json --from 2.json{options}")).expect(0, "").out;
    for step in [" --plan ", "sed -i"] {
        place.shell(&printed_command(&plan, step)).expect(0, "");
    }
}

#[track_caller]
fn assert_passes(place: &Place) {
    for command in ["check-start --for kafka", "verify", "info", "repair", "restore --from copy"] {
        says(place, command, 0, "");
    }
    assert!(leads(place));
}

#[test]
fn no_command_refuses_a_state_without_a_proof() {
    let names = Place::empty().shell(&format!("tar -tzf '{STATES}' | cut -d/ -f1 | sort -u")).out;
    let refused =
        Vec::from_iter(PROVEN.iter().chain(&LEFT_OVER).map(|(name, _)| *name).chain(["one-lost-and-found"]));
    assert_eq!(names.lines().count(), 39);

    for name in names.lines().filter(|name| !refused.contains(name)) {
        println!("{name}");
        assert_passes(&state(name));
    }
}

#[test]
fn a_suspicion_is_a_warning_that_names_a_partition_and_fails_only_with_strict() {
    for (name, partition, words) in [
        ("one-killed-in-create", "new-", "stopped while it created them"),
        ("one-killed-in-add-partitions", "orders-", "stopped while it created them"),
        ("pair-killed-in-create", "new-", "stopped while it created them"),
        ("pair-follower-folder-removed", "orders-0", "fetches them from the other brokers"),
        ("pair-killed-in-move-away", "old-0", "stopped during a move"),
        ("pair-log-lacks-move-away", "new-0", "a start loses their records"),
        ("disks-replaced-with-only-replicas", "old-0", "starts without their records"),
    ] {
        let place = state(name);
        let text = says(&place, "check-start --for kafka", 0, partition).expect(0, words).out;
        assert!(name.starts_with("pair") || !text.contains("other broker"), "{text}");

        says(&place, "check-start --for kafka --strict", 1, partition);
        says(&place, "restore --from copy", 0, partition);
    }
    says(&state("pair-killed-idle"), "check-start --for kafka --strict", 0, "");
}

#[test]
fn a_refusal_names_its_proof() {
    for (name, proof) in PROVEN {
        let place = state(name);
        says(&place, "check-start --for kafka", 1, proof);
        says(&place, "restore --from copy", 5, proof).expect(5, "does not match the partitions");
    }

    let place = state("one-older-log");
    says(&place, "verify", 1, "n1/data/payments-0");
    assert!(!leads(&place));
    says(&state("one-lost-and-found"), "check-start --for kafka", 1, "lost+found");
}

/// In another cluster with this state, Kafka 4.4.0 let the empty replica lead, and kept 700 of 800 records.
#[test]
fn a_removed_replica_that_can_lead_is_refused_until_it_is_back() {
    for name in ["pair-stopped", "pair-killed-in-delete"] {
        let place = state(name);
        place.shell("mv n1/data/orders-0 .").expect(0, "");

        says(&place, "check-start", 1, "offset-checkpoint lists its records").expect(1, "Do not start it");
        says(&place, "restore --from copy", 5, "offset-checkpoint lists its records");

        place.shell("mv orders-0 n1/data").expect(0, "");
        assert_passes(&place);
    }
}

/// `check-start` ended with 0, and Kafka created the partition again without its records.
#[test]
fn a_removed_only_replica_is_refused_until_it_is_back() {
    let place = state("one-stopped");
    place.shell("mv n1/data/orders-0 .").expect(0, "");

    says(&place, "check-start", 1, "offset-checkpoint lists its records")
        .expect(1, "only replica is this node");
    says(&place, "restore --from copy", 5, "no other broker has these records");

    place
        .shell("cp c voter && sed -i '/^controller.quorum.voters/s/$/,2@localhost:1,3@localhost:2/' c")
        .expect(0, "");
    says(&place, "check-start --for kafka", 1, "only replica is this node");

    place.shell("mv voter c && mv orders-0 n1/data").expect(0, "");
    assert_passes(&place);
}

/// With an empty `orders-0`, Kafka 4.4.0 kept 150 of 200 records, and all after the copy.
#[test]
fn each_way_to_empty_a_replica_is_refused_until_it_is_copied_from_the_other_broker() {
    for (loss, proof) in [
        ("rm orders-0/*", "recovery-point-offset-checkpoint lists"),
        ("rm -r orders-0 recovery-point*", "replication-offset-checkpoint lists"),
        ("mv orders-0 orders-0.$(printf %032d 1)-delete", "lists its records"),
        ("mv orders-0 orders-0.$(printf %032d 1)-stray; rm *checkpoint", "-stray)"),
        ("rm -r o* *checkpoint", "n1/data was emptied"),
    ] {
        let place = state("pair-stopped");
        place.shell(&format!("cd n1/data && {loss}")).expect(0, "");
        says(&place, "check-start", 1, proof).expect(1, "copy its directory here");
        says(&place, "restore", 5, proof);

        place.shell("cp -rn n2/data/o* n1/data");
        says(&place, "check-start --strict", 0, "");
    }

    // The log also has an earlier topic with this name.
    let place = state("pair-broker-was-down");
    place.shell("rm -r n1/data/*-delete n1/data/old-0").expect(0, "");
    says(&place, "check-start", 1, "lists its records");
}

#[test]
fn the_advice_of_a_warning_finds_a_lost_move_on_the_other_broker() {
    let verify = "verify n2/meta n2/data";
    for name in ["pair-killed-in-create", "pair-killed-in-move-away", "pair-broker-was-down"] {
        says(&state(name), verify, 0, "");
    }

    let place = state("pair-log-lacks-move-away");
    says(&place, "check-start", 0, "kraftlog verify -c CONFIG DIR...");
    says(&place, verify, 1, "n2/data/new-0").expect(1, "--from SURVEY");

    restore_with_surveys(&place, "");
    says(&place, verify, 0, "");
    assert!(!says(&place, "check-start", 0, "").out.contains("creates them empty"));
}

#[test]
fn a_voter_that_has_lost_only_a_no_op_record_is_sound() {
    let place = state("pair-killed-idle");
    place.shell("truncate -s -72 n1/meta/*/*.log").expect(0, "");
    says(&place, "verify n2/meta", 0, "NoOp records");
}

#[test]
fn the_advised_surveys_end_the_refusal_of_a_lost_disk() {
    let place = state("pair-last-replica-replaced");
    says(&place, "check-start", 1, "\n      kraftlog restore -c CONFIG --from SURVEY\n");

    restore_with_surveys(&place, " --lost-directory 7Y--ccnHaK-quvDMBvVXmA");
    says(&place, "check-start", 0, "fetches them from the other brokers");
}

/// The advice was a restore, after which Kafka served the deleted topic again.
#[test]
fn each_refusal_of_a_left_over_directory_offers_to_move_it() {
    for (name, dirs) in LEFT_OVER {
        let place = state(name);
        for (command, code) in
            [("check-start", 1), ("verify", 1), ("info", 1), ("repair", 5), ("restore --from copy", 5)]
        {
            says(&place, command, code, "out of the log directories, and keep them");
        }
        assert!(!leads(&place));

        place.shell(&format!("mv {dirs} .")).expect(0, "");
        assert_passes(&place);
    }
}

#[test]
fn an_unknown_directory_without_records_is_only_a_warning() {
    let place = state("one-older-log");
    place.shell("rm -r n1/data/payments-?").expect(0, "");

    says(&place, "check-start", 0, "new-0");
    assert_passes(&place);
}

#[test]
fn a_later_leader_epoch_is_proof_for_all_until_a_restore_accepts_it() {
    let place = state("pair-stopped");
    place.write("n1/data/orders-0/leader-epoch-checkpoint", "0\n2\n0 0\n9 50\n");

    for (command, code) in [("check-start", 1), ("verify", 1), ("restore --from copy", 5)] {
        says(&place, command, code, "leader-epoch-checkpoint of").expect(code, "n1/data/orders-0");
    }
    assert!(!leads(&place));

    let plan = run(&place, "restore --older-copy copy --yes").expect(0, "").out;
    place.shell(&printed_command(&plan, "sed -i")).expect(0, "");
    for _start in 0..2 {
        says(&place, "check-start", 0, "n1/data/orders-0");
        assert!(leads(&place));
    }
}

#[test]
fn the_advice_for_a_later_leader_epoch_takes_the_log_of_the_other_broker() {
    let (place, older) = (state("pair-voter-stopped-first"), state("pair-stopped"));
    place.shell(&format!("rm -r n1/meta && cp -r '{}' n1", older.path("n1/meta").display())).expect(0, "");
    says(&place, "check-start", 1, "leader-epoch-checkpoint of")
        .expect(1, "kraftlog restore -c CONFIG --from DIR");

    let plan = says(&place, "restore --from n2/meta --yes", 0, "").out;
    place.shell(&printed_command(&plan, "sed -i")).expect(0, "");
    assert!(!says(&place, "check-start", 0, "").out.contains("leader-epoch-checkpoint"));
}

#[test]
fn a_later_leader_epoch_proves_that_a_replica_has_moved_back() {
    let place = state("pair-killed-in-move-away");
    place.write("n1/data/old-3/leader-epoch-checkpoint", "0\n2\n0 0\n9 9\n");

    says(&place, "verify", 1, "n1/data/old-3");
    assert!(!leads(&place));
}

#[test]
fn a_single_node_that_has_lost_its_log_in_a_creation_is_restored_from_its_copy() {
    let place = state("one-killed-in-create");
    place.shell("rm -r n1/data/__cluster_metadata-0").expect(0, "");

    says(&place, "restore --from copy --yes", 0, "");
    says(&place, "check-start", 0, "stopped while it created them");
}

/// A drill has only the metadata of a node.
#[test]
fn a_restore_without_the_partitions_names_them() {
    let place = state("pair-stopped");
    place.shell("rm -r n1 && sed -i '/^metadata.log.dir/d; s/^log.dirs=.*/log.dirs=d/' c").expect(0, "");
    place.unpack("lived-3.9.1/n1-stopped", "d");

    says(&place, "restore", 0, "PartitionsMissing");
}

#[test]
fn a_formatted_controller_without_a_log_gets_a_warning_whose_restore_works() {
    let place = crate::check_start_table::prepared("controller; mv d copy; format");
    says(&place, "check-start --strict", 0, "");

    for loss in ["rm d/__cluster_metadata-0/*", "rmdir d/__cluster_metadata-0"] {
        place.shell(loss).expect(0, "");
        says(&place, "check-start", 0, "kraftlog restore -c CONFIG --from DIR");
        says(&place, "verify", 0, "LogMissing");
    }

    says(&place, "restore --from copy --yes", 0, "");
    place.run(&["shell", "d", "ls", "/image/topics/byName"]).expect(0, "orders");
}
