//! UserScramCredentialRecord, api key 11.

use crate::metadata::schema::schema;
use crate::secrets::Length;

schema! {
    /// Sets a SCRAM credential of a user. `Debug` shows neither salt nor keys.
    UserScramCredentialRecord<'a> = 11, USER_SCRAM_CREDENTIAL_RECORD, versions 0..=0 {
        /// Name of the user.
        name: &'a str,
        /// 1 SCRAM-SHA-256, 2 SCRAM-SHA-512.
        mechanism: i8,
        /// Salt of the hash.
        salt: &'a [u8] [debug |user| Length::of(user.salt)],
        /// Stored key of RFC 5802.
        stored_key: &'a [u8] [debug |user| Length::of(user.stored_key)],
        /// Server key of RFC 5802.
        server_key: &'a [u8] [debug |user| Length::of(user.server_key)],
        /// Number of hash iterations.
        iterations: i32,
    }
}
