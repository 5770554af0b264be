//! Follows what an only voter advises after a broker has proven that it runs on an older copy of its directory.

use super::members::{Quorum, campaign, fetch_until, lead, stop};
use super::support::ID;
use kraftlog_core::quorum::QuorumError;

const BROKER: i32 = 9;

/// The voter has the directory from before the topic, and `newest` is the one that it had last. The broker has
/// the topic. Both are stopped. Returns the message of the voter, too.
fn stopped_voter() -> (Quorum, String) {
    let quorum = Quorum::with_a_topic(1);
    let config = format!(
        "process.roles=broker\nnode.id={BROKER}\nlisteners=PLAINTEXT://broker.example:9092\n\
         controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@ctrl-1.example:9093\nlog.dirs={}\n",
        quorum.place.path("d9").display()
    );
    quorum.place.write("c9", config);
    quorum.place.run(&["format", "-c", "c9", "-t", ID]).expect(0, "");
    assert_eq!(lead_for_broker(&quorum), 1);
    quorum.place.shell("mv d1 newest && mv copy d1").expect(0, "");

    let [one, broker] = [1, BROKER].map(|id| quorum.start(id));
    let _leadership = lead(&one, &[]);
    fetch_until(&one, &[&broker], || one.leadership().is_none());

    let refusal = campaign(&one, &[]).unwrap_err();
    assert!(matches!(refusal.downcast_ref(), Some(QuorumError::OlderCopy { .. })), "{refusal:#}");
    [one, broker].into_iter().for_each(stop);
    (quorum, refusal.to_string())
}

/// Starts both nodes, lets the broker catch up, and stops them. Returns the number of topics.
fn lead_for_broker(quorum: &Quorum) -> usize {
    let [one, broker] = [1, BROKER].map(|id| quorum.start(id));
    let leadership = lead(&one, &[]);
    fetch_until(&one, &[&broker], || broker.ends().high_watermark == one.ends().end);

    let topics = leadership.image().unwrap().topics().len();
    [one, broker].into_iter().for_each(stop);
    topics
}

#[test]
fn no_command_calls_the_stopped_voter_sound() {
    let (quorum, _) = stopped_voter();

    for command in ["verify", "check-start"] {
        quorum.place.run(&[command, "-c", "c1"]).expect(1, "kraftlog restore -c CONFIG --from COPY");
    }
    quorum.place.run(&["check-start", "-c", "c1", "--for", "kafka"]).expect(1, "kraftlog.new-voter");
}

#[test]
fn the_newest_directory_leads_again() {
    let (quorum, _) = stopped_voter();
    quorum.place.shell("mv d1 older && mv newest d1").expect(0, "");

    assert_eq!(lead_for_broker(&quorum), 1);
}

#[test]
fn the_restore_from_the_replica_brings_the_records_back() {
    let (quorum, message) = stopped_voter();
    assert!(message.contains("kraftlog restore -c CONFIG --from COPY"), "{message}");

    quorum.place.shell("cp -r d9 copy").expect(0, "");
    // The voter has begun an epoch on the older copy, so the operator must choose between two logs.
    let choice = quorum.place.run(&["restore", "-c", "c1", "--from", "copy"]).expect(5, "has: orders");
    let text = choice.out + &choice.err;
    let (_, commands) = text.split_once("to see the plan that keeps copy:\n").unwrap();

    let plan = quorum.place.shell(commands.lines().next().unwrap()).expect(0, "--yes");
    quorum.follow_restore(&plan.out);

    assert_eq!(lead_for_broker(&quorum), 1);
}

#[test]
fn without_the_log_of_the_replica_and_the_mark_the_voter_goes_on_without_the_records() {
    let (quorum, message) = stopped_voter();
    let (_, mark) = message.rsplit_once("then remove ").unwrap();

    quorum.place.shell(&format!("mv d9/__cluster_metadata-0 kept && rm '{mark}'")).expect(0, "");

    assert_eq!(lead_for_broker(&quorum), 0);
}
