//! DelegationTokenRecord, api key 10.

use crate::metadata::array::Array;
use crate::metadata::schema::schema;

schema! {
    /// A delegation token was created or renewed.
    DelegationTokenRecord<'a> = 10, DELEGATION_TOKEN_RECORD, versions 0..=0 {
        /// The owner, for example `User:alice`.
        owner: &'a str,
        /// The principal that requested the token. Kafka added this field without a new version, before the
        /// record was used.
        requester: &'a str,
        /// Principals that may renew the token.
        renewers: Array<'a, &'a str>,
        /// Time of issue, in ms.
        issue_timestamp: i64,
        /// Latest possible expiry time, in ms.
        max_timestamp: i64,
        /// Time until which the token must be renewed, in ms.
        expiration_timestamp: i64,
        /// Id of the token.
        token_id: &'a str,
    }
}
