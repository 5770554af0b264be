//! A leader committed records that its image accepted, and each Kafka controller then exited at each start.
//!
//! The verdicts are those of Kafka 4.4.0: its controller's managers and its `MetadataDelta` replay each accepted record, and throw at each
//! refused one. A comment marks the refused records that do their harm later.

use super::nodes::*;
use crate::support::{Place, run_on_sim};
use kraftlog::codecs::metadata::*;
use kraftlog::codecs::uuid::Uuid;
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;

type Record = MetadataRecord<'static>;

/// The earlier records, the refused one, an accepted one in its place, and a part of the message.
type Case<'a> = (&'a [Record], Record, Record, &'a str);

macro_rules! record {
    ($name:ident { $($field:ident $(: $value:expr)?),* }) => {
        Record::from($name { $($field $(: $value)?,)* ..Default::default() })
    };
}

macro_rules! array {
    ($element:ty, $items:expr) => {
        Box::leak(Box::new(ArrayBuf::<$element>::of($items).unwrap())).array()
    };
}

#[test]
fn only_a_registered_node_is_unregistered() {
    let broker = record!(RegisterBrokerRecord { broker_id: 1, broker_epoch: 5 });
    let no_broker = |broker_epoch| record!(UnregisterBrokerRecord { broker_id: 1, broker_epoch });
    let controller = record!(RegisterControllerRecord { controller_id: 1 });
    let no_controller = |controller_id| record!(UnregisterControllerRecord { controller_id });

    check(
        "4.4",
        &[
            (&[broker, no_broker(5)], no_broker(5), broker, "broker 1 is not registered"),
            (&[broker], no_broker(4), no_broker(5), "has epoch 5, not 4"),
            (&[controller], no_controller(2), no_controller(1), "controller 2 is not registered"),
        ],
    );
}

#[test]
fn a_listener_has_a_name_and_a_known_protocol() {
    let broker = |name, security_protocol| {
        let point = BrokerEndpoint { name, security_protocol, ..Default::default() };
        record!(RegisterBrokerRecord { end_points: array!(BrokerEndpoint, [point]) })
    };
    let controller = |security_protocol| {
        let point = ControllerEndpoint { name: "A", security_protocol, ..Default::default() };
        record!(RegisterControllerRecord { end_points: array!(ControllerEndpoint, [point]) })
    };

    check(
        "4.4",
        &[
            (&[], broker("", 0), broker("A", 0), "has no name"),
            (&[], broker("A", 4), broker("A", 3), "security_protocol is 4"),
            (&[], controller(-1), controller(0), "security_protocol is -1"),
        ],
    );
}

#[test]
fn a_directory_is_registered_once() {
    let dirs = |ids: &[u64]| array!(Uuid, ids.iter().copied().map(uuid));
    let broker = |broker_id, ids| record!(RegisterBrokerRecord { broker_id, log_dirs: dirs(ids) });
    let change = |broker_id, ids| record!(BrokerRegistrationChangeRecord { broker_id, log_dirs: dirs(ids) });

    check(
        "4.4",
        &[
            (&[broker(1, &[1])], broker(2, &[1]), broker(1, &[1]), "belongs to broker 1"),
            (&[broker(1, &[1]), broker(2, &[2, 3])], change(2, &[1]), change(2, &[3]), "belongs to broker 1"),
            // Kafka throws at the next change of the broker.
            (&[], broker(1, &[1, 1]), broker(1, &[1, 2]), "twice"),
        ],
    );
}

