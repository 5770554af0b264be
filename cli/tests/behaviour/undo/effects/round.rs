//! One round: two states, a plan, and the commands that the binary prints for it.

use super::access::{self, Verdict};
use super::dice::{Dice, TOPICS};
use super::plan::{CLOSES_ACCESS, KEEPS_LESS, Mark, OPENS_ACCESS, Plan};
use super::records;
use super::state::{self, Change, State};
use crate::observe::quorum::quorum;
use crate::support::{Place, Ran, kraftlog};
use kraftlog_image::Image;
use kraftlog_tests::leader::{OnlyVoter, Trouble};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

const OUTSIDE_THE_PLAN: &str = "outside the plan";
const ACCESS: &str = "access";
const RECORDS: &str = "records";
const COMMAND: &str = "command";

/// Names that no topic has. A client that may use one can create the topic.
const FREE_NAMES: [&str; 4] = ["pen", "payroll", "payments-eu", "other"];
const POLICY_VIOLATION: i16 = 44;
const REFUSED: i32 = 5;

/// What the rounds have exercised.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct Counts {
    pub(super) applied: usize,
    pub(super) held: usize,
    /// Of those that were applied.
    pub(super) marked: usize,
    pub(super) interferences: usize,
    pub(super) continuations: usize,
}

pub(super) struct Round<'a> {
    leader: OnlyVoter,
    place: Place,
    dice: Dice,
    counts: &'a mut Counts,
    earlier: Image,
    /// The state of the plan, or that after the last change by somebody else.
    before: Image,
    is_undisturbed: bool,
    applied: Vec<Change>,
    events: Vec<String>,
    /// For each rule that was violated: how, and the events until then.
    violations: BTreeMap<&'static str, String>,
}

