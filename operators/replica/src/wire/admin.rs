//! The requests that change a cluster, and their responses, in the one version of each that Kafka 3.9 and all later releases have.

use super::alteration::{Alteration, Key, NewPartitions, Verdict};
use super::arrays::structs;
use super::messages::{ALTER_WAIT_MS, Api, NO_TAGS, Response};
use kraftlog_core::codecs::cursor::{Put, Reader};
use kraftlog_core::codecs::error::{DecodeError, EncodeError};
use kraftlog_core::codecs::tagged::read_unknown as skip_tags;
use kraftlog_core::image::{Acl, ConfigResource, ConfigValue, QuotaEntity};
use std::time::Duration;

/// Operations on a config.
const SET: i8 = 0;
const DELETE: i8 = 1;

type Encoded = Result<(), EncodeError>;

/// All alterations must be of one kind.
pub(super) fn put_request(out: &mut Vec<u8>, alterations: &[Alteration]) -> Encoded {
    let api = Api::of(&alterations[0]);
    assert!(alterations.iter().all(|one| Api::of(one) == api), "a request has one kind of alterations");
    put_structs(out, alterations.chunk_by(Alteration::has_same_owner), |out, group| match &group[0] {
        Alteration::Config { resource, .. } => {
            out.put_i8(resource.resource_type);
            out.put_string(&resource.name)?;
            put_structs(out, group.iter(), put_setting)
        }
        Alteration::Quota { entity, .. } => {
            put_structs(out, entity.parts(), |out, (kind, name)| {
                out.put_string(kind).and_then(|()| out.put_nullable_string(name))
            })?;
            put_structs(out, group.iter(), put_setting)
        }
        Alteration::CreateTopic { new, configs } => {
            put_new_topic(out, new)?;
            put_structs(out, configs.iter(), |out, (name, value)| {
                out.put_string(name).and_then(|()| out.put_string(value.as_str()))
            })
        }
        Alteration::AddPartitions(new) => {
            out.put_string(&new.topic)?;
            out.put_i32(new.ids.end);
            match &new.assignment {
                Some(assignment) => put_structs(out, assignment.iter(), |out, brokers| put_ids(out, brokers)),
                None => out.put_compact_len(None),
            }
        }
        Alteration::CreateAcl(acl) | Alteration::DeleteAcl(acl) => put_acl(out, acl),
    })?;
    if matches!(api, Api::CreateTopics | Api::CreatePartitions) {
        out.put_i32(ALTER_WAIT_MS.into());
    }
    if !matches!(api, Api::CreateAcls | Api::DeleteAcls) {
        out.put_bool(false); // validate only
    }
    out.put_u8(NO_TAGS);
    Ok(())
}

pub(super) fn response(api: Api, r: &mut Reader<'_>) -> Result<Response, DecodeError> {
    let throttle = Duration::from_millis(r.i32()?.try_into().unwrap_or(0));
    let mut index = 0;
    let verdicts = structs(r, |r| {
        index += 1;
        Ok(match api {
            Api::CreateTopics => {
                let (name, _id, verdict) = (r.string()?, r.uuid()?, verdict(r)?);
                let (_partitions, _replicas) = (r.i32()?, r.i16()?);
                let _configs = structs(r, |r| r.string().and(r.nullable_string()).and(r.take(3)).map(drop))?;
                (Key::Topic(name.to_owned()), verdict)
            }
            Api::CreatePartitions => (Key::Topic(r.string()?.to_owned()), verdict(r)?),
            Api::IncrementalAlterConfigs => {
                let verdict = verdict(r)?;
                (Key::Resource(ConfigResource { resource_type: r.i8()?, name: r.string()?.into() }), verdict)
            }
            Api::AlterClientQuotas => {
                let verdict = verdict(r)?;
                (
                    Key::Entity(QuotaEntity::new(structs(r, |r| Ok((r.string()?, r.nullable_string()?)))?)),
                    verdict,
                )
            }
            Api::DeleteAcls => {
                let of_filter = verdict(r)?;
                let of_matches = structs(r, |r| {
                    let (verdict, _resource, _pattern) = (verdict(r)?, (r.i8()?, r.string()?), r.i8()?);
                    let (_principal, _host, _rights) = (r.string()?, r.string()?, r.take(2)?);
                    Ok(verdict)
                })?;
                (Key::Index(index - 1), of_matches.into_iter().find(|one| one.code != 0).unwrap_or(of_filter))
            }
            _ => (Key::Index(index - 1), verdict(r)?),
        })
    })?;
    skip_tags(r)?;
    Ok(Response::Altered { throttle, verdicts })
}

fn verdict(r: &mut Reader<'_>) -> Result<Verdict, DecodeError> {
    Ok(Verdict { code: r.i16()?, message: r.nullable_string()?.map(str::to_owned) })
}

fn put_setting(out: &mut Vec<u8>, alteration: &Alteration) -> Encoded {
    match alteration {
        Alteration::Config { name, change, .. } => {
            out.put_string(name)?;
            out.put_i8(if change.after.is_some() { SET } else { DELETE });
            out.put_nullable_string(change.after.as_ref().map(ConfigValue::as_str))
        }
        Alteration::Quota { name, change, .. } => {
            out.put_string(name)?;
            out.put_f64(change.after.map_or(0.0, |quota| quota.0));
            out.put_bool(change.after.is_none());
            Ok(())
        }
        _ => unreachable!("only configs and quotas have an owner"),
    }
}

fn put_new_topic(out: &mut Vec<u8>, new: &NewPartitions) -> Encoded {
    out.put_string(&new.topic)?;
    let (partitions, replicas) =
        if new.assignment.is_some() { (-1, -1) } else { (new.ids.end, new.replicas) };
    out.put_i32(partitions);
    out.put_i16(replicas);
    put_structs(out, (0..).zip(new.assignment.iter().flatten()), |out, (id, brokers)| {
        out.put_i32(id);
        put_ids(out, brokers)
    })
}

fn put_acl(out: &mut Vec<u8>, acl: &Acl) -> Encoded {
    out.put_i8(acl.resource_type);
    out.put_string(&acl.resource_name)?;
    out.put_i8(acl.pattern_type);
    out.put_string(&acl.principal)?;
    out.put_string(&acl.host)?;
    out.put_i8(acl.operation);
    out.put_i8(acl.permission_type);
    Ok(())
}

fn put_ids(out: &mut Vec<u8>, ids: &[i32]) -> Encoded {
    out.put_compact_len(Some(ids.len())).map(|()| ids.iter().for_each(|id| out.put_i32(*id)))
}

fn put_structs<T>(
    out: &mut Vec<u8>,
    elements: impl Iterator<Item = T>,
    fields: impl Fn(&mut Vec<u8>, T) -> Encoded,
) -> Encoded {
    let elements = Vec::from_iter(elements);
    out.put_compact_len(Some(elements.len()))?;
    elements.into_iter().try_for_each(|element| fields(out, element).map(|()| out.put_u8(NO_TAGS)))
}
