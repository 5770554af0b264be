//! All doubts of a fit as data.

use super::args::choice_text;
use kraftlog_tools::offline::OpenTransaction;
use kraftlog_tools::restore::{Doubt, ReplicaSide, TopicSide, TransactionFacts};
use serde::Serialize;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct DoubtView<'a> {
    kind: &'static str,
    text: String,
    /// The topic or partition that it is about.
    name: Option<&'a str>,
    /// One of them decides it.
    choices: Vec<ChoiceView>,
    #[serde(flatten)]
    transaction: Option<TransactionView<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct TransactionView<'a> {
    transactional_id: Option<&'a str>,
    #[serde(flatten)]
    open: &'a OpenTransaction,
    coordinator: &'a TransactionFacts,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ChoiceView {
    option: &'static str,
    #[serde(skip_serializing_if = "String::is_empty")]
    value: String,
    #[serde(flatten)]
    side: Option<SideView>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct SideView {
    brokers: Vec<i32>,
    records: i64,
    is_in_use: bool,
    last_batch_ms: i64,
}

impl DoubtView<'_> {
    pub(super) fn of(doubt: &Doubt) -> DoubtView<'_> {
        let choice = |option, value: String| ChoiceView { option, value, side: None };

        let (kind, name, choices) = match doubt {
            Doubt::TwoTopics { name, sides } => {
                ("twoTopics", Some(name), sides.iter().map(of_topic).collect())
            }
            Doubt::Diverged { partition, sides, .. } => {
                ("diverged", Some(partition), sides.iter().map(of_replica).collect())
            }
            Doubt::OpenTransaction { partition, transaction, .. } => {
                let value = choice_text(transaction.producer_id, Some(partition));
                let choices = ["--commit-transaction", "--abort-transaction"]
                    .map(|option| choice(option, value.clone()));
                ("openTransaction", Some(partition), choices.into())
            }
            Doubt::BrokerWithoutSurvey { broker, .. } => {
                ("brokerWithoutSurvey", None, vec![choice("--lost-broker", broker.to_string())])
            }
            Doubt::DirectoryWithoutSurvey { directory, .. } => {
                ("directoryWithoutSurvey", None, vec![choice("--lost-directory", directory.to_string())])
            }
            Doubt::NotCompared { .. } => {
                ("notCompared", None, vec![choice("--accept-uncompared", String::new())])
            }
            _ => ("other", None, Vec::new()),
        };

        let transaction = match doubt {
            Doubt::OpenTransaction { transaction, facts, .. } => Some(TransactionView {
                transactional_id: facts.producer.as_ref().map(|one| one.transactional_id.as_str()),
                open: transaction,
                coordinator: facts,
            }),
            _ => None,
        };
        DoubtView { kind, text: doubt.to_string(), name: name.map(String::as_str), choices, transaction }
    }
}

fn of_topic(side: &TopicSide) -> ChoiceView {
    let TopicSide { records, is_in_use, last_batch_ms, .. } = *side;
    let view = SideView { brokers: side.brokers.clone(), records, is_in_use, last_batch_ms };

    ChoiceView { option: "--choose-topic", value: side.id.to_string(), side: Some(view) }
}

fn of_replica(ReplicaSide { broker, name, replica, .. }: &ReplicaSide) -> ChoiceView {
    let view = SideView {
        brokers: vec![*broker],
        records: replica.records(),
        is_in_use: !replica.is_set_aside(),
        last_batch_ms: replica.last_batch_ms,
    };
    ChoiceView { option: "--choose-replica", value: choice_text(*broker, Some(name)), side: Some(view) }
}
