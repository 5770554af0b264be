//! The first screen of a plan: what comes back, and what does not.

use super::{effects, transactions};
use crate::views::lists::nodes;
use crate::views::lists::{count, counted};
use kraftlog_codecs::names::PartitionDir;
use kraftlog_image::Image;
use kraftlog_tools::restore::{FitReport, FittedTopic, KeptReplica, RestorePlan};

/// What the restored cluster has.
pub(super) fn comes_back(plan: &RestorePlan) -> Vec<String> {
    let mut lines = Vec::new();
    match (plan.fit(), plan.image()) {
        (Some(fit), _) => lines.extend(of_disks(fit.report())),
        (None, Some(image)) => {
            let names: Vec<_> = image.topics().iter_by_name().map(|topic| topic.name()).collect();
            lines.push(format!(
                "{} with {}.",
                counted(&names, "topic"),
                count(image.topics().partition_count(), "partition")
            ));
        }
        (None, None) => lines.push("The topics and settings of the copy.".to_owned()),
    }
    lines.extend(plan.image().map(settings));
    lines
}

/// What the disks show to be gone, or not in use.
pub(super) fn left_behind(report: &FitReport) -> Vec<String> {
    let adopted: Vec<_> = report
        .topics
        .iter()
        .filter(|topic| topic.is_adopted && !topic.is_internal && !topic.has_last_configs)
        .map(|topic| &topic.name)
        .collect();

    let describe = |kept: &KeptReplica| {
        let amount = if kept.records > 0 {
            count(kept.records, "record")
        } else {
            count(kept.invalid_bytes, "invalid byte")
        };
        format!("{amount} of {} on {}", short(&kept.name), kept.broker)
    };
    let kept: Vec<_> = report.kept.iter().filter(|kept| !kept.is_other_topic).map(describe).collect();

    let has_lost = !report.lost_brokers.is_empty() || !report.partitions_at_risk.is_empty();
    let lost = if report.lost_brokers.is_empty() {
        "the lost disk".to_owned()
    } else {
        nodes("the lost broker", &report.lost_brokers)
    };
    let may_lack_replicas = has_lost
        || report
            .topics
            .iter()
            .any(|topic| topic.is_undeleted && topic.is_adopted && !topic.has_last_configs);
    let or_moved = if has_lost { format!(", or moved to {lost}") } else { String::new() };
    let committed = if report.committed_records_lost > 0 {
        count(report.committed_records_lost, "ACKNOWLEDGED record")
    } else {
        "Records in a gap".to_owned()
    };

    let lines = [
        about(&report.shortened_partitions, "partition", |which| format!("{committed} of {which}.")),
        about(&report.chosen_partitions, "partition", |which| format!("What only the replicas have that you did not choose, of {which}. This can be ACKNOWLEDGED records.")),
        has_lost.then(|| format!("What only {lost} had. At risk: {}, and newer ones.", counted(&report.partitions_at_risk, "partition"))),
        about(&report.empty_partitions, "partition", |which| format!("The records of {which}: no survey has them. If you expect some, check that all disks are mounted.")),
        about(&report.deleted_topics, "topic", |which| format!("{which}: deleted{or_moved}. To get one back, add --undelete NAME.")),
        about(&report.left_out_topics, "topic", |which| format!("{which}: left out. The files are kept.")),
        effects::lost_offsets(report),
        about(&report.replaced_topics, "topic", |which| format!("Earlier or later topics with the same name as {which}. Their files are kept. To get one back, add --undelete NAME, without --choose-topic.")),
        about(&kept, "replica", |which| format!("Records and bytes that the leader may lack, in {which}. A copy is kept.")),
        about(&adopted, "topic", |which| format!("The configs of {which}.{}", if may_lack_replicas { " Check their number of replicas, too: it may have been higher." } else { "" })),
        (!report.brokers_with_moved_replicas.is_empty()).then(|| format!(
            "What an earlier join has moved to kraftlog-kept-*/moved on {}. To use a replica there, move it into the log directory of its stopped broker as NAME.00000000000000000000000000000001-stray, and survey again.",
            nodes("broker", &report.brokers_with_moved_replicas)
        )),
    ];
    lines.into_iter().flatten().collect()
}

fn of_disks(report: &FitReport) -> Vec<String> {
    let (internal, of_users): (Vec<&FittedTopic>, Vec<_>) =
        report.topics.iter().partition(|topic| topic.is_internal);
    let names = |topics: &[&FittedTopic]| topics.iter().map(|topic| topic.name.clone()).collect::<Vec<_>>();
    let partitions: usize = of_users.iter().map(|topic| topic.ends.len()).sum();
    let records = of_users.iter().map(|topic| topic.records).fold(0, i64::saturating_add);

    let adopted = of_users.iter().filter(|topic| topic.is_adopted && !topic.is_undeleted);
    let adopted: Vec<_> = adopted.map(|topic| &topic.name).collect();
    let undeleted = effects::undeleted(&report.topics);
    let rescued = of_users.iter().filter(|topic| topic.is_undeleted).map(|topic| topic.records);
    let rescued = count(rescued.fold(0, i64::saturating_add), "record");
    let with_configs: Vec<_> =
        of_users.iter().filter(|topic| topic.has_last_configs).map(|topic| &topic.name).collect();
    let found = [
        about(&adopted, "new topic", str::to_owned),
        about(&undeleted, "deleted topic", |which| format!("{which} with up to {rescued}")),
        about(&report.new_partitions, "new partition", str::to_owned),
        about(&report.moved_partitions, "partition", |which| format!("{which} on other brokers")),
        about(&report.revived_partitions, "set-aside partition", str::to_owned),
    ];
    let found: Vec<_> = found.into_iter().flatten().collect();

    let lines = [
        Some(format!(
            "{} with {} and up to {}.",
            counted(&names(&of_users), "topic"),
            count(partitions, "partition"),
            count(records, "record")
        )),
        (!found.is_empty()).then(|| format!("Among them, from the disks: {}.", found.join(", "))),
        about(&with_configs, "topic", |which| format!("For {which}, the last configs that the log has.")),
        about(&report.topics_only_set_aside, "topic", |which| {
            format!(
                "Only set-aside directories have {which}, so it may have been deleted long ago. To leave one out, add --leave-out NAME."
            )
        }),
        (!internal.is_empty()).then(|| {
            let except = about(&undeleted, "topic", |which| format!(" Not the offsets of {which}."));
            let except = except.unwrap_or_default();
            format!("Group offsets and transactions, in {}.{except}", names(&internal).join(", "))
        }),
    ];
    lines.into_iter().flatten().chain(transactions::ended_transactions(report)).collect()
}

fn settings(image: &Image) -> String {
    let configs: usize = image.configs().values().map(|configs| configs.len()).sum();
    let counts = [
        count(configs, "config"),
        count(image.scram_credentials().len(), "SCRAM user"),
        count(image.acls().len(), "ACL"),
        count(image.quotas().len(), "quota"),
    ];
    format!("{}.", counts.join(", "))
}

/// A sentence about these names, if there are any.
fn about(names: &[impl AsRef<str>], what: &str, sentence: impl Fn(&str) -> String) -> Option<String> {
    (!names.is_empty()).then(|| sentence(&counted(names, what)))
}

/// `orders-3` for `orders-3.<32 digits>-stray`.
fn short(name: &str) -> String {
    PartitionDir::parse(name).map_or_else(|| name.to_owned(), |name| name.to_string())
}
