//! Everything that a check can find, with its message.

use crate::offline::content::RecordFault;
use crate::offline::judge::other_records::OTHER_RECORDS;
use kraftlog_codecs::epochs::EpochsError;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::bare_log::OpenError;
use kraftlog_core::bootstrap::{BootstrapError, KafkaLimit};
use kraftlog_core::internal::StartWarning;
use kraftlog_core::node::{LogDirError, NodeConfig, StartError};
use kraftlog_core::settings::{ConfigError, Location};
use kraftlog_core::snapshot::SnapshotFault;
use kraftlog_core::{Epoch, ErrorKind, Offset};
use kraftlog_io::{IoError, LockError};
use std::path::PathBuf;

const WITH_SURVEYS: &str = "stop all brokers, survey each, and give all these files to a restore:\n      \
    kraftlog info -c CONFIG --partitions --output json > SURVEY\n      \
    kraftlog restore -c CONFIG --from SURVEY";
const WITH_OTHER_BROKERS: &str = ".\n    \
    If you have removed them, do not start the node without them: as an empty leader, it makes other replicas remove their records.\n    \
    If you have put an older log here, it may lack their move to another broker, and a start loses their records. First stop that broker, and name all its log directories here:\n      \
    kraftlog verify -c CONFIG DIR...";
const FROM_A_COPY: &str = "get the metadata log from another node or a backup (`kraftlog repair` shows how); if the quorum is lost, use `kraftlog restore`";

