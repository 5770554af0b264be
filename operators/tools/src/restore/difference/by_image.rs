//! The changes between two states, from [`Image::differences`].

use super::changes::{Changes, acl_name, config_name, feature_name, quota_name, token_name, user_name};
use crate::offline::load::Load;
use crate::offline::replay::replay;
use crate::offline::{Point, state_at};
use crate::restore::copy::LogCopy;
use kraftlog_codecs::features::METADATA_VERSION;
use kraftlog_core::Offset;
use kraftlog_image::{Change, ConfigResource, Difference, Image};
use kraftlog_io::Disk;

/// From the state of `newer` before `own_start`, or else from `older`, to the end of `newer`. `None` without two complete images.
pub(super) async fn compare(
    disk: &dyn Disk,
    newer: &LogCopy,
    own_start: Option<Offset>,
    older: Option<&Image>,
) -> Option<Changes> {
    let old = match own_start {
        Some(start) => &state_at(disk, &newer.path, Point::Offset(start - 1), &|_| {}).await.ok()?.image,
        None => older?,
    };
    let replayed = replay(Load::plain(disk), &newer.chain).await.ok()?;
    let new = replayed.image();

    (old.incomplete().is_none() && new.incomplete().is_none()).then(|| between(old, new))
}

pub(super) fn between(old: &Image, new: &Image) -> Changes {
    let mut changes = Changes::default();

    for difference in old.differences(new) {
        match difference {
            Difference::Topic(_, Change { before: None, after: Some(topic) }) => {
                changes.new_topics.insert(topic.name().to_owned());
            }
            Difference::Topic(_, Change { before: Some(topic), after: None }) => {
                changes.deleted_topics.insert(topic.name().to_owned());
            }
            Difference::Partition(topic, _, change) => {
                let is_changed = change.after.is_some() && old.topics().by_id(topic.id()).is_some();
                changes.changed_partitions += usize::from(is_changed);
            }
            Difference::Config(resource, ..) if is_deleted_topic(resource, old, new) => {}
            other => add_setting(&mut changes, other),
        }
    }
    changes
}

fn is_deleted_topic(resource: &ConfigResource, old: &Image, new: &Image) -> bool {
    let has_it = |image: &Image| image.topics().by_name(&resource.name).is_some();
    resource.resource_type == ConfigResource::TOPIC && has_it(old) && !has_it(new)
}

fn add_setting(changes: &mut Changes, difference: Difference<'_>) {
    match difference {
        Difference::MetadataVersion(Change { before, after }) => {
            changes.add_setting(|| feature_name(METADATA_VERSION), before, after);
        }
        Difference::Feature(name, Change { before, after }) => {
            changes.add_setting(|| feature_name(name), before, after);
        }
        Difference::Config(resource, name, Change { before, after }) => {
            changes.add_setting(|| config_name(resource.resource_type, &resource.name, name), before, after);
        }
        Difference::Quota(entity, key, Change { before, after }) => {
            changes.add_setting(|| quota_name(key, entity.parts()), before, after);
        }
        Difference::Acl(id, Change { before, after }) => {
            if let Some(acl) = after.or(before) {
                changes.add_setting(|| acl_name(id, &acl.principal, &acl.resource_name), before, after);
            }
        }
        Difference::ScramCredential(user, Change { before, after }) => {
            changes.add_setting(|| user_name(&user.name, user.mechanism), before, after);
        }
        Difference::DelegationToken(id, Change { before, after }) => {
            changes.add_setting(|| token_name(id), before, after);
        }
        // Nodes register again, and the restore moves the next producer id.
        _ => {}
    }
}
