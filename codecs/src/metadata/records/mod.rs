//! The list of all record types, and what decodes and encodes each of them. A new type is one file here, and one line in `records!`.

use super::frame::{FRAME_VERSION, read_long_frame};
use super::schema::{TagPath, TagVisitor};
use crate::cursor::{Put, Reader};
use crate::error::{DecodeError, EncodeError};
use crate::secrets::Length;
pub(super) use partition::{PARTITION, PARTITION_VERSION_MAX};
use std::fmt;

/// A decoded record and its version.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Framed<'a> {
    /// The record.
    pub record: MetadataRecord<'a>,
    /// The version, for [`MetadataRecord::encode`] and [`MetadataRecord::write_json`].
    pub version: i16,
}

/// A record of an unknown type or version.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct UnknownRecord<'a> {
    /// Kafka's number for the type.
    pub api_key: i16,
    /// The version.
    pub version: i16,
    /// All bytes after the frame.
    pub body: &'a [u8],
}

impl fmt::Debug for UnknownRecord<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("UnknownRecord")
            .field("api_key", &self.api_key)
            .field("version", &self.version)
            .field("body", &Length::of(self.body))
            .finish()
    }
}

macro_rules! records {
    ($($module:ident: $variant:ident($record:ident) $(+ $nested:ident)*;)*) => {
        $(
            mod $module;
            pub use $module::{$record $(, $nested)*};
        )*

        /// Any metadata record.
        #[derive(Clone, Copy, Debug, PartialEq)]
        #[non_exhaustive]
        pub enum MetadataRecord<'a> {
            $(
                #[doc = concat!("See [`", stringify!($record), "`].")]
                $variant($record<'a>),
            )*
            /// A record of an unknown type or version.
            Unknown(UnknownRecord<'a>),
        }

        /// One function for each type. They are not inlined, so that each one writes the fields from registers directly to its
        /// result.
        #[allow(non_snake_case, reason = "named as the variants they make")]
        mod decode_as {
            use super::*;
            $(
                #[inline(never)]
                pub(super) fn $variant(body: Reader<'_>, version: i16) -> Result<Framed<'_>, DecodeError> {
                    let make = |record| Framed { record: MetadataRecord::$variant(record), version };
                    match $record::read_usual_body(body, version, make) {
                        Some(framed) => Ok(framed),
                        None => $record::read_whole(body, version).map(make),
                    }
                }
            )*
        }

        /// Number, name, and highest version of each known type, sorted by number.
        pub const RECORD_TYPES: &[(i16, &str, i16)] =
            &[$(($record::API_KEY, $record::TYPE_NAME, $record::HIGHEST_VERSION),)*];

        /// The highest known version of the type with this number. `None` if the type is unknown.
        #[inline]
        pub(super) fn highest_version_of(api_key: i16) -> Option<i16> {
            match api_key {
                $($record::API_KEY => Some($record::HIGHEST_VERSION),)*
                _ => None,
            }
        }

        impl<'a> MetadataRecord<'a> {
            #[inline]
            fn decode_body(
                api_key: i16,
                version: i16,
                reader: Reader<'a>,
            ) -> Result<Framed<'a>, DecodeError> {
                match api_key {
                    $($record::API_KEY if version <= $record::HIGHEST_VERSION => {
                        decode_as::$variant(reader, version)
                    })*
                    _ => Ok(unknown(api_key, version, reader.rest())),
                }
            }

            /// Kafka's number for the type of the record.
            #[inline]
            pub fn api_key(&self) -> i16 {
                match self {
                    $(MetadataRecord::$variant(_) => $record::API_KEY,)*
                    MetadataRecord::Unknown(unknown) => unknown.api_key,
                }
            }

            /// Kafka's name for the type of the record (`REGISTER_BROKER_RECORD`). `None` if the type is
            /// unknown.
            #[inline]
            pub fn type_name(&self) -> Option<&'static str> {
                match self {
                    $(MetadataRecord::$variant(_) => Some($record::TYPE_NAME),)*
                    MetadataRecord::Unknown(unknown) => RECORD_TYPES
                        .iter()
                        .find(|(key, _, _)| *key == unknown.api_key)
                        .map(|(_, name, _)| *name),
                }
            }

            /// The highest known version of the type. For an unknown record, its own version.
            #[inline]
            pub fn highest_version(&self) -> i16 {
                match self {
                    $(MetadataRecord::$variant(_) => $record::HIGHEST_VERSION,)*
                    MetadataRecord::Unknown(unknown) => unknown.version,
                }
            }

            fn write_body(&self, version: i16, out: &mut impl Put) -> Result<(), EncodeError> {
                match self {
                    $(MetadataRecord::$variant(record) => {
                        if version > $record::HIGHEST_VERSION {
                            return Err(EncodeError::UnsupportedVersion {
                                record: stringify!($record),
                                version,
                            });
                        }
                        record.write_body(version, out)
                    })*
                    MetadataRecord::Unknown(unknown) => {
                        if unknown.version != version {
                            return Err(EncodeError::UnsupportedVersion { record: "unknown record", version });
                        }
                        out.put(unknown.body);
                        Ok(())
                    }
                }
            }

            /// Appends the fields as Kafka's JSON converter for this record and `version` prints them. An
            /// unknown record is printed as an object with its body in base64.
            #[inline]
            pub fn write_json(&self, version: i16, out: &mut Vec<u8>) {
                match self {
                    $(MetadataRecord::$variant(record) => record.write_json(version, out),)*
                    MetadataRecord::Unknown(unknown) => {
                        let mut object = crate::json::Object::begin(out);
                        crate::json::put_bytes(object.field("unknown"), unknown.body);
                        object.end();
                    }
                }
            }

            /// Calls `visit` for every unknown tagged field: first those of the record itself, then those
            /// of nested structs, in the order of their fields.
            #[inline]
            pub fn visit_unknown_tags(&self, visit: &mut TagVisitor<'_>) {
                match self {
                    $(MetadataRecord::$variant(record) => {
                        record.visit_unknown_tags(&TagPath::Record, visit);
                    })*
                    MetadataRecord::Unknown(_) => {}
                }
            }
        }

        $(
            impl<'a> From<$record<'a>> for MetadataRecord<'a> {
                #[inline]
                fn from(record: $record<'a>) -> Self {
                    MetadataRecord::$variant(record)
                }
            }
        )*

        #[cfg(test)]
        pub(super) fn random_body(default: &MetadataRecord<'_>, dice: &mut super::tests::Dice, version: i16, out: &mut Vec<u8>) {
            match default {
                $(MetadataRecord::$variant(_) => $record::random_body(dice, version, out),)*
                MetadataRecord::Unknown(_) => {}
            }
        }

        #[cfg(test)]
        pub(super) fn all_defaults() -> Vec<MetadataRecord<'static>> {
            vec![$(MetadataRecord::$variant($record::default()),)*]
        }
    };
}