/// What a check has found. The message names the place and the next step, and can have several lines.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum Cause {
    /// The message has no value, because a value may come from a config provider.
    #[error("{key} {rule}; correct it in {location}")]
    Setting { key: &'static str, rule: &'static str, location: Location },
    #[error("a setting cannot be resolved")]
    Provider(#[from] ConfigError),

    #[error(transparent)]
    Refused(#[from] StartError),
    #[error("{0}")]
    Start(StartWarning),
    #[error("Apache Kafka needs a meta.properties of version 1 in {}: format the directory, or let a kraftlog node learn its cluster id", dir.display())]
    NotFormattedForKafka { dir: PathBuf },
    #[error("cluster.id in {} is probably wrong: {reason}; compare it with that of the other nodes", path.display())]
    OddClusterId { path: PathBuf, reason: &'static str },
    #[error("{} would be offline with all its partitions; repair it, or remove it from log.dirs", dir.display())]
    DirectoryOffline { dir: PathBuf, source: LogDirError },

    #[error(transparent)]
    Locked(#[from] LockError),
    #[error(transparent)]
    PermissionDenied(IoError),
    #[error(transparent)]
    Io(#[from] IoError),
    #[error("user {user} owns {}, but may not use {}; if the node runs as this user, correct owner and mode of all files there", dir.display(), path.display())]
    OtherOwner { dir: PathBuf, path: PathBuf, user: u32 },
    #[error("the disk of {} has only {free_bytes} free bytes; free some space, but delete no file of the node", dir.display())]
    LittleSpace { dir: PathBuf, free_bytes: u64 },

    #[error(transparent)]
    Log(#[from] OpenError),
    #[error("the start removes everything from byte {position} of {} on, offset {offset} and later ({reason}); after a crash, this is normal", path.display())]
    TornEnd { path: PathBuf, position: u64, offset: Offset, reason: String },
    #[error("the batch at byte {position} of {} does not continue the log, but Kafka keeps it because its CRC is right; `kraftlog repair` removes it", path.display())]
    MisplacedEnd { path: PathBuf, position: u64 },
    #[error("the empty segment {} begins inside of the log, and Kafka takes its offset for the end of the log; `kraftlog repair` removes it", path.display())]
    EmptySegment { path: PathBuf },
    #[error("the log in {} ends at offset {end}, but other files there say that it had reached {reached}; `kraftlog repair` shows how to get the missing records", dir.display())]
    LostEnd { dir: PathBuf, end: Offset, reached: Offset },
    #[error("the snapshot {} is damaged ({fault}); {}", path.display(), way_out(*is_redundant))]
    SnapshotDamaged { path: PathBuf, fault: SnapshotFault, is_redundant: bool },
    #[error("the snapshot {} cannot be loaded: {fault}; {}", path.display(), way_out_of(fault, *is_redundant))]
    SnapshotContent { path: PathBuf, fault: RecordFault, is_redundant: bool },
    #[error("the batch at byte {position} of {} cannot be replayed: {fault}; {}", path.display(), way_out_of(fault, false))]
    LogContent { path: PathBuf, position: u64, fault: RecordFault },
    #[error("the metadata in {} has {} at level {level}, which Kafka 4.4 does not support with this configuration; use the release and the settings that wrote it", dir.display(), name.escape_debug())]
    UnsupportedFeature { dir: PathBuf, name: String, level: i16 },
    #[error("the log in {} has records, but no committed metadata.version; let a kraftlog node complete the bootstrap, or, if the cluster was never used, move the content of its directories away and format them", dir.display())]
    BootstrapUnfinished { dir: PathBuf },
    #[error("{error}; {}", if *is_needed { "copy the file from another controller, or, if the cluster was never used, move the content of the directory away and format it again" } else { "the node does not need the file, so move it away" })]
    BootstrapInvalid { error: BootstrapError, is_needed: bool },
    #[error("a Kafka controller cannot write the bootstrap records in {}; format with other records", dir.display())]
    BootstrapTooLarge { dir: PathBuf, source: KafkaLimit },

    #[error("Kafka takes {} for a file of the log; move it out of the directory", path.display())]
    MisleadingName { path: PathBuf },
    #[error("{} is damaged ({fault}); move it away, and the start rebuilds it", path.display())]
    EpochsDamaged { path: PathBuf, fault: EpochsError },
    #[error("{} has leader epoch {found} for offset {offset}, but the log has {expected}; run `kraftlog verify`, because the log may be wrong, too", path.display())]
    EpochsWrong { path: PathBuf, offset: Offset, found: Epoch, expected: Epoch },

    #[error("{} is missing, so this voter could vote twice in one epoch; start it only while the other voters have a leader; if they all run on kraftlog, just start them all", path.display())]
    VoteMissing { path: PathBuf },
    #[error("{} names a leader, but the node knows no voters, and Kafka stops if that leader still has the same epoch; then move the file away", path.display())]
    LeaderWithoutVoters { path: PathBuf },
    #[error("neither {} nor controller.quorum.voters has voters, so this controller waits for the leader of other controllers; if there are none, set controller.quorum.voters as before, use `kraftlog restore`, or format a new cluster with --standalone", dir.display())]
    NoVoters { dir: PathBuf },
    #[error("{} has directory.id {found}, but the voter with this node id has {expected}, so the node does not vote; if it is the same disk, correct the id, otherwise replace the voter", path.display())]
    OtherDirectoryId { path: PathBuf, found: Uuid, expected: Uuid },

    #[error("{} is not a topic partition, and a Kafka broker stops on it; move it away, or give log.dirs a directory of its own", path.display())]
    ForeignDirectory { path: PathBuf },
    #[error("{} and {} are the same partition\n  \
        likely cause: a crash at the end of its move to another disk, or Kafka created an empty one while a disk was missing\n  \
        next step: compare the sizes of their *.log files.\n    \
        Move the one whose records you do not need out of the log directories, and keep it", first.display(), second.display())]
    DuplicatePartition { first: PathBuf, second: PathBuf },
    #[error("line {line} of {} is invalid, and Kafka takes the log directory offline for it; move the file away", path.display())]
    OffsetsDamaged { path: PathBuf, line: usize },
    #[error("{} is missing or damaged, so Kafka cannot use the partition; copy the file from another partition or replica of the topic", path.display())]
    TopicIdLost { path: PathBuf },
    #[error("the metadata does not have the topics of {count} partition(s), such as {}; if this log leads, Kafka renames their directories to *-stray\n  \
        likely cause: the log is lost or an older copy, or these directories are left over from a deleted topic or another cluster\n  \
        next step: if you know that they are left over, move them out of the log directories, and keep them.\n    \
        Otherwise this log must not lead. On an only voter, this lists the partitions, and shows how to get a newer log:\n      \
        kraftlog verify -c CONFIG", first.display())]
    TopicsLost { first: PathBuf, count: usize },
    #[error("no log directory has {count} partition(s) whose only replica is this node, such as {}; Kafka starts without their records\n  \
        likely cause: a disk was replaced or is not mounted\n  \
        next step: if you need these records, check log.dirs and the mounted disks before the start", first.escape_debug())]
    PartitionsMissing { first: String, count: usize },

    #[error("{0}")]
    LoopbackVoter(kraftlog_core::internal::LoopbackVoter),
    #[error("{0}; find out which value is right, and put a # before the other line")]
    DoubledIdentity(kraftlog_core::settings::Remark),
    /// Damage for which there is no other cause. The name is that of its kind.
    #[error("{0}")]
    Judged(Box<crate::offline::Finding>),
    /// `voters` has each as `id@host:port`.
    #[error("this controller is configured for {}, but the voters call each other at the addresses in the metadata log: {}\n  \
        next step: move one controller at a time, because a leader stores the new address.\n    \
        If most of them have moved, they elect no leader: give them their old addresses, or use `kraftlog restore`", configured.escape_debug(), voters.join(", ").escape_debug())]
    OtherVoterAddress { configured: String, voters: Vec<String> },
    #[error("{} says that this voter may have forgotten votes or records; Kafka ignores that file, and can elect a leader that lacks committed records; start Kafka here only while the other voters have a leader", path.display())]
    NewVoter { path: PathBuf },
    /// This and the following causes have the name `PartitionsMissing`. Here, nothing shows that the replicas have existed.
    #[error("no log directory has {count} partition(s) that the metadata log assigns to this node, such as {}; Kafka creates them empty\n  \
        likely cause: the node stopped while it created them, which loses nothing\n  \
        next step: none if they are new. If they had records, check log.dirs and the mounted disks before the start{}",
        first.escape_debug(), if *has_other_brokers { WITH_OTHER_BROKERS } else { "" })]
    PartitionsMissingOrMoved { first: String, count: usize, has_other_brokers: bool },
    /// The same, after a restore in a cluster with other brokers.
    #[error("no log directory has {count} partition(s) that the restored log assigns to this node, such as {}; Kafka creates them empty\n  \
        likely cause: they are new, or the log lacks their deletion or their move to another broker. That broker would then lose their records\n  \
        next step: none if they are new or deleted.\n    \
        Otherwise {WITH_SURVEYS}", first.escape_debug())]
    PartitionsMissingAfterRestore { first: String, count: usize },
    /// Replicas that have existed are missing, and can become the leaders of others. `proof` names the file that shows it.
    #[error("no log directory has {count} partition(s) that the metadata log assigns to this node, such as {} ({proof}); \
        this node can become its leader without any record, and the other replicas then remove theirs. Do not start it\n  \
        likely cause: a disk has failed or is not mounted, or the directory of a replica was removed\n  \
        next step: bring that disk or directory back; check log.dirs and the mounts.\n    \
        If it is lost, and the partition has two replicas, stop the other broker, and copy its directory here.\n    \
        Otherwise {WITH_SURVEYS}", first.escape_debug())]
    EmptyReplicaMayLead { first: String, count: usize, proof: String },
    /// As `EmptyReplicaMayLead`, on a node whose log need not be the newest one.
    #[error("no log directory has some replicas that were in sync, such as {} ({proof}); if this node becomes their leader, the other replicas remove their records\n  \
        likely cause: a disk has failed or is not mounted, or the directory of a replica was removed\n  \
        next step: bring that back, or start the node only while other brokers lead all partitions that it lacks.\n    \
        If no other broker can lead one of them, first save its directories on the other brokers", first.escape_debug())]
    ReplicaNeedsLeader { first: String, proof: String },
    /// Replicas are missing, and other brokers will lead their partitions.
    #[error("no log directory has {count} replica(s) of this node, such as {}; Kafka fetches them from the other brokers\n  \
        likely cause: a disk was replaced, their directories were removed, or they were just assigned\n  \
        next step: none if you expect this. Otherwise check log.dirs and the mounted disks", first.escape_debug())]
    FollowersMissing { first: String, count: usize },
    /// Partitions that have existed are missing, and have no other replica. `proof` names the file that shows it.
    #[error("no log directory has {count} partition(s) whose only replica is this node, such as {} ({proof}); Kafka would create them empty, and their offsets would begin again at 0\n  \
        likely cause: a disk has failed or is not mounted, or their directories were removed\n  \
        next step: bring that disk or directory back; check log.dirs and the mounts.\n    \
        If these records are lost for good, start Kafka once without this check", first.escape_debug())]
    OnlyReplicaLost { first: String, count: usize, proof: String },
}

fn way_out_of(fault: &RecordFault, is_redundant: bool) -> &'static str {
    if *fault == RecordFault::OtherRecords {
        OTHER_RECORDS
    } else if fault.is_not_understood() {
        "the bytes are intact, and a newer Kafka, another distribution, or a program of your own wrote them; keep the files, and start only what wrote them"
    } else {
        way_out(is_redundant)
    }
}

fn way_out(is_redundant: bool) -> &'static str {
    if is_redundant {
        "other files have the same records, so move it out of the directory and check again"
    } else {
        FROM_A_COPY
    }
}

impl Cause {
    pub(super) fn setting(config: &NodeConfig, key: &'static str, rule: &'static str) -> Cause {
        Cause::Setting { key, rule, location: config.settings().location(key) }
    }

    /// True if it is about intact bytes of a newer Kafka or of another distribution.
    pub(super) fn is_not_understood(&self) -> bool {
        match self {
            Cause::Log(error) => error.kind() == ErrorKind::Unsupported,
            Cause::SnapshotContent { fault, .. } | Cause::LogContent { fault, .. } => {
                fault.is_not_understood()
            }
            Cause::UnsupportedFeature { .. } => true,
            Cause::Judged(finding) => finding.is_not_understood(),
            _ => false,
        }
    }

    /// Returns a short name, for programs.
    pub fn name(&self) -> &'static str {
        match self {
            Cause::Refused(error) => error.name(),
            Cause::Start(warning) => warning.name(),
            Cause::Judged(finding) => finding.kind.name(),
            Cause::Locked(_) => "DirectoryLocked",
            Cause::PermissionDenied(_) => "PermissionDenied",
            Cause::Provider(_) => "SettingNotResolved",
            Cause::Io(_) => "IoError",
            Cause::Log(_) => "LogNotOpened",
            Cause::Setting { .. } => "Setting",
            Cause::NotFormattedForKafka { .. } => "NotFormattedForKafka",
            Cause::OddClusterId { .. } => "OddClusterId",
            Cause::DirectoryOffline { .. } => "DirectoryOffline",
            Cause::OtherOwner { .. } => "OtherOwner",
            Cause::LittleSpace { .. } => "LittleSpace",
            Cause::TornEnd { .. } => "TornEnd",
            Cause::MisplacedEnd { .. } => "MisplacedEnd",
            Cause::EmptySegment { .. } => "EmptySegment",
            Cause::LostEnd { .. } => "LostEnd",
            Cause::SnapshotDamaged { .. } => "SnapshotDamaged",
            Cause::SnapshotContent { .. } => "SnapshotContent",
            Cause::LogContent { .. } => "LogContent",
            Cause::UnsupportedFeature { .. } => "UnsupportedFeature",
            Cause::BootstrapUnfinished { .. } => "BootstrapUnfinished",
            Cause::BootstrapInvalid { .. } => "BootstrapInvalid",
            Cause::BootstrapTooLarge { .. } => "BootstrapTooLarge",
            Cause::MisleadingName { .. } => "MisleadingName",
            Cause::EpochsDamaged { .. } => "EpochsDamaged",
            Cause::EpochsWrong { .. } => "EpochsWrong",
            Cause::NewVoter { .. } => "NewVoter",
            Cause::VoteMissing { .. } => "VoteMissing",
            Cause::LeaderWithoutVoters { .. } => "LeaderWithoutVoters",
            Cause::NoVoters { .. } => "NoVoters",
            Cause::OtherDirectoryId { .. } => "OtherDirectoryId",
            Cause::OtherVoterAddress { .. } => "OtherVoterAddress",
            Cause::ForeignDirectory { .. } => "ForeignDirectory",
            Cause::DuplicatePartition { .. } => "DuplicatePartition",
            Cause::OffsetsDamaged { .. } => "OffsetsDamaged",
            Cause::TopicIdLost { .. } => "TopicIdLost",
            Cause::TopicsLost { .. } => "TopicsLost",
            Cause::PartitionsMissing { .. }
            | Cause::PartitionsMissingOrMoved { .. }
            | Cause::PartitionsMissingAfterRestore { .. }
            | Cause::FollowersMissing { .. }
            | Cause::OnlyReplicaLost { .. }
            | Cause::EmptyReplicaMayLead { .. }
            | Cause::ReplicaNeedsLeader { .. } => "PartitionsMissing",
            Cause::LoopbackVoter(_) => "LoopbackVoter",
            Cause::DoubledIdentity(_) => "DoubledIdentity",
        }
    }

    /// Returns more hints, one line each.
    pub fn details(&self) -> Vec<String> {
        match self {
            Cause::Refused(StartError::Identity(error)) => error.details(),
            Cause::PermissionDenied(_) => {
                vec![
                    "run the check as the user of the node; correct owner, mode, or mount options".to_owned(),
                ]
            }
            _ => Vec::new(),
        }
    }
}
