//! What readers get from images.

use crate::support::*;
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