impl Round<'_> {
    pub(super) fn play(seed: u64, counts: &mut Counts) -> BTreeMap<&'static str, String> {
        let mut round = Round::new(seed, counts);
        let plan = round.read_plan();

        if let Some(command) = &plan.apply {
            round.apply(&plan, command);
        }
        round.violations
    }

    fn new(seed: u64, counts: &mut Counts) -> Round<'_> {
        let place = Place::empty();
        let leader = quorum(&place, "leader");
        leader.append_records(state::broker_records()).unwrap();

        let mut round = Round {
            leader,
            place,
            dice: Dice(fastrand::Rng::with_seed(seed)),
            counts,
            earlier: Image::default(),
            before: Image::default(),
            is_undisturbed: true,
            applied: Vec::new(),
            events: Vec::new(),
            violations: BTreeMap::new(),
        };
        round.earlier = round.alter("earlier", Dice::fill);
        round.before = round.alter("since", |dice, state| dice.change(state, 4..12));
        round
    }

    fn read_plan(&mut self) -> Plan {
        let at = (self.earlier.provenance().end_offset - 1).to_string();
        let arguments = self.dice.arguments();

        let mut command = kraftlog();
        command
            .args(["revert", "leader", "-c", "F", "--output", "json", "--at", &at])
            .args(arguments.split(' '));
        let output = command.current_dir(self.place.root.path()).output().unwrap();
        let plan = Plan::read(&Ran::from(output).expect(0, ""));

        self.events.push(format!("revert {arguments}"));
        self.events.extend(plan.steps.iter().map(|step| format!("planned {} {:?}", step.change, step.marks)));
        self.counts.held += plan.held;
        plan
    }

    fn apply(&mut self, plan: &Plan, command: &str) {
        self.maybe_interfere();
        let has_refused = self.maybe_refuse_a_request();
        let ran = self.run(plan, command);

        if has_refused.load(SeqCst) {
            self.events.push("one request was refused".to_owned());
            self.counts.continuations += 1;

            self.maybe_interfere();
            self.run(plan, ran.lines("kept")[0]["continue"].as_str().unwrap());
        }

        let left = plan.steps.iter().find(|step| !self.applied.contains(&step.change));
        if let Some(step) = left.filter(|_| self.is_undisturbed) {
            self.violate(COMMAND, format!("it never sends {}", step.change));
        }
    }

    fn maybe_interfere(&mut self) {
        if self.dice.0.u8(..3) == 0 {
            self.before = self.alter("somebody else", |dice, state| dice.change(state, 1..4));
            self.is_undisturbed = false;
            self.counts.interferences += 1;
        }
    }

    /// The result becomes true when the leader refuses.
    fn maybe_refuse_a_request(&mut self) -> Arc<AtomicBool> {
        let has_refused = Arc::new(AtomicBool::new(false));
        let refused_number = self.dice.0.u32(..5);

        let (flag, mut numbers) = (Arc::clone(&has_refused), 0..);
        self.leader.set_troubles(move |_| {
            if numbers.next() != Some(refused_number) {
                return Trouble::default();
            }
            flag.store(true, SeqCst);
            Trouble { refusal: Some((POLICY_VIOLATION, "not now".to_owned())), ..Trouble::default() }
        });
        has_refused
    }

    /// Runs a printed command, and judges the state after each of its requests.
    fn run(&mut self, plan: &Plan, command: &str) -> Ran {
        let known = self.leader.images().unwrap().len();
        let ran = self.place.shell(&format!("{command} --output json"));
        let images = self.leader.images().unwrap().split_off(known - 1);

        for pair in images.windows(2) {
            self.judge_changes(plan, &pair[0], &pair[1]);
            for topic in TOPICS.into_iter().chain(FREE_NAMES) {
                self.judge_access(plan, topic, &pair[1]);
                self.judge_records(plan, topic, &pair[1]);
            }
        }
        self.events.push(format!("status {}", ran.code));

        let is_right = match ran.code {
            0 | 1 => true,
            REFUSED => images.len() == 1 && !self.is_undisturbed,
            _ => false,
        };
        if !is_right {
            self.violate(
                COMMAND,
                format!("`{command}` ends with status {}: {}{}", ran.code, ran.out, ran.err),
            );
        }
        ran
    }

    fn judge_changes(&mut self, plan: &Plan, before: &Image, after: &Image) {
        let changes = state::changes(&state::of_image(before), &state::of_image(after));
        self.note("request", &changes);

        for change in changes {
            match plan.steps.iter().find(|step| step.change == change) {
                Some(step) => self.counts.marked += usize::from(!step.marks.is_empty()),
                None => self.violate(OUTSIDE_THE_PLAN, change.to_string()),
            }
            self.counts.applied += 1;
            self.applied.push(change);
        }
    }

    fn judge_access(&mut self, plan: &Plan, topic: &str, now: &Image) {
        for (is_granted, kind) in [(true, OPENS_ACCESS), (false, CLOSES_ACCESS)] {
            for allows_everyone in [false, true] {
                let verdict = Verdict { is_granted, allows_everyone };
                let example = access::find_new(verdict, topic, now, [&self.earlier, &self.before]);
                let is_marked = self
                    .applied_marks(plan, topic)
                    .iter()
                    .any(|mark| mark.kind == kind && (allows_everyone || !mark.is_conditional));

                if let Some(example) = example.filter(|_| !is_marked) {
                    self.violate(ACCESS, format!("no applied item has {kind}, but {example}"));
                }
            }
        }
    }

    fn judge_records(&mut self, plan: &Plan, topic: &str, now: &Image) {
        let [now, earlier, before] = [now, &self.earlier, &self.before].map(state::of_image);
        let example = records::find_new_loss(topic, &now, [&earlier, &before]);
        let is_marked = self.applied_marks(plan, topic).iter().any(|mark| mark.kind == KEEPS_LESS);

        if let Some(example) = example.filter(|_| !is_marked) {
            self.violate(RECORDS, format!("no applied item has {KEEPS_LESS}, but {example}"));
        }
    }

    fn applied_marks<'p>(&self, plan: &'p Plan, topic: &str) -> Vec<&'p Mark> {
        let applied = plan.steps.iter().filter(|step| self.applied.contains(&step.change));
        applied.filter(|step| step.change.key.concerns(topic)).flat_map(|step| &step.marks).collect()
    }

    /// Commits random changes as one batch, and returns the state after it.
    fn alter(&mut self, title: &str, alter: impl FnOnce(&mut Dice, &mut State)) -> Image {
        let image = self.leader.image().unwrap();
        let mut target = state::of_image(&image);
        alter(&mut self.dice, &mut target);
        self.note(title, &state::changes(&state::of_image(&image), &target));

        self.leader.append_records(state::records(&image, &target)).unwrap();
        let altered = self.leader.image().unwrap();
        assert!(
            state::of_image(&altered) == target,
            "the records do not lead to the state: {:?}",
            self.events
        );
        altered
    }

    fn note(&mut self, title: &str, changes: &[Change]) {
        self.events.push(format!("{title}:"));
        self.events.extend(changes.iter().map(|change| format!("  {change}")));
    }

    fn violate(&mut self, rule: &'static str, how: String) {
        self.violations.entry(rule).or_insert_with(|| format!("{how}\n    {}", self.events.join("\n    ")));
    }
}
