//! One or three voters on one machine. Each runs `Member::run` and `Member::answer`, and closes if its loop ends.
//!
//! A record is the salt of a SCRAM credential, because that can have any bytes.

use super::history::Running;
use super::records::{LogEnd, Record};
use super::setup::{Setup, address};
use crate::support::chain;
use futures_util::future::{Either, select};
use kraftlog::quorum::{Commit, Leadership, Member, Peer, Request, Response};
use kraftlog::{EngineError, NodeId, Offset};
use kraftlog_codecs::metadata::UserScramCredentialRecord;
use kraftlog_image::{Image, ScramUser};
use kraftlog_io::Rt;
use kraftlog_io::sim::Machine;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

/// In simulated time. What takes longer has stalled.
pub(super) const PATIENCE: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_millis(50);
const LINK_DELAY: Duration = Duration::from_millis(1);
const MECHANISM: i8 = 1;

pub(super) struct Voters<'a> {
    machine: &'a Machine,
    setup: Setup,
    network: Rc<Network>,
}

struct Network {
    rt: Arc<dyn Rt>,
    /// Those whose loop runs.
    members: RefCell<BTreeMap<NodeId, Member>>,
    /// Why the loops of the others have ended.
    errors: RefCell<BTreeMap<NodeId, String>>,
    cut_off: Cell<Option<NodeId>>,
}

impl<'a> Voters<'a> {
    /// None of them runs yet.
    pub(super) fn new(machine: &'a Machine, setup: Setup) -> Voters<'a> {
        let network = Network {
            rt: machine.rt(),
            members: RefCell::default(),
            errors: RefCell::default(),
            cut_off: Cell::default(),
        };
        Voters { machine, setup, network: Rc::new(network) }
    }

    pub(super) fn start(&self, node: NodeId) -> Result<(), String> {
        let builder = Member::builder(self.setup.node_config(node))
            .runtime(self.machine.rt(), self.machine.backend())
            .log_options(|options| self.setup.change_options(options));
        let member = self.machine.block_on(builder.start()).map_err(|error| chain(&error))?;

        self.network.members.borrow_mut().insert(node, member.clone());
        self.machine.spawn(Rc::clone(&self.network).run(member));
        Ok(())
    }

    pub(super) fn member(&self, node: NodeId) -> Option<Member> {
        self.network.members.borrow().get(&node).cloned()
    }

    /// Why the loop of this node has ended.
    pub(super) fn error(&self, node: NodeId) -> Option<String> {
        self.network.errors.borrow().get(&node).cloned()
    }

    /// The error or the obstacle of each node that has one.
    pub(super) fn troubles(&self) -> String {
        let trouble = |node| self.error(node).or_else(|| Some(chain(&self.member(node)?.obstacle()?)));
        let troubles = self.setup.nodes().into_iter().filter_map(|node| Some((node, trouble(node)?)));
        format!("{:?}", BTreeMap::from_iter(troubles.map(|(node, trouble)| (node.0, trouble))))
    }

    /// The leader of the highest epoch that is not cut off.
    pub(super) fn leader(&self) -> Option<(Member, Leadership)> {
        let members = self.network.members.borrow();
        let connected = members.values().filter(|member| self.network.cut_off.get() != Some(member.id()));

        let leaders = connected.filter_map(|member| Some((member.clone(), member.leadership()?)));
        leaders.max_by_key(|(_, leadership)| leadership.epoch())
    }

    /// Runs the nodes until `look` finds something.
    pub(super) fn wait_for<T>(&self, limit: Duration, mut look: impl FnMut() -> Option<T>) -> Option<T> {
        let end = self.network.rt.monotonic() + limit;
        loop {
            let found = look();
            if found.is_some() || self.network.rt.monotonic() >= end {
                return found;
            }
            self.machine.block_on(self.network.rt.sleep(LOOK_EVERY));
        }
    }

    /// Runs the nodes until this work ends.
    pub(super) fn run<T>(&self, work: impl Future<Output = Result<T, EngineError>>) -> Result<T, String> {
        let work = pin!(work);
        match self.machine.block_on(select(work, self.network.rt.sleep(PATIENCE))) {
            Either::Left((result, _)) => result.map_err(|error| chain(&error)),
            Either::Right(_) => Err(format!("a call does not return: {}", self.troubles())),
        }
    }

    fn next_leader(&self) -> Result<(Member, Leadership), String> {
        self.wait_for(PATIENCE, || self.leader()).ok_or_else(|| format!("nobody leads: {}", self.troubles()))
    }
}

impl Running for Voters<'_> {
    fn writer(&self) -> Result<(NodeId, LogEnd), String> {
        let (member, leadership) = self.next_leader()?;
        Ok((member.id(), LogEnd { offset: member.ends().end, epoch: leadership.epoch() }))
    }

