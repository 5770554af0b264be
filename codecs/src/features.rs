//! Feature levels: metadata.version and the other features.
//!
//! The tables are those of Kafka 4.4 (`MetadataVersion`, `Feature`). Levels 1 to 6 are needed for old logs,
//! although Kafka 4.x does not start with them. A level above the table was written by a newer build and is
//! not damage.

use std::fmt;

/// Name of the feature in FeatureLevelRecords.
pub const METADATA_VERSION: &str = "metadata.version";

/// True for the name of a feature that another distribution has in the place of metadata.version, such as `confluent.metadata.version`.
pub fn replaces_metadata_version(feature: &str) -> bool {
    feature.strip_suffix(METADATA_VERSION).is_some_and(|vendor| vendor.ends_with('.'))
}

/// One level of metadata.version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Level {
    level: i16,
    name: &'static str,
    /// The format or meaning of records changed, so a downgrade to a lower level is not possible.
    changed: bool,
    /// The release for which this is the newest production level.
    release: Option<&'static str>,
}

const fn level(level: i16, name: &'static str, changed: bool, release: Option<&'static str>) -> Level {
    Level { level, name, changed, release }
}

static LEVELS: [Level; 34] = [
    level(1, "3.0-IV1", true, None),
    level(2, "3.1-IV0", false, None),
    level(3, "3.2-IV0", true, None),
    level(4, "3.3-IV0", false, None),
    level(5, "3.3-IV1", true, None),
    level(6, "3.3-IV2", true, None),
    level(7, "3.3-IV3", true, Some("3.3")),
    level(8, "3.4-IV0", true, Some("3.4")),
    level(9, "3.5-IV0", false, None),
    level(10, "3.5-IV1", false, None),
    level(11, "3.5-IV2", true, Some("3.5")),
    level(12, "3.6-IV0", false, None),
    level(13, "3.6-IV1", true, None),
    level(14, "3.6-IV2", true, Some("3.6")),
    level(15, "3.7-IV0", true, None),
    level(16, "3.7-IV1", false, None),
    level(17, "3.7-IV2", true, None),
    level(18, "3.7-IV3", false, None),
    level(19, "3.7-IV4", false, Some("3.7")),
    level(20, "3.8-IV0", false, Some("3.8")),
    level(21, "3.9-IV0", false, Some("3.9")),
    level(22, "4.0-IV0", false, None),
    level(23, "4.0-IV1", true, None),
    level(24, "4.0-IV2", false, None),
    level(25, "4.0-IV3", false, Some("4.0")),
    level(26, "4.1-IV0", false, None),
    level(27, "4.1-IV1", false, Some("4.1")),
    level(28, "4.2-IV0", false, None),
    level(29, "4.2-IV1", false, Some("4.2")),
    level(30, "4.3-IV0", true, Some("4.3")),
    level(31, "4.4-IV0", false, None),
    level(32, "4.4-IV1", true, None),
    level(33, "4.4-IV2", true, Some("4.4")),
    level(34, "4.5-IV0", false, None),
];

/// A level of metadata.version. The type can contain any number; [`MetadataVersion::is_known`] is true for
/// the levels of Kafka 4.x.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MetadataVersion(pub i16);

impl MetadataVersion {
    /// The lowest level of Kafka 4.x: 3.3-IV3.
    pub const MINIMUM: MetadataVersion = MetadataVersion(7);
    /// The highest production level: 4.4-IV2.
    pub const LATEST_PRODUCTION: MetadataVersion = MetadataVersion(33);
    /// The highest level in the table, which is not stable yet: 4.5-IV0.
    pub const LATEST_TESTING: MetadataVersion = MetadataVersion(34);
    /// The first level with the ClusterIdRecord of KIP-1262.
    ///
    /// No release of Kafka has this record, so it has no level yet, and none in the table. 1262 is far above the levels
    /// of the next releases, so that they refuse it. When Kafka has the record, replace the number in the next line.
    pub const WITH_CLUSTER_ID: MetadataVersion = MetadataVersion(1262);

