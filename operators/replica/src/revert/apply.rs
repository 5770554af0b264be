//! Sends the items of a plan in rounds.
//!
//! Each round reads the state of the cluster, plans again, and sends what the first plan covers. So a lost answer does no harm, each risk is
//! judged on the present values, and nothing is sent that the first plan has not shown. An item is done only if a state has its result.

use super::binding::Shown;
use super::effect::Effect;
use super::live::{Live, PATIENCE_MAX, RevertError};
use super::outcome::{Outcome, Standing};
use super::plan::{Item, Plan};
use super::planner::Revert;
use super::requests::first_request_len;
use super::stage::Stage;
use super::target::{Indexed, Target};
use super::validation;
use crate::config::ObserverConfig;
use crate::error::ControllerFault;
use crate::net::{Network, Tcp};
use crate::wire::{Address, Alteration, Request, Response};
use kraftlog_core::Leader;
use kraftlog_core::image::{ConfigResource, Image, Topic};
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

struct Run<'a, P> {
    revert: &'a Revert<'a>,
    /// The items that may be sent.
    shown: Shown<'a>,
    items: Vec<(Item, Standing)>,
    places: HashMap<Target, usize>,
    network: Tcp,
    progress: P,
    patience: Duration,
    /// Moves with each item that is accepted.
    deadline: Instant,
    /// A throttled controller reads nothing more from the connection until then.
    throttled_until: Instant,
    has_sent: bool,
}

impl Revert<'_> {
    /// Applies a plan of this revert to the cluster of `config`, and reads the result back. It follows a new leader, and waits while it is
    /// throttled. It gives up after `patience` without any progress. `progress` gets the number of items that were just accepted.
    ///
    /// The revert or `config` must name the cluster for which the plan was made, and neither another one; otherwise nothing is sent. Give `config`
    /// a new directory, so that the copy of [`live_state`](super::live_state) keeps the state before the revert.
    ///
    /// # Panics
    /// As [`live_state`](super::live_state).
    ///
    /// # Cancel safety
    /// Any part of the plan may have been applied. A new plan has the rest.
    pub async fn apply(
        &self,
        plan: &Plan,
        mut config: ObserverConfig,
        patience: Duration,
        progress: impl FnMut(usize),
    ) -> Outcome {
        let patience = patience.min(PATIENCE_MAX);
        let mut run = Run {
            revert: self,
            shown: Shown::new(plan, plan.items.iter().filter(|item| !item.is_held)),
            items: plan.items.iter().map(|item| (item.clone(), unsent(item))).collect(),
            places: plan.items.iter().map(|item| Target::of(&item.alteration)).zip(0..).collect(),
            network: Tcp::new(&config.connection),
            progress,
            patience,
            deadline: Instant::now() + patience,
            throttled_until: Instant::now(),
            has_sent: false,
        };
        assert_eq!(run.places.len(), run.items.len(), "each item of a plan has its own target");

        match self.agreed_cluster_id(&config) {
            Ok(id) => config.cluster_id = Some(id),
            Err(error) => return Outcome { items: run.items, read_back: Err(error) },
        }

        // Nobody needs this copy afterwards, so a failed close loses nothing.
        let (read_back, _) =
            Live::beside(config, patience, |_| {}, async |live| run.rounds(live).await).await;
        run.mark_unconfirmed(read_back.as_ref().ok());
        Outcome { items: run.items, read_back }
    }

    fn agreed_cluster_id(&self, config: &ObserverConfig) -> Result<String, RevertError> {
        match (self.cluster_id, config.cluster_id.as_deref()) {
            (Some(own), Some(other)) if own != other => Err(RevertError::TwoClusterIds),
            (Some(id), _) | (None, Some(id)) => Ok(id.to_owned()),
            (None, None) => Err(RevertError::NoClusterId),
        }
    }
}

