//! What readers get from images.

use crate::support::*;
use kraftlog_codecs::metadata::{ConfigRecord, MetadataRecord};
use kraftlog_image::{ConfigResource, Difference, Image, Replayer, SnapshotLoader, SnapshotRecords};
use std::panic::{RefUnwindSafe, UnwindSafe};

const fn is_shared<T: Send + Sync + UnwindSafe + RefUnwindSafe>() {}
const fn is_send<T: Send>() {}
const _: () = is_shared::<(Image, Replayer, SnapshotLoader)>();
const _: () = is_send::<SnapshotRecords<'_>>();

#[test]
fn differences_have_the_key_and_both_values() {
    let config = record!(ConfigRecord, resource_type: 2, resource_name: "t2", name: "k", value: Some("v"));
    let before = loaded([topic(1), partition(1, 0), partition(1, 70), topic(2), partition(2, 0), config]);
    let mut replayer = Replayer::new(before.clone());
    apply(&mut replayer, &[new_leader(1, 70, 3), record!(RemoveTopicRecord, topic_id: id(2)), topic(3)])
        .unwrap();
    let lines = before.differences(replayer.image()).map(|difference| match difference {
        Difference::Topic(_, change) => format!("{:?}", change.map(|topic| topic.name())),
        Difference::Partition(topic, id, change) => {
            format!("{}-{id} {:?}", topic.name(), change.map(|partition| partition.leader))
        }
        Difference::Config(resource, name, change) => {
            format!("{} {name} {:?}", resource.name, change.map(|value| value.as_str()))
        }
        other => panic!("{other:?}"),
    });
    let expected = [
        "t1-70 Change { before: Some(1), after: Some(3) }",
        r#"Change { before: Some("t2"), after: None }"#,
        "t2-0 Change { before: Some(1), after: None }",
        r#"Change { before: None, after: Some("t3") }"#,
        r#"t2 k Change { before: Some("v"), after: None }"#,
    ];
    assert_eq!(Vec::from_iter(lines), expected);
}

/// A reader that keeps partitions by name dropped a recreated topic if its new id was the lower one.
#[test]
fn only_a_removal_that_would_follow_the_next_topic_of_its_name_leaves_the_order_of_ids() {
    let image = |topics: &[(u64, &str)]| {
        loaded(topics.iter().flat_map(|&(number, name)| {
            [record!(TopicRecord, name, topic_id: id(number)), partition(number, 0)]
        }))
    };
    let before = image(&[(2, "early"), (5, "late"), (6, "gone")]);
    let after = image(&[(1, "new"), (3, "late"), (4, "early")]);

    let sign = |is_added| if is_added { '+' } else { '-' };
    let lines = before.differences(&after).map(|difference| match difference {
        Difference::Topic(_, change) => {
            format!("{}{}", sign(change.after.is_some()), change.after.or(change.before).unwrap().name())
        }
        Difference::Partition(_, id, change) => format!("{}{id}", sign(change.after.is_some())),
        other => panic!("{other:?}"),
    });
    assert_eq!(Vec::from_iter(lines).join(" "), "+new +0 -early -0 -late -0 +late +0 +early +0 -gone -0");
}

#[test]
fn a_topic_config_is_only_what_a_record_has_set_on_the_topic() {
    let retention = |value| {
        let mut out = Vec::new();
        MetadataRecord::from(ConfigRecord::topic("t1", "retention.ms", value)).encode(0, &mut out).unwrap();
        out
    };
    let default = record!(ConfigRecord, resource_type: 4, name: "log.retention.ms", value: Some("9"));
    let mut replayer = replayed(&[topic(1), default, retention(Some("5"))]);
    assert_eq!(replayer.image().topic_config("t1", "retention.ms"), Some("5"));
    assert_eq!(replayer.image().topic_config("t2", "retention.ms"), None);

    apply(&mut replayer, &[retention(None)]).unwrap();
    assert_eq!(replayer.image().topic_config("t1", "retention.ms"), None);
}

#[test]
fn debug_shows_no_secrets() {
    let image = loaded([
        record!(ConfigRecord, resource_type: 2, resource_name: "t", name: "password", value: Some("hunter")),
        record!(UserScramCredentialRecord, name: "alice", salt: &[231], stored_key: &[231], server_key: &[231]),
    ]);
    let configs = image.configs().get(&ConfigResource::topic("t")).unwrap();
    assert_eq!(configs.get("password").unwrap().as_str(), "hunter");
    let text = format!("{image:?}");
    assert!(text.contains("password") && text.contains("alice"), "{text}");
    assert!(!text.contains("hunter") && !text.contains("231"), "{text}");
}
