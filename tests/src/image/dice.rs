//! Random records of every type and version that Kafka has, except the markers of transactions.
//!
//! Names and ids come from small sets, so that records often meet earlier ones. Nothing here knows the state, so many records conflict.

use fastrand::Rng;
use kraftlog_codecs::features::{Feature, METADATA_VERSION};
use kraftlog_codecs::metadata::*;
use kraftlog_codecs::uuid::Uuid;

const NAMES: [&str; 4] = ["orders", "a", "b.c", "grüße\n"];
const PRINCIPALS: [&str; 3] = ["User:alice", "User:*", "Group:a:b"];
/// On both sides of the end of a page.
const PARTITIONS: [i32; 8] = [0, 0, 1, 2, 63, 64, 65, 2_000_000_000];

pub(super) struct Dice(pub(super) Rng);

/// An encoded record. Other fields have their defaults.
macro_rules! record {
    ($version:expr, $name:ident { $($field:ident $(: $value:expr)?),* $(,)? }) => {{
        let mut out = Vec::<u8>::new();
        kraftlog_codecs::metadata::MetadataRecord::from($name { $($field $(: $value)?,)* ..Default::default() })
            .encode($version, &mut out)
            .expect("the version has these fields");
        out
    }};
}
pub(crate) use record;

macro_rules! end_points_and_features {
    ($dice:ident, $end_point:ident, $feature:ident) => {
        (
            $dice.list(|dice| $end_point {
                name: dice.pick(NAMES),
                host: dice.pick(NAMES),
                port: dice.0.u16(..),
                security_protocol: dice.0.i16(0..4),
                ..Default::default()
            }),
            $dice.list(|dice| $feature {
                name: dice.pick(NAMES),
                min_supported_version: dice.0.i16(0..3),
                max_supported_version: dice.0.i16(2..40),
                ..Default::default()
            }),
        )
    };
}

impl Dice {
    pub(super) fn record(&mut self) -> Vec<u8> {
        let (name, id, node, epoch) = (self.pick(NAMES), self.id(), self.node(), self.pick([5, 5, 5, 6]));
        let mechanism = self.pick([1, 2]);
        match self.0.u32(..64) {
            0 => record!(0, NoOpRecord {}),
            1 => record!(0, ZkMigrationStateRecord { zk_migration_state: self.pick([0, 3]) }),
            2 => self.metadata_version(),
            3 => {
                let name = self.pick(Feature::ALL).name();
                record!(0, FeatureLevelRecord { name, feature_level: self.0.i16(0..3) })
            }
            4..7 => self.broker(node, epoch),
            7..10 => self.broker_change(node, epoch),
            10 => record!(0, UnregisterBrokerRecord { broker_id: node, broker_epoch: epoch }),
            11 => record!(0, FenceBrokerRecord { id: node, epoch }),
            12 => record!(0, UnfenceBrokerRecord { id: node, epoch }),
            13 => self.controller(node),
            14 => record!(0, UnregisterControllerRecord { controller_id: node }),
            15..20 => record!(0, TopicRecord { name, topic_id: id }),
            20 => record!(0, RemoveTopicRecord { topic_id: id }),
            21 => record!(0, ClearElrRecord { topic_name: self.pick([name, ""]) }),
            22..26 => self.config(name),
            26..29 => self.quota(),
            29 => record!(0, ProducerIdsRecord { broker_id: node, next_producer_id: self.0.i64(-2..9) }),
            30 => self.acl(id, name),
            31 => record!(0, RemoveAccessControlEntryRecord { id }),
            32 => {
                let [salt, stored_key, server_key] = &[(); 3].map(|()| self.0.u64(..).to_be_bytes());
                let iterations = self.0.i32(4096..9000);
                record!(
                    0,
                    UserScramCredentialRecord { name, mechanism, salt, stored_key, server_key, iterations }
                )
            }
            33 => record!(0, RemoveUserScramCredentialRecord { name, mechanism }),
            34 => self.token(name),
            35 => record!(0, RemoveDelegationTokenRecord { token_id: name }),
            36..48 => self.partition(id),
            _ => self.partition_change(id),
        }
    }