records! {
    register_broker: RegisterBroker(RegisterBrokerRecord) + BrokerEndpoint + BrokerFeature;
    unregister_broker: UnregisterBroker(UnregisterBrokerRecord);
    topic: Topic(TopicRecord);
    partition: Partition(PartitionRecord);
    config: Config(ConfigRecord);
    partition_change: PartitionChange(PartitionChangeRecord);
    fence_broker: FenceBroker(FenceBrokerRecord);
    unfence_broker: UnfenceBroker(UnfenceBrokerRecord);
    remove_topic: RemoveTopic(RemoveTopicRecord);
    delegation_token: DelegationToken(DelegationTokenRecord);
    user_scram_credential: UserScramCredential(UserScramCredentialRecord);
    feature_level: FeatureLevel(FeatureLevelRecord);
    client_quota: ClientQuota(ClientQuotaRecord) + EntityData;
    producer_ids: ProducerIds(ProducerIdsRecord);
    broker_registration_change: BrokerRegistrationChange(BrokerRegistrationChangeRecord);
    access_control_entry: AccessControlEntry(AccessControlEntryRecord);
    remove_access_control_entry: RemoveAccessControlEntry(RemoveAccessControlEntryRecord);
    no_op: NoOp(NoOpRecord);
    zk_migration_state: ZkMigrationState(ZkMigrationStateRecord);
    remove_user_scram_credential: RemoveUserScramCredential(RemoveUserScramCredentialRecord);
    begin_transaction: BeginTransaction(BeginTransactionRecord);
    end_transaction: EndTransaction(EndTransactionRecord);
    abort_transaction: AbortTransaction(AbortTransactionRecord);
    remove_delegation_token: RemoveDelegationToken(RemoveDelegationTokenRecord);
    register_controller: RegisterController(RegisterControllerRecord) + ControllerEndpoint + ControllerFeature;
    clear_elr: ClearElr(ClearElrRecord);
    unregister_controller: UnregisterController(UnregisterControllerRecord);
    cluster_id: ClusterId(ClusterIdRecord);
}

