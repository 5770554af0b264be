//! Which records a new snapshot may and must have, so that Kafka can continue the cluster from it. No I/O.
//!
//! Like an append, this reads the type and version of each record, not its fields or what it refers to.

use crate::log_state::marks::{Essentials, Mark};
use crate::values::ids::SnapshotId;
use crate::values::snapshot::encode_refusal::EncodeRefusal;
use crate::values::snapshot::error::SnapshotError;
use kraftlog_codecs::metadata::{NotKnown, examine};

/// What a writer was given so far.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Content {
    required: Essentials,
    pub(crate) written: Essentials,
    is_in_transaction: bool,
}

impl Content {
    pub(crate) fn new(required: Essentials) -> Content {
        Content { required, written: Essentials::default(), is_in_transaction: false }
    }

    /// Adds the records of one call. If some are left out, returns the others. After an error, the value must not be used.
    pub(crate) fn add<'r, R: AsRef<[u8]>>(
        &mut self,
        records: &'r [R],
    ) -> Result<Option<Vec<&'r [u8]>>, EncodeRefusal> {
        let values = records.iter().map(AsRef::as_ref);
        let mut has_markers = false;
        for (index, value) in values.clone().enumerate() {
            let mark = match examine(value).and_then(|_| Mark::read(value).map_err(NotKnown::NotARecord)) {
                Ok(Some(mark)) => mark,
                // A log without a metadata.version belongs to no cluster, and programs store their own state beside it.
                Err(cause) if self.required.metadata_version => {
                    return Err(EncodeRefusal::BadRecord { index, cause });
                }
                _ => continue,
            };
            has_markers |= mark.is_of_transaction();
            match (mark, self.is_in_transaction) {
                (Mark::Begin, false) => self.is_in_transaction = true,
                (Mark::End, true) => self.is_in_transaction = false,
                (Mark::Begin | Mark::End, _) => return Err(EncodeRefusal::UnpairedMarker { index }),
                (Mark::Abort, _) => return Err(EncodeRefusal::AbortedTransaction { index }),
                (Mark::MetadataVersion | Mark::ClusterId, _) => self.written = self.written.with(mark),
            }
        }
        let is_state = |value: &&[u8]| !Mark::of_value(value).is_some_and(Mark::is_of_transaction);
        Ok(has_markers.then(|| values.filter(is_state).collect()))
    }

    /// Checks that the snapshot may end here.
    pub(crate) fn check_complete(&self, id: SnapshotId) -> Result<(), SnapshotError> {
        if self.is_in_transaction {
            return Err(SnapshotError::UnfinishedTransaction { id });
        }
        if self.required.metadata_version && !self.written.metadata_version {
            return Err(SnapshotError::NoMetadataVersion { id });
        }
        if self.required.cluster_id && !self.written.cluster_id {
            return Err(SnapshotError::NoClusterId { id });
        }
        Ok(())
    }
}
