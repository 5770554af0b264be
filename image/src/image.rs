//! The image and what can be read from it. `draft.rs` creates new ones.

use crate::incomplete::Incomplete;
use crate::map::Map;
use crate::nodes::{Broker, Controller};
use crate::prefetch::{prefetched, touch_bytes};
use crate::security::{Acl, DelegationToken, ScramCredential, ScramUser};
use crate::settings::{ConfigResource, ConfigValue, Quota, QuotaEntity, Settings};
use crate::topics::Topics;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::uuid::Uuid;
use std::sync::Arc;

/// The state of a cluster at one offset of its log. It never changes, and a clone only counts a reference.
///
/// The default is the state before any record. Two images are equal if they have no [differences](Image::differences):
/// [`provenance`](Image::provenance) and [`incomplete`](Image::incomplete) are not compared.
#[derive(Debug, Clone, Default)]
pub struct Image {
    pub(crate) state: Arc<State>,
    pub(crate) provenance: Provenance,
    pub(crate) incomplete: Option<Incomplete>,
}

/// The place of an image in the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Provenance {
    /// The image is the result of all records below this offset.
    pub end_offset: i64,
    /// The leader epoch of the last of them; 0 if there is none.
    pub epoch: i32,
    /// The time of the last batch that was applied, in ms since 1970; -1 if it is not known.
    pub timestamp_ms: i64,
    /// False if `end_offset` is inside a batch, where no snapshot may end. The image of a leader cannot know
    /// whether a later append will share its batch, and says true.
    pub is_batch_end: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct State {
    pub(crate) metadata_version: Option<MetadataVersion>,
    pub(crate) features: Map<Arc<str>, i16>,
    pub(crate) zk_migration_state: Option<i8>,
    pub(crate) cluster_id: Option<Arc<str>>,
    pub(crate) brokers: Map<i32, Broker>,
    pub(crate) controllers: Map<i32, Controller>,
    pub(crate) topics: Topics,
    pub(crate) configs: Map<ConfigResource, Settings<ConfigValue>>,
    pub(crate) quotas: Map<QuotaEntity, Settings<Quota>>,
    pub(crate) next_producer_id: Option<i64>,
    pub(crate) acls: Map<Uuid, Acl>,
    pub(crate) scram_credentials: Map<ScramUser, ScramCredential>,
    pub(crate) delegation_tokens: Map<Arc<str>, DelegationToken>,
}

impl Image {
    /// The place of the image in the log.
    pub fn provenance(&self) -> Provenance {
        self.provenance
    }

    /// Why the image lacks something of its records. `None` if it is complete.
    pub fn incomplete(&self) -> Option<Incomplete> {
        self.incomplete
    }

    /// True if it is complete and has a metadata.version. Only then can a snapshot of it take the place of its records.
    pub fn is_understood(&self) -> bool {
        self.incomplete.is_none() && self.state.metadata_version.is_some()
    }

    /// The metadata.version. `None` before the bootstrap records.
    pub fn metadata_version(&self) -> Option<MetadataVersion> {
        self.state.metadata_version
    }

    /// The features whose level is not 0, without metadata.version and kraft.version.
    pub fn features(&self) -> &Map<Arc<str>, i16> {
        &self.state.features
    }

    /// The state of a migration from ZooKeeper: 2 before the metadata is copied, 1 while both have it, and 3 after the end.
    ///
    /// `None` for a cluster that was created with KRaft. Only Kafka 3.x needs state 3, so it ends with metadata.version 4.0.
    pub fn zk_migration_state(&self) -> Option<i8> {
        self.state.zk_migration_state
    }

    /// The value of the ClusterIdRecord.
    pub fn cluster_id(&self) -> Option<&str> {
        self.state.cluster_id.as_deref()
    }

    /// The registered brokers by their ids.
    pub fn brokers(&self) -> &Map<i32, Broker> {
        &self.state.brokers
    }

    /// The registered controllers by their ids.
    pub fn controllers(&self) -> &Map<i32, Controller> {
        &self.state.controllers
    }

    /// The topics and their partitions.
    pub fn topics(&self) -> &Topics {
        &self.state.topics
    }

    /// The dynamic configs of each resource that has any.
    pub fn configs(&self) -> &Map<ConfigResource, Settings<ConfigValue>> {
        &self.state.configs
    }

    /// The client quotas of each entity that has any.
    pub fn quotas(&self) -> &Map<QuotaEntity, Settings<Quota>> {
        &self.state.quotas
    }

    /// The first producer id that no broker has got. `None` before the first block.
    pub fn next_producer_id(&self) -> Option<i64> {
        self.state.next_producer_id
    }

    /// The ACLs by their ids.
    pub fn acls(&self) -> &Map<Uuid, Acl> {
        &self.state.acls
    }

    /// The SCRAM credentials by mechanism and user.
    pub fn scram_credentials(&self) -> &Map<ScramUser, ScramCredential> {
        &self.state.scram_credentials
    }

    /// The delegation tokens by their ids.
    pub fn delegation_tokens(&self) -> &Map<Arc<str>, DelegationToken> {
        &self.state.delegation_tokens
    }
}

/// The ACLs in the order of their ids, for a caller that reads all of them with their texts.
pub fn prefetched_acls(image: &Image) -> impl Iterator<Item = (&Uuid, &Acl)> {
    prefetched(image.acls().iter(), |(_, acl)| touch_bytes(&acl.resource_name) ^ touch_bytes(&*acl.host))
}

/// True if the image has a clone.
pub fn is_shared(image: &Image) -> bool {
    Arc::strong_count(&image.state) > 1
}

impl PartialEq for Image {
    fn eq(&self, other: &Image) -> bool {
        self.state == other.state
    }
}

impl Eq for Image {}

impl Default for Provenance {
    fn default() -> Provenance {
        Provenance { end_offset: 0, epoch: 0, timestamp_ms: -1, is_batch_end: true }
    }
}
