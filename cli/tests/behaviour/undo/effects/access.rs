//! Tries every kind of client on a topic. `tests/authorizer` compares the decisions of `effects::access` with Kafka's.

use super::state::operation_code;
use kraftlog_image::effects::{AccessRequest, access};
use kraftlog_image::{Acl, Image};

/// Each list has one value that no ACL names.
const PRINCIPALS: [&str; 3] = ["User:alice", "User:guest", "User:other"];
const HOSTS: [&str; 3] = ["10.0.0.1", "10.0.0.2", "192.0.2.1"];
const OPERATIONS: [&str; 4] = ["READ", "WRITE", "DESCRIBE", "DELETE"];

/// A result of requests, on nodes with this value of `allow.everyone.if.no.acl.found`.
#[derive(Clone, Copy)]
pub(super) struct Verdict {
    pub(super) is_granted: bool,
    pub(super) allows_everyone: bool,
}

/// A request for `topic` that has this verdict in `now`, and the opposite one in both other states.
pub(super) fn find_new(verdict: Verdict, topic: &str, now: &Image, both: [&Image; 2]) -> Option<String> {
    let Verdict { is_granted, allows_everyone } = verdict;
    let has_verdict = |image: &Image, request: &AccessRequest| {
        access(image.acls().values(), request).is_granted(allows_everyone) == is_granted
    };
    let is_new = |request: &AccessRequest| {
        has_verdict(now, request) && !both.iter().any(|image| has_verdict(image, request))
    };

    let (operation, request) = requests(topic).into_iter().find(|(_, request)| is_new(request))?;
    let AccessRequest { principal, host, .. } = request;
    let verb = if is_granted { "may" } else { "may not" };
    Some(format!(
        "with allow.everyone.if.no.acl.found={allows_everyone}, {principal} from {host} {verb} {operation} {topic}"
    ))
}

fn requests(topic: &str) -> Vec<(&'static str, AccessRequest)> {
    let mut requests = Vec::new();
    for principal in PRINCIPALS {
        for host in HOSTS {
            for operation in OPERATIONS {
                let code = operation_code(operation);
                requests.push((
                    operation,
                    AccessRequest::new(principal, host.parse().unwrap(), code, Acl::TOPIC, topic),
                ));
            }
        }
    }
    requests
}
