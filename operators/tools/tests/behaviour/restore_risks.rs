//! A program gets the warnings about a plan as values.

use crate::restore::{config_of, machine};
use crate::support::sim_node::{DIR, in_lane};
use kraftlog_tools::restore::{RestorePlan, RestoreRequest, RestoreWarning};

/// From the copy of a broker, after all controllers are lost.
fn planned(node_id: &'static str) -> (RestorePlan, RestoreRequest) {
    planned_with(node_id, |_| {})
}

fn planned_with(node_id: &'static str, change: fn(&mut RestoreRequest)) -> (RestorePlan, RestoreRequest) {
    let machine = machine(false);
    let rt = machine.rt();

    machine.block_on(in_lane(&machine, move |disk| async move {
        let mut request =
            RestoreRequest::find(&*disk, config_of(node_id, DIR), &["/copy".into()], "here".into())
                .await
                .unwrap();
        change(&mut request);

        let plan = RestorePlan::make(&*disk, &request, &mut || rt.random()).await.unwrap();
        (plan, request)
    }))
}

#[test]
fn a_record_of_the_last_minute_or_of_the_future_warns_of_a_leader() {
    let (plan, request) = planned("1");
    let newest_ms = plan.chosen().newest_record_ms.unwrap();

    for (age_ms, warns) in [(-1, true), (0, true), (59_999, true), (60_000, false)] {
        let risks = plan.risks(&request, &[], newest_ms + age_ms);
        assert_eq!(risks.age_ms, Some(age_ms));
        assert_eq!(risks.warnings.contains(&RestoreWarning::RecentRecord), warns, "after {age_ms} ms");
    }
}

#[test]
fn the_other_controllers_may_still_start_or_have_a_newer_log() {
    let (plan, request) = planned("1");
    let warnings = plan.risks(&request, &[], i64::MAX).warnings;
    assert!(matches!(warnings[0], RestoreWarning::MajorityMayStart { .. }), "{warnings:?}");

    let names_only_others = |warning: &RestoreWarning| match warning {
        RestoreWarning::ControllersNotCompared { controllers, .. } => !controllers.contains(&plan.voter().id),
        _ => false,
    };
    assert!(warnings.iter().any(names_only_others), "{warnings:?}");
}

#[test]
fn only_a_node_that_was_no_controller_is_told_to_take_another_id() {
    for (node_id, is_new) in [("1", false), ("77", true)] {
        let (plan, request) = planned(node_id);
        let warnings = plan.risks(&request, &[], i64::MAX).warnings;

        let is_told = warnings.iter().any(|warning| matches!(warning, RestoreWarning::NewController { .. }));
        assert_eq!(is_told, is_new, "{warnings:?}");
    }
}

#[test]
fn an_old_copy_may_be_outdated_until_the_log_of_each_broker_is_compared() {
    let (plan, request) = planned("1");
    let newest_ms = plan.chosen().newest_record_ms.unwrap();
    assert!(!plan.risks(&request, &[], i64::MAX).may_be_outdated, "the copy is that of the only broker");

    let mut uncompared = request;
    uncompared.copies.clear();
    // A record of the future says nothing about the age.
    for (age_ms, is_outdated) in [(-1, true), (0, false), (59_999, false), (60_000, true)] {
        let risks = plan.risks(&uncompared, &[], newest_ms + age_ms);
        assert_eq!(risks.may_be_outdated, is_outdated, "after {age_ms} ms");
    }
}

/// The plan did not advise surveys, and an old retention then deleted records.
#[test]
fn a_copy_that_has_lost_its_end_may_be_outdated_also_if_it_is_recent() {
    let (plan, request) = planned_with("1", |request| {
        let copy = request.copies[0].copy.as_mut().unwrap();
        copy.lost_end = Some(copy.end + 1);
        request.older_copy = Some(copy.path.clone());
    });

    assert!(plan.risks(&request, &[], plan.chosen().newest_record_ms.unwrap()).may_be_outdated);
}