impl<'a> PartitionRecord<'a> {
    /// Decodes the value of a record if it is the usual one of a snapshot: a partition with directories, whose replicas are all in sync,
    /// without a reassignment and without tagged fields. For any other value, use [`MetadataRecord::decode`].
    ///
    /// The result is that of `decode`. But the compiler knows which fields are empty, and so leaves out the caller's work for them.
    #[inline(always)]
    pub fn decode_in_sync(value: &'a [u8]) -> Option<Self> {
        let [FRAME_VERSION, PARTITION, 1..=PARTITION_VERSION_MAX, body @ ..] = value else { return None };
        PartitionRecord::read_in_sync(body)
    }
}

impl<'a> MetadataRecord<'a> {
    /// Decodes the value of a record. Frame and body must fill `value`.
    ///
    /// # Errors
    /// If the frame is not valid, or the body does not match the schema of its type and version.
    #[inline]
    pub fn decode(value: &'a [u8]) -> Result<Framed<'a>, DecodeError> {
        // Without the `?` in `Ok(..?)`, the compiler writes all fields to memory, also those that the caller does not use.
        match value {
            // `read_in_sync` expects directories, which version 0 does not have.
            [FRAME_VERSION, PARTITION, version @ 1..=PARTITION_VERSION_MAX, body @ ..] => {
                let version = i16::from(*version);
                match PartitionRecord::read_in_sync(body) {
                    Some(record) => Ok(Framed { record: MetadataRecord::Partition(record), version }),
                    None => Ok(decode_as::Partition(Reader::new(body), version)?),
                }
            }
            // All frames of released Kafkas have three varints of one byte.
            [FRAME_VERSION, api_key @ ..0x80, version @ ..0x80, body @ ..] => {
                Ok(MetadataRecord::decode_body(i16::from(*api_key), i16::from(*version), Reader::new(body))?)
            }
            _ => {
                let (api_key, version, body) = read_long_frame(value)?;
                Ok(MetadataRecord::decode_body(api_key, version, body)?)
            }
        }
    }

    /// Appends frame and body with the same bytes as Kafka writes at `version`.
    ///
    /// # Errors
    /// [`EncodeError::UnsupportedVersion`] if the type does not have this version,
    /// [`EncodeError::UnsupportedField`] if the version does not have a field whose value is not the
    /// default, other errors if a value is too long. `out` can contain a part of the record then.
    pub fn encode(&self, version: i16, out: &mut impl Put) -> Result<(), EncodeError> {
        let (Ok(api_key), Ok(number)) = (u32::try_from(self.api_key()), u32::try_from(version)) else {
            return Err(EncodeError::UnsupportedVersion { record: "metadata record", version });
        };
        out.put_u8(FRAME_VERSION);
        out.put_uvarint(api_key);
        out.put_uvarint(number);
        self.write_body(version, out)
    }
}

#[cold]
fn unknown(api_key: i16, version: i16, body: &[u8]) -> Framed<'_> {
    Framed { record: MetadataRecord::Unknown(UnknownRecord { api_key, version, body }), version }
}
