//! The state that a revert wants: an earlier one, or the present one with the settings of a script.

use super::args::RevertArgs;
use super::failure;
use crate::base::exit::{Failure, io_failure};
use crate::options::source::Purpose;
use crate::views::state::load::load;
use kraftlog_image::Image;
use kraftlog_replica::revert::{Revert, Subject};
use kraftlog_tools::offline::State;
use kraftlog_tools::restore::settings_script::{Ending, ScriptError, SettingsScript};
use std::fs::File;
use std::io::Read;

/// Enough for the lines of several hundred thousand topics.
const SCRIPT_BYTES_MAX: u64 = 128 << 20;

/// What SOURCE has.
pub(super) enum Goal {
    Earlier(Box<State>),
    Script(SettingsScript),
}

/// A goal for one state of the cluster.
pub(super) enum Wanted<'a> {
    Earlier(&'a State),
    Ending(Ending),
}

impl Goal {
    pub(super) fn read(args: &RevertArgs) -> Result<Goal, Failure> {
        if !args.end_suspension {
            let opened = args.read.open(std::slice::from_ref(&args.source), args.at, Purpose::Change)?;
            return Ok(Goal::Earlier(Box::new(load(&opened.sources[0], args.at, args.threads)?)));
        }

        let mut bytes = Vec::new();
        let read =
            File::open(&args.source).and_then(|file| file.take(SCRIPT_BYTES_MAX).read_to_end(&mut bytes));
        read.map_err(|error| io_failure(&args.source, "read", &error))?;

        let is_whole = (bytes.len() as u64) < SCRIPT_BYTES_MAX;
        let script = if is_whole { SettingsScript::parse(&bytes) } else { Err(ScriptError::NoScript) };
        script.map(Goal::Script).map_err(|error| failure::of_script(&error, args))
    }

    /// `None` if any cluster will do. It also refuses a state that is no source for a revert.
    pub(super) fn cluster_id<'a>(&'a self, args: &'a RevertArgs) -> Result<Option<&'a str>, Failure> {
        match self {
            Goal::Earlier(state) => Revert::from_state(state, args.destination(), &|_| false)
                .map(|revert| revert.cluster_id)
                .map_err(|error| failure::of_source(&error, args)),
            Goal::Script(script) => script
                .agreed_cluster_id(args.cluster_id.as_deref())
                .map(Some)
                .map_err(|error| failure::of_script(&error, args)),
        }
    }

    /// True for a script of 0.1.2.
    pub(super) fn has_unchecked_fallback(&self) -> bool {
        matches!(self, Goal::Script(script) if script.has_unchecked_fallback)
    }

    pub(super) fn wanted(&self, live: &Image, args: &RevertArgs) -> Result<Wanted<'_>, Failure> {
        match self {
            Goal::Earlier(state) => Ok(Wanted::Earlier(state)),
            Goal::Script(script) => {
                let refusal = |error| failure::of_ending(&error, &script.header_for(live), args);
                script.ending(live).map(Wanted::Ending).map_err(refusal)
            }
        }
    }
}

impl Wanted<'_> {
    /// False if a topic stays suspended after all changes of the plan.
    pub(super) fn is_complete(&self) -> bool {
        match self {
            Wanted::Earlier(_) => true,
            Wanted::Ending(ending) => ending.is_complete(),
        }
    }

    pub(super) fn selects(&self, subject: Subject<'_>, args: &RevertArgs) -> bool {
        match (self, subject) {
            (Wanted::Earlier(_), _) => args.selects(subject),
            (Wanted::Ending(ending), Subject::Config(resource, name)) => ending.changes(resource, name),
            (Wanted::Ending(_), _) => false,
        }
    }

    pub(super) fn revert<'a>(
        &'a self,
        args: &RevertArgs,
        selects: &'a (dyn Fn(Subject<'_>) -> bool + Sync),
    ) -> Revert<'a> {
        let image = match self {
            Wanted::Earlier(state) => &state.image,
            Wanted::Ending(ending) => &ending.wanted,
        };

        let mut revert = Revert::new(image, selects);
        revert.accepted = args.accepted();
        revert.is_other_cluster = args.other_cluster;
        revert.places_anew = args.place_anew;
        revert
    }
}