impl<P: FnMut(usize)> Run<'_, P> {
    async fn rounds(&mut self, live: &mut Live) -> Result<Image, RevertError> {
        let mut has_new_acls = false;
        loop {
            let (image, leader, address) = live.state().await?;
            self.mark_done(&image);
            let (pending, unplanned) = self.plan_again(&image, has_new_acls);
            let has_time = Instant::now().max(self.throttled_until) < self.deadline || !self.has_sent;
            if pending.is_empty() || !has_time {
                self.items.extend(unplanned.into_iter().map(|item| (item, Standing::NotPlanned)));
                return Ok(image);
            }
            // The values that were just read would be old after the pause.
            if self.throttled_until > Instant::now() {
                sleep_until(self.throttled_until).await;
                continue;
            }
            has_new_acls = false;
            let stages = Vec::from_iter(self.items.iter().map(|(item, _)| Stage::of(&item.alteration)));
            for places in pending.chunk_by(|one, next| stages[*one] == stages[*next]) {
                let stage = stages[places[0]];
                if self.awaits_acls(stage) {
                    places.iter().for_each(|at| self.items[*at].1 = Standing::AwaitsAcls);
                    continue;
                }
                has_new_acls |= self.send_all(places, live, leader, &address).await > 0 && stage.has_acls();
            }
        }
    }

    fn mark_done(&mut self, image: &Image) {
        let state = Indexed::new(image);
        for (item, standing) in &mut self.items {
            if state.has_result(&item.alteration) {
                if !matches!(standing, Standing::Done | Standing::Accepted) {
                    self.deadline = Instant::now() + self.patience;
                }
                *standing = Standing::Done;
            } else if matches!(standing, Standing::Done) {
                *standing = Standing::Accepted;
            }
        }
    }

    /// Returns the places of the items to send, and the items that only the new plan has.
    fn plan_again(&mut self, image: &Image, has_new_acls: bool) -> (Vec<usize>, Vec<Item>) {
        let (mut pending, mut unplanned) = (Vec::new(), Vec::new());
        let mut has_later_parts = false;
        for item in self.revert.plan_covered(image, &self.shown).items {
            let Some(at) = self.places.get(&Target::of(&item.alteration)).copied() else {
                unplanned.push(item);
                continue;
            };
            let standing = &self.items[at].1;
            // The revert may have brought back its own rights.
            let lacked_acl = matches!(standing, Standing::Refused(refusal) if refusal.lacks_acl());
            if standing.may_succeed_later()
                || matches!(standing, Standing::AwaitsAcls)
                || (has_new_acls && lacked_acl)
            {
                if item.is_held {
                    self.items[at].1 = unsent(&item);
                } else if is_later_part(&item.alteration, image) {
                    has_later_parts = true;
                } else {
                    pending.push(at);
                }
                self.items[at].0 = item;
            }
        }

        // The next round has those parts, and they come before the quotas and the ACLs.
        let is_early = |at: &usize| Stage::of(&self.items[*at].0.alteration) <= Stage::Partitions;
        if has_later_parts && pending.iter().any(is_early) {
            pending.retain(is_early);
        }

        // The first one has the earliest stage, so all others wait, too.
        let waits = |at: &usize| matches!(&self.items[*at], (item, Standing::AwaitsAcls) if self.awaits_acls(Stage::of(&item.alteration)));
        if pending.first().is_some_and(waits) {
            pending.clear();
        }
        (pending, unplanned)
    }

    /// A broker that refuses one value ignores all changes that came with it.
    fn mark_unconfirmed(&mut self, result: Option<&Image>) {
        let is_in_doubt = |(item, standing): &(Item, Standing)| {
            let may_be_stored =
                matches!(standing, Standing::Done | Standing::Accepted | Standing::Unanswered(_));
            may_be_stored && item.effects.iter().any(Effect::may_be_refused)
        };
        let may_refuse = |image| validation::may_refuse(self.revert.earlier, image);
        if !self.items.iter().any(is_in_doubt) && !result.is_some_and(may_refuse) {
            return;
        }

        for (item, standing) in &mut self.items {
            let is_of_brokers = matches!(&item.alteration, Alteration::Config { resource, .. } if resource.resource_type == ConfigResource::BROKER);
            if is_of_brokers && matches!(standing, Standing::Done) {
                *standing = Standing::Unconfirmed;
            }
        }
    }

    /// No stage waits for an item that will not be sent: the effects of the others were judged without it.
    fn awaits_acls(&self, stage: Stage) -> bool {
        self.items.iter().any(|(item, standing)| {
            let other = Stage::of(&item.alteration);
            let is_settled = matches!(
                standing,
                Standing::Done | Standing::Accepted | Standing::Held | Standing::NotPlanned
            );
            other.has_acls() && other < stage && !is_settled
        })
    }

    /// Sends items of one stage, until one request must be repeated. Returns how many were accepted.
    async fn send_all(&mut self, places: &[usize], live: &mut Live, leader: Leader, to: &Address) -> usize {
        let alterations = Vec::from_iter(places.iter().map(|at| self.items[*at].0.alteration.clone()));
        let (mut sent, mut all_accepted) = (0, 0);
        while sent < places.len() {
            let part = &alterations[sent..][..first_request_len(&alterations[sent..])];
            self.has_sent = true;
            let answer =
                live.while_leading(leader, self.network.ask(to, &Request::Alter(part.to_vec()))).await;
            let (standings, throttle) = standings(part, answer.unwrap_or(Err(ControllerFault::NotLeader)));
            let accepted = standings.iter().filter(|standing| matches!(standing, Standing::Accepted)).count();
            let must_pause = !throttle.is_zero() || standings.iter().any(Standing::may_succeed_later);
            places[sent..].iter().zip(standings).for_each(|(at, standing)| self.items[*at].1 = standing);
            (sent, all_accepted) = (sent + part.len(), all_accepted + accepted);
            if accepted > 0 {
                self.deadline = Instant::now() + self.patience;
                (self.progress)(accepted);
            }
            if must_pause {
                self.throttled_until = self.throttled_until.max(Instant::now() + throttle);
                self.network.disconnect();
                break;
            }
        }
        all_accepted
    }
}

fn unsent(item: &Item) -> Standing {
    match (item.is_unplanned, item.is_held) {
        (true, _) => Standing::NotPlanned,
        (false, true) => Standing::Held,
        (false, false) => Standing::NotSent,
    }
}

/// A request names the total number of partitions. So it would also add those of an earlier part that has failed.
fn is_later_part(alteration: &Alteration, image: &Image) -> bool {
    let Alteration::AddPartitions(new) = alteration else { return false };
    let count = image.topics().by_name(&new.topic).map_or(0, Topic::partition_count);
    count < (0..new.ids.start).len()
}

/// The standing of each alteration of a request, and the time for which the controller throttles.
fn standings(sent: &[Alteration], answer: Result<Response, ControllerFault>) -> (Vec<Standing>, Duration) {
    let (verdicts, throttle) = match answer {
        Ok(Response::Altered { verdicts, throttle }) => (HashMap::<_, _>::from_iter(verdicts), throttle),
        Ok(_) => (HashMap::new(), Duration::ZERO),
        Err(fault) => return (vec![Standing::Unanswered(fault); sent.len()], Duration::ZERO),
    };
    let missing = || Standing::Unanswered(ControllerFault::invalid("it lacks a part of the request"));
    let of =
        |(index, one): (usize, &Alteration)| verdicts.get(&one.key(index)).map_or_else(missing, Standing::of);
    (sent.iter().enumerate().map(of).collect(), throttle)
}