    /// All levels of Kafka 4.x in ascending order, including the one that is not stable yet.
    pub fn all() -> impl DoubleEndedIterator<Item = MetadataVersion> {
        (Self::MINIMUM.0..=Self::LATEST_TESTING.0).map(MetadataVersion)
    }

    fn entry(self) -> Option<&'static Level> {
        usize::try_from(self.0).ok()?.checked_sub(1).and_then(|index| LEVELS.get(index))
    }

    /// The name, such as `4.0-IV3`. `None` for levels that are not in the table.
    pub fn name(self) -> Option<&'static str> {
        self.entry().map(|entry| entry.name)
    }

    /// True for the levels of Kafka 4.x, including the one that is not stable yet.
    pub fn is_known(self) -> bool {
        (Self::MINIMUM..=Self::LATEST_TESTING).contains(&self)
    }

    /// True for levels whose records this build can read: those of Kafka 4.x, and
    /// [`MetadataVersion::WITH_CLUSTER_ID`].
    pub fn is_supported(self) -> bool {
        self.is_known() || self == Self::WITH_CLUSTER_ID
    }

    /// True for levels with which Kafka 4.x can be formatted without an option for unstable levels.
    pub fn is_production(self) -> bool {
        (Self::MINIMUM..=Self::LATEST_PRODUCTION).contains(&self)
    }

    /// True if a downgrade from `self` to `to` would lose metadata: a level in `(to, self]` changed the
    /// records, or is not known.
    pub fn downgrade_loses_metadata(self, to: MetadataVersion) -> bool {
        (to.0..self.0)
            .map(|below| MetadataVersion(below.saturating_add(1)))
            .any(|level| level.entry().is_none_or(|entry| entry.changed))
    }

    /// Parses a release (`4.0`) or the name of a level (`3.9-IV0`). A patch level (`4.0.2`) is allowed and
    /// ignored, because only the text before the second dot counts (`MetadataVersion.fromVersionString`).
    /// Unstable levels are found by their full name; the caller decides whether to accept them.
    ///
    /// # Errors
    /// [`UnknownRelease`], which shows the known range.
    pub fn from_release(text: &str) -> Result<Release, UnknownRelease> {
        let mut parts = text.splitn(3, '.');
        let key = match (parts.next(), parts.next(), parts.next()) {
            // Like `String.split`, this ignores empty parts at the end, so `4.0.` is unchanged.
            (Some(major), Some(minor), Some(patch)) if patch.bytes().any(|b| b != b'.') => {
                text.get(..major.len() + 1 + minor.len()).unwrap_or(text)
            }
            _ => text,
        };
        let mut levels = MetadataVersion::all().filter_map(MetadataVersion::entry);
        match levels.find(|entry| entry.name == key || entry.release == Some(key)) {
            Some(entry) => {
                Ok(Release { version: MetadataVersion(entry.level), patch_dropped: key.len() < text.len() })
            }
            None => Err(UnknownRelease { text: text.to_owned() }),
        }
    }

    /// The names of all levels from [`MetadataVersion::MINIMUM`] to `last`, as in Kafka's messages.
    pub fn names_up_to(last: MetadataVersion) -> String {
        let names: Vec<&str> =
            MetadataVersion::all().filter(|version| *version <= last).filter_map(Self::name).collect();
        names.join(", ")
    }
}

impl fmt::Display for MetadataVersion {
    /// The name, or the number if the level has no name.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.name() {
            Some(name) => f.write_str(name),
            None => write!(f, "{}", self.0),
        }
    }
}

/// The result of [`MetadataVersion::from_release`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Release {
    /// The level.
    pub version: MetadataVersion,
    /// The text had a patch level, which was ignored. Tell the user which level is used.
    pub patch_dropped: bool,
}

/// The text is not a release and not the name of a level.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "unknown release version {}, known are {} to {}",
    crate::quoted::Quoted(.text),
    MetadataVersion::MINIMUM,
    MetadataVersion::LATEST_PRODUCTION
)]
pub struct UnknownRelease {
    /// The text.
    pub text: String,
}

