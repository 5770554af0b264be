//! Both ways to find the changes agree on generated logs.

use super::by_image;
use super::by_records::{self, State, Transactions};
use super::changes::Changes;
use kraftlog_codecs::metadata::{
    AbortTransactionRecord, AccessControlEntryRecord, ArrayBuf, BeginTransactionRecord, ClientQuotaRecord,
    ConfigRecord, DelegationTokenRecord, EndTransactionRecord, FeatureLevelRecord, MetadataRecord,
    PartitionChangeRecord, PartitionRecord, RemoveAccessControlEntryRecord, RemoveDelegationTokenRecord,
    RemoveTopicRecord, RemoveUserScramCredentialRecord, TopicRecord, UserScramCredentialRecord,
};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::Offset;
use kraftlog_image::{Image, Replayer};

const NAMES: [&str; 3] = ["orders", "payments", "clicks"];

/// Encoded records that a controller could write.
#[derive(Default)]
struct Log {
    records: Vec<Vec<u8>>,
    replayer: Replayer,
}

impl Log {
    fn push<'a>(&mut self, record: impl Into<MetadataRecord<'a>>) {
        let mut bytes = Vec::new();
        record.into().encode(0, &mut bytes).expect("version 0 has these fields");

        self.replayer.apply_record(self.records.len() as i64, &bytes).expect("the record fits");
        self.records.push(bytes);
    }

    fn create_topic(&mut self, name: &str, topic_id: Uuid) {
        let brokers = ArrayBuf::of([1, 2]).expect("a short list");
        let replicas = brokers.array();

        self.push(TopicRecord { name, topic_id, ..Default::default() });
        self.push(PartitionRecord {
            topic_id,
            partition_id: 0,
            replicas,
            isr: replicas,
            leader: 1,
            leader_epoch: 0,
            partition_epoch: 0,
            ..Default::default()
        });
    }

    fn set_retention(&mut self, resource_name: &str, value: Option<&str>) {
        self.push(ConfigRecord {
            resource_type: ConfigRecord::TOPIC,
            resource_name,
            name: "retention.ms",
            value,
            ..Default::default()
        });
    }

    /// One change that fits the last image.
    fn change(&mut self, dice: &mut fastrand::Rng) {
        let image = self.replayer.image().clone();
        let name = NAMES[dice.usize(..NAMES.len())];
        let topic = image.topics().by_name(name).map(|topic| topic.id());
        let acl = dice.choice(image.acls().keys().copied().collect::<Vec<_>>());
        let new_id = Uuid::random(&mut || dice.u64(..));
        let token = image.delegation_tokens().get(name);

        match (dice.u8(..11), topic, acl) {
            (0..4, None, _) => self.create_topic(name, new_id),
            (0, Some(topic_id), _) => self.push(RemoveTopicRecord { topic_id, ..Default::default() }),
            (1, Some(topic_id), _) => self.push(PartitionChangeRecord {
                topic_id,
                partition_id: 0,
                leader: 2,
                ..Default::default()
            }),
            (2 | 3, Some(_), _) => {
                self.set_retention(name, dice.choice([None, Some("1"), Some("2")]).flatten())
            }
            (4, _, Some(id)) => self.push(RemoveAccessControlEntryRecord { id, ..Default::default() }),
            (4 | 5, ..) => {
                self.push(AccessControlEntryRecord { id: new_id, principal: name, ..Default::default() })
            }
            (6, ..) => {
                self.push(FeatureLevelRecord { name, feature_level: dice.i16(0..3), ..Default::default() })
            }
            (7, ..) => {
                let value = dice.choice([None, Some("1"), Some("2")]).flatten();
                self.push(ConfigRecord {
                    resource_type: ConfigRecord::BROKER,
                    name,
                    value,
                    ..Default::default()
                })
            }
            (8, ..) => self.push(ClientQuotaRecord {
                key: name,
                value: dice.u8(..2).into(),
                remove: dice.bool(),
                ..Default::default()
            }),
            (9, ..) if token.is_some() && dice.bool() => {
                self.push(RemoveDelegationTokenRecord { token_id: name, ..Default::default() })
            }
            (9, ..) => self.push(DelegationTokenRecord {
                token_id: name,
                owner: "User:ann",
                requester: "User:ann",
                max_timestamp: dice.i64(0..2),
                expiration_timestamp: dice.i64(0..2),
                ..Default::default()
            }),
            _ if dice.bool() => self.push(RemoveUserScramCredentialRecord { name, ..Default::default() }),
            _ => self.push(UserScramCredentialRecord {
                name,
                iterations: dice.i32(1..3),
                ..Default::default()
            }),
        }
    }

    fn image(&self, end: usize) -> Image {
        let mut replayer = Replayer::default();
        for (offset, bytes) in (0..).zip(&self.records[..end]) {
            replayer.apply_record(offset, bytes).expect("the record fits");
        }
        replayer.image().clone()
    }

    fn state(&self, end: usize) -> State {
        let decoded =
            self.records[..end].iter().map(|bytes| MetadataRecord::decode(bytes).expect("a record").record);
        let records = (0..).map(Offset).zip(decoded);

        let mut transactions = Transactions::default();
        for (offset, record) in records.clone() {
            transactions.add(Some(offset), &record);
        }

        let mut state = State::default();
        for (_, record) in records.filter(|(offset, _)| !transactions.has_no_effect(*offset)) {
            state.add(record);
        }
        state
    }

    /// The changes after the first `old_end` records, from the images and from the records.
    fn changes(&self, old_end: usize) -> [Changes; 2] {
        let end = self.records.len();
        [
            by_image::between(&self.image(old_end), &self.image(end)),
            by_records::between(&self.state(old_end), &self.state(end)),
        ]
    }
}

/// An operator saw "They contain:", and nothing after it.
#[test]
fn the_config_of_a_topic_that_was_created_again_is_a_loss() {
    let mut log = Log::default();
    log.create_topic("orders", Uuid([7; 16]));
    log.set_retention("orders", Some("60000"));
    log.push(RemoveTopicRecord { topic_id: Uuid([7; 16]), ..Default::default() });
    log.create_topic("orders", Uuid([8; 16]));

    let old_end = log.records.len();
    log.set_retention("orders", Some("60000"));

    for changes in log.changes(old_end) {
        assert_eq!(changes.setting_lines(), ["config retention.ms of topic orders: added"]);
    }
}

#[test]
fn the_records_give_the_same_changes_as_the_images() {
    for seed in 0..300 {
        let dice = &mut fastrand::Rng::with_seed(seed);
        let mut log = Log::default();

        for _ in 0..30 {
            if dice.u8(..5) > 0 {
                log.change(dice);
                continue;
            }

            log.push(BeginTransactionRecord::default());
            log.change(dice);
            if dice.bool() {
                log.push(EndTransactionRecord::default());
            } else {
                log.push(AbortTransactionRecord::default());
            }
        }

        let [of_images, of_records] = log.changes(dice.usize(..log.records.len()));
        assert_eq!(of_records, of_images, "seed {seed}");
    }
}
