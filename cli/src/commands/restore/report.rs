//! The plan of a restore and its result, as text and as JSON. [`RestoreRisks`] says what to warn about.
//!
//! The text shortens long lists of names, and so do the sentences in the JSON fields `comesBack` and `lost`. The fields `fit`, `missing`, and
//! `takenBack` have all names. `surveyStep`, `steps`, and `laterSteps` have the steps.

use super::copies::{BadCopy, Copies, KnownCopy};
use super::first_screen;
use super::loss::{MissingView, missing_lines};
use super::new_dir;
use super::outlook::{self, COSTS_OF_AGE};
use super::steps::Situation;
use super::steps::Step;
use super::steps::steps;
use super::taken_back::TakenBack;
use super::warnings;
use super::wrap::{print_section, print_with_paths, print_wrapped};
use crate::base::clock::time_and_age;
use crate::base::exit::Failure;
use crate::base::output::Output;
use crate::views::findings::{fact, first_ones};
use crate::views::lists::nodes;
use crate::views::lists::{counted, list};
use crate::views::sentences::values::Name;
use kraftlog_tools::PlanId;
use kraftlog_tools::offline::{Finding, Kind};
use kraftlog_tools::restore::{CopyPosition, Fit, FitReport, RestorePlan, RestoreRisks};
use serde::Serialize;

/// Everything that an operator must know.
pub(crate) struct Report<'a> {
    pub(crate) plan: &'a RestorePlan,
    pub(crate) about: &'a Situation<'a>,
    copies: &'a Copies,
    risks: RestoreRisks,
    steps: Vec<Step>,
    /// The warning about a missing log directory, from the time of the plan.
    new_dir: Option<String>,
    now_ms: i64,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct PlanView<'a> {
    restored: bool,
    copies: &'a [KnownCopy],
    unusable_copies: &'a [BadCopy],
    chosen: String,
    missing: Option<MissingView<'a>>,
    replayed: bool,
    quorum: &'static str,
    age_ms: Option<i64>,
    costs_of_age: &'static [&'static str],
    lost: Vec<String>,
    warnings: Vec<String>,
    cluster_id: &'a str,
    node_id: i32,
    directory_id: String,
    address: &'a str,
    metadata_directory: String,
    in_place: bool,
    epoch: i32,
    next_producer_id: i64,
    comes_back: Vec<String>,
    fit: Option<&'a FitReport>,
    taken_back: Option<TakenBack>,
    plan_id: PlanId,
    survey_step: Option<Step>,
    steps: Vec<&'a Step>,
    later_steps: Vec<&'a Step>,
    command: &'a str,
}

