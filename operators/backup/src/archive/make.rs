//! Makes a checked archive in a temporary directory.
//!
//! Order: pack; unpack with the reader of all commands; replay the result as `verify --deep` does; encrypt. So the check sees the bytes that
//! are stored, also if the node has changed its files meanwhile.
//!
//! An archive normally has only the snapshot at its beginning, so the replay compares no later snapshot with the log. If the replay finds
//! damage, the archive also gets the newest snapshot of the directory, because a node may still start from that one.

use super::layout::CHUNK_BYTES;
use super::pack::pack;
use super::unpack::unpack;
use crate::error::{BackupError, at};
use crate::hash::{Hashing, Sum};
use crate::keys::{Identities, RECIPIENTS_MAX, encrypt};
use crate::name::BackupName;
use crate::options::BackupOptions;
use crate::origin::{Origin, refuse_if_unusable};
use crate::progress::OnProgress;
use crate::source::{Source, private_dir};
use kraftlog_core::Offset;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::{Op, PortableDisk};
use kraftlog_tools::offline::{Directory, Excerpt, Finding, Target, VerifyOptions};
use std::fs::File;
use std::io::{BufReader, BufWriter};
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// A checked backup in a temporary file, which is removed with this value.
#[derive(Debug)]
pub struct Archive {
    _dir: TempDir,
    path: PathBuf,
    name: BackupName,
    findings: Vec<Finding>,
    not_understood: Vec<Finding>,
    origin_findings: Vec<String>,
    pub(crate) sum: Sum,
    pub(crate) content: Excerpt,
}

impl Archive {
    /// Backs up a log directory, also beside its node. The backup reaches as far back as the directory does.
    ///
    /// # Errors
    /// [`BackupError`], also if the state cannot be replayed to the end of the log.
    pub fn make(
        dir: &Path,
        options: &BackupOptions,
        progress: OnProgress<'_>,
    ) -> Result<Archive, BackupError> {
        Archive::of_source(&Source::files(dir), options, progress)
    }

    /// As [`make`](Archive::make), also for another archive or a backup of a store.
    ///
    /// # Errors
    /// Those of `make`.
    pub fn of_source(
        source: &Source,
        options: &BackupOptions,
        progress: OnProgress<'_>,
    ) -> Result<Archive, BackupError> {
        Origin::with_retries(source, progress, |origin| Archive::of(origin, Offset::ZERO, options, progress))
    }

    /// Its file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The name that it would have in a store.
    pub fn name(&self) -> &BackupName {
        &self.name
    }

    /// The size of its file.
    pub fn bytes(&self) -> u64 {
        self.sum.bytes
    }

    /// What the replay has found, such as a record of a newer Kafka. The archive has all records anyway.
    pub fn findings(&self) -> &[Finding] {
        &self.findings
    }

    /// The first findings of the directory, if a restore would not take it. The archive has the state at the end of the log, but is
    /// not sound, and each reader warns of it. The texts have names from files: escape them for a terminal.
    pub fn origin_findings(&self) -> &[String] {
        &self.origin_findings
    }

    /// See [`Excerpt::lacks_state_before`].
    pub fn lacks_state_before(&self) -> Option<Offset> {
        self.content.lacks_state_before()
    }

    /// True if it has neither [`findings`](Archive::findings) nor [`origin_findings`](Archive::origin_findings).
    pub fn is_sound(&self) -> bool {
        self.findings.is_empty() && self.origin_findings.is_empty()
    }

    /// True if it is sound, apart from findings that are [not understood](Finding::is_not_understood).
    pub fn is_intact(&self) -> bool {
        self.origin_findings.is_empty() && self.findings.iter().all(Finding::is_not_understood)
    }

    /// The findings and notes that are [not understood](Finding::is_not_understood). The remedy of each says what this prevents, and
    /// what still works.
    pub fn not_understood(&self) -> &[Finding] {
        &self.not_understood
    }

    /// The state of a WAL or a Raft store can change without a new record. A later time then makes this the greater name.
    pub(crate) fn order_after(&mut self, previous: &BackupName) {
        if self.name.position() == previous.position() {
            self.name.time_s = self.name.time_s.max(previous.time_s + 1);
        }
    }

