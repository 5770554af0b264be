//! What `backup` and `observe` say about a backup that they have written.

use super::findings::{fact_in_backup, first_of_each_kind, first_ones, sentence};
use crate::base::clock::utc;
use crate::base::exit::chain;
use crate::base::quoting::{printable, quote, quote_path};
use crate::options::source::lines::{mixed_line, time_jump};
use indicatif::HumanBytes;
use kraftlog_backup::{
    Archive, Backup, BackupError, BackupName, Location, RetentionStop, StopCause, Store, Writer, Written,
};
use kraftlog_core::Offset;
use kraftlog_tools::verify::Finding;
use serde::Serialize;
use std::fmt;

/// `Display` is its sentence.
#[derive(Serialize)]
#[serde(tag = "kind", rename = "backup", rename_all = "camelCase")]
pub(crate) struct BackupView {
    /// Its path or URL.
    file: String,
    is_new: bool,
    bytes: u64,
    encrypted: bool,
    start_offset: i64,
    end_offset: i64,
    epoch: i32,
    #[serde(skip)]
    time_ms: i64,
}

impl BackupView {
    /// A new archive with the path or URL `file`.
    pub(crate) fn new(file: String, name: &BackupName, bytes: u64) -> BackupView {
        BackupView {
            file,
            is_new: true,
            bytes,
            encrypted: name.is_encrypted,
            start_offset: name.start.0,
            end_offset: name.end.0,
            epoch: name.epoch.0,
            time_ms: name.time_s * 1000,
        }
    }

    pub(crate) fn in_store(store: &Store, backup: &Backup) -> BackupView {
        let file = store.location().name_of(&backup.key);
        BackupView { is_new: backup.is_new, ..BackupView::new(file, &backup.name, backup.manifest.bytes) }
    }
}

impl fmt::Display for BackupView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = if self.is_new { "backed up" } else { "the store already has" };
        let kind = if self.encrypted { "encrypted" } else { "not encrypted" };

        write!(
            f,
            "{verb} offsets {} to {}, up to {}, in {} ({}, {kind}, checked)",
            self.start_offset,
            self.end_offset,
            utc(self.time_ms),
            quote(&self.file),
            HumanBytes(self.bytes)
        )
    }
}

/// To be asked before the first backup creates the folder.
pub(crate) fn missing_parent_warning(store: &Location) -> Option<String> {
    let Location::Local(path) = store else { return None };
    let parent = path.parent().filter(|parent| matches!(parent.try_exists(), Ok(false)))?;

    Some(format!(
        "{} did not exist, so it is created on this machine. If a volume belongs there, mount it: this backup is not on it",
        quote_path(parent)
    ))
}

/// The warnings about the store, except for a failed removal. `is_plain`: the user has asked for backups without encryption.
pub(crate) fn store_warnings(written: &Written, is_plain: bool) -> Vec<String> {
    let backup = &written.backup;
    let line = (!backup.other_lines.is_empty()).then(|| {
        format!(
            "this log continues no backup in the store, as after a restore or a new format, so a new line begins. The other lines stay: {}",
            backup.other_lines.join(", ")
        )
    });
    let gap = backup.gap.as_ref().map(|gap| {
        format!(
            "no backup has offsets {} to {}, because the log no longer has them. The new backup has the complete state",
            gap.start,
            gap.end - 1
        )
    });

    let passed_over = written.passed_over.iter().map(|error| {
        format!(
            "the new backup does not rely on a part of the store that cannot be read: {}",
            printable(&chain(error))
        )
    });
    let plain = (backup.is_plain_beside_encrypted && !is_plain).then(|| {
        "this backup contains credentials and is not encrypted, but others in the store are. Add --recipient KEY, or --no-encryption".to_owned()
    });
    let behind = backup.much_newer.as_ref().map(|newer| {
        format!(
            "this log ends at offset {}, but the store has records up to offset {}, from {}. Look whether its node still runs",
            backup.name.end, newer.end, utc(newer.time_s * 1000)
        )
    });
    let objects = (written.objects > Store::OBJECTS_MAX / 4 * 3).then(|| {
        format!(
            "the store will soon have {} objects, and then it can no longer be listed. Add or shorten --keep, or begin another store",
            Store::OBJECTS_MAX
        )
    });

    let mut all = first_ones(passed_over);
    all.extend(line.into_iter().chain(gap).chain(behind).chain(plain));
    all.extend(backup.lacks_state_before.map(state_warning));
    all.extend(written.mixed_lines.iter().map(mixed_line));
    all.extend(written.stops.iter().map(stop_warning).chain(objects));
    all
}

