//! What the changes of ACLs do to access. No I/O.
//!
//! It goes through the stages in their order. Each stage only opens access or only closes it, so a part of a stage does no more harm than
//! all of it. A new denial is one of the earlier state, and so never denies what both states grant.
//!
//! To decide what is held, a resource without an ACL counts as closed. What happens only with `allow.everyone.if.no.acl.found` gets a mark.

use super::effect::Effect;
use super::examples::Examples;
use super::plan::Item;
use super::stage::Stage;
use crate::wire::Alteration;
use kraftlog_core::image::effects::internal::{AclIndex, Scope};
use kraftlog_core::image::effects::{Access, AccessRequest, access};
use kraftlog_core::image::{Acl, Image};
use std::collections::{BTreeSet, HashSet};

/// The ACLs of a state, and the same as an index.
struct State<'a> {
    acls: BTreeSet<&'a Acl>,
    index: AclIndex<'a>,
}

struct Simulation<'a> {
    earlier: &'a State<'a>,
    live: &'a State<'a>,
    examples: Examples<'a>,
    /// The cluster has the ACLs of `live`, with `created`, and without `removed`.
    created: AclIndex<'a>,
    removed: HashSet<&'a Acl>,
    findings: Vec<Finding<'a>>,
}

/// The place of an item, and its ACL.
type Step<'a> = (usize, &'a Acl);

struct Finding<'a> {
    at: usize,
    effect: Effect,
    needs: Option<&'a Acl>,
}

/// Adds the effects of the items with ACLs. A removal counts as accepted, because nothing comes after the removals.
pub(super) fn add_effects(items: &mut [Item], earlier: &Image, live: &Image) {
    if !items.iter().any(|item| Stage::of(&item.alteration).has_acls()) {
        return;
    }

    let (earlier_state, live_state) = (State::new(earlier), State::new(live));
    let mut simulation = Simulation {
        earlier: &earlier_state,
        live: &live_state,
        examples: Examples::new([&earlier_state.index, &live_state.index], live),
        created: AclIndex::new([]),
        removed: HashSet::new(),
        findings: Vec::new(),
    };
    simulation.run(items);

    let findings =
        simulation.findings.into_iter().map(|found| (found.at, found.effect, found.needs.cloned()));
    for (at, effect, needs) in Vec::from_iter(findings) {
        items[at].effects.push(effect);
        items[at].needs_acl = needs;
    }
}

impl<'a> State<'a> {
    fn new(image: &'a Image) -> State<'a> {
        let acls = BTreeSet::from_iter(image.acls().values());
        State { index: AclIndex::new(acls.iter().copied()), acls }
    }

    fn allows(&self, request: &AccessRequest) -> bool {
        access(concerning(&self.index, request), request) == Access::Allowed
    }

    fn protects(&self, resource_type: i8, name: &str) -> bool {
        self.index.on(resource_type, name, None).next().is_some()
    }
}

impl<'a> Simulation<'a> {
    fn run(&mut self, items: &'a [Item]) {
        let denials = steps(items, Stage::CreateDenials);
        self.create(&denials);

        let mut missing: BTreeSet<&Acl> = self.earlier.acls.difference(&self.live.acls).copied().collect();
        for (_, acl) in &denials {
            missing.remove(acl);
        }
        let missing_denials = AclIndex::new(missing.iter().copied().filter(|acl| is_denial(acl)));

        let mut permissions = steps(items, Stage::CreatePermissions);
        permissions.retain(|(at, acl)| !self.holds(*at, self.opened_by_permission(acl, &missing_denials)));
        self.create(&permissions);

        for (_, acl) in &permissions {
            missing.remove(acl);
        }
        let missing_permissions = AclIndex::new(missing.iter().copied().filter(|acl| !is_denial(acl)));

        let mut removals = steps(items, Stage::RemovePermissions);
        removals.retain(|step| {
            self.remove(*step, |simulation| simulation.closed_by_removal(step.1, &missing_permissions))
        });
        for (at, acl) in &removals {
            self.mark(*at, self.closed_until_last_removal(acl).map(Effect::MayCloseAccess));
        }

        let newer = self.live.acls.difference(&self.earlier.acls).copied();
        let newer_permissions =
            AclIndex::new(newer.filter(|acl| !is_denial(acl) && !self.removed.contains(acl)));
        for step in steps(items, Stage::RemoveDenials) {
            let opened = |simulation: &Self| {
                simulation.opened_by_removal(step.1, &missing_denials, &newer_permissions)
            };
            removals.extend(self.remove(step, opened).then_some(step));
        }

        let kept = self.live.acls.iter().copied().filter(|acl| !self.removed.contains(acl));
        let kept = AclIndex::new(kept);
        for (at, acl) in removals {
            self.mark(at, self.left_without_acl(acl, &kept));
        }
    }

