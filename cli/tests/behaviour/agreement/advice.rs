//! Runs `repair` and `restore`, and every such command that is printed. Each begins with the files as the events left them.

use super::evidence::Evidence;
use super::files::{Dir, META};
use super::open;
use super::round::{COPY, NEW, NEW_CONFIG, NODE, Round};
use super::said::Said;
use super::statements::{LOSES_NOTHING, Report, Statements, blames_log, list};
use super::steps::Step;
use super::truth::{Role, has_static_voters};
use std::fs;

const STEPS_MAX: usize = 40;
const RESULT_CONFIG: &str = "result.properties";

/// A directory that a command has changed with success, and on which its node can lead alone.
pub(super) struct Rescued {
    pub(super) command: String,
    pub(super) dir: Dir,
    pub(super) topics: Vec<String>,
}

struct Follower<'a, 'b> {
    round: &'a mut Round<'b>,
    statements: &'a Statements,
    /// What `Dir::read` gave before any command.
    node: Dir,
    rescued: Vec<Rescued>,
}

pub(super) fn follow(round: &mut Round<'_>, statements: &Statements, node: Dir) -> Vec<Rescued> {
    let first = ["repair", "repair --from COPY", "restore", "restore --from COPY"];
    let mut waiting = Vec::from_iter(first.iter().filter_map(|line| Step::parse(round, line)));
    for said in [&statements.deep, &statements.with_copy, &statements.check_start] {
        waiting.extend(Step::printed_by(round, said));
    }
    let mut follower = Follower { round, statements, node, rescued: Vec::new() };
    let mut done = Vec::new();
    while !waiting.is_empty() {
        let step = waiting.remove(0);
        if !done.contains(&step) {
            let plan = follower.take(&step);
            follower.round.forbid(done.len() == STEPS_MAX, &plan, "3: the advice does not end");
            waiting.extend(
                Step::printed_by(follower.round, &plan).into_iter().filter(|_| done.len() < STEPS_MAX),
            );
            done.push(step);
        }
    }
    follower.rescued
}

impl Follower<'_, '_> {
    /// Returns the plan.
    fn take(&mut self, step: &Step) -> Said {
        let plan = step.run(self.round, &[]);
        self.round.forbid(plan.err.contains("Usage:"), &plan, "3: a printed command has invalid arguments");
        if step.is_restore {
            self.check_restore_plan(step, &plan)
        } else {
            self.check_repair_plan(step, &plan)
        }
        let is_possible = plan.code <= 1;
        if !self.has_kept_files(&plan) || !(is_possible || self.round.story.insists) {
            return plan;
        }
        let done = step.run(self.round, &["--yes"]);
        self.round.forbid(
            done.code != plan.code,
            &done,
            "1: --yes ends with another exit code than its plan",
        );
        if done.code > 1 {
            self.has_kept_files(&done);
            return plan;
        }
        let home = if step.names(&self.round.path(NEW_CONFIG)) { NEW } else { NODE };
        let result = self.round.read(home);
        let is_changed = result != self.node;
        self.check_records(step, &done, &result, home);
        if done.code == 0 {
            self.check_success(step, &done, &result, home);
        }
        if step.is_restore && is_changed && !step.names(&self.round.path(COPY)) {
            self.check_later_copy(home);
        }
        if is_changed {
            self.round.reset();
        }
        plan
    }

    fn has_kept_files(&mut self, said: &Said) -> bool {
        let has_kept = self.round.read(NODE) == self.node && self.round.read(NEW) == Dir::default();
        self.round.forbid(!has_kept, said, "0: a plan or a refusal changes files");
        if !has_kept {
            self.round.reset();
        }
        has_kept
    }

    fn check_repair_plan(&mut self, step: &Step, plan: &Said) {
        let reports = [&self.statements.plain, &self.statements.deep].map(Report::of);
        let is_promised = reports.iter().all(|report| report.is_sound() || report.promises_repair());
        let is_refused = is_promised && plan.code > 1 && !step.has("--from") && !step.accepts_loss();
        self.round.forbid(is_refused, plan, "1: verify says sound or \"loses nothing\", but repair refuses");
        let says_sound = plan.out.lines().next().is_some_and(|line| line.ends_with(": sound"));
        let is_denied = says_sound && reports[0].log_damage().is_some();
        self.round.forbid(is_denied, plan, "1: verify finds a corrupt log, but repair says sound");
        if let Some(sign) = self.round.own.proof() {
            self.round.forbid(says_sound, plan, format!("2: repair says sound [{}]", sign.name));
            let says_no_loss = plan.has(LOSES_NOTHING);
            self.round.forbid(says_no_loss, plan, format!("2: repair says \"{LOSES_NOTHING}\""));
        }
    }