/// For a backup that goes to no store.
pub(crate) fn archive_warnings(archive: &Archive) -> Vec<String> {
    let mut all = finding_warnings(archive.origin_findings(), archive.findings(), archive.not_understood());
    all.extend(archive.lacks_state_before().map(state_warning));
    all
}

/// For a WAL or a Raft store that has purged records without a snapshot.
fn state_warning(start: Offset) -> String {
    format!(
        "the state before offset {start} is not in this backup. If the application keeps a snapshot outside of its log, save that, too"
    )
}

/// It has no time that changes with each backup, so that an observer prints it once.
fn stop_warning(stop: &RetentionStop) -> String {
    let why = match &stop.cause {
        StopCause::Jump(jump) => format!(
            "{}. Most of that time does not count for --keep, so the earlier backups go only as later ones come.\n  Check the clocks",
            time_jump(jump)
        ),
        StopCause::Clocks { oldest_ms, newest_ms, now_ms, .. } => {
            let wrong = if oldest_ms > newest_ms {
                "the first one has a later time than the newest record"
            } else if newest_ms > now_ms {
                "the records have later times than the clock of this machine"
            } else {
                "the newest record is far behind the clock of this machine"
            };
            format!(
                "{wrong}.\n  Check the clocks of this machine and of the controllers, and whether the cluster runs"
            )
        }
        StopCause::AboveAgeMax => {
            "its first backup is more than a day older than a --keep with the unit m".to_owned()
        }
        StopCause::NoIntactBackup => {
            "the directory or the later backups have findings; `kraftlog verify --deep` shows them".to_owned()
        }
        StopCause::MixedLine => {
            "it has backups of several clusters; `kraftlog verify` with this line names their files"
                .to_owned()
        }
        StopCause::Failed(error) => printable(&chain(error)),
    };
    format!("old backups stay in {}: {why}", quote(&stop.line))
}

/// What was not understood can be among the findings, too.
pub(crate) fn finding_warnings(
    of_origin: &[String],
    findings: &[Finding],
    not_understood: &[Finding],
) -> Vec<String> {
    let of_origin = of_origin
        .iter()
        .map(|text| format!("the state is saved, but its directory is not sound: {}", printable(text)));
    let damage = findings.iter().filter(|finding| !finding.is_not_understood());
    let damage = damage
        .map(|finding| format!("the backup has every record, but is not sound: {}", fact_in_backup(finding)));
    let not_understood = first_of_each_kind(not_understood)
        .into_iter()
        .map(|limit| format!("the backup has every byte, but not all is understood: {}", sentence(limit)));

    first_ones(of_origin.chain(damage).chain(not_understood))
}

/// The next step after a backup for which the store had no room.
pub(crate) fn full_store_steps(error: &BackupError, writer: &Writer, has_keep: bool) -> Vec<String> {
    let count = writer.removed_for_room();
    let removed = (count > 0).then(|| format!("removed {count} old backup(s) to make room"));
    let step = error.is_full().then_some(if has_keep {
        "if the store is what is full, a shorter --keep or a smaller --keep-at-least lets the next backup make more room"
    } else {
        "if the store is what is full, --keep lets a backup make room by removing old ones"
    });
    removed
        .into_iter()
        .chain(writer.stop_in_full_store().map(stop_warning))
        .chain(step.map(str::to_owned))
        .collect()
}
