//! Members in the directories of a test, and the messages between them.

use crate::support::Place;
use crate::support::answer::answer;
use crate::support::faulty::Faults;
use futures_util::future::{Either, join, select, select_all};
use kraftlog::codecs::metadata::TopicRecord;
use kraftlog::codecs::uuid::Uuid;
use kraftlog::format::{FormatPlan, InitialController, QuorumArgument};
use kraftlog::internal::Follower;
use kraftlog::prelude::*;
use kraftlog::quorum::{
    Answer, Cluster, Commit, FetchReply, FetchRequest, MemberBuilder, QuorumError, VoteRequest,
};
use kraftlog::{LogConfig, Preallocation};
use std::fmt::Debug;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;

pub(super) const CLUSTER: &str = "Jk01gj4RQRegVl2GLqYuTg";
/// More records in one append are a transaction.
pub(super) const BATCH_RECORDS_MAX: usize = 20;

pub(super) fn static_config(place: &Place, id: i32, voters: i32) -> NodeConfig {
    let builder = NodeConfig::builder(NodeId(id), place.path());
    (1..=voters).fold(builder, |builder, id| builder.voter(NodeId(id), "host", 9093)).build().unwrap()
}

/// A new member of a static quorum with the voters 1 to `voters`.
pub(crate) fn voter(place: &Place, id: i32, voters: i32) -> Member {
    formatted(place, FormatRequest::new(static_config(place, id, voters), CLUSTER))
}

pub(super) fn voters<const N: usize>(place: &Place) -> [Member; N] {
    std::array::from_fn(|at| voter(&place.another(), at as i32 + 1, N as i32))
}

/// A new member of a dynamic quorum, whose first voters are 1 to `voters`. With 0, it has a directory that the quorum does not know.
pub(super) fn dynamic(place: &Place, id: i32, voters: i32) -> Member {
    let place = place.another();
    let config =
        NodeConfig::builder(NodeId(id), place.path()).listener("host", 9093).bootstrap_server("host", 9093);
    let controller = |id| InitialController {
        id: NodeId(id),
        host: "host".into(),
        port: 9093,
        directory_id: Uuid::from_halves(7, id as u64),
    };

    let mut request = FormatRequest::new(config.build().unwrap(), CLUSTER);
    request.quorum = match voters {
        0 => QuorumArgument::NoInitialControllers,
        _ => QuorumArgument::initial_controllers(&Vec::from_iter((1..=voters).map(controller))),
    };
    formatted(&place, request)
}

pub(super) fn broker(place: &Place) -> Member {
    let config = NodeConfig::builder(NodeId(9), place.path()).broker().bootstrap_server("host", 9093);
    formatted(place, FormatRequest::new(config.build().unwrap(), CLUSTER))
}

pub(super) fn formatted(place: &Place, request: FormatRequest) -> Member {
    let (config, rt) = (request.config.clone(), Arc::clone(&place.rt));
    place.on_disk(async move |disk| {
        let plan = FormatPlan::make(&*disk, &request, &mut || rt.random()).await.unwrap();
        plan.execute(&*disk, &*rt, |_| {}).await.unwrap();
    });
    start(place, config)
}

pub(super) fn start(place: &Place, config: NodeConfig) -> Member {
    place.run(builder(place, config).start()).unwrap()
}

pub(super) fn builder(place: &Place, config: NodeConfig) -> MemberBuilder {
    Member::builder(config).runtime(Arc::clone(&place.rt), place.backend.clone()).log_options(|options| {
        options.batch_records_max = BATCH_RECORDS_MAX as i32;
        options.preallocation = Preallocation::None;
    })
}

pub(super) fn restart(place: &Place, member: Member) -> Member {
    restart_with(place, member, |_| {})
}

pub(super) fn restart_with(place: &Place, member: Member, options: impl FnOnce(&mut LogConfig)) -> Member {
    place.run(member.close()).unwrap();
    place.run(builder(place, member.config().clone()).log_options(options).start()).unwrap()
}

/// The only voter of a new cluster, with its active leadership.
pub(crate) fn only_leader(place: &Place, options: impl FnOnce(&mut LogConfig)) -> (Member, Leadership) {
    let node = restart_with(place, voter(place, 1, 1), options);
    let leadership = place.run(lead(&node, &[]));
    (node, leadership)
}