    fn append(&self, records: &[Record], acknowledge: &mut dyn FnMut(Offset)) -> Result<(), String> {
        let (_, leadership) = self.next_leader()?;
        self.run(async {
            let commits = records.iter().map(|record| append(&leadership, record));
            for commit in commits.collect::<Result<Vec<_>, _>>()? {
                acknowledge(commit.committed().await?);
            }
            Ok(())
        })
    }

    fn begin_append(&self, record: &Record) -> Result<(), String> {
        let (_, leadership) = self.next_leader()?;
        self.run(async { append(&leadership, record).map(drop) })
    }

    fn compact(&self, end: Offset, _: &[Record]) -> Result<(), String> {
        let connected =
            self.setup.nodes().into_iter().filter(|node| self.network.cut_off.get() != Some(*node));
        for member in connected.filter_map(|node| self.member(node)) {
            self.run(async {
                member.loader().wait_for(end).await?;
                member.loader().write_snapshot().await?;
                Ok(member.unchecked_log().clean().await.map(drop)?)
            })?;
        }
        Ok(())
    }

    fn close(&self) -> Result<(), String> {
        let members = self.network.members.take();
        let mut connected = members.values().filter(|member| self.network.cut_off.get() != Some(member.id()));
        connected.try_for_each(|member| self.run(member.close()))
    }

    fn cut_off(&self, node: NodeId) {
        self.network.cut_off.set(Some(node));
    }
}

impl Network {
    async fn run(self: Rc<Network>, member: Member) {
        let send = |to, request| self.send(member.id(), to, request);
        let ended = member.run(send, |time| self.rt.sleep(time), std::future::pending::<()>()).await;

        self.members.borrow_mut().remove(&member.id());
        let _ = member.close().await;
        let error = ended.err().map_or("its loop has ended".to_owned(), |error| chain(&error));
        self.errors.borrow_mut().insert(member.id(), error);
    }

    async fn send(&self, from: NodeId, to: Peer, request: Request) -> Result<Response, String> {
        self.rt.sleep(LINK_DELAY).await;
        let member =
            self.members.borrow().values().find(|member| address(member.id()) == to.address).cloned();
        let member = member.ok_or("nobody listens")?;

        self.check_link([from, member.id()])?;
        let response = member.answer(request, |time| self.rt.sleep(time)).await;
        self.rt.sleep(LINK_DELAY).await;
        self.check_link([from, member.id()])?;

        response.map_err(|error| chain(&error))
    }

    fn check_link(&self, ends: [NodeId; 2]) -> Result<(), &'static str> {
        if self.cut_off.get().is_some_and(|node| ends.contains(&node)) {
            Err("it is cut off")
        } else {
            Ok(())
        }
    }
}

pub(super) fn append(leadership: &Leadership, record: &Record) -> Result<Commit, EngineError> {
    leadership.append([UserScramCredentialRecord {
        name: record.name(),
        mechanism: MECHANISM,
        salt: &record.0,
        iterations: 4096,
        ..Default::default()
    }])
}

pub(super) fn has_record(image: &Image, record: &Record) -> bool {
    let user = ScramUser { mechanism: MECHANISM, name: record.name().into() };
    image.scram_credentials().get(&user).is_some_and(|credential| credential.salt == record.0)
}
