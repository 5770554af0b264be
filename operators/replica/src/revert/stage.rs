//! The order in which a revert sends its alterations.
//!
//! ACLs change in four stages, so that none is removed before its replacement exists. A stage does not wait for items that are held.

use crate::wire::Alteration;
use kraftlog_core::image::Acl;

/// Configs come first, because a wrong retention deletes records until then. Quotas and ACLs come last, because they may hinder the revert.
/// The ACLs go from those that close access to those that open it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    Configs,
    Topics,
    Partitions,
    Quotas,
    CreateDenials,
    CreatePermissions,
    RemovePermissions,
    RemoveDenials,
}

impl Stage {
    pub(super) fn of(alteration: &Alteration) -> Stage {
        match alteration {
            Alteration::Config { .. } => Stage::Configs,
            Alteration::CreateTopic { .. } => Stage::Topics,
            Alteration::AddPartitions(_) => Stage::Partitions,
            Alteration::Quota { .. } => Stage::Quotas,
            Alteration::CreateAcl(acl) if acl.permission_type == Acl::DENY => Stage::CreateDenials,
            Alteration::CreateAcl(_) => Stage::CreatePermissions,
            Alteration::DeleteAcl(acl) if acl.permission_type == Acl::DENY => Stage::RemoveDenials,
            Alteration::DeleteAcl(_) => Stage::RemovePermissions,
        }
    }

    /// Such a stage begins only when all earlier ones with ACLs have succeeded.
    pub(super) fn has_acls(self) -> bool {
        self >= Stage::CreateDenials
    }
}
