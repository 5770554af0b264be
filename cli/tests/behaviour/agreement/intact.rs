//! Property 6: the verdicts on a directory that is unusual, and its way through a backup and a restore.

use super::batches::split;
use super::evidence::Evidence;
use super::files::Dir;
use super::round::{NEW, NEW_CONFIG, NODE, Round};
use super::said::Said;
use super::statements::{Report, Statements, blames_log, has_warning};
use super::truth::Origin;
use super::wording;
use std::process::Command;

const STORE: &str = "store";
const UNPACKED: &str = "unpacked";
const ABORT_TRANSACTION_RECORD: u8 = 25;

pub(super) fn check(round: &mut Round<'_>, statements: &Statements) {
    if !round.story.is_damaged {
        check_verdicts(round, statements);
    }

    if cfg!(feature = "observe") {
        let backup = round.json(&["backup", &round.path(NODE), "--to", STORE]);
        let stored = unpack(round, &backup);
        if round.story.is_damaged {
            check_backup_of_damage(round, &backup, stored);
        } else {
            check_backup(round, &backup, stored);
        }
    }
}

fn check_verdicts(round: &mut Round<'_>, statements: &Statements) {
    let has_unknown_record = round.story.unusual.iter().any(|event| event.changes_records());

    for verify in statements.verifies() {
        let report = Report::of(verify);
        round.forbid(!report.is_intact(), verify, "6: verify has a finding about intact files");

        let is_wrong = report.names_unknown_record() != has_unknown_record;
        round.forbid(is_wrong, verify, "6: verify does not say whether it knows all records");
    }

    let Statements { check_start, info, shell, diff, .. } = statements;
    let is_blamed = blames_log(check_start) || has_warning(check_start);
    round.forbid(is_blamed, check_start, "6: check-start objects to intact files");

    let history = round.run(&["history", &round.path(NODE)]);
    let results = [(check_start, 0), (info, 0), (shell, 0), (diff, 1), (&history, 0)];
    for (said, code_max) in results {
        let is_explained =
            has_unknown_record && wording::is_about_unknown_record(&format!("{}{}", said.out, said.err));
        let name = said.command.split(' ').next().unwrap();
        round.forbid(
            said.code > code_max && !is_explained,
            said,
            format!("6: {name} fails, and names no unknown record"),
        );
    }
}

fn check_backup(round: &mut Round<'_>, backup: &Said, stored: Option<Dir>) {
    let origin = &round.story.node.origin;
    let Some(stored) = stored else {
        return round.forbid(true, backup, "6: backup refuses intact files");
    };
    round.forbid(!has_all_bytes(&stored, origin, Evidence::of), backup, "6: a backup lacks bytes of the log");

    let verify = round.run(&["verify", STORE, "--deep"]);
    let is_known = !round.story.unusual.iter().any(|event| event.changes_records());
    for said in [backup, &verify] {
        round.forbid(said.code > i32::from(!is_known), said, "6: the backup of intact files does not pass");
    }

    let config = round.path(NEW_CONFIG);
    let restore = round.json(&["restore", "-c", &config, "--from", STORE, "--quorum", "dynamic", "--yes"]);
    round.forbid(restore.code != 0, &restore, "6: restore refuses the backup of intact files");

    let lacks_bytes = restore.code == 0 && !has_all_bytes(&round.read(NEW), origin, Evidence::of_restored);
    round.forbid(lacks_bytes, &restore, "6: a restore from a backup lacks bytes of the log");

    // No origin ends inside a transaction, and a controller stops at an abort without one.
    let result = round.read(NEW);
    let batches = result.numbered("log").into_iter().flat_map(|(_, _, content)| split(content));
    let mut added =
        batches.filter(|(_, batch)| batch.base() >= origin.end).flat_map(|(_, batch)| batch.values());
    let aborts = added.any(|value| value[1] == ABORT_TRANSACTION_RECORD);
    round.forbid(aborts, &restore, "6: restore aborts a transaction that has ended");
    round.reset();
}

/// A backup needs no warning about damage if a snapshot has the result of those records.
fn check_backup_of_damage(round: &mut Round<'_>, backup: &Said, stored: Option<Dir>) {
    let Some(stored) = stored else { return };
    let evidence = Evidence::of(&stored, &round.story.node.origin);

    let has_change = evidence.has_changed_snapshot || !evidence.changed.is_subset(&round.own.hidden);
    round.forbid(has_change, backup, "6: a backup has damaged bytes");

    let warnings = backup.json["warnings"].as_array().into_iter().flatten();
    let warns = warnings.map(ToString::to_string).any(|warning| !wording::is_about_unknown_record(&warning));
    let is_shown = round.own.lost_end.is_some_and(|sign| !sign.may_be_truncation);
    let lacks_records = is_shown || evidence.reach < round.own.has;
    round.forbid(lacks_records && !warns, backup, "6: a backup lacks records, and does not warn");
}

/// True if `dir` has each batch of the origin from its oldest state on, and no changed snapshot.
fn has_all_bytes(dir: &Dir, origin: &Origin, read: fn(&Dir, &Origin) -> Evidence) -> bool {
    let ends = origin.dir.numbered("checkpoint").into_iter().map(|(end, ..)| end);
    let oldest_state =
        if origin.start == 0 { 0 } else { ends.filter(|end| *end >= origin.start).min().unwrap() };

    let segments = dir.numbered("log");
    let batches = segments.iter().flat_map(|(_, _, content)| split(content)).map(|(_, batch)| batch);
    let found = batches.filter(|batch| (oldest_state..origin.end).contains(&batch.base()));
    let written = origin.history.batches.range(oldest_state..origin.end).map(|(_, batch)| batch.clone());

    let evidence = read(dir, origin);
    found.eq(written) && evidence.reach >= origin.end && !evidence.has_changed_snapshot
}

/// The files in the archive, by another program than kraftlog. `None` if the command has stored none.
fn unpack(round: &Round<'_>, backup: &Said) -> Option<Dir> {
    let (archive, dir) = (backup.json["file"].as_str()?, round.path(UNPACKED));
    std::fs::create_dir(&dir).unwrap();

    let status = Command::new("tar").args(["-xzof", archive, "-C", &dir]).status().unwrap();
    assert!(status.success(), "tar cannot unpack {archive}");
    Some(round.read(UNPACKED))
}
