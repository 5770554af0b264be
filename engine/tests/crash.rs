//! The part of the crash exploration that `cargo test` runs: every operation alone, every step of it failed in
//! every way, every story of an identity, and a few random histories of one log and of a quorum. The binary `crash`
//! also explores pairs, triples, and injected mistakes.
//!
//! Without `KRAFTLOG_CRASHES=all`, the slowest tests take only a sample of their cases.

use kraftlog_tests::crash::exhaustive::{self, Bounds, Scenario};
use kraftlog_tests::crash::identity::{self, STORIES};
use kraftlog_tests::crash::mistakes::{NO_MISTAKE, STORE_MISTAKES};
use kraftlog_tests::crash::store::{self, Case};
use kraftlog_tests::crash::survival::{self, Results};
use kraftlog_tests::crash::{Tally, Violation, cluster_id, faults, quorum, random};
use kraftlog_tests::seeds::{each_seed, first_seed};

fn takes_all() -> bool {
    std::env::var("KRAFTLOG_CRASHES").is_ok_and(|value| value == "all")
}

fn sample<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    cases.into_iter().step_by(if takes_all() { 1 } else { 7 })
}

/// Tries all cases, prints each violation, and returns the first.
fn print_each(results: impl Iterator<Item = Option<Violation>>) -> Option<Violation> {
    results.flatten().inspect(|violation| println!("{violation}")).reduce(|first, _| first)
}

fn expect_none(what: &str, tally: &Tally, violation: Option<Violation>) {
    println!("{what}: {tally}");
    if let Some(violation) = violation {
        let to = std::env::temp_dir().join(format!("kraftlog-violation-{}", std::process::id()));
        let saved = violation.save(&to).is_ok();
        panic!("{violation}\n  the directory is saved in {} ({saved})", to.display());
    }
    assert!(tally.images > 0, "nothing was explored");
}

#[test]
fn every_operation_survives_a_power_cut_at_every_moment() {
    let scenarios: Vec<Scenario> = (0..=1).flat_map(Scenario::all).collect();
    let (tally, violation) = exhaustive::explore_all(&scenarios, Bounds::default(), 2, &|| false);
    expect_none("single operations", &tally, violation);
}

#[test]
fn a_group_survives_a_power_cut_at_every_position_in_a_sector() {
    let scenarios = Scenario::at_every_position();
    let (tally, violation) = exhaustive::explore_all(&scenarios, Bounds::default(), 2, &|| false);
    expect_none("a group at every position", &tally, violation);
}

#[test]
fn every_operation_survives_the_failure_of_every_step() {
    let mut tally = Tally::default();
    let violation = sample(&Scenario::all(1)).find_map(|scenario| faults::explore(scenario, &mut tally));
    expect_none("failed steps", &tally, violation);
}

#[test]
fn an_identity_is_complete_or_missing_and_never_changes() {
    let mut tally = Tally::default();
    let violation = (0..STORIES.len()).find_map(|story| identity::explore(story, &mut tally));
    expect_none("identities", &tally, violation);
}

#[test]
fn a_member_that_upgrades_or_learns_its_cluster_id_has_the_old_state_or_the_new_one() {
    let mut tally = Tally::default();
    let violation = cluster_id::explore(&mut tally);
    expect_none("cluster ids of members", &tally, violation);

    let states = Vec::from_iter(tally.events.into_keys());
    assert_eq!(states, ["learned", "old state", "upgraded", "upgraded and learned"]);
}

#[test]
fn each_call_of_a_store_survives_a_power_cut_at_every_moment() {
    let (cases, bounds) =
        if takes_all() { (Case::all(), store::THOROUGH) } else { (Case::first_round(), store::QUICK) };
    let mut tally = Tally::default();
    let violation = print_each(cases.iter().map(|case| store::cut_power(case, bounds, &mut tally)));
    expect_none("calls of a store", &tally, violation);

    println!("{:?}", tally.events);
    assert!(tally.events.contains_key("second power cut"));
}

#[test]
fn each_call_of_a_store_survives_the_failure_of_every_step() {
    let cases = Case::first_round().into_iter().step_by(if takes_all() { 1 } else { 17 });
    let mut tally = Tally::default();
    let violation = print_each(cases.map(|case| store::fail_steps(&case, &mut tally)));
    expect_none("failed steps of a store", &tally, violation);
}

