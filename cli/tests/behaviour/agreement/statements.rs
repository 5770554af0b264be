//! Properties 1 and 2: what the commands say about a directory that none of them has changed.

use super::round::{COPY, NODE_CONFIG, Round};
use super::said::Said;
use super::wording;
use kraftlog_tests::fixtures::PART_DIR;
use serde_json::Value;

/// The findings of `verify` that say that records of the log are damaged or missing.
const LOG_DAMAGE: &[&str] = &[
    "CorruptBatch",
    "MisplacedBatch",
    "WrongEpoch",
    "SegmentGap",
    "SegmentOverlap",
    "LostRecords",
    "OtherBatch",
    "BadRecord",
    "MissingSnapshot",
];
/// The findings and notes about intact bytes that this build cannot interpret.
const NOT_UNDERSTOOD: &[&str] = &[
    "UnknownRecordType",
    "UnknownField",
    "UnsupportedMetadataVersion",
    "UnsupportedFeature",
    "OtherDistribution",
];
pub(super) const LOSES_NOTHING: &str = "loses nothing";

/// What `verify` says about one directory.
#[derive(Clone, Copy)]
pub(super) struct Report<'a>(pub(super) &'a Value);

impl<'a> Report<'a> {
    pub(super) fn of(verify: &Said) -> Report<'_> {
        Report(&verify.json["directories"][0])
    }

    pub(super) fn is_sound(self) -> bool {
        self.0["verdict"] == "sound"
    }

    /// True if it is sound, or has only findings about records that are not understood.
    pub(super) fn is_intact(self) -> bool {
        self.0["verdict"].is_string() && self.damage().next().is_none()
    }

    /// The findings, without those about records that are not understood.
    pub(super) fn damage(self) -> impl Iterator<Item = &'a Value> {
        list(&self.0["findings"]).iter().filter(|finding| !is_not_understood(finding))
    }

    pub(super) fn names_unknown_record(self) -> bool {
        list(&self.0["findings"]).iter().chain(list(&self.0["notes"])).any(is_not_understood)
    }

    pub(super) fn log_damage(self) -> Option<&'static str> {
        let mut corrupt = list(&self.0["findings"]).iter().filter(|finding| finding["verdict"] == "corrupt");
        corrupt.find_map(|finding| LOG_DAMAGE.iter().find(|name| finding["name"] == **name).copied())
    }

    pub(super) fn has_snapshot_after_damage(self) -> bool {
        let mut damage = list(&self.0["findings"])
            .iter()
            .filter(|finding| LOG_DAMAGE.iter().any(|name| finding["name"] == *name));
        damage.all(|finding| {
            finding["nextStep"].as_str().is_some_and(|step| step.contains("--start-at-snapshot"))
        })
    }

    pub(super) fn may_be_short(self) -> bool {
        list(&self.0["notes"])
            .iter()
            .chain(list(&self.0["findings"]))
            .any(|one| one["name"] == "LogMayBeShort")
    }

    /// True if there are findings, and `repair` is said to remove each one without a loss.
    pub(super) fn promises_repair(self) -> bool {
        !self.is_intact()
            && self.0["verdict"].is_string()
            && self.damage().all(|one| one["nextStep"].to_string().contains(LOSES_NOTHING))
    }
}

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// For a finding of `verify` or `check-start`. Three names say nothing about the cause.
fn is_not_understood(finding: &Value) -> bool {
    let has_any_cause =
        ["LogContent", "SnapshotContent", "LogNotOpened"].iter().any(|name| finding["name"] == *name);
    NOT_UNDERSTOOD.iter().any(|name| finding["name"] == *name)
        || (has_any_cause && wording::is_about_unknown_record(&finding["text"].to_string()))
}

/// A problem or warning about a record that is not understood must not hide that a command misses damage.
fn about_damage(findings: &Value) -> impl Iterator<Item = &Value> {
    list(findings).iter().filter(|finding| !is_not_understood(finding))
}

/// True if `check-start` has a problem that names a file of the metadata log.
pub(super) fn blames_log(check_start: &Said) -> bool {
    // `NoVoters` is about the bootstrap servers of the configuration, which has only this node.
    let mut problems =
        about_damage(&check_start.json["problems"]).filter(|problem| problem["name"] != "NoVoters");
    problems.any(|problem| problem["text"].to_string().contains(PART_DIR))
}

