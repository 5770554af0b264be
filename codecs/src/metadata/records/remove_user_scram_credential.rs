//! RemoveUserScramCredentialRecord, api key 22.

use crate::metadata::schema::schema;

schema! {
    /// Removes a SCRAM credential of a user.
    RemoveUserScramCredentialRecord<'a> = 22, REMOVE_USER_SCRAM_CREDENTIAL_RECORD, versions 0..=0 {
        /// Name of the user.
        name: &'a str,
        /// As in UserScramCredentialRecord.
        mechanism: i8,
    }
}
