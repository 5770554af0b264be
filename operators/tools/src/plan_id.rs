//! The name of a plan, by which a later run finds out whether it would do the same.
//!
//! The program compares it for `--plan ID`, in its module `options::plan`. For a revert that continues, the
//! module `revert::binding` of `kraftlog-replica` does that.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;
use twox_hash::XxHash64;

const DIGITS: usize = 12;

/// A digest of what a plan of a revert, a restore, or a repair does. Its text is 12 hexadecimal digits.
///
/// Keep it when a person reads a plan, and compare it before the plan is made again and applied. Another release or platform may give
/// the same plan another id. It protects against accidents, not against an attacker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct PlanId(u64);

/// A text is no [`PlanId`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "the id of a plan has {DIGITS} hexadecimal digits; take it from the command that the plan has printed"
)]
pub struct ParsePlanIdError;

impl PlanId {
    /// The id of a plan with this content, which must have no secret.
    pub fn of(content: &impl Hash) -> PlanId {
        let mut hasher = XxHash64::default();
        content.hash(&mut hasher);
        PlanId(hasher.finish() >> (u64::BITS as usize - 4 * DIGITS))
    }

    /// Its lowest byte is the first.
    pub(crate) fn to_bytes(self) -> [u8; 8] {
        self.0.to_le_bytes()
    }
}

impl fmt::Display for PlanId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:0DIGITS$x}", self.0)
    }
}

impl FromStr for PlanId {
    type Err = ParsePlanIdError;

    fn from_str(text: &str) -> Result<PlanId, ParsePlanIdError> {
        let is_valid = text.len() == DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        u64::from_str_radix(text, 16).ok().filter(|_| is_valid).map(PlanId).ok_or(ParsePlanIdError)
    }
}

impl TryFrom<String> for PlanId {
    type Error = ParsePlanIdError;

    fn try_from(text: String) -> Result<PlanId, ParsePlanIdError> {
        text.parse()
    }
}

impl From<PlanId> for String {
    fn from(id: PlanId) -> String {
        id.to_string()
    }
}
