//! `effects::access` against the stored decisions of Kafka's authorizer. `tests/authorizer` has their format and origin.

use flate2::read::GzDecoder;
use kraftlog_codecs::metadata::{AccessControlEntryRecord, FeatureLevelRecord, MetadataRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::effects::{Access, AccessRequest, access};
use kraftlog_image::{Acl, SnapshotLoader};
use std::collections::BTreeMap;

const DECISIONS: &[u8] = include_bytes!("../../authorizer/decisions.txt.gz");
const REQUESTS: usize = 10_000;

#[test]
fn each_request_has_the_decision_of_kafka() {
    let text = std::io::read_to_string(GzDecoder::new(DECISIONS)).unwrap();
    let mut counts = BTreeMap::<&str, usize>::new();
    let mut wrong = Vec::new();

    for set in text.split("set\n") {
        let acls = Vec::from_iter(set.lines().filter_map(|line| line.strip_prefix("acl ")).map(acl));

        for line in set.lines().filter_map(|line| line.strip_prefix("request ")) {
            let (request, of_kafka) = request(line);
            let ours = access(&acls, &request);
            if [false, true].map(|allows_everyone| ours.is_granted(allows_everyone)) != of_kafka {
                wrong.push(format!("{ours:?} for {line} in\n{set}"));
            }

            let result = match ours {
                Access::Allowed => "allowed",
                Access::NoAcl => "no ACL",
                Access::Denied if acls.iter().any(|acl| acl.matches(&request)) => "denied by an ACL",
                Access::Denied => "not allowed",
            };
            *counts.entry(result).or_default() += 1;
        }
    }

    assert!(wrong.is_empty(), "{} decisions differ, first: {}", wrong.len(), wrong[0]);
    assert_eq!(counts.values().sum::<usize>(), REQUESTS);
    assert_eq!(counts.values().filter(|count| **count >= REQUESTS / 10).count(), 4, "{counts:?}");
}

/// Only an image makes an `Acl`.
fn acl(line: &str) -> Acl {
    let fields = Vec::from_iter(line.split(' '));
    let version = FeatureLevelRecord { name: "metadata.version", feature_level: 30, ..Default::default() };
    let entry = AccessControlEntryRecord {
        id: Uuid::from_halves(1, 1),
        resource_type: fields[0].parse().unwrap(),
        resource_name: fields[1],
        principal: fields[2],
        host: fields[3],
        operation: fields[4].parse().unwrap(),
        pattern_type: fields[5].parse().unwrap(),
        permission_type: fields[6].parse().unwrap(),
        ..Default::default()
    };

    let mut loader = SnapshotLoader::new(1, 1);
    for record in [MetadataRecord::from(version), entry.into()] {
        let mut bytes = Vec::new();
        record.encode(0, &mut bytes).unwrap();
        loader.apply_record(&bytes).unwrap();
    }
    loader.finish().unwrap().acls().iter().next().unwrap().1.clone()
}

/// Also returns Kafka's two decisions.
fn request(line: &str) -> (AccessRequest, [bool; 2]) {
    let fields = Vec::from_iter(line.split(' '));
    let resource_type = fields[0].parse().unwrap();
    let address = fields[3].parse().unwrap();
    let operation = fields[4].parse().unwrap();

    let request = AccessRequest::new(fields[2], address, operation, resource_type, fields[1]);
    (request, [fields[5], fields[6]].map(|field| field.parse().unwrap()))
}