#[test]
fn the_members_of_a_partition_are_different_brokers() {
    let topic_id = uuid(1);
    let topic = record!(TopicRecord { name: "a", topic_id });
    let ids = |ids: [i32; 2]| array!(i32, ids);
    let new =
        |isr| record!(PartitionRecord { topic_id, partition_id: 0, replicas: ids([0, 1]), isr: ids(isr) });
    let isr = |isr| record!(PartitionChangeRecord { topic_id, partition_id: 0, isr: Some(ids(isr)) });
    let elr = |elr| {
        record!(PartitionChangeRecord { topic_id, partition_id: 0, eligible_leader_replicas: Some(ids(elr)) })
    };

    // Kafka can throw at a later change of the partition.
    check(
        "4.4",
        &[
            (&[topic], new([1, 1]), new([0, 1]), "isr has broker 1 twice"),
            (&[topic, new([0, 1])], isr([1, -1]), isr([1, 0]), "negative broker id -1"),
            (&[topic, new([0, 1])], elr([2, 2]), elr([2, 3]), "replicas has broker 2 twice"),
        ],
    );
}

#[test]
fn the_config_of_a_broker_has_its_id() {
    let config = |resource_name| {
        record!(ConfigRecord { resource_type: ConfigRecord::BROKER, resource_name, value: Some("secret") })
    };

    check(
        "4.4",
        &[
            (&[], config("one"), config(""), "must be a broker id"),
            (&[], config("2147483648"), config("2147483647"), "must be a broker id"),
        ],
    );
}

#[test]
fn producer_ids_rise() {
    let ids = |next_producer_id| record!(ProducerIdsRecord { next_producer_id });

    check(
        "4.4",
        &[
            (&[ids(1000)], ids(1000), ids(1001), "must be above 1000"),
            // An image does not keep a negative id, so it would accept the same record again.
            (&[], ids(-1), ids(0), "is -1"),
        ],
    );
}

#[test]
fn a_feature_has_a_released_level() {
    let feature = |name, feature_level| record!(FeatureLevelRecord { name, feature_level });
    let version = |level| feature("metadata.version", level);
    let elr = |level| feature("eligible.leader.replicas.version", level);
    let migration = |zk_migration_state| record!(ZkMigrationStateRecord { zk_migration_state });

    check(
        "3.3",
        &[
            (&[], feature("group.version", 2), feature("group.version", 1), "from 0 to 1"),
            (&[], feature("other", 1), feature("other", 0), "the feature is not one of"),
            (&[], version(6), version(7), "3.3-IV2 is not one of"),
            (&[], version(34), version(33), "4.5-IV0 is not one of"),
            // After these, a snapshot may be unable to contain the state.
            (&[version(29)], version(22), version(23), "can lose metadata"),
            (&[version(22)], elr(1), elr(0), "needs metadata.version 4.0-IV1"),
            (&[], migration(1), migration(0), "needs metadata.version 3.4-IV0"),
        ],
    );
}

#[test]
fn an_append_does_not_begin_the_level_with_the_cluster_id() {
    run_on_sim(|place| {
        let one = voter(place, 1, 1);
        let leadership = place.run(lead(&one, &[]));
        let version = record!(FeatureLevelRecord { name: "metadata.version", feature_level: 1262 });

        for cluster_id in [CLUSTER, "AAAAAAAAAAEAAAAAAAAAAQ"] {
            let error = refusal(leadership.append([version, record!(ClusterIdRecord { cluster_id })]));
            assert!(matches!(error, QuorumError::NotReplayable { index: 0, .. }), "{error}");
        }
    });
}

#[test]
fn credentials_and_tokens_are_valid() {
    let scram = |mechanism| record!(UserScramCredentialRecord { name: "a", mechanism, salt: b"secret" });
    let no_scram = |name, mechanism| record!(RemoveUserScramCredentialRecord { name, mechanism });
    let token = |owner, requester, renewer: &str| {
        record!(DelegationTokenRecord { owner, requester, renewers: array!(&str, [renewer]) })
    };
    let valid = token("User:a", "User:b", "User:c");

    check(
        "4.4",
        &[
            (&[scram(1)], no_scram("secret", 1), no_scram("a", 1), "no SCRAM credential"),
            (&[scram(1)], no_scram("a", 2), no_scram("a", 1), "with mechanism 2"),
            (&[], token("secret", "User:b", "User:c"), valid, "the owner"),
            (&[], token("User:a", "", "User:c"), valid, "the requester"),
            (&[], token("User:a", "User:b", "c"), valid, "each renewer"),
            // All unknown mechanisms are equal for Kafka, so it throws when two of them are removed.
            (&[], scram(3), scram(2), "mechanism is 3"),
        ],
    );
}