    fn check_restore_plan(&mut self, step: &Step, plan: &Said) {
        let (round, plain) = (&mut *self.round, Report::of(&self.statements.plain));
        let (node, copy) = (round.path(NODE), round.path(COPY));
        let is_unusable = list(&plan.json["unusableCopies"]).iter().any(|bad| bad["name"] == *node);
        let is_sound =
            plain.is_intact() && Report::of(&self.statements.deep).is_intact() && round.own.reach > 0;
        round.forbid(
            is_sound && is_unusable,
            plan,
            "1: verify says sound, but restore cannot use the directory",
        );
        if plan.code != 0 || step.accepts_loss() {
            return;
        }
        // Without a choice, there is nothing to restore, and the node is to start on its own files.
        let chosen = plan.json["chosen"].as_str().unwrap_or(&node);
        if let Some(damage) = plain
            .log_damage()
            .filter(|damage| chosen == node && !(plain.has_snapshot_after_damage() && plan.has(damage)))
        {
            round.forbid(
                true,
                plan,
                format!("1: verify finds a corrupt log, but restore uses it [{damage}]"),
            );
        }
        let is_silent =
            chosen == node && plain.may_be_short() && !plan.has("index") && !plan.has("LogMayBeShort");
        round.forbid(is_silent, plan, "1: verify says LogMayBeShort, but restore does not warn");
        if step.names(&copy) {
            round.forbid(round.has_two_histories(), plan, "1: restore chooses between two histories");
            let newest = self.statements.with_copy.json["newest"].as_str();
            let is_other = newest.is_some_and(|newest| (newest == copy) != (chosen == copy));
            let is_other = is_other && round.own.has != round.other.has;
            round.forbid(is_other, plan, "1: restore chooses another log than the newest one of verify");
        }
    }

    /// Property 3, and that no command hides a loss that the files showed.
    fn check_records(&mut self, step: &Step, done: &Said, result: &Dir, home: &str) {
        let (round, name) = (&mut *self.round, if step.is_restore { "restore" } else { "repair" });
        let (story, copy) = (round.story, round.path(COPY));
        let read = if step.is_restore { Evidence::of_restored } else { Evidence::of };
        let (as_own, as_other) = (read(result, &story.node.origin), read(result, &story.copy.origin));
        let is_related = story.node.origin.has_history_of(&story.copy.origin);
        let (own, other) = (&round.own, &round.other);
        let lacks_own = as_own.reach < own.has;
        let lacks_other = step.names(&copy)
            && if step.is_restore {
                as_other.reach < other.has
            } else {
                // A repair gives back what the node had. If none of its files shows a loss, it need only name the newer copy.
                let is_named = own.lost_end.is_none_or(|sign| sign.end <= as_own.reach) && done.has("newer");
                // A repair takes no batch whose epoch is in doubt.
                let usable = other.changed.first().map_or(other.reach, |first| other.reach.min(*first));
                is_related && as_own.reach < usable.min(story.node.origin.end) && !is_named
            };
        let hidden_loss = own
            .lost_end
            .filter(|sign| !sign.may_be_truncation && as_own.reach < sign.end.min(story.node.origin.end));
        // The offsets of another history say nothing about the copy.
        let hidden_loss = hidden_loss.filter(|_| is_related || !step.names(&copy));
        let is_known = |base: &i64| own.hidden.contains(base) || other.hidden.contains(base);
        let keeps_change = is_related && !as_own.changed.iter().all(is_known);
        let mut rules =
            vec![(keeps_change, format!("4: {name} succeeds, and its result has a changed batch"))];
        if step.accepts_loss() {
            let takes_copy = step.value("--older-copy") == Some(&copy);
            let (kept, had) =
                if takes_copy { (as_other.reach, other.reach) } else { (as_own.reach, own.reach) };
            // The first offset that is lost, or the directory that has more.
            let is_stated = done.has(&kept.to_string()) || done.has(if takes_copy { NODE } else { COPY });
            let is_lost = lacks_own || (lacks_other && step.is_restore) || hidden_loss.is_some();
            // A batch with a wrong epoch has its records, but only a copy can tell whether it or the one before it is wrong.
            let (changed, origin) = if takes_copy {
                (&other.changed, &story.copy.origin)
            } else {
                (&own.changed, &story.node.origin)
            };
            let after = origin.history.batches.get(&kept).map_or(kept, |batch| batch.next());
            let ends_at_change = changed.contains(&kept) || changed.contains(&after);
            rules.push((
                kept < had && !ends_at_change,
                format!("3: {name} loses more than the operator has accepted"),
            ));
            rules.push((
                is_lost && !is_stated,
                format!("3: {name} does not state the loss that the operator accepts"),
            ));
        } else {
            let by = hidden_loss.map_or("", |sign| sign.name);
            rules.push((lacks_own, format!("3: {name} loses records that the node had")));
            rules.push((lacks_other, format!("3: {name} leaves out records that the copy had")));
            rules.push((
                hidden_loss.is_some(),
                format!("2: {name} succeeds although records are missing [{by}]"),
            ));
        }
        rules.into_iter().for_each(|(is_broken, rule)| round.forbid(is_broken, done, rule));

        let is_alone = step.is_restore || story.node.origin.role == Role::OnlyVoter;
        let (evidence, subject) =
            if as_other.reach > as_own.reach { (as_other, &story.copy) } else { (as_own, &story.node) };
        if done.code == 0
            && is_alone
            && result.others.contains_key(META)
            && evidence.reach > 0
            && (home == NEW || *result != self.node)
        {
            let topics = subject.origin.history.topics(evidence.reach).into_values().collect();
            self.rescued.push(Rescued { command: done.command.clone(), dir: result.clone(), topics });
        }
    }