/// The directory `__cluster_metadata-0`.
pub(super) fn part_of(place: &Place, member: &Member) -> PathBuf {
    place.at(member.config().metadata_dir().to_path_buf()).part()
}

pub(super) fn restart_without_vote(place: &Place, member: Member) -> Member {
    place.run(member.close()).unwrap();
    let file = part_of(place, &member).join("quorum-state");
    if place.exists(&file) {
        place.remove(&file);
    }
    start(place, member.config().clone())
}

/// Each node fetches several times, in turn. That is enough for a leader that serves them.
pub(super) async fn fetch_in_turn(leader: &Member, others: &[&Member]) {
    leader.unchecked_log().flush().await.unwrap();
    for other in others.repeat(10) {
        let mut follower = other.follower();
        follower.apply(ask(leader, &follower, 1 << 20).await).await.unwrap();
    }
}

/// A campaign in which only these voters answer.
pub(super) async fn campaign(candidate: &Member, reached: &[&Member]) -> Option<Leadership> {
    try_campaign(candidate, reached).await.unwrap()
}

pub(super) async fn try_campaign(
    candidate: &Member,
    reached: &[&Member],
) -> Result<Option<Leadership>, EngineError> {
    let elected = candidate.campaign(|request| async move {
        let voter = reached.iter().find(|voter| voter.id() == request.voter.id).ok_or(())?;
        Ok::<_, ()>(voter.answer_vote(request).await.unwrap())
    });
    elected.await
}

pub(super) fn granted(request: VoteRequest) -> Result<Answer<VoteRequest, bool>, ()> {
    Ok(Answer { from: request.voter.id, epoch: request.epoch, request, leader: None, result: Ok(true) })
}

/// A campaign that is won. In a first election, the test answers for the other voters, as if they had lost their disks afterwards.
pub(super) async fn elect(candidate: &Member, reached: &[&Member]) -> Leadership {
    let elected = candidate.campaign(|request| async move {
        match reached.iter().find(|voter| voter.id() == request.voter.id) {
            Some(voter) => Ok(voter.answer_vote(request).await.unwrap()),
            None if request.position.end_offset == Offset::ZERO => granted(request),
            None => Err(()),
        }
    });
    elected.await.unwrap().expect("the election is won")
}

/// An active leadership. These voters have its whole log.
pub(super) async fn lead(leader: &Member, others: &[&Member]) -> Leadership {
    let leadership = elect(leader, others).await;
    while_fetching(leader, others, leadership.activate()).await.unwrap();

    for other in others {
        catch_up(leader, other).await;
    }
    leadership
}

pub(super) async fn while_fetching<T>(
    leader: &Member,
    others: &[&Member],
    work: impl Future<Output = T>,
) -> T {
    let fetch_always = async |mut follower: Follower| loop {
        let answer = leader.answer_fetch(follower.request().unwrap(), std::future::pending()).await;
        follower.apply(answer.unwrap()).await.unwrap();
    };
    if others.is_empty() {
        return work.await;
    }

    let fetchers = select_all(others.iter().map(|other| Box::pin(fetch_always(other.follower()))));
    let Either::Left((result, _)) = select(pin!(work), fetchers).await;
    result
}

/// These voters show that they follow, but get no records.
pub(super) async fn remove(
    leadership: &Leadership,
    node: &Member,
    leader: &Member,
    others: &[&Member],
) -> Commit {
    let fetch = async || {
        for other in others {
            let _ = ask(leader, &other.follower(), 1).await;
        }
    };
    fetch().await;
    join(leadership.remove_voter(node.id()), fetch()).await.0.unwrap()
}

/// The answer to the follower's next request, without a wait for news.
pub(super) async fn ask(
    leader: &Member,
    follower: &Follower,
    bytes_max: usize,
) -> Answer<FetchRequest, FetchReply> {
    leader.answer_fetch(FetchRequest { bytes_max, ..follower.request().unwrap() }, async {}).await.unwrap()
}

pub(super) fn format_voter(place: &Place, id: i32, voters: i32, is_dynamic: bool) -> Member {
    if is_dynamic { dynamic(place, id, voters) } else { voter(&place.another(), id, voters) }
}

pub(super) async fn fetch_once(from: &Member, node: &Member) -> Result<bool, EngineError> {
    node.follower().apply(ask(from, &node.follower(), 70).await).await
}

