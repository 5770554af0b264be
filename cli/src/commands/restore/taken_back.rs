//! What the restore of an earlier state takes back. After the restore, no log of this node may have these changes.

use crate::base::secrets::Secrets;
use crate::views::sentences::values::{self, ConfigChange, Name};
use kraftlog_image::effects::RETENTION_SETTINGS;
use kraftlog_image::{Acl, Change, ConfigResource, Difference, Image};
use kraftlog_tools::restore::RestorePlan;
use serde::Serialize;
use std::collections::BTreeSet;
use std::path::Path;

/// So many changes of configs and quotas are in the text. Users and ACLs are all there.
const SETTINGS_MAX: usize = 20;

#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct TakenBack {
    /// Users, tokens, and ACLs.
    access: Vec<String>,
    /// Configs and quotas.
    settings: Vec<String>,
}

impl TakenBack {
    /// `None` if no later state is known.
    pub(super) fn of(plan: &RestorePlan) -> Option<TakenBack> {
        let restored = plan.image()?;
        let mut all = plan.later_image().map(|later| TakenBack::between(plan, restored, later));

        for (path, branch) in plan.branch_images() {
            let TakenBack { access, settings } = TakenBack::between(plan, restored, branch);
            if access.is_empty() && settings.is_empty() {
                continue;
            }

            let all = all.get_or_insert_default();
            add_of_branch(&mut all.access, access, path);
            add_of_branch(&mut all.settings, settings, path);
        }
        all
    }

    fn between(plan: &RestorePlan, restored: &Image, later: &Image) -> TakenBack {
        let mut taken = TakenBack::default();

        // The plan has a line of its own for these.
        let kept = plan.fit().into_iter().flat_map(|fit| &fit.report().topics_with_later_retention);
        let kept: BTreeSet<ConfigResource> = kept.map(|topic| ConfigResource::topic(topic)).collect();

        for difference in later.differences_after_topics(restored) {
            match difference {
                Difference::ScramCredential(user, change) => {
                    taken.access.push(of_login("SCRAM user", &user.name, change.map(drop)))
                }
                Difference::DelegationToken(id, change)
                    if change.before.is_none() || change.after.is_none() =>
                {
                    taken.access.push(of_login("delegation token", id, change.map(drop)));
                }
                Difference::Config(resource, name, _)
                    if kept.contains(resource) && RETENTION_SETTINGS.contains(&name) => {}
                Difference::Config(resource, name, change) if is_in_both(resource, restored, later) => {
                    let change =
                        ConfigChange { resource, name, change, secrets: Secrets::Hidden, is_exact: true };
                    taken.settings.push(change.to_string());
                }
                Difference::Quota(entity, name, change) => {
                    taken.settings.push(values::quota_change(entity, name, change))
                }
                _ => {}
            }
        }

        // An ACL that was created again has another id.
        let [now, then] = [later, restored].map(|image| image.acls().values().collect::<BTreeSet<&Acl>>());
        taken
            .access
            .extend(then.difference(&now).map(|acl| format!("This ACL returns: {}", values::acl(acl))));
        taken
            .access
            .extend(now.difference(&then).map(|acl| format!("This ACL is lost: {}", values::acl(acl))));
        taken
    }

    pub(super) fn lines(&self) -> Vec<String> {
        let (shown, rest) = self.settings.split_at(self.settings.len().min(SETTINGS_MAX));
        let rest =
            (!rest.is_empty()).then(|| format!("{} more configs and quotas (see --output json)", rest.len()));

        self.access.iter().chain(shown).cloned().chain(rest).collect()
    }
}

/// A branch also differs by what the restored log has changed after their last common record. So each line names its copy.
fn add_of_branch(all: &mut Vec<String>, lines: Vec<String>, copy: &Path) {
    let known = BTreeSet::from_iter(all.iter().cloned());
    let new = lines.into_iter().filter(|line| !known.contains(line));

    all.extend(new.map(|line| format!("Compared with the end of {}: {line}", copy.display())));
}

/// `change` goes from the later state to the restored one.
fn of_login(kind: &str, name: &str, change: Change<()>) -> String {
    let what = match (change.before, change.after) {
        (None, _) => "returns, and CAN LOG IN again",
        (_, None) => "is lost",
        _ => "gets the OLD PASSWORD again",
    };
    format!("The {kind} {} {what}.", Name(name))
}

/// The plan names the topics that only one state has.
fn is_in_both(resource: &ConfigResource, restored: &Image, later: &Image) -> bool {
    let [then, now] =
        [restored, later].map(|image| image.topics().by_name(&resource.name).map(|topic| topic.id()));
    resource.resource_type != ConfigResource::TOPIC || (then.is_some() && then == now)
}