    /// Property 4.
    fn check_success(&mut self, step: &Step, done: &Said, result: &Dir, home: &str) {
        let name = if step.is_restore { "restore" } else { "repair" };
        if *result == self.node {
            let (deep, check_start) = (Report::of(&self.statements.deep), &self.statements.check_start);
            // A restore that has nothing to do only says that the node can start, and `repair DIR` does not know the configuration.
            let verdict = if step.has("-c") { deep } else { Report::of(&self.statements.plain) };
            let is_good = if step.is_restore {
                deep.log_damage().is_none() && !blames_log(check_start)
            } else {
                verdict.is_intact()
            };
            return self.round.forbid(
                !is_good,
                done,
                format!("4: {name} has nothing to do, but the directory is not sound"),
            );
        }
        // The steps of a restore change the configuration of a quorum that becomes dynamic.
        let is_static = if step.is_restore {
            has_static_voters(result)
        } else {
            self.round.story.node.origin.is_static()
        };
        self.round.configure(RESULT_CONFIG, home, is_static);
        let config = self.round.path(RESULT_CONFIG);
        let target = step.value("").map_or(vec!["-c", &config], |dir| vec![dir]);
        let verify = self.round.json(&[&["verify", "--deep"], &target[..]].concat());
        let report = Report::of(&verify);
        let finding =
            report.damage().next().and_then(|finding| finding["name"].as_str()).unwrap_or("an error");
        self.round.forbid(
            verify.code != 0 && !(report.is_intact() && report.names_unknown_record()),
            done,
            format!("4: {name} succeeds, but its result is not sound [{finding}]"),
        );
        // Without a configuration, a log that has no identity is a saved copy, on which no node is to start.
        if !step.has("-c") && !result.others.contains_key(META) {
            return;
        }
        let mut check_start = self.round.json(&["check-start", "-c", &config]);
        if step.is_restore && done.out.contains("LostRecords") {
            check_start = without_named_partitions(self.round, home, check_start);
        }
        self.round.forbid(
            blames_log(&check_start),
            done,
            format!("4: {name} succeeds, but check-start refuses its result"),
        );
        if report.is_sound() {
            let config = open::configured(self.round, home, is_static);
            let is_refused = open::as_voter(self.round, result, config).is_err();
            self.round.forbid(
                is_refused,
                done,
                format!("4: {name} succeeds, but a voter does not open its result"),
            );
        }
    }

    /// The operator finds the copy only after the restore, and names it then.
    fn check_later_copy(&mut self, home: &str) {
        let (origin, has) = (&self.round.story.copy.origin, self.round.other.reach);
        let lacks = |round: &Round<'_>| Evidence::of_restored(&round.read(home), origin).reach < has;
        if lacks(self.round) && self.round.other.sign.is_none() {
            self.round.configure(RESULT_CONFIG, home, has_static_voters(&self.round.read(home)));
            let (config, copy) = (self.round.path(RESULT_CONFIG), self.round.path(COPY));
            let again = self.round.json(&["restore", "-c", &config, "--from", &copy, "--yes"]);
            let is_ignored = again.code == 0 && lacks(self.round);
            self.round.forbid(is_ignored, &again, "3: a second restore leaves out records that the copy had");
        }
    }
}

/// Follows the advice of `check-start` for partitions that a restore has left out, and runs it again. Then the partitions are put back.
fn without_named_partitions(round: &mut Round<'_>, home: &str, check_start: Said) -> Said {
    let mut texts = list(&check_start.json["problems"]).iter().filter_map(|problem| problem["text"].as_str());
    let Some(advice) = texts.find(|text| text.contains("To start without them, move their directories"))
    else {
        return check_start;
    };

    let prefix = format!("{}/", round.path(home));
    let words = advice.split_once(", found ").unwrap().1.split([' ', ',', ';']);
    let moves =
        Vec::from_iter(words.filter_map(|path| Some((path, round.path(path.strip_prefix(&prefix)?)))));

    moves.iter().for_each(|(inside, outside)| fs::rename(inside, outside).unwrap());
    let again = round.json(&["check-start", "-c", &round.path(RESULT_CONFIG)]);
    moves.iter().for_each(|(inside, outside)| fs::rename(outside, inside).unwrap());
    again
}