    fn create(&mut self, steps: &[Step<'a>]) {
        for (at, acl) in steps {
            self.mark(*at, self.closed_by_first_acl(acl).map(Effect::MayCloseAccess));
        }
        self.created.extend(steps.iter().map(|(_, acl)| *acl));
    }

    /// Returns false, and keeps the ACL, if `harm` finds an effect in the state without it.
    fn remove(&mut self, (at, acl): Step<'a>, harm: impl Fn(&Self) -> Option<(Effect, &'a Acl)>) -> bool {
        self.removed.insert(acl);
        let is_held = self.holds(at, harm(self));
        if is_held {
            self.removed.remove(acl);
        }
        !is_held
    }

    fn holds(&mut self, at: usize, harm: Option<(Effect, &'a Acl)>) -> bool {
        let Some((effect, needs)) = harm else { return false };
        self.findings.push(Finding { at, effect, needs: Some(needs) });
        true
    }

    fn mark(&mut self, at: usize, effect: Option<Effect>) {
        self.findings.extend(effect.map(|effect| Finding { at, effect, needs: None }));
    }

    /// The earlier state has this permission. So it denies the request only by a denial that is still missing.
    fn opened_by_permission(
        &self,
        acl: &'a Acl,
        missing_denials: &AclIndex<'a>,
    ) -> Option<(Effect, &'a Acl)> {
        missing_denials.overlapping(Scope::of(acl)).find_map(|(denial, scope)| {
            let opens = |request: &AccessRequest| {
                access(self.present(request).chain([acl]), request) == Access::Allowed
                    && !self.live.allows(request)
            };
            Some((Effect::OpensAccess(self.examples.find(scope, &[acl, denial], opens)?), denial))
        })
    }

    /// The earlier state grants the request by a permission that is still missing.
    fn closed_by_removal(
        &self,
        acl: &'a Acl,
        missing_permissions: &AclIndex<'a>,
    ) -> Option<(Effect, &'a Acl)> {
        missing_permissions.overlapping(Scope::of(acl)).find_map(|(permission, scope)| {
            let closes = |request: &AccessRequest| {
                !self.allows(request) && self.earlier.allows(request) && self.live.allows(request)
            };
            Some((Effect::ClosesAccess(self.examples.find(scope, &[acl, permission], closes)?), permission))
        })
    }

    /// The earlier state denies the request by a denial that is still missing, or it lacks a newer permission that stays.
    fn opened_by_removal(
        &self,
        acl: &'a Acl,
        missing_denials: &AclIndex<'a>,
        newer_permissions: &AclIndex<'a>,
    ) -> Option<(Effect, &'a Acl)> {
        let opens = |request: &AccessRequest| self.allows(request) && !self.earlier.allows(request);

        let by_denial = missing_denials.overlapping(Scope::of(acl)).find_map(|(denial, scope)| {
            let present = self.live.index.overlapping(scope).chain(self.created.overlapping(scope));
            let mut permissions =
                present.filter(|(other, _)| !is_denial(other) && !self.removed.contains(other));
            let example = permissions
                .find_map(|(other, scope)| self.examples.find(scope, &[acl, denial, other], opens));
            Some((Effect::OpensAccess(example?), denial))
        });

        by_denial.or_else(|| {
            newer_permissions.overlapping(Scope::of(acl)).find_map(|(permission, scope)| {
                Some((Effect::OpensAccess(self.examples.find(scope, &[acl, permission], opens)?), permission))
            })
        })
    }

    /// A resource that has no ACL now gets this one, and not yet the permission by which the earlier state grants the request.
    fn closed_by_first_acl(&self, acl: &'a Acl) -> Option<AccessRequest> {
        let is_open = |name: &str| {
            !self.live.protects(acl.resource_type, name)
                && self.created.on(acl.resource_type, name, None).next().is_none()
        };
        let scope = Scope::of(acl).of_everybody();
        self.examples.names(scope).last().filter(|name| is_open(name))?;

        let closes = |request: &AccessRequest| {
            access([acl], request) == Access::Denied
                && is_open(&request.resource_name)
                && self.earlier.allows(request)
        };
        let mut permissions =
            self.earlier.index.overlapping(scope).filter(|(other, _)| *other != acl && !is_denial(other));
        permissions.find_map(|(permission, scope)| self.examples.find(scope, &[permission], closes))
    }

    /// A resource that had no ACL loses the permission that grants the request now, and still has another ACL.
    fn closed_until_last_removal(&self, acl: &'a Acl) -> Option<AccessRequest> {
        let was_open = |name: &str| !self.earlier.protects(acl.resource_type, name);
        let own = Scope::of(acl);
        self.examples.names(own).last().filter(|name| was_open(name))?;

        let mut others = self.live.index.overlapping(own.of_everybody()).filter(|(other, _)| *other != acl);
        others.find_map(|(other, names)| {
            let closes = |request: &AccessRequest| {
                !other.matches(request)
                    && was_open(&request.resource_name)
                    && self.live.allows(request)
                    && !self.allows(request)
            };
            self.examples.find(Scope { principal: own.principal, ..names }, &[acl], closes)
        })
    }

    /// `kept` has the ACLs of the cluster that the plan does not remove.
    fn left_without_acl(&self, acl: &Acl, kept: &AclIndex<'_>) -> Option<Effect> {
        let resource_type = acl.resource_type;
        let has_none = |name: &String| {
            kept.on(resource_type, name, None).next().is_none()
                && self.created.on(resource_type, name, None).next().is_none()
        };

        let resource_name = self.examples.names(Scope::of(acl)).into_iter().find(has_none)?;
        Some(Effect::LeavesNoAcl { resource_type, resource_name })
    }

    fn allows(&self, request: &AccessRequest) -> bool {
        access(self.present(request), request) == Access::Allowed
    }

    /// The ACLs that the cluster has at this step for the resource and the principal of a request.
    fn present<'s>(&'s self, request: &'s AccessRequest) -> impl Iterator<Item = &'a Acl> {
        let kept = concerning(&self.live.index, request).filter(|acl| !self.removed.contains(acl));
        kept.chain(concerning(&self.created, request))
    }
}

fn steps(items: &[Item], stage: Stage) -> Vec<Step<'_>> {
    let items = items
        .iter()
        .enumerate()
        .filter(|(_, item)| !item.is_unplanned && Stage::of(&item.alteration) == stage);
    let steps = items.filter_map(|(at, item)| match &item.alteration {
        Alteration::CreateAcl(acl) | Alteration::DeleteAcl(acl) => Some((at, acl)),
        _ => None,
    });
    steps.collect()
}

/// These decide whether a request is allowed. They do not tell whether its resource has any ACL.
fn concerning<'s, 'a>(index: &'s AclIndex<'a>, request: &'s AccessRequest) -> impl Iterator<Item = &'a Acl> {
    index.on(request.resource_type, &request.resource_name, Some(&request.principal))
}

fn is_denial(acl: &Acl) -> bool {
    acl.permission_type == Acl::DENY
}
