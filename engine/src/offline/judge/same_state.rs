//! Whether a snapshot has the state that the replay of the log has at its end.

use kraftlog_image::{Difference, Image};

/// It names no value, because a value may be a secret.
pub(super) fn first_difference(replayed: &Image, loaded: &Image) -> Option<String> {
    let difference = replayed.differences(loaded).next()?;
    // A snapshot lacks what its metadata.version cannot express.
    let [ours, theirs] =
        [replayed, loaded].map(|image| image.snapshot_records_for(image.metadata_version()?).ok());
    if ours.zip(theirs).is_some_and(|(ours, theirs)| ours.eq(theirs)) {
        return None;
    }
    Some(match difference {
        Difference::MetadataVersion(_) | Difference::Feature(..) => "the features".to_owned(),
        Difference::Broker(id, _) => format!("broker {id}"),
        Difference::Controller(id, _) => format!("controller {id}"),
        Difference::Topic(_, both) => format!("topic {:?}", both.before.or(both.after)?.name()),
        Difference::Partition(topic, id, _) => format!("partition {id} of topic {:?}", topic.name()),
        Difference::Config(_, name, _) => format!("config {name:?}"),
        Difference::Quota(_, name, _) => format!("quota {name:?}"),
        Difference::Acl(id, _) => format!("ACL {id}"),
        Difference::ScramCredential(..) | Difference::DelegationToken(..) => "the credentials".to_owned(),
        _ => "the ids of the cluster or its producers".to_owned(),
    })
}
