//! Changes between search and session.

use super::history::OldLeader;
use super::retry::Retry;
use super::search::{Search, Searched, Wishes};
use super::session::Session;
use super::steps::{Action, CopyState, Event};
use crate::error::{ControllerFault, ObserveError};
use crate::wire::{Address, Quorum};

pub(crate) struct Protocol {
    wishes: Wishes,
    retry: Retry,
    old_leader: OldLeader,
    phase: Phase,
    /// What the last search has found, until the copy follows it.
    found: Option<(Quorum, Option<Address>)>,
}

enum Phase {
    Search(Search),
    Session(Session),
}

impl Protocol {
    pub(crate) fn new(controllers: Vec<Address>, wishes: Wishes, once: bool) -> Protocol {
        let retry = Retry::new(controllers, !once);
        Protocol {
            wishes,
            phase: Phase::Search(Search::new(retry.address())),
            retry,
            old_leader: OldLeader::default(),
            found: None,
        }
    }

    /// `copy` is `None` until [`Action::Create`] has succeeded in an empty directory.
    pub(crate) fn next(&mut self, event: Event, copy: Option<&CopyState>) -> Action {
        self.advance(event, copy).unwrap_or_else(|error| {
            let pause = self.retry.failed(&error);
            self.phase = Phase::Search(Search::new(self.retry.address()));
            match pause {
                Some(pause) => Action::Pause(pause, error),
                None => Action::Stop(error),
            }
        })
    }

    /// The host name of the last request has an address that does not accept connections.
    pub(crate) fn passed_address(&mut self) {
        self.retry.missed_one();
    }

    /// The controller that is asked now.
    pub(crate) fn address(&self) -> Address {
        match &self.phase {
            Phase::Search(search) => search.address.clone(),
            Phase::Session(session) => session.leader().1.clone(),
        }
    }

    pub(crate) fn session(&mut self) -> Option<&mut Session> {
        match &mut self.phase {
            Phase::Search(_) => None,
            Phase::Session(session) => Some(session),
        }
    }

    fn advance(&mut self, event: Event, copy: Option<&CopyState>) -> Result<Action, ObserveError> {
        let existing = || copy.expect("a search ends only after the copy was created");
        let search = match &mut self.phase {
            Phase::Search(search) => search,
            Phase::Session(session) => {
                let action = session.next(event, existing())?;
                if session.has_stored() {
                    // Only now, because another quorum must not replace the addresses of ours.
                    if let Some((quorum, named)) = self.found.take() {
                        self.retry.learn(&quorum, named.as_ref());
                    }
                    self.retry.stored();
                }
                return Ok(action);
            }
        };
        if search.was_accepted {
            self.retry.accepted();
        }
        let quorum = match search.next(event, copy, &self.wishes)? {
            Searched::Next(action) => return Ok(action),
            Searched::Found(quorum) => quorum,
        };
        self.found = Some((quorum.clone(), search.named.clone()));
        let (address, leader) = (search.address.clone(), quorum.leader);
        match self.old_leader.may_follow(existing(), &quorum) {
            Ok(true) => self.phase = Phase::Session(Session::new(address, quorum)),
            Ok(false) => return Err(ObserveError::Controller { address, fault: ControllerFault::NotLeader }),
            Err(evidence) => return Err(ObserveError::OtherHistory { leader, evidence }),
        }
        self.advance(Event::Done, copy)
    }
}
