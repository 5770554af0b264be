//! A dynamic quorum, with AddRaftVoter and RemoveRaftVoter. The case `live/auto-join` of `tests/interop/voter` lets Kafka send them.

use crate::describe::call;
use crate::support::{CLUSTER_ID, NODES, Quorum, eventually};
use kafka_protocol::ResponseError::{self, *};
use kafka_protocol::messages::add_raft_voter_request::Listener;
use kafka_protocol::messages::{
    AddRaftVoterRequest, AddRaftVoterResponse, ApiKey, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
};
use kafka_protocol::protocol::Encodable;
use kraftlog::format::{QuorumArgument, format_blocking};
use rustix::process::Signal;
use uuid::Uuid;

/// Node 0 is the only voter. Each other node knows only the address of the node before it.
fn start_dynamic(quorum: &mut Quorum, node: usize) {
    let server = quorum.address(node.saturating_sub(1));
    quorum
        .configure(node, &format!("controller.quorum.voters=\ncontroller.quorum.bootstrap.servers={server}"));
    std::fs::remove_dir_all(quorum.path(node, "data")).unwrap();

    let mut request = quorum.format_request(node);
    request.quorum =
        if node == 0 { QuorumArgument::Standalone } else { QuorumArgument::NoInitialControllers };
    format_blocking(&request).unwrap();
    quorum.start(node, &["--lead-seconds", "3600"]);
}

fn directory_id(quorum: &Quorum, node: usize) -> Uuid {
    let text = std::fs::read_to_string(quorum.path(node, "data").join("meta.properties")).unwrap();
    let id = text.lines().find_map(|line| line.strip_prefix("directory.id=")).unwrap();
    Uuid::from_bytes(id.parse::<kraftlog::codecs::uuid::Uuid>().unwrap().0)
}

fn add(quorum: &Quorum, asked: usize, node: usize, cluster_id: &'static str) -> Option<ResponseError> {
    let listener = Listener::default().with_name("CONTROLLER".into()).with_host("127.0.0.1".into());
    let request = AddRaftVoterRequest::default()
        .with_cluster_id(Some(cluster_id.into()))
        .with_voter_id(node as i32)
        .with_voter_directory_id(directory_id(quorum, node))
        .with_listeners(vec![listener.with_port(quorum.address(node).port())]);

    let mut body = Vec::new();
    request.encode(&mut body, 1).unwrap();
    let response: AddRaftVoterResponse = call(quorum, asked, ApiKey::AddRaftVoter, 1, &body);
    ResponseError::try_from_code(response.error_code)
}

fn remove(quorum: &Quorum, asked: usize, node: usize, directory_id: Uuid) -> Option<ResponseError> {
    let request = RemoveRaftVoterRequest::default()
        .with_cluster_id(None)
        .with_voter_id(node as i32)
        .with_voter_directory_id(directory_id);

    let mut body = Vec::new();
    request.encode(&mut body, 0).unwrap();
    let response: RemoveRaftVoterResponse = call(quorum, asked, ApiKey::RemoveRaftVoter, 0, &body);
    ResponseError::try_from_code(response.error_code)
}

#[test]
fn a_dynamic_quorum_grows_elects_and_shrinks() {
    let Some(mut quorum) = Quorum::format() else { return };
    NODES.into_iter().for_each(|node| start_dynamic(&mut quorum, node));
    let (epoch, _) = quorum.leader_after(0);

    for node in [1, 2] {
        assert_eq!(
            eventually(
                || Some(add(&quorum, 0, node, CLUSTER_ID)).filter(|code| *code != Some(RequestTimedOut))
            ),
            None
        );
    }
    assert_eq!(add(&quorum, 0, 1, CLUSTER_ID), Some(DuplicateVoter));
    assert_eq!(add(&quorum, 0, 1, "other"), Some(InconsistentClusterId));
    assert_eq!(add(&quorum, 1, 2, CLUSTER_ID), Some(NotLeaderOrFollower));
    assert_eq!(remove(&quorum, 0, 1, directory_id(&quorum, 2)), Some(VoterNotFound));

    quorum.end(0, Signal::TERM);
    let (_, leader) = quorum.leader_after(epoch);
    eventually(|| remove(&quorum, leader, 0, directory_id(&quorum, 0)).is_none().then_some(()));
}
