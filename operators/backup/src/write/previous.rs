//! Finds the line that a log continues. A fault in another line does not keep it from that.

use super::continuation::{Continuation, Evidence, continuation, is_overtaken, is_restored};
use super::inventory::Inventory;
use crate::error::BackupError;
use crate::line::Line;
use crate::manifest::Manifest;
use crate::name::{BackupName, cluster_word};
use crate::origin::Origin;
use crate::store::Store;
use kraftlog_core::io::IoErrorKind;
use kraftlog_core::{ErrorKind, Offset};
use std::sync::Arc;

/// If this many manifests at the end of a line cannot be read, the line is not continued.
const UNREADABLE_MAX: usize = 100;

/// The newest backup of the line that a log continues.
pub(super) struct Previous {
    /// The place of its line in the inventory.
    pub(super) line: usize,
    pub(super) name: BackupName,
    pub(super) manifest: Manifest,
    continuation: Continuation,
    /// Where the newest archive of this cluster in the line ends.
    pub(super) stored_end: Option<Offset>,
}

/// The result of a search.
#[derive(Default)]
pub(super) struct Search {
    pub(super) previous: Option<Previous>,
    /// For each line, why its folder or the first of its manifests could not be read.
    pub(super) passed_over: Vec<Arc<BackupError>>,
    /// A manifest of the listing is gone.
    pub(super) has_missed: bool,
}

impl Previous {
    /// The next backup must have the state before this offset.
    pub(super) fn reach(&self) -> Offset {
        self.continuation.common_end.min(self.stored_end.unwrap_or_default())
    }
}

impl Search {
    /// Of several lines, it takes the one with the best evidence, and then the first. Mixed lines come last: the backups of
    /// this cluster may be the foreign ones there.
    pub(super) fn run(store: &Store, origin: &Origin, inventory: &Inventory) -> Result<Search, BackupError> {
        let mut search = Search::default();
        let mut failures = Vec::new();

        for (name, error) in &inventory.unlisted {
            if concerns_one_file(error) {
                search.passed_over.push(Arc::clone(error));
            } else {
                let name = store.location().name_of(name);
                failures.push(BackupError::Request {
                    action: "list",
                    name,
                    why: error.to_string(),
                    is_permanent: true,
                });
            }
        }

        let mut lines = Vec::from_iter(inventory.lines.iter().enumerate());
        lines.sort_by_cached_key(|(_, line)| line.is_mixed());

        for (place, line) in lines {
            let (name, manifest) = match search.newest_manifest(store, origin, line) {
                Ok(Some(found)) => found,
                Ok(None) => continue,
                // The store may be down, and each further line would wait for it again.
                Err(error)
                    if error.kind() == ErrorKind::Retry
                        && failures.iter().any(|earlier| earlier.kind() == ErrorKind::Retry) =>
                {
                    return Err(error);
                }
                Err(error) => {
                    failures.push(error);
                    continue;
                }
            };
            let Some(continuation) = continuation(origin, name, &manifest)? else { continue };

            if search.previous.as_ref().is_none_or(|best| continuation.evidence > best.continuation.evidence)
            {
                let stored_end =
                    line.present().rfind(|one| one.cluster == name.cluster).map(|newest| newest.end);
                search.previous =
                    Some(Previous { line: place, name: name.clone(), manifest, continuation, stored_end });
            }
            if continuation.evidence == Evidence::LastBatch {
                break;
            }
        }

        // Such a line may be the right one, and may be readable at the next attempt.
        if search.previous.is_none() && !failures.is_empty() {
            return Err(failures.remove(0));
        }
        search.passed_over.extend(failures.into_iter().map(Arc::new));
        Ok(search)
    }

    /// The newest one that can be read, if the names allow that the log continues this line. That of a missing archive counts, too.
    fn newest_manifest<'a>(
        &mut self,
        store: &Store,
        origin: &Origin,
        line: &'a Line,
    ) -> Result<Option<(&'a BackupName, Manifest)>, BackupError> {
        let cluster = cluster_word(&origin.cluster_id);
        let mut names = line.backups.iter().rev().filter(|name| name.cluster == cluster).peekable();
        if names.peek().is_none_or(|newest| is_overtaken(origin, newest)) {
            return Ok(None);
        }

        let names = names.take_while(|name| !is_restored(origin, name)).take(UNREADABLE_MAX);
        for (attempt, name) in names.enumerate() {
            let error = match store.manifest(line, name) {
                Ok(manifest) => return Ok(Some((name, manifest))),
                Err(error) if concerns_one_file(&error) => error,
                Err(error) => return Err(error),
            };

            self.has_missed |= matches!(error, BackupError::Missing { .. });
            // The older ones were moved before it.
            let is_last = error.is_in_cold_storage();
            if attempt == 0 {
                self.passed_over.push(Arc::new(error));
            }
            if is_last {
                break;
            }
        }
        Ok(None)
    }
}

/// True if no further attempt helps, although the store works.
pub(super) fn concerns_one_file(error: &BackupError) -> bool {
    match error {
        BackupError::Io(cause) => cause.kind() == IoErrorKind::PermissionDenied,
        _ => error.is_damaged_or_newer() || error.is_in_cold_storage(),
    }
}