/// The captures of brokers lack the directories of their topics, and the configuration of a round has another port than the captures
/// of voters. So these two warnings of `check-start` do not count.
pub(super) fn has_warning(check_start: &Said) -> bool {
    let counts = |name: &Value| name != "PartitionsMissing" && name != "OtherVoterAddress";
    about_damage(&check_start.json["warnings"]).any(|warning| counts(&warning["name"]))
}

/// Some captures also lack an only replica, or the last one in sync. These problems would hide whether `check-start` finds the damage of a round.
fn without_missing_partitions(mut check_start: Said) -> Said {
    if let Some(Value::Array(problems)) = check_start.json.get_mut("problems")
        && problems.iter().any(|problem| problem["name"] == "PartitionsMissing")
    {
        problems.retain(|problem| problem["name"] != "PartitionsMissing");
        if problems.is_empty() && check_start.code == 1 {
            check_start.code = 0;
        }
    }
    check_start
}

/// The commands that only read.
pub(super) struct Statements {
    pub(super) plain: Said,
    pub(super) deep: Said,
    pub(super) with_copy: Said,
    pub(super) check_start: Said,
    pub(super) info: Said,
    pub(super) shell: Said,
    pub(super) diff: Said,
}

impl Statements {
    pub(super) fn collect(round: &mut Round<'_>) -> Statements {
        let [node, copy, config] = [&round.story.node_path, COPY, NODE_CONFIG].map(|name| round.path(name));
        // A warning of `diff` must be about the node.
        let is_intact = round.story.copy.dir.log.iter().map(|file| (file.0, &file.1.data));
        let is_intact =
            is_intact.eq(round.story.copy.origin.dir.log.iter().map(|file| (file.0, &file.1.data)));
        let is_intact =
            is_intact && round.other.sign.is_none() && round.other.reach == round.story.copy.origin.end;
        Statements {
            plain: round.json(&["verify", &node]),
            deep: round.json(&["verify", "-c", &config, "--deep"]),
            with_copy: round.json(&["verify", &node, &copy]),
            check_start: without_missing_partitions(round.json(&["check-start", "-c", &config])),
            info: round.json(&["info", &node]),
            shell: round.run(&["shell", &node, "cat", "/image/provenance"]),
            diff: round.run(&["diff", if is_intact { &copy } else { &node }, &node]),
        }
    }

    pub(super) fn check(&self, round: &mut Round<'_>) {
        self.check_verdicts(round);
        self.check_facts(round);
        self.check_signs(round);
        self.check_comparison(round);
    }

    pub(super) fn verifies(&self) -> [&Said; 3] {
        [&self.plain, &self.deep, &self.with_copy]
    }

