//! What a restore begins with, if it is not a copy up to its end.

use crate::offline::Point;
use std::fmt;

/// Where the restored state comes from. All but the first need the surveys of the brokers.
#[derive(Debug, Clone, Default)]
pub enum RestoreSource {
    /// The chosen copy, up to its end.
    #[default]
    Copy,
    /// The chosen copy, up to this point.
    At(Point),
    /// No copy: a new cluster with the old id.
    Rebuild(Rebuild),
}

/// The first records of a cluster without a copy. The texts are those of [`FormatRequest`](kraftlog_core::format::FormatRequest).
#[derive(Clone)]
pub struct Rebuild {
    /// The release whose features the cluster had, for example `4.0`.
    pub release_version: String,
    /// Features with another level, for example `group.version=1`.
    pub features: Vec<String>,
    /// SCRAM users, with their passwords.
    pub scram: Vec<String>,
}

impl Rebuild {
    /// With the features of this release, and without users.
    pub fn new(release_version: impl Into<String>) -> Rebuild {
        Rebuild { release_version: release_version.into(), features: Vec::new(), scram: Vec::new() }
    }
}

impl fmt::Debug for Rebuild {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Rebuild")
            .field("release_version", &self.release_version)
            .field("features", &self.features)
            .finish_non_exhaustive()
    }
}