macro_rules! gates {
    ($($(#[$doc:meta])* $name:ident: $level:expr;)*) => {
        /// The records and fields that a writer may use at a level.
        impl MetadataVersion {
            $($(#[$doc])* pub const fn $name(self) -> bool { self.0 >= $level })*
        }
    };
}

gates! {
    /// LeaderRecoveryState other than 0.
    has_leader_recovery_state: 3;
    /// NoOpRecord.
    has_no_op: 5;
    /// BrokerRegistrationChangeRecord instead of FenceBrokerRecord and UnfenceBrokerRecord.
    has_broker_registration_change: 6;
    /// Controlled shutdown in broker registrations.
    has_controlled_shutdown: 7;
    /// UserScramCredentialRecord and its removal.
    has_scram: 11;
    /// BeginTransactionRecord, EndTransactionRecord, AbortTransactionRecord.
    has_transactions: 13;
    /// DelegationTokenRecord and its removal.
    has_delegation_tokens: 14;
    /// RegisterControllerRecord.
    has_controller_registration: 15;
    /// Log directories of brokers and directories of replicas.
    has_directory_assignment: 17;
    /// Eligible leader replicas and ClearElrRecord (with eligible.leader.replicas.version 1).
    has_elr: 23;
    /// Cordoned log directories.
    has_cordoned_log_dirs: 30;
    /// CIDR patterns as hosts of ACLs.
    has_cidr_acls: 32;
    /// UnregisterControllerRecord.
    has_controller_unregistration: 33;
    /// ClusterIdRecord.
    has_cluster_id_record: Self::WITH_CLUSTER_ID.0;
}

/// The record versions that a writer uses at a level. All other records have only version 0, except
/// BrokerRegistrationChangeRecord, whose version depends on its content.
impl MetadataVersion {
    /// Version of RegisterBrokerRecord.
    pub const fn register_broker_version(self) -> i16 {
        match self.0 {
            ..7 => 0,
            7 => 1,
            8..17 => 2,
            17..30 => 3,
            30.. => 4,
        }
    }

    /// Version of PartitionRecord and of PartitionChangeRecord.
    pub const fn partition_version(self) -> i16 {
        match self.0 {
            ..17 => 0,
            17..23 => 1,
            23.. => 2,
        }
    }

    /// Version of RegisterControllerRecord. `None` below 3.7-IV0, which does not have this record.
    pub(crate) const fn register_controller_version(self) -> Option<i16> {
        if self.has_controller_registration() { Some(0) } else { None }
    }
}

/// The features other than metadata.version, in the order of Kafka's listings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Feature {
    /// Voters and version of the Raft layer. It is stored in control records, never in FeatureLevelRecords.
    /// When a directory is formatted, its level depends on the type of quorum, not on
    /// [`Feature::default_level`].
    KRaftVersion,
    /// Transactions, KIP-890.
    TransactionVersion,
    /// Consumer groups, KIP-848.
    GroupVersion,
    /// KIP-966.
    EligibleLeaderReplicasVersion,
    /// Share groups, KIP-932.
    ShareVersion,
    /// Streams groups, KIP-1071.
    StreamsVersion,
}

impl Feature {
    /// All features, in the order of `kafka-storage version-mapping`.
    pub const ALL: [Feature; 6] = [
        Feature::KRaftVersion,
        Feature::TransactionVersion,
        Feature::GroupVersion,
        Feature::EligibleLeaderReplicasVersion,
        Feature::ShareVersion,
        Feature::StreamsVersion,
    ];

    /// The name in records and on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            Feature::KRaftVersion => "kraft.version",
            Feature::TransactionVersion => "transaction.version",
            Feature::GroupVersion => "group.version",
            Feature::EligibleLeaderReplicasVersion => "eligible.leader.replicas.version",
            Feature::ShareVersion => "share.version",
            Feature::StreamsVersion => "streams.version",
        }
    }

    /// The feature with this name. `None` for metadata.version.
    pub fn from_name(name: &str) -> Option<Feature> {
        Feature::ALL.into_iter().find(|feature| feature.name() == name)
    }

    /// For each level from 1, the lowest metadata.version for which it is the default.
    const fn bootstrap_versions(self) -> &'static [i16] {
        match self {
            Feature::KRaftVersion => &[21],
            Feature::TransactionVersion => &[24, 24],
            Feature::GroupVersion => &[22],
            Feature::EligibleLeaderReplicasVersion => &[26],
            Feature::ShareVersion => &[28, 31],
            Feature::StreamsVersion => &[29],
        }
    }

    /// The highest level. The lowest is 0. Since 4.4, all levels are production levels.
    pub fn level_max(self) -> i16 {
        // The lists above have one or two elements.
        i16::try_from(self.bootstrap_versions().len()).unwrap_or(i16::MAX)
    }

    /// True if this build knows the level.
    pub fn has_level(self, level: i16) -> bool {
        (0..=self.level_max()).contains(&level)
    }

    /// The default level for `version`: the highest one whose metadata.version is not above it.
    pub fn default_level(self, version: MetadataVersion) -> i16 {
        let reached = self.bootstrap_versions().iter().take_while(|level| **level <= version.0).count();
        i16::try_from(reached).unwrap_or(i16::MAX)
    }

    /// The metadata.version that `level` needs, if it is above [`MetadataVersion::MINIMUM`], which every
    /// level from 1 needs.
    pub fn dependency(self, level: i16) -> Option<MetadataVersion> {
        match (self, level) {
            (Feature::EligibleLeaderReplicasVersion, 1) => Some(MetadataVersion(23)),
            _ => None,
        }
    }

    /// The names of all features, sorted and separated by commas, as in Kafka's messages.
    pub fn names_sorted() -> String {
        let mut names = Feature::ALL.map(Feature::name);
        names.sort_unstable();
        names.join(", ")
    }
}

