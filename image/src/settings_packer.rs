//! Packs the configs, quotas, ACLs, users, and tokens of a batch of a snapshot.

use crate::incomplete::Missing;
use crate::interner::Shared;
use crate::new_entries::{NewById, Run};
use crate::new_settings::NewSettings;
use crate::security::{Acl, DelegationToken, ScramCredential, ScramUser};
use crate::set_packer::SetPacker;
use crate::settings::{ConfigResource, ConfigValue, Quota, QuotaEntity};
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::uuid::Uuid;
use std::sync::Arc;

/// The ACLs of a snapshot are in no useful order, and a large cluster has thousands of principals.
const SHARED_ACL_TEXTS_MAX: usize = 8192;

#[derive(Default)]
pub(crate) struct SettingsPacker {
    has_records: bool,
    configs: SetPacker<ConfigResource, ConfigValue>,
    quotas: SetPacker<QuotaEntity, Quota>,
    /// The encoded owner of `quotas`. To compare it is faster than to decode the next one.
    entity: Vec<u8>,
    credentials: Run<ScramUser, ScramCredential>,
    tokens: Run<Arc<str>, DelegationToken>,
    acls: Vec<(Uuid, Arc<Acl>)>,
    acl_texts: Shared<str, SHARED_ACL_TEXTS_MAX>,
}

impl SettingsPacker {
    /// False for a record of another type, for one that removes something, and for one with unknown fields.
    pub(crate) fn add(&mut self, any: &MetadataRecord<'_>) -> bool {
        use MetadataRecord as R;
        match any {
            R::Config(record) if record.unknown_tags.is_empty() => {
                let Some(value) = record.value else { return false };
                if !self.configs.owner().is_some_and(|resource| resource.is_of(record)) {
                    self.configs.begin(ConfigResource::of(record));
                }
                self.configs.add(record.name, value.as_bytes());
            }
            R::ClientQuota(record) if record.unknown_tags.is_empty() && !record.remove => {
                if self.quotas.owner().is_none() || self.entity != record.entity.as_bytes() {
                    // The parts of an entity can have unknown fields, too.
                    if Missing::of(any).is_some() {
                        return false;
                    }
                    self.quotas.begin(QuotaEntity::of(record));
                    record.entity.as_bytes().clone_into(&mut self.entity);
                }
                self.quotas.add(record.key, &record.value.to_ne_bytes());
            }
            R::AccessControlEntry(record) if record.unknown_tags.is_empty() => {
                let acl = Acl::of(record, |text| self.acl_texts.text(text));
                self.acls.push((record.id, Arc::new(acl)));
            }
            R::UserScramCredential(record) if record.unknown_tags.is_empty() => {
                self.credentials.push(ScramUser::of(record), Arc::new(ScramCredential::of(record)));
            }
            R::DelegationToken(record) if record.unknown_tags.is_empty() => {
                self.tokens.push(record.token_id.into(), Arc::new(DelegationToken::of(record)));
            }
            _ => return false,
        }
        self.has_records = true;
        true
    }

    /// Takes what was added. `None` if that is nothing.
    pub(crate) fn take(&mut self) -> Option<NewSettings> {
        std::mem::take(&mut self.has_records).then(|| NewSettings {
            configs: self.configs.take_sorted(),
            quotas: self.quotas.take_sorted(),
            credentials: self.credentials.take_sorted(),
            tokens: self.tokens.take_sorted(),
            acls: NewById::of(std::mem::take(&mut self.acls)),
        })
    }
}