    /// One of the levels that have all fields.
    pub(super) fn metadata_version(&mut self) -> Vec<u8> {
        record!(0, FeatureLevelRecord { name: METADATA_VERSION, feature_level: self.0.i16(30..=33) })
    }

    fn broker(&mut self, broker_id: i32, broker_epoch: i64) -> Vec<u8> {
        let version = self.0.i16(0..=4);
        let (end_points, features) = end_points_and_features!(self, BrokerEndpoint, BrokerFeature);
        let [online, cordoned] = [(); 2].map(|()| self.list(Dice::id));
        record!(
            version,
            RegisterBrokerRecord {
                broker_id,
                broker_epoch,
                is_migrating_zk_broker: version >= 2 && self.0.bool(),
                incarnation_id: self.id(),
                end_points: end_points.array(),
                features: features.array(),
                rack: self.text(),
                fenced: self.0.bool(),
                in_controlled_shutdown: version >= 1 && self.0.bool(),
                log_dirs: self.maybe(version >= 3, online.array()).unwrap_or_default(),
                cordoned_log_dirs: self.maybe(version >= 4, cordoned.array()),
            }
        )
    }

    fn broker_change(&mut self, broker_id: i32, broker_epoch: i64) -> Vec<u8> {
        let version = self.0.i16(0..=3);
        let [online, cordoned] = [(); 2].map(|()| self.list(Dice::id));
        record!(
            version,
            BrokerRegistrationChangeRecord {
                broker_id,
                broker_epoch,
                fenced: self.pick([-1, -1, 0, 0, 1, 1, 2]),
                in_controlled_shutdown: if version >= 1 { self.pick([0, 0, 0, 1, 1, -1]) } else { 0 },
                log_dirs: self.maybe(version >= 2, online.array()).unwrap_or_default(),
                cordoned_log_dirs: self.maybe(version >= 3, cordoned.array()),
            }
        )
    }

    fn controller(&mut self, controller_id: i32) -> Vec<u8> {
        let (end_points, features) = end_points_and_features!(self, ControllerEndpoint, ControllerFeature);
        record!(
            0,
            RegisterControllerRecord {
                controller_id,
                incarnation_id: self.id(),
                zk_migration_ready: self.0.bool(),
                end_points: end_points.array(),
                features: features.array(),
            }
        )
    }

    fn partition(&mut self, topic_id: Uuid) -> Vec<u8> {
        let (version, directories, is_moving) = (self.0.i16(0..=2), self.directories(), self.0.bool());
        let [replicas, isr, removing, adding, elr, last] = [(); 6].map(|()| self.list(Dice::node));
        record!(
            version,
            PartitionRecord {
                topic_id,
                partition_id: self.pick(PARTITIONS),
                replicas: replicas.array(),
                isr: self.pick([replicas.array(), isr.array()]),
                removing_replicas: self.maybe(is_moving, removing.array()).unwrap_or_default(),
                adding_replicas: self.maybe(is_moving, adding.array()).unwrap_or_default(),
                leader: self.0.i32(-1..4),
                leader_recovery_state: self.pick([0, 0, 0, 0, 0, 1, 1, -1, 2]),
                leader_epoch: self.pick([0, 7, i32::MAX]),
                partition_epoch: self.pick([0, 9, i32::MAX]),
                directories: if version >= 1 { directories.array() } else { Array::empty() },
                eligible_leader_replicas: self.maybe(version >= 2, elr.array()),
                last_known_elr: self.maybe(version >= 2, last.array()),
            }
        )
    }

