//! Checks surveys and their fit: each passes its check and survives its JSON form; the fit refuses with a reason, or its records replay.

use kraftlog::offline::Survey;
use kraftlog::restore::{Doubt, FitChoices, FitInput, ReplicaChoice, fit};
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{ArrayBuf, FeatureLevelRecord, MetadataRecord, PartitionRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Image, Replayer};
use std::sync::LazyLock;

/// The topic `a` of the copy.
pub const TOPIC_ID: Uuid = Uuid::from_halves(7, 7);
/// The fit asks about brokers, the comparison, topics, and replicas, in this order.
const ROUNDS: usize = 5;
/// A name can ask for 100,000 empty partitions. Their replay would only take time.
const REPLAYED_MAX: usize = 500;

static COPY: LazyLock<Image> = LazyLock::new(|| {
    let replicas = ArrayBuf::of([1, 2]).expect("a short list");
    let (replicas, feature_level) = (replicas.array(), MetadataVersion::LATEST_PRODUCTION.0);
    let records: [MetadataRecord<'_>; 3] = [
        FeatureLevelRecord { name: METADATA_VERSION, feature_level, ..Default::default() }.into(),
        TopicRecord { name: "a", topic_id: TOPIC_ID, ..Default::default() }.into(),
        PartitionRecord {
            topic_id: TOPIC_ID,
            partition_id: 0,
            replicas,
            isr: replicas,
            ..Default::default()
        }
        .into(),
    ];
    let mut replayer = Replayer::default();
    for record in records {
        let mut bytes = Vec::new();
        record.encode(0, &mut bytes).expect("version 0 has these fields");
        replayer.apply_record(replayer.next_offset(), &bytes).expect("a valid copy");
    }
    replayer.image().clone()
});

/// A report with this survey, on one line.
pub fn report(survey: &Survey) -> String {
    format!("{{\"survey\":{}}}", serde_json::to_string(survey).expect("a survey has a JSON form"))
}

/// Makes all these checks, and answers the refusals that have an answer.
pub fn check(surveys: &[Survey]) {
    for survey in surveys {
        assert_eq!(Survey::from_report(report(survey).as_bytes()), Ok(Some(survey.clone())));
    }
    let mut input = FitInput::new(&COPY, surveys);
    for _ in 0..ROUNDS {
        let doubts = match fit(&input) {
            Ok(fit) => {
                let mut replayer = Replayer::new(COPY.clone());
                for record in fit.records().take(REPLAYED_MAX) {
                    replayer.apply_record(replayer.next_offset(), record).expect("no record has a conflict");
                }
                return;
            }
            Err(refusal) => refusal.doubts,
        };
        assert!(!doubts.is_empty(), "a refusal has no reason");
        if !doubts.iter().all(|doubt| answer(doubt, &mut input.choices)) {
            return;
        }
    }
    panic!("the answers do not end the refusals: {:?}", fit(&input).err());
}

/// False if no choice ends this doubt.
fn answer(doubt: &Doubt, choices: &mut FitChoices) -> bool {
    match doubt {
        Doubt::BrokerWithoutSurvey { broker, .. } => choices.lost_brokers.extend([*broker]),
        Doubt::NotCompared { .. } if !choices.accepts_uncompared => choices.accepts_uncompared = true,
        Doubt::TwoTopics { sides, .. } => choices.topics.extend([sides[0].id]),
        Doubt::Diverged { sides, .. } => {
            choices.replicas.push(ReplicaChoice::new(sides[0].broker, Some(sides[0].name.clone())))
        }
        _ => return false,
    }
    true
}