#[test]
fn acls_are_valid_and_different() {
    let acl = |id, principal, [resource_type, pattern_type, operation, permission_type]: [i8; 4]| {
        record!(AccessControlEntryRecord {
            id: uuid(id),
            principal,
            resource_type,
            pattern_type,
            operation,
            permission_type
        })
    };
    let user = |id, principal| acl(id, principal, [2, 3, 2, 2]);
    let codes = |codes| acl(1, "User:a", codes);
    let highest = codes([7, 4, 15, 3]);
    let replaced =
        [user(1, "User:a"), record!(RemoveAccessControlEntryRecord { id: uuid(1) }), user(1, "User:b")];

    check(
        "4.4",
        &[
            // Kafka throws when two ACLs are removed that are equal for it.
            (&replaced, user(2, "User:b"), user(2, "User:a"), "an equal ACL exists"),
            (&[], codes([8, 4, 15, 3]), highest, "resource_type is 8"),
            (&[], codes([7, 5, 15, 3]), highest, "pattern_type is 5"),
            (&[], codes([7, 4, 16, 3]), highest, "operation is 16"),
            (&[], codes([7, 4, 15, 4]), highest, "permission_type is 4"),
            // Kafka's authorizer throws.
            (&[user(1, "User:a")], user(1, "User:b"), user(2, "User:b"), "an ACL with id"),
            (&[], user(1, "a"), user(1, "User:a"), "the principal"),
        ],
    );
}

fn uuid(number: u64) -> Uuid {
    Uuid::from_halves(1, number)
}

/// Runs each case with each split of its earlier records into appends before, and the same append.
fn check(release: &str, cases: &[Case<'_>]) {
    for &(earlier, refused, accepted, reason) in cases {
        for split in 0..=earlier.len() {
            let place = Place::simulated(1, kraftlog_io::sim::Latency::None);
            let mut request = FormatRequest::new(static_config(&place, 1, 1), CLUSTER);
            request.release_version = Some(release.into());
            let one = formatted(&place, request);
            let leadership = place.run(lead(&one, &[]));

            let (separate, together) = earlier.split_at(split);
            for record in separate {
                let _ = leadership.append([*record]).unwrap();
            }
            let before = leadership.image().unwrap();
            let append = |last| leadership.append([together, &[last]].concat());

            let message = refusal(append(refused)).to_string();
            assert!(message.starts_with(&format!("record {} ", together.len())), "{message}");
            assert!(message.contains(reason), "{message}");
            assert!(!message.contains("secret"), "{message}");
            assert_eq!(leadership.image().unwrap(), before);

            let end = place.run(append(accepted).unwrap().committed()).unwrap();
            assert_eq!(end.0, before.provenance().end_offset + together.len() as i64 + 1);
            place.run(compact(&one));
            place.run(one.close()).unwrap();
        }
    }
}

#[test]
fn a_conflict_names_the_index_of_its_record() {
    run_on_sim(|place| {
        let (_node, leadership) = only_leader(place, |_| {});
        let mut records = vec![record!(NoOpRecord {}); 500];
        records[321] = record!(BrokerRegistrationChangeRecord { broker_id: 6, fenced: 1 });

        let error = leadership.append(records).unwrap_err();
        assert!(error.to_string().starts_with("record 321 of this append: "), "{error}");
        assert!(matches!(error.downcast_ref(), Some(QuorumError::Conflict { index: 321, .. })));
    });
}
