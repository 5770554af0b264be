//! A cluster with the same number of each kind of entry, and one record of each type beside them.
//!
//! The cost of such a record may grow only with the logarithm of that number.

use crate::cluster;
use crate::input::{Records, array};
use crate::one_thread::OnlyVoter;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::*;
use kraftlog_codecs::uuid::Uuid;
use std::ops::Range;

/// Beside 100,000 entries, a record may cost this many times as much as beside 1,000.
pub const FACTOR_MAX: u64 = 4;
/// The kinds of entries that need no others, with the type of their records.
pub const KINDS: [(&str, i16); 6] = [
    ("topics", TopicRecord::API_KEY),
    ("configs", ConfigRecord::API_KEY),
    ("quotas", ClientQuotaRecord::API_KEY),
    ("acls", AccessControlEntryRecord::API_KEY),
    ("users", UserScramCredentialRecord::API_KEY),
    ("tokens", DelegationTokenRecord::API_KEY),
];
/// The records in one append that fills the cluster.
const FILL_RECORDS: usize = 5_000;
/// This topic has all partitions. The others have none.
const LARGE_TOPIC: i32 = 0;

/// An only voter whose cluster has `size` topics, partitions, configs, quotas, ACLs, users, tokens, and brokers.
pub struct Crowd {
    voter: OnlyVoter,
    next: i32,
}

impl Crowd {
    /// Fills a new cluster.
    pub fn new(size: i32) -> Crowd {
        let voter = OnlyVoter::start();
        let mut records = Records::default();
        (0..size).for_each(|number| create(number, &mut records));

        for some in Vec::from_iter(records.iter()).chunks(FILL_RECORDS) {
            voter.commit_and_load([some.iter().map(|value| decode(value))]);
        }
        voter.finish_snapshots();
        Crowd { voter, next: size }
    }

    /// Records of each type, which create, change, and remove one more entry of each kind.
    pub fn next_records(&mut self) -> Records {
        self.next += 1;
        life_of(self.next - 1)
    }

    /// Appends one of these records, and waits until the loader has it. Returns the name of its type.
    pub fn commit_and_load(&self, value: &[u8]) -> &'static str {
        let record = decode(value);
        self.voter.commit_and_load([[record]]);
        record.type_name().expect("a known type")
    }

    /// Commits the next entry of one kind, and waits until the loader has it.
    pub fn add_entry(&mut self, api_key: i16) {
        self.next += 1;
        entries(api_key, self.next - 1..self.next).iter().for_each(|value| _ = self.commit_and_load(value));
    }

    /// As [`OnlyVoter::lead_again`].
    pub fn lead_again(&mut self) {
        self.voter.lead_again();
    }
}

/// The records of one type that create the entries with these numbers.
pub fn entries(api_key: i16, numbers: Range<i32>) -> Records {
    let (mut all, mut records) = (Records::default(), Records::default());
    numbers.for_each(|number| create(number, &mut all));
    all.iter()
        .map(decode)
        .filter(|record| record.api_key() == api_key)
        .for_each(|record| add(&mut records, record));
    records
}

/// The types of [`Crowd::next_records`], in their order.
pub fn type_names() -> Vec<&'static str> {
    life_of(1).iter().filter_map(|value| decode(value).type_name()).collect()
}

fn life_of(number: i32) -> Records {
    let mut records = Records::default();
    create(number, &mut records);
    change(number, &mut records);
    remove(number, &mut records);
    records
}

fn create(number: i32, records: &mut Records) {
    let (id, name) = (id_of(number), &name_of(number));
    let (replicas, directories) = (array([number]), array([id]));

    add(
        records,
        RegisterBrokerRecord { broker_id: number, log_dirs: directories.array(), ..Default::default() },
    );
    add(records, TopicRecord { name, topic_id: id, ..Default::default() });
    add(
        records,
        PartitionRecord {
            topic_id: id_of(LARGE_TOPIC),
            partition_id: number,
            replicas: replicas.array(),
            isr: replicas.array(),
            directories: directories.array(),
            ..Default::default()
        },
    );

    add(records, config(name, Some("1000")));
    add(records, ClientQuotaRecord { value: 1.0, ..quota(&user(name)) });
    add(records, cluster::acl(id, name, "User:app"));
    add(records, UserScramCredentialRecord { name, mechanism: 1, ..Default::default() });
    add(
        records,
        DelegationTokenRecord { token_id: name, owner: "User:a", requester: "User:a", ..Default::default() },
    );
}

fn change(number: i32, records: &mut Records) {
    let topic_id = id_of(LARGE_TOPIC);
    add(records, PartitionChangeRecord { topic_id, partition_id: number, leader: -1, ..Default::default() });
    add(records, ClearElrRecord { topic_name: &name_of(number), ..Default::default() });

    let directories = array([id_of(-number)]);
    add(records, FenceBrokerRecord { id: number, ..Default::default() });
    add(records, UnfenceBrokerRecord { id: number, ..Default::default() });
    add(
        records,
        BrokerRegistrationChangeRecord {
            broker_id: number,
            log_dirs: directories.array(),
            ..Default::default()
        },
    );
}

fn remove(number: i32, records: &mut Records) {
    let (id, name) = (id_of(number), &name_of(number));

    add(records, config(name, None));
    add(records, ClientQuotaRecord { remove: true, ..quota(&user(name)) });
    add(records, RemoveAccessControlEntryRecord { id, ..Default::default() });
    add(records, RemoveUserScramCredentialRecord { name, mechanism: 1, ..Default::default() });
    add(records, RemoveDelegationTokenRecord { token_id: name, ..Default::default() });
    add(records, RemoveTopicRecord { topic_id: id, ..Default::default() });
    add(records, UnregisterBrokerRecord { broker_id: number, ..Default::default() });
}

fn config<'a>(topic: &'a str, value: Option<&'a str>) -> ConfigRecord<'a> {
    ConfigRecord {
        resource_type: ConfigRecord::TOPIC,
        resource_name: topic,
        name: "retention.ms",
        value,
        ..Default::default()
    }
}

fn user(name: &str) -> ArrayBuf<EntityData<'static>> {
    let entity = EntityData { entity_type: "user", entity_name: Some(name), ..Default::default() };
    ArrayBuf::<EntityData>::of([entity]).expect("a short list")
}

fn quota<'a>(entity: &'a ArrayBuf<EntityData<'static>>) -> ClientQuotaRecord<'a> {
    ClientQuotaRecord { entity: entity.array(), key: "producer_byte_rate", ..Default::default() }
}

fn add<'a>(records: &mut Records, record: impl Into<MetadataRecord<'a>>) {
    let record = record.into();
    records.add(record.version_at(MetadataVersion::LATEST_PRODUCTION).expect("a current type"), record);
}

fn decode(value: &[u8]) -> MetadataRecord<'_> {
    MetadataRecord::decode(value).expect("a record of this module").record
}

fn id_of(number: i32) -> Uuid {
    Uuid::from_halves(fastrand::Rng::with_seed(number as u64).u64(1..), number as u64)
}

/// The name of the topic, the user, and the token with this number.
pub fn name_of(number: i32) -> String {
    format!("name-{number}")
}
