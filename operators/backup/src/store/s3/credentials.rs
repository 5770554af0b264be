//! Where the credentials come from. The order is that of object_store. Nothing here sends a request.
//!
//! With only one of the two access keys, object_store refuses the settings, and uses no later source.

use super::variables::Variables;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Credentials {
    Keys,
    WebIdentity,
    /// The role of a task of ECS, or EKS Pod Identity.
    Container,
    Machine,
}

impl Credentials {
    pub(super) fn of(variables: &Variables) -> Credentials {
        let has_all = |names: &[&str]| names.iter().all(|name| variables.has(name));

        if has_all(&["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]) {
            Credentials::Keys
        } else if has_all(&["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"]) {
            Credentials::WebIdentity
        } else if variables.has("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
            || has_all(&["AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"])
        {
            Credentials::Container
        } else {
            Credentials::Machine
        }
    }

    pub(super) fn needs_metadata_service(self) -> bool {
        matches!(self, Credentials::Container | Credentials::Machine)
    }

    /// Who gives them, and what to check if that fails.
    pub(super) fn giver_and_advice(self) -> (&'static str, &'static str) {
        match self {
            Credentials::Keys => ("the environment", "check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"),
            Credentials::WebIdentity => (
                "STS",
                "check AWS_WEB_IDENTITY_TOKEN_FILE, AWS_ROLE_ARN, the trust policy of that role, and AWS_ENDPOINT_URL_STS",
            ),
            Credentials::Container => (
                "the service for containers",
                "check the role of this pod or task, and the AWS_CONTAINER_ variables",
            ),
            Credentials::Machine => (
                "the metadata service",
                "check that this machine has a role, and that this process can reach the service",
            ),
        }
    }
}