#[test]
fn the_first_open_of_a_store_survives_a_power_cut_at_every_moment() {
    let mut tally = Tally::default();
    let violation = print_each(
        sample(0..store::FIRST_OPENS.len())
            .map(|number| store::first_open(number, store::QUICK, takes_all(), &mut tally)),
    );
    expect_none("first opens of a store", &tally, violation);
}

#[test]
fn a_store_keeps_what_was_acknowledged_through_many_lives() {
    let mut tally = Tally::default();
    let violation = print_each(
        each_seed(0..if takes_all() { 2000 } else { 12 }).map(|seed| store::lives(seed, &mut tally)),
    );
    expect_none("lives of a store", &tally, violation);
}

#[test]
fn each_mistake_in_a_call_of_a_store_is_found() {
    let mut missed = Vec::new();
    for (subject, mistake) in STORE_MISTAKES {
        match store::find(*subject, mistake, &mut Tally::default()) {
            Some(found) => println!("{subject:?}, {}: {}: {:.150}", mistake.name, found.at, found.what),
            None => missed.push((subject, mistake.name)),
        }
    }
    assert_eq!(missed, []);

    // The layer that makes the mistakes must not be what is found.
    let mut tally = Tally::default();
    let violation = store::find(store::Subject::Truncate, &NO_MISTAKE, &mut tally);
    expect_none("no mistake", &tally, violation);
}

#[test]
fn random_histories_keep_what_was_acknowledged() {
    let seed = first_seed(u64::from(std::process::id()));
    let mut tally = Tally::default();
    let violation = sample(0..20).find_map(|history| random::history(seed, history, &mut tally));
    expect_none("random histories", &tally, violation);
}

#[test]
fn survival_of_one_fault_keeps_each_record_or_refuses() {
    expect_survival(survival::one_fault);
}

#[test]
fn survival_of_a_power_cut_needs_no_repair() {
    expect_survival(survival::power_cuts);
}

fn expect_survival(property: fn(u64, &mut Results)) {
    let mut results = Results::default();
    each_seed(0..8).for_each(|seed| property(seed, &mut results));

    println!("{results}");
    assert!(results.violations.is_empty(), "{}", results.violations.join("\n"));

    let (passed, exempt) = results.passed_and_exempt();
    assert!(exempt * 20 < passed, "too few cases have tested something");
}

/// The cases that the histories of a quorum must reach.
const QUORUM_EVENTS: &[&str] = &[
    "static quorum of three",
    "static quorum of five",
    "dynamic quorum of three",
    "dynamic quorum of five",
    "power cut",
    "kill",
    "restart",
    "full disk",
    "isolation",
    "minority group",
    "request lost",
    "request late",
    "request repeated",
    "answer lost",
    "answer late",
    "answer repeated",
    "old answer used",
    "future dropped",
    "campaign lost",
    "resignation",
    "hand-over",
    "loop dropped",
    "loop stopped",
    "read answered",
    "read with late answers",
    "read with voters that have lost their logs",
    "register set",
    "register not as expected",
    "register perhaps set",
    "register certainly not set",
    "isolation of the leader",
    "quorum upgraded",
    "address updated",
    "quorum check failed",
    "progress",
    "one-way links for ever",
    "clock jumps",
    "start without quorum-state",
    "append acknowledged",
    "append in a shared batch acknowledged",
    "outcome unknown",
    "truncation",
    "voter added",
    "voter removed",
    "observer served",
    "commit of the only voter",
    "transaction committed",
    "transaction aborted",
    "subscription from inside a transaction",
    "subscription restarted",
    "cleaning",
    "snapshot received",
    "snapshot removed",
    "snapshot changed",
    "distant nodes with slow syncs",
    "broker served",
    "bandwidth shared",
    "transfer ended early",
    "transfer longer than the request timeout",
    "later part of a snapshot",
    "request failed",
    "behind by a snapshot",
    "behind by a snapshot in many parts",
    "behind by a large batch",
    "needed voter behind",
    "caught up",
];

#[test]
fn three_and_five_nodes_with_delayed_tasks_keep_the_invariants_of_raft() {
    let missing = |tally: &Tally| QUORUM_EVENTS.iter().find(|event| !tally.events.contains_key(*event));
    let mut tally = Tally::default();

    // Each change of the engine gives other histories, so a rare event may need more than the first eight.
    for history in 0..120 {
        let violation = quorum::history(1, history, &mut tally);
        if violation.is_some() || (history >= 7 && missing(&tally).is_none()) {
            return expect_none("quorums", &tally, violation);
        }
    }
    panic!("no history has the event {:?}: {:?}", missing(&tally), tally.events);
}
