//! Kafka was broker and only voter. Its log in `d` does not fit the partitions in `d` and `e`.

use super::run;
use crate::check_start_table::prepared;
use crate::repair::printed_command;
use crate::support::Place;

const NEW_PARTITION: &str = "second_dir; cp -r d/orders-0 e/orders-1";
const LOST_MOVE_BACK: &str = r"second_dir; mv d/orders-0 e; move_orders_to 2; printf '0\n1\n9 0\n' >e/orders-0/leader-epoch-checkpoint";
const AS_BROKER: &str = "edit broker/meta.properties 's/node.id=1/node.id=2/; /directory.id/d'";

fn shows_loss(place: &Place, command: &str) -> bool {
    let ran = run(place, command);
    ran.out.contains("LostRecords") || ran.err.contains("LostRecords")
}

#[test]
fn harmless_damage_hides_no_partition() {
    for damage in ["damage $OLDER 120", "damage $ZERO 120", "shorten $OLDER 30", ": >$OLDER", "rm $M/*index"]
    {
        for loss in [NEW_PARTITION, LOST_MOVE_BACK] {
            let place = prepared(&format!("{loss}; {damage}"));
            run(&place, "check-start").expect(1, "e/orders-");
        }
    }
}

#[test]
fn an_open_transaction_in_an_older_snapshot_is_no_loss() {
    let place = prepared("NEWEST=$ZERO epoch=0 add_to_snapshot $BEGIN; snapshot_at_end; clean");
    assert!(!shows_loss(&place, "verify"));
}

#[test]
fn the_partitions_of_another_node_or_cluster_show_no_loss() {
    for (change, is_lost) in [("s/^#.*//", true), ("s/node.id=1/node.id=2/", false), ("s/=Q3/=Q4/", false)] {
        let place = prepared(&format!("{NEW_PARTITION}; edit e/meta.properties '{change}'"));
        assert_eq!(shows_loss(&place, "info"), is_lost, "{change}");
    }
}

#[test]
fn a_new_metadata_disk_is_a_loss_only_if_no_other_controller_can_have_the_log() {
    for (commands, is_lost) in [
        (":", true),
        ("dynamic", true),
        ("dynamic; with controller.quorum.bootstrap.servers=$X", false),
        ("with controller.quorum.voters=1@$C,2@$X", false),
        ("mv e/orders-0 e/orders-0.$(printf %032d 1)-stray", false),
    ] {
        let place = prepared(&format!("second_dir; mv d/orders-0 e; rm -r $M; {commands}"));
        assert_eq!(shows_loss(&place, "verify"), is_lost, "{commands}");
    }
}

#[test]
fn no_copy_of_the_same_log_is_restored_unless_the_operator_accepts_the_loss() {
    for loss in [NEW_PARTITION, LOST_MOVE_BACK] {
        for vote in [":", "rm $M/quorum-state"] {
            let place = prepared(&format!("{loss}; {vote}; cp -r d backup"));

            for from in ["", " --from backup", " --from d/__cluster_metadata-0"] {
                run(&place, &format!("restore --yes{from}")).expect(5, "--older-copy");
            }
            run(&place, "restore --older-copy backup --yes").expect(0, "");
            run(&place, "check-start").expect(1, "restore again with surveys");
        }
    }
}

#[test]
fn a_restore_with_a_survey_adds_the_partition_also_after_one_without() {
    for is_second in [false, true] {
        let place = prepared(NEW_PARTITION);
        if is_second {
            run(&place, "restore --older-copy d --yes").expect(0, "");
        }

        place.write("survey.json", run(&place, "info --partitions --output json").out);
        let plan = run(&place, "restore --older-copy d --from survey.json").expect(0, "").out;
        let words = Vec::from_iter(plan.split_whitespace()).join(" ");
        assert!(words.contains("This describes the log before the surveys add their partitions"), "{plan}");

        for step in [" --plan ", "sed -i"] {
            place.shell(&printed_command(&plan, step)).expect(0, "");
        }
        run(&place, "check-start").expect(0, "would start");
        assert!(place.path("e/orders-1").exists());
    }
}

/// Kafka 4.4.0 creates an empty partition here, and the other broker sets the one with the records aside.
#[test]
fn a_lost_move_to_another_broker_is_a_warning_and_the_advice_finds_the_newer_log() {
    let place = prepared(&format!(
        "append $REGISTER_BROKER; cp -r d older; move_orders_to 2; mv d broker; mv older d; rm -r d/orders-0 d/*-checkpoint; {AS_BROKER}"
    ));

    run(&place, "check-start").expect(0, "kraftlog verify -c CONFIG DIR");
    run(&place, "verify broker").expect(1, "kraftlog restore -c CONFIG --from DIR");
    run(&place, "verify broker --live").expect(1, "LostRecords");

    run(&place, "restore").expect(0, "orders-0");
    run(&place, "restore --from broker --yes").expect(0, "");

    run(&place, "verify broker").expect(0, "");
    run(&place, "check-start").expect(0, "would start");
}

/// The newer directory is the one that Kafka has created while `d` was missing.
#[test]
fn the_advice_for_a_partition_that_exists_twice_keeps_its_records() {
    let place = prepared("second_dir; cp -r d/orders-0 e; : >e/orders-0/00000000000000000000.log");
    run(&place, "check-start").expect(1, "compare the sizes of their *.log files");

    place.shell(r#"mv "$(dirname "$(ls -S ./*/orders-0/*.log | tail -1)")" kept"#).expect(0, "");
    run(&place, "check-start").expect(0, "would start");
    assert!(!place.read("d/orders-0/00000000000000000000.log").is_empty());
}

#[cfg(feature = "observe")]
#[test]
fn a_backup_is_stored_and_names_the_partition() {
    let place = prepared("cp -r d/orders-0 d/orders-1");
    run(&place, "backup --to store").expect(1, "orders-1");
    place.run(&["shell", "store", "ls", "/image/topics/byName"]).expect(0, "orders");
}
