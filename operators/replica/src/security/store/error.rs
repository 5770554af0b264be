//! Why a store cannot be read. No variant contains a secret.

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum StoreError {
    #[error("it is not a PEM, PKCS12, or JKS file; name such a file")]
    UnknownType,
    #[error("it is damaged or incomplete; copy it again")]
    Damaged,
    #[error("the password is wrong")]
    Password,
    #[error("it uses {0}, which is not supported; export it to a second file, and leave this one as it is")]
    Unsupported(String),
    #[error("it has more than {0} {1}; export what the observer needs to a second file")]
    TooMany(u64, &'static str),
    #[error("its key does not belong to its first certificate; renew both together")]
    OtherKey,
}

impl From<openssl::error::ErrorStack> for StoreError {
    fn from(_: openssl::error::ErrorStack) -> StoreError {
        StoreError::Damaged
    }
}