impl<'a> Report<'a> {
    pub(crate) fn new(
        plan: &'a RestorePlan,
        risks: RestoreRisks,
        copies: &'a Copies,
        about: &'a Situation<'a>,
        now_ms: i64,
    ) -> Report<'a> {
        Report { plan, about, copies, risks, steps: steps(about), new_dir: new_dir::warning(plan), now_ms }
    }

    /// It has the number 0, and a key of its own in JSON, because the other steps work without it.
    fn survey_step(&self, is_json: bool) -> Option<Step> {
        (self.risks.may_be_outdated && self.plan.chosen().may_be_fitted()).then(|| Step {
            is_done_after_restore: true,
            ..self.about.survey(&self.about.args.command(is_json, &[]))
        })
    }

    /// Prints which copy is used, what comes back, what does not, and what can be better, if the choice is not final.
    pub(crate) fn print_choice(&self, is_final: bool, out: &mut Output) -> Result<(), Failure> {
        match self.plan.fit() {
            Some(fit) => self.print_fit(fit.report(), out)?,
            None => self.print_copy(out)?,
        }
        let warnings = self.warnings(is_final);
        if !is_final && !warnings.is_empty() {
            print_section("Before you continue:", &warnings, &self.paths(), out)?;
            return Ok(());
        }

        for warning in &warnings {
            print_wrapped("Warning: ", warning, out)?;
            out.line("")?;
        }
        Ok(())
    }

    fn print_fit(&self, fit: &FitReport, out: &mut Output) -> Result<(), Failure> {
        let chosen = self.plan.chosen();
        let time = chosen
            .newest_record_ms
            .map_or_else(String::new, |time| format!(", {}", time_and_age(time, self.now_ms)));
        let source = if self.about.args.rebuild {
            format!("no copy. Cluster {} is rebuilt from the disks.", Name(self.plan.cluster_id()))
        } else {
            format!("{}, up to offset {}{time}.", chosen.path.display(), chosen.end - 1)
        };
        print_with_paths("Chosen: ", &source, &self.paths(), out)?;
        print_wrapped("Quorum: ", &outlook::quorum(self.plan), out)?;

        let lost = if fit.lost_brokers.is_empty() {
            String::new()
        } else {
            format!(" Lost: {}.", nodes("broker", &fit.lost_brokers))
        };
        let uncompared = if self.risks.assumes_no_later_writes {
            " You also confirm that no producer wrote after an earlier restore without surveys. If one did, survey again, and add --compare-with and the files of all these surveys."
        } else {
            ""
        };
        print_wrapped(
            "Surveys: ",
            &format!(
                "{}.{lost} With --yes, you confirm that there is no other broker.{uncompared}",
                nodes("broker", &fit.brokers)
            ),
            out,
        )?;
        out.line("")?;

        print_section("Comes back:", &first_screen::comes_back(self.plan), &[], out)?;
        print_section("Does not come back:", &self.lost(), &self.paths(), out)?;

        let taken_back = TakenBack::of(self.plan).map(|taken| taken.lines()).unwrap_or_default();
        if !taken_back.is_empty() {
            print_section(
                "Taken back (keep this list, and make the changes that you need again before clients connect):",
                &taken_back,
                &[],
                out,
            )?;
        }

        let mut suspended =
            "retention, compaction, and unclean elections, until you end that in a later step.".to_owned();
        if !fit.topics_with_later_retention.is_empty() {
            let topics = counted(&fit.topics_with_later_retention, "topic");
            suspended +=
                &format!(" That step gives {topics} no shorter retention than at the end of the log.");
        }
        print_wrapped("Suspended: ", &suspended, out)?;
        out.line("")
    }

    fn print_copy(&self, out: &mut Output) -> Result<(), Failure> {
        self.copies.print(Some(&self.plan.chosen().path), self.now_ms, out)?;

        let chosen = self.plan.chosen();
        let is_named = self.about.args.older_copy.is_some() && self.risks.needs_older_copy;
        let why = if is_named { "as --older-copy says" } else { "the newest one" };
        out.line(format_args!("Chosen: {} ({why}).", chosen.path.display()))?;
        print_wrapped("Quorum: ", &outlook::quorum(self.plan), out)?;
        out.line("")?;

        if self.risks.may_be_outdated {
            let help = if chosen.may_be_fitted() {
                "Step 0, the survey, prevents that."
            } else {
                "Surveys cannot prevent that, because this build does not understand all of the copy. Name the metadata log of each broker \
                 with --from, too, and copy the log directories of the brokers before they start."
            };
            let risk = "if the brokers worked after this copy was made, acknowledged records can be lost.";
            print_wrapped("Warning: ", &format!("{risk} {help}"), out)?;
            out.line("")?;
        }

        print_section("Comes back:", &first_screen::comes_back(self.plan), &[], out)?;
        print_section("What may be lost:", &self.lost(), &self.paths(), out)?;

        if let Some(time) = chosen.newest_record_ms
            && self.risks.may_be_outdated
        {
            out.line(format_args!("The metadata goes back to {}.", time_and_age(time, self.now_ms)))?;
            let head = if self.plan.doubts().is_empty() {
                "If the controllers were lost at that time, this costs nothing. If they worked longer:"
            } else {
                "If the controllers worked after that time:"
            };
            print_section(head, &COSTS_OF_AGE.map(str::to_owned), &[], out)?;
        }
        Ok(())
    }

    /// The names of all copies.
    fn paths(&self) -> Vec<&str> {
        let good = self.copies.good.iter().map(|copy| copy.name.as_str());
        good.chain(self.copies.bad.iter().map(|copy| copy.name.as_str())).collect()
    }

    /// What the cluster forgets.
    fn lost(&self) -> Vec<String> {
        let unread = self.copies.unread.iter().map(|BadCopy { name, problem }| {
            format!("What only the log in {name} has. It could not be read, so it was not compared, and may have newer configs, users, and ACLs: {problem}")
        });

        let known = self.plan.fit().map_or_else(|| self.lost_with_copy(), |fit| self.lost_with_fit(fit));
        known.into_iter().chain(unread).collect()
    }

    fn lost_with_fit(&self, fit: &Fit) -> Vec<String> {
        let mut lost = first_screen::left_behind(fit.report());

        if self.about.args.rebuild {
            let access = if fit.report().open_topics.is_some() {
                ""
            } else {
                " With an authorizer, only super.users can work."
            };
            lost.push(format!("All configs, ACLs, SCRAM users, quotas, and delegation tokens.{access}"));
        } else if self.about.args.at.is_some() {
            let unknown = if self.plan.later_image().is_some() {
                ""
            } else {
                " The log after this point cannot be read, so they are not listed."
            };
            lost.push(format!("Later changes of configs, users, ACLs, and quotas.{unknown}"));
        } else {
            lost.extend(first_ones(self.plan.doubts().iter().map(fact_before_fit)));
            let settings = self.plan.missing().filter(|missing| !missing.settings.is_empty());
            let known = settings.map_or_else(String::new, |missing| {
                format!(" {} has these: {}.", missing.newer.display(), list(&missing.settings))
            });
            lost.push(format!("Changes of configs, users, ACLs, and quotas since the copy was made.{known}"));
        }

        let better = if self.about.args.rebuild {
            self.copies.good.first().map(|copy| &copy.name)
        } else {
            self.risks
                .newer_elsewhere
                .as_ref()
                .filter(|_| self.about.args.at.is_none())
                .map(|copy| &copy.name)
        };
        lost.extend(better.map(|name| {
            format!(
                "The metadata log in {name} may have newer configs, users, and ACLs. To keep them, restore from it."
            )
        }));
        lost
    }

    fn lost_with_copy(&self) -> Vec<String> {
        let chosen = self.plan.chosen();
        let mut lost = Vec::new();

        if let Some(missing) = self.plan.missing() {
            lost.extend(missing_lines(missing));
        }
        if let Some(newer @ CopyPosition { name, .. }) = &self.risks.newer_elsewhere {
            lost.push(format!(
                "Records that only the copy in {name} has; what they are is not known. It ends at offset {} in epoch {}, and the chosen copy at offset {} in epoch {}.",
                newer.end, newer.last_epoch, chosen.end, chosen.last_epoch
            ));
        }

        if let Some(end) = chosen.lost_end {
            lost.push(format!(
                "The records from offset {} to {}: other files of this copy say that it had them. If it was copied from another place, compare the files there.",
                chosen.end,
                end.0 - 1
            ));
        }
        lost.extend(first_ones(self.plan.doubts().iter().map(fact)));

        let newest = chosen.newest_record_ms.map_or_else(String::new, |time| {
            format!(" The newest record here is from {}.", time_and_age(time, self.now_ms))
        });
        lost.push(format!(
            "Changes of topics, users, configs, and ACLs that only the lost controllers had.{newest}"
        ));

        if let Some(offset) = chosen.open_transaction {
            lost.push(format!(
                "An unfinished change that begins at offset {offset}. Controllers would also undo it."
            ));
        }
        if let Some(torn) = &chosen.torn {
            lost.push(format!(
                "An incomplete write at the end of {}, position {}: it was never complete on that node.",
                torn.path.display(),
                torn.position
            ));
        }
        lost
    }

    /// The sentences of all warnings, or of those that still count if the choice is final.
    fn warnings(&self, is_final: bool) -> Vec<String> {
        let shown = self.risks.warnings.iter().filter(|warning| !is_final || warning.outlasts_restore());
        let sentences = shown.map(|warning| warnings::sentence(warning, &self.about.address));

        sentences.chain(self.new_dir.clone()).collect()
    }

    /// Files cannot show that a quorum is lost: the backup of a healthy cluster looks the same.
    fn leader_warning(&self, is_done: bool) -> String {
        let stop = if is_done {
            format!("do not start node {}", self.plan.voter().id)
        } else {
            "do not restore".to_owned()
        };
        format!(
            "kraftlog cannot see whether a controller still leads this cluster. If one does, {stop}: there would be two leaders. One leads if this command prints a LeaderId:"
        )
    }

    /// Prints the steps: all of them, or those after the restore. The warning about a leader comes last, where it stays on the screen.
    pub(crate) fn print_steps(&self, is_done: bool, out: &mut Output) -> Result<(), Failure> {
        print_steps(self.survey_step(false).as_slice(), is_done, out)?;
        print_steps(&self.steps, is_done, out)?;
        print_wrapped("Warning: ", &self.leader_warning(is_done), out)?;
        out.line(format_args!("         {}", self.about.leader_command()))?;
        out.line("")
    }

    /// The complete report for programs.
    pub(super) fn view(&self, is_done: bool) -> PlanView<'_> {
        let plan = self.plan;
        let mut warnings = Vec::from_iter(self.warnings(false).iter().map(|text| text.replace('\n', " ")));
        warnings.push(format!("{} {}", self.leader_warning(is_done), self.about.leader_command()));
        let (later_steps, steps) = self.steps.iter().partition(|step| step.is_later);

        PlanView {
            restored: is_done,
            copies: &self.copies.good,
            unusable_copies: &self.copies.bad,
            chosen: plan.chosen().path.display().to_string(),
            missing: plan.missing().map(MissingView::of),
            replayed: plan.is_replayed(),
            quorum: plan.quorum().name(),
            age_ms: self.risks.age_ms,
            costs_of_age: if self.risks.may_be_outdated { &COSTS_OF_AGE } else { &[] },
            lost: self.lost(),
            warnings,
            cluster_id: plan.cluster_id(),
            node_id: plan.voter().id,
            directory_id: plan.voter().directory_id.to_string(),
            address: &self.about.address,
            metadata_directory: plan.metadata_dir().display().to_string(),
            in_place: plan.is_in_place(),
            epoch: plan.epoch().0,
            next_producer_id: plan.next_producer_id(),
            comes_back: first_screen::comes_back(plan),
            fit: plan.fit().map(Fit::report),
            taken_back: TakenBack::of(plan),
            plan_id: plan.id(),
            survey_step: self.survey_step(true),
            steps,
            later_steps,
            command: &self.about.command,
        }
    }
}

/// Prints the steps after the restore if it is done. Otherwise it prints all, but only the titles of those that can wait.
pub(crate) fn print_steps(steps: &[Step], is_done: bool, out: &mut Output) -> Result<(), Failure> {
    for step in steps.iter().filter(|step| if is_done { !step.is_done_after_restore } else { !step.is_later })
    {
        out.line(format_args!("{}. {}", step.number, step.title))?;
        for sentence in &step.text {
            print_wrapped("   ", sentence, out)?;
        }
        for command in &step.commands {
            out.line(format_args!("       {command}"))?;
        }
        out.line("")?;
    }
    let later: Vec<_> =
        steps.iter().filter(|step| step.is_later && !is_done).map(|step| step.title.clone()).collect();
    if later.is_empty() {
        Ok(())
    } else {
        print_section("When the cluster works (the restore prints these steps in full):", &later, &[], out)
    }
}

/// A loss without an offset is one that partitions show, and a fit can bring these back.
fn fact_before_fit(doubt: &Finding) -> String {
    if doubt.kind == Kind::LostRecords && doubt.offset.is_none() {
        format!("{}. This describes the log before the surveys add their partitions.", fact(doubt))
    } else {
        fact(doubt)
    }
}