impl fmt::Display for Feature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Kafka's own tables; see `codecs/tests/vectors/ORIGIN.md`.
    const KAFKA: &str = include_str!("../tests/vectors/features-4.4.0.txt");

    #[test]
    fn the_tables_are_those_of_kafka_4_4_0() {
        let mut lines = 0;
        for line in KAFKA.lines() {
            lines += 1;
            let fields: Vec<&str> = line.split('\t').collect();
            let number = |at: usize| fields[at].parse::<i16>().unwrap();
            match fields[0] {
                "level" => {
                    let version = MetadataVersion(number(1));
                    assert_eq!(version.name(), Some(fields[2]), "{line}");
                    assert!(version.is_known(), "{line}");
                    assert_eq!(version.is_production().to_string(), fields[4], "{line}");
                    if fields[5] != "-" {
                        let below = MetadataVersion(version.0 - 1);
                        assert_eq!(version.downgrade_loses_metadata(below).to_string(), fields[5], "{line}");
                    }
                    assert_eq!(version.register_broker_version(), number(6), "{line}");
                    assert_eq!(version.partition_version(), number(7), "{line}");
                    assert_eq!(version.partition_version(), number(8), "{line}");
                    assert_eq!(version.register_controller_version().unwrap_or(-1), number(9), "{line}");
                    let gates = [
                        version.has_scram(),
                        version.has_transactions(),
                        version.has_delegation_tokens(),
                        version.has_directory_assignment(),
                        version.has_elr(),
                        version.has_cordoned_log_dirs(),
                        version.has_cidr_acls(),
                        version.has_controller_unregistration(),
                    ];
                    assert_eq!(gates.map(|gate| gate.to_string())[..], fields[10..], "{line}");
                    assert_eq!(
                        MetadataVersion::from_release(fields[2]),
                        Ok(Release { version, patch_dropped: false })
                    );
                }
                "default" => {
                    let feature = Feature::from_name(fields[2]).unwrap();
                    assert_eq!(feature.default_level(MetadataVersion(number(1))), number(3), "{line}");
                }
                "feature" => {
                    let feature = Feature::from_name(fields[1]).unwrap();
                    assert_eq!((0, feature.level_max()), (number(2), number(3)), "{line}");
                }
                "depends" => {
                    let feature = Feature::from_name(fields[1]).unwrap();
                    assert!(feature.has_level(number(2)), "{line}");
                    let needed = feature.dependency(number(2));
                    let shown = needed.map(|version| format!("{METADATA_VERSION}={}", version.0));
                    assert_eq!(format!("{{{}}}", shown.unwrap_or_default()), fields[3], "{line}");
                }
                "latest" => {
                    assert_eq!(MetadataVersion::LATEST_PRODUCTION.0, number(1));
                    assert_eq!(MetadataVersion::LATEST_TESTING.0, number(3));
                    assert_eq!(MetadataVersion::MINIMUM.0, number(4));
                }
                _ => panic!("{line}"),
            }
        }
        assert_eq!(lines, 28 + 28 * 6 + 6 + 14 + 1);
    }

    #[test]
    fn every_level_is_at_its_index_in_the_table() {
        for (index, entry) in LEVELS.iter().enumerate() {
            assert_eq!(usize::try_from(entry.level), Ok(index + 1));
        }
        assert_eq!(MetadataVersion(1).name(), Some("3.0-IV1"));
        for level in [i16::MIN, -1, 0, 35, i16::MAX] {
            assert_eq!(MetadataVersion(level).name(), None, "{level}");
            assert!(!MetadataVersion(level).is_known(), "{level}");
        }
        assert_eq!(MetadataVersion(99).to_string(), "99");
        assert_eq!(MetadataVersion(33).to_string(), "4.4-IV2");
    }

    #[test]
    fn the_level_with_the_cluster_id_is_supported_but_not_in_the_tables_of_kafka() {
        let level = MetadataVersion::WITH_CLUSTER_ID;
        assert!(level.is_supported() && level.has_cluster_id_record());
        assert!(!level.is_known() && !level.is_production() && level.name().is_none());
        assert!(MetadataVersion::all().all(|known| known.is_supported() && !known.has_cluster_id_record()));
        assert!(!MetadataVersion(35).is_supported() && !MetadataVersion(level.0 + 1).is_supported());
        assert!(level.downgrade_loses_metadata(MetadataVersion::LATEST_TESTING));
    }

    #[test]
    fn a_release_with_a_patch_level_is_accepted_and_reported() {
        let read =
            |text| MetadataVersion::from_release(text).map(|found| (found.version.0, found.patch_dropped));
        assert_eq!(read("3.9"), Ok((21, false)));
        assert_eq!(read("3.9-IV0"), Ok((21, false)));
        assert_eq!(read("3.9.1"), Ok((21, true)));
        assert_eq!(read("4.0.2"), Ok((25, true)));
        assert_eq!(read("4.0"), Ok((25, false)));
        assert_eq!(read("3.3"), Ok((7, false)));
        // kafka-storage 4.4.0 accepts this too.
        assert_eq!(read("3.9-IV0.7"), Ok((21, true)));
        assert_eq!(read("4.5-IV0"), Ok((34, false)));
    }

    #[test]
    fn the_error_for_an_unknown_release_shows_the_known_range() {
        for text in ["3.99", "4", "latest", "", "3.9-IV7", "3.3-IV2", "3.2", "4.5", "4.0.", " 4.0", "4.0-iv3"]
        {
            let error = MetadataVersion::from_release(text).unwrap_err();
            let shown = format!("unknown release version \"{text}\", known are 3.3-IV3 to 4.4-IV2");
            assert_eq!(error.to_string(), shown);
        }
        let names = MetadataVersion::names_up_to(MetadataVersion::LATEST_PRODUCTION);
        assert!(names.starts_with("3.3-IV3, 3.4-IV0, 3.5-IV0,") && names.ends_with(", 4.4-IV1, 4.4-IV2"));
        assert_eq!(
            Feature::names_sorted(),
            "eligible.leader.replicas.version, group.version, kraft.version, share.version, \
             streams.version, transaction.version"
        );
    }

    #[test]
    fn a_downgrade_below_a_change_of_records_loses_metadata() {
        let lossy = |from, to| MetadataVersion(from).downgrade_loses_metadata(MetadataVersion(to));
        assert!(!lossy(22, 17) && !lossy(29, 23) && !lossy(33, 33) && !lossy(7, 33));
        assert!(lossy(23, 22) && lossy(33, 31) && lossy(99, 34) && lossy(i16::MAX, i16::MIN));
    }
}