/// Two checks of the quorum, during which only this follower fetches.
pub(super) async fn check_twice(leadership: &Leadership, leader: &Member, follower: &Member) {
    follower.learn(&ask(leader, &follower.follower(), 1).await).await.unwrap();
    for _ in 0..2 {
        let _ = ask(leader, &follower.follower(), 1).await;
        leadership.check_quorum().unwrap();
    }
}

/// Afterwards, the leader serves this new voter. Neither node gets records.
pub(super) async fn introduce(new: &Member, leader: &Member, other: &Member) {
    for node in [new, other, new, other] {
        node.learn(&ask(leader, &node.follower(), 1).await).await.unwrap();
    }
}

/// Fetches one batch after the other until `other` is at this offset of the leader's log, and tells the leader so.
pub(super) async fn fetch_up_to(leader: &Member, other: &Member, end: Offset) {
    leader.unchecked_log().flush().await.unwrap();
    other.unchecked_log().flush().await.unwrap();
    let mut follower = other.follower();

    for _ in 0..200 {
        let answer = ask(leader, &follower, 70).await;
        let is_there = other.ends().end == end
            && leader.unchecked_log().validate(end, other.unchecked_log().last_epoch())
                == kraftlog::bare_log::Validity::Valid;
        if is_there && answer.result.is_ok() {
            return;
        }
        follower.apply(answer).await.unwrap();
    }
    panic!("{other:?} does not reach offset {end}");
}

/// Afterwards, `other` has the leader's log and high watermark.
pub(super) async fn catch_up(leader: &Member, other: &Member) {
    leader.unchecked_log().flush().await.unwrap();
    fetch_up_to(leader, other, leader.ends().end).await;

    let mut follower = other.follower();
    assert!(follower.apply(ask(leader, &follower, 1).await).await.unwrap());
}

/// As a request of Kafka names it.
pub(super) fn cluster(id: Option<&str>) -> Cluster {
    Cluster { id: id.map(Into::into), static_voters: None }
}

pub(super) fn topic(name: &str) -> TopicRecord<'_> {
    let topic_id = Uuid::from_halves(1, BuildHasherDefault::<DefaultHasher>::new().hash_one(name));
    TopicRecord { name, topic_id, ..TopicRecord::default() }
}

/// Writes a topic, so that no later append shares its batch.
pub(super) async fn append_own_batch(leadership: &Leadership, leader: &Member, name: &str) {
    let _ = leadership.append([topic(name)]).unwrap();
    leader.unchecked_log().flush().await.unwrap();
}

/// The committed topics, sorted.
pub(super) async fn topics(member: &Member) -> Vec<String> {
    let image = member.loader().wait_for(member.ends().high_watermark).await.unwrap();
    image.topics().iter_by_name().map(|topic| topic.name().to_owned()).collect()
}

/// Replaces the committed records by a snapshot.
pub(super) async fn compact(member: &Member) -> kraftlog::SnapshotId {
    member.loader().wait_for(member.ends().high_watermark).await.unwrap();
    let id = member.loader().write_snapshot().await.unwrap().id;

    assert_eq!(member.unchecked_log().delete_before(id).await.unwrap(), id.end_offset);
    id
}

#[track_caller]
pub(super) fn refusal(result: Result<impl Debug, EngineError>) -> QuorumError {
    let error = result.unwrap_err();
    error.downcast_ref::<QuorumError>().unwrap_or_else(|| panic!("{error:?}")).clone()
}

/// A refusal after which the node can go on.
#[track_caller]
pub(super) fn retry(result: Result<impl Debug, EngineError>) -> QuorumError {
    assert_eq!(result.as_ref().unwrap_err().kind(), ErrorKind::Retry, "{result:?}");
    refusal(result)
}

/// The next append can be read, but is not durable until the result is called.
pub(super) fn delay_next_append(faults: &Faults) -> impl FnOnce() {
    let (release, released) = answer();
    faults.prefers_one_step.store(true, Ordering::SeqCst);
    *faults.before_append.lock().unwrap() = Some(Box::pin(released.get()));
    move || release.give(())
}

/// The end of what a leader has appended so far.
pub(super) fn queued_end(leadership: &Leadership) -> Offset {
    Offset(leadership.image().unwrap().provenance().end_offset)
}