    /// The other commands, each with whether it fails, and whether it fails or warns.
    fn others(&self) -> [(&'static str, &Said, bool, bool); 4] {
        let Statements { check_start, info, shell, diff, .. } = self;
        let stops = check_start.code > 1 || about_damage(&check_start.json["problems"]).next().is_some();
        let is_of_damage = |problem: &Value| !wording::is_about_unknown_record(&problem.to_string());
        let info_fails =
            info.code != 0 && (info.json.is_null() || list(&info.json["problems"]).iter().any(is_of_damage));

        [
            ("check-start", check_start, check_start.code != 0 && stops, has_warning(check_start)),
            ("info", info, info_fails, wording::warns(info)),
            ("shell", shell, shell.code != 0, wording::warns(shell)),
            ("diff", diff, diff.code > 1, wording::warns(diff)),
        ]
        .map(|(name, said, fails, warns)| (name, said, fails, fails || warns))
    }

    fn check_verdicts(&self, round: &mut Round<'_>) {
        let (plain, deep) = (Report::of(&self.plain), Report::of(&self.deep));
        for verify in self.verifies() {
            let has_verdict = verify.json["verdict"].is_string();
            let is_other = has_verdict && (verify.code == 0) != (verify.json["verdict"] == "sound");
            round.forbid(is_other, verify, "1: the exit code of verify is not that of its verdict");
            let is_denied = plain.log_damage().is_some() && Report::of(verify).is_intact();
            round.forbid(
                is_denied,
                verify,
                "1: verify finds a corrupt log, but says sound with more options",
            );
        }
        for (name, said, fails, warns) in self.others() {
            if let Some(damage) = plain.log_damage() {
                let objects = if matches!(name, "shell" | "diff") { warns } else { fails };
                round.forbid(
                    !objects,
                    said,
                    format!("1: verify finds a corrupt log, but {name} accepts it [{damage}]"),
                );
            }
            round.forbid(
                plain.may_be_short() && !warns,
                said,
                format!("1: verify says LogMayBeShort, but {name} does not warn"),
            );
            let blames = if name == "check-start" { blames_log(said) } else { fails };
            let is_denied = deep.is_sound() && plain.is_sound() && round.own.reach > 0 && blames;
            round.forbid(is_denied, said, format!("1: verify says sound, but {name} fails"));
        }
    }

    fn check_facts(&self, round: &mut Round<'_>) {
        let (plain, info) = (Report::of(&self.plain), &self.info.json["metadataLog"]);
        if !plain.is_intact() || info.is_null() {
            return;
        }
        for key in ["clusterId", "nodeId", "directoryId"] {
            round.forbid(
                plain.0[key] != info[key],
                &self.info,
                "1: verify and info find different identities",
            );
        }
        let reach = round.own.reach;
        let shown = self
            .shell
            .out
            .split("offset ")
            .nth(1)
            .and_then(|rest| rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok());
        for (said, end) in
            [(&self.info, info["endOffset"].as_i64()), (&self.shell, shown.map(|last: i64| last + 1))]
        {
            let is_other = reach > 0 && said.err.is_empty() && end.is_some_and(|end| end != reach);
            round.forbid(is_other, said, "1: info or shell finds another end of a sound log than it has");
        }
    }

    fn check_signs(&self, round: &mut Round<'_>) {
        for verify in self.verifies() {
            let is_missed = round.own.has_changed_snapshot && Report::of(verify).is_intact();
            round.forbid(is_missed, verify, "2: verify says sound [a changed snapshot]");
        }
        let Some(sign) = round.own.sign else { return };
        let by = sign.name;
        for verify in self.verifies() {
            let report = Report::of(verify);
            let is_explained = sign.may_be_truncation && report.may_be_short();
            round.forbid(report.is_intact() && !is_explained, verify, format!("2: verify says sound [{by}]"));
            if !sign.may_be_truncation && report.0.to_string().contains(LOSES_NOTHING) {
                let rule = match report.promises_repair() {
                    true => format!("2: verify says \"{LOSES_NOTHING}\" [{by}]"),
                    false => format!("2: verify says \"{LOSES_NOTHING}\" beside another finding"),
                };
                round.forbid(true, verify, rule);
            }
        }
        let [(_, said, _, warns), ..] = self.others();
        round.forbid(!warns, said, format!("2: check-start says \"would start\" without a warning [{by}]"));
    }

    fn check_comparison(&self, round: &mut Round<'_>) {
        let Some(newest) = self.with_copy.json["newest"].as_str() else { return };
        round.forbid(
            round.has_two_histories(),
            &self.with_copy,
            "1: verify names the newest of two histories",
        );
        let (own, other) = (&round.own, &round.other);
        let (named, rest) = if newest == round.path(COPY) { (other, own) } else { (own, other) };
        let is_related = round.story.node.origin.has_history_of(&round.story.copy.origin);
        // A changed epoch that no file shows makes a log look like that of another leader.
        let is_worse = named.has < rest.reach && rest.sign.is_none() && named.hidden.is_empty();
        let has_wrong_epoch = named.changed.len() > named.hidden.len()
            && rest.reach.min(rest.log_end) >= named.has
            && rest.changed.is_empty()
            && rest.sign.is_none();
        round.forbid(
            is_related && (is_worse || has_wrong_epoch),
            &self.with_copy,
            "2: verify calls the worse log the newest",
        );
    }
}

impl Round<'_> {
    /// True if both directories have records without damage, and those of the node are from after a new format.
    pub(super) fn has_two_histories(&self) -> bool {
        !self.story.node.origin.has_history_of(&self.story.copy.origin)
            && [&self.own, &self.other].iter().all(|one| one.reach > 0 && one.sign.is_none())
    }
}