    pub(crate) fn of(
        origin: &Origin,
        reach: Offset,
        options: &BackupOptions,
        progress: OnProgress<'_>,
    ) -> Result<Archive, BackupError> {
        if options.recipients.len() > RECIPIENTS_MAX {
            return Err(BackupError::TooManyRecipients { max: RECIPIENTS_MAX });
        }
        let mut archive = Archive::checked(origin, origin.excerpt(reach, false)?, options, progress);
        let begins_earlier = origin.newest.start > reach;
        // A node does not replay what is before its newest snapshot, so only with that snapshot may it start.
        let needs_more = match &archive {
            Ok(archive) => !archive.is_intact(),
            Err(error) => matches!(error, BackupError::FailedCheck { .. }),
        };
        if begins_earlier && needs_more {
            archive = Archive::checked(origin, origin.excerpt(reach, true)?, options, progress);
        }
        // A record that cannot be decoded is no gap in the log, so the excerpts above have it.
        if begins_earlier
            && !origin.findings.is_empty()
            && matches!(archive, Err(BackupError::FailedCheck { .. }))
        {
            archive =
                Archive::checked(origin, origin.excerpt(origin.newest.start, false)?, options, progress);
        }

        let archive = archive?;
        if options.recipients.is_empty() { Ok(archive) } else { archive.encrypted(origin, options) }
    }

    fn checked(
        origin: &Origin,
        content: Excerpt,
        options: &BackupOptions,
        progress: OnProgress<'_>,
    ) -> Result<Archive, BackupError> {
        let dir = private_dir(&options.scratch)?;
        let path = dir.path().join("backup.tar.gz");
        let mut file = Hashing::new(File::create_new(&path).map_err(at(Op::Open, &path))?);
        pack(&origin.source, &content, &mut file, &path, progress)?;
        let sum = file.finish();
        let Checked { findings, not_understood } = check(origin, &content, &path, dir.path(), progress)?;
        let name = BackupName::new(&origin.cluster_id, &content, &sum, false);
        let origin_findings = origin.findings.clone();
        Ok(Archive { _dir: dir, path, name, findings, not_understood, origin_findings, sum, content })
    }

    fn encrypted(self, origin: &Origin, options: &BackupOptions) -> Result<Archive, BackupError> {
        let path = self.path.with_extension("gz.age");
        let mut plain =
            BufReader::with_capacity(CHUNK_BYTES, File::open(&self.path).map_err(at(Op::Open, &self.path))?);
        let mut file = Hashing::new(File::create_new(&path).map_err(at(Op::Open, &path))?);
        encrypt(&options.recipients, &mut plain, BufWriter::with_capacity(CHUNK_BYTES, &mut file))
            .map_err(at(Op::Write, &path))?;
        let sum = file.finish();
        Ok(Archive {
            name: BackupName::new(&origin.cluster_id, &self.content, &sum, true),
            path,
            sum,
            ..self
        })
    }
}

/// What the check of an archive has found, with the paths inside of it.
struct Checked {
    findings: Vec<Finding>,
    not_understood: Vec<Finding>,
}

/// Refuses an archive with damage that `restore` does not take, and one that does not end where the directory does.
fn check(
    origin: &Origin,
    content: &Excerpt,
    archive: &Path,
    scratch: &Path,
    progress: OnProgress<'_>,
) -> Result<Checked, BackupError> {
    let failed = |why: String| BackupError::FailedCheck { dir: origin.source.path().to_path_buf(), why };
    let into = private_dir(scratch)?;
    let file = File::open(archive).map_err(at(Op::Open, archive))?;
    let dir =
        unpack(file, "the archive", &Identities::default(), into.path()).map_err(|error| match error {
            BackupError::Archive { source, .. } => failed(source.to_string()),
            other => other,
        })?;

    let disk = PortableDisk::new();
    let mut options = VerifyOptions::default();
    options.deep = true;
    options.two_threads = true;
    let read = block_on(Directory::read(&*disk, &Target::dir(&dir), options, progress))?;
    let inside = |finding: &Finding| {
        let mut inside = finding.clone();
        inside.path = finding.path.strip_prefix(&dir).unwrap_or(&finding.path).to_path_buf();
        inside
    };
    let findings: Vec<_> = read.report.findings.iter().map(inside).collect();
    let not_understood = read.report.not_understood().map(inside).collect();

    // A record on which a controller dies is kept: `restore` takes the log without a replay, and can go back to an earlier point.
    let read = if read.report.is_intact() {
        read
    } else {
        block_on(Directory::read(&*disk, &Target::dir(&dir), VerifyOptions::default(), progress))?
    };
    if refuse_if_unusable(&*disk, &dir, &read).is_err() {
        let damage = findings.iter().find(|finding| !finding.is_not_understood());
        return Err(failed(damage.map(Finding::to_string).unwrap_or_default()));
    } else if read.report.position() != Some((content.last_epoch, content.end)) {
        return Err(failed(format!(
            "it does not end at offset {} in epoch {}",
            content.end, content.last_epoch
        )));
    }
    Ok(Checked { findings, not_understood })
}