    fn partition_change(&mut self, topic_id: Uuid) -> Vec<u8> {
        let (version, directories) = (self.0.i16(0..=2), self.directories());
        let [replicas, isr, removing, adding, elr, last] = [(); 6].map(|()| self.list(Dice::node));
        record!(
            version,
            PartitionChangeRecord {
                topic_id,
                partition_id: self.pick(PARTITIONS),
                replicas: self.maybe(true, replicas.array()),
                isr: self.maybe(true, isr.array()),
                removing_replicas: self.maybe(true, removing.array()),
                adding_replicas: self.maybe(true, adding.array()),
                leader: self.pick([-2, -2, -1, 1, 2]),
                leader_recovery_state: self.pick([-1, -1, -1, -1, 0, 0, 1, 2]),
                directories: self.maybe(version >= 1, directories.array()),
                eligible_leader_replicas: self.maybe(version >= 2, elr.array()),
                last_known_elr: self.maybe(version >= 2, last.array()),
            }
        )
    }

    fn config(&mut self, resource_name: &str) -> Vec<u8> {
        let (resource_type, name) = (self.pick([2, 2, 2, 2, 4, 8, 16, 32]), self.pick(["retention.ms", "x"]));
        record!(0, ConfigRecord { resource_type, resource_name, name, value: self.text() })
    }

    fn quota(&mut self) -> Vec<u8> {
        let entity = self.list(|dice| EntityData {
            entity_type: dice.pick(["user", "client-id"]),
            entity_name: dice.text(),
            ..Default::default()
        });
        record!(
            0,
            ClientQuotaRecord {
                entity: entity.array(),
                key: self.pick(["producer_byte_rate", "request_percentage"]),
                value: self.pick([0.0, -0.0, 1e6 / 3.0, f64::NAN]),
                remove: self.0.bool(),
            }
        )
    }

    fn acl(&mut self, id: Uuid, resource_name: &str) -> Vec<u8> {
        record!(
            0,
            AccessControlEntryRecord {
                id,
                resource_name,
                resource_type: self.0.i8(2..=7),
                pattern_type: self.0.i8(3..=4),
                principal: self.pick(PRINCIPALS),
                host: self.pick(["*", "192.0.2.1", "192.0.2.0/24"]),
                operation: self.0.i8(2..=15),
                permission_type: self.0.i8(2..=3),
            }
        )
    }

    fn token(&mut self, token_id: &str) -> Vec<u8> {
        let renewers = self.list(|dice| dice.pick(PRINCIPALS));
        record!(
            0,
            DelegationTokenRecord {
                token_id,
                owner: self.pick(PRINCIPALS),
                requester: self.pick(PRINCIPALS),
                renewers: renewers.array(),
                issue_timestamp: self.0.i64(0..),
                max_timestamp: self.0.i64(0..),
                expiration_timestamp: self.0.i64(0..),
            }
        )
    }

    fn directories(&mut self) -> ArrayBuf<Uuid> {
        self.list(
            |dice| if dice.0.bool() { dice.id() } else { dice.pick([Uuid::ZERO, Uuid::ZERO, Uuid::ONE]) },
        )
    }

    /// The halves have both signs.
    fn id(&mut self) -> Uuid {
        Uuid::from_halves(self.pick([1, u64::MAX]), self.pick([1, u64::MAX]))
    }

    fn node(&mut self) -> i32 {
        self.0.i32(0..4)
    }

    fn text(&mut self) -> Option<&'static str> {
        self.pick([None, Some(""), Some("text")])
    }

    fn maybe<T>(&mut self, is_possible: bool, value: T) -> Option<T> {
        (is_possible && self.0.bool()).then_some(value)
    }

    fn list<T: Element<'static>>(&mut self, item: impl Fn(&mut Dice) -> T) -> ArrayBuf<T::At<'static>> {
        let count = self.pick([0, 1, 2, 3, 3, 3, 3, 3]);
        ArrayBuf::of((0..count).map(|_| item(self))).expect("short elements")
    }

    fn pick<T: Copy, const N: usize>(&mut self, values: [T; N]) -> T {
        values[self.0.u32(..N as u32) as usize]
    }
}
