//! The table of findings: what each kind means for the verdict, and what helps.
//!
//! The verdict in the table is the usual one. The other files can change it, for example:
//! - If the log ends with a torn write, an index or `leader-epoch-checkpoint` that disagrees with the log is `Torn`. The same crash explains both.
//! - A `kraftlog.state` or a `leader-epoch-checkpoint` of an unknown version is `Newer`. A repair rebuilds such a `leader-epoch-checkpoint`, but
//!   refuses a directory with such a `kraftlog.state`.
//! - `LogsDiffer` is a note if an election explains the difference: one log ends with records of an old leader that the next leader did not keep.
//! - `DuplicateDirectoryId` is a note if two directories are named, and one can be a backup of the other.
//! - `VoteMissing` and `VoteBehindLog` are findings only on one of several voters.
//! - The index that a killed or stopped Kafka had in use has 10 MiB, and keeps its old entries when a follower truncates its log. Entries after the
//!   end of the log are only notes there, unless the node is an only voter, or its log has a torn write.

use std::fmt;

/// The state of a directory. Of several findings, the most severe one counts, which is the greatest value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// There is no finding.
    Sound,
    /// A write was interrupted.
    Torn,
    /// The files disagree with each other.
    Inconsistent,
    /// A newer release or another distribution wrote it. The bytes are intact.
    Newer,
    /// Bytes are damaged or missing.
    Corrupt,
    /// It belongs to another node, cluster, or program.
    Foreign,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Verdict::Sound => "sound",
            Verdict::Torn => "torn",
            Verdict::Inconsistent => "inconsistent",
            Verdict::Newer => "newer",
            Verdict::Corrupt => "corrupt",
            Verdict::Foreign => "foreign",
        })
    }
}

/// What helps against a finding. `Display` is the next step, and can have several lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remedy {
    /// A repair without any option.
    Repair,
    /// A repair from another copy of the log.
    Copy,
    /// The same, or a repair that starts the log at its newest snapshot.
    CopyOrSnapshot,
    /// A repair that rebuilds `meta.properties`.
    Identity,
    /// The node must get a new directory.
    Replace,
    /// The operator must do this before any repair.
    Operator(&'static str),
    /// The operator should know this. It does not prevent a repair.
    Advice(&'static str),
    /// There is nothing to do. Only notes have this.
    Nothing,
    /// A repair from another copy of the log, or one that accepts that the end of the log may be lost.
    CopyOrLoss,
    /// A repair can correct it after the other findings are resolved.
    RepairLater,
    /// A restore from another copy of the log. Nothing tells a repair which records are missing.
    Restore,
}

impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Remedy::Repair => "run `kraftlog repair`; it loses nothing",
            Remedy::Copy => "do not start the node; run `kraftlog repair --from COPY`, or `kraftlog repair` to see the other ways",
            Remedy::CopyOrSnapshot => {
                "do not start the node; run `kraftlog repair --from COPY`, or with --start-at-snapshot, because a snapshot has \
                 the result of these records"
            }
            Remedy::Identity => "do not format; get the file from a backup, or run `kraftlog repair -c FILE --rebuild-identity`",
            Remedy::Replace => "replace the directory of this node; `kraftlog repair` prints the steps",
            Remedy::Operator(step) | Remedy::Advice(step) => step,
            Remedy::Restore => {
                "do not start the node yet.\n\
                 If you know that these partitions are left over, move their directories out of the log directories, and keep them.\n\
                 Otherwise restore the node from a newer copy of its log:\n  \
                 kraftlog restore -c CONFIG --from DIR\n\
                 If no copy has these partitions, a restore with surveys adds them; see --partitions in `kraftlog info --help`"
            }
            Remedy::Nothing => "none",
            Remedy::RepairLater => "look at the other findings and notes first; then `kraftlog repair` corrects this, too",
            Remedy::CopyOrLoss => {
                "other files name later offsets, so records may be missing; run `kraftlog repair --from COPY`. Only if the machine lost \
                 power, or if there is no copy, use --accept-loss instead"
            }
        })
    }
}

const NEWER: Remedy = Remedy::Operator("use a newer kraftlog, and start only the release that wrote this");
const NEWER_RECORD: Remedy = Remedy::Operator(
    "the bytes are intact; use a newer kraftlog if one knows them, and start only the release that wrote them.\n\
     Backups and a restore without surveys keep all bytes.\n\
     A restore with surveys or --at needs a point before this record, and shell, diff, history, and revert lack what it says",
);
const NEWER_FEATURE: Remedy = Remedy::Operator(
    "the bytes are intact; use a newer kraftlog if one knows this level, and start only the release that wrote it. Backups and restores \
     keep it",
);
const NEWER_QUORUM: Remedy = Remedy::Operator(
    "the bytes are intact; use a newer kraftlog, and start only the release that wrote them. Backups keep all bytes, but this build \
     does not observe, repair, or restore such a quorum",
);
const WRONG_DISK: Remedy = Remedy::Operator("check the configuration, and which disk is mounted here");
const AT_START: Remedy = Remedy::Advice("the next start or repair corrects this");
const WITH_LEADER: Remedy = Remedy::Advice(
    "this voter could vote twice in one epoch; start it only while the other voters have a leader; if they all run on kraftlog, just start them all",
);

macro_rules! kinds {
    ($($(#[$doc:meta])* $kind:ident: $verdict:ident, $remedy:expr;)*) => {
        /// What was found.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Kind {
            $($(#[$doc])* $kind,)*
        }

        impl Kind {
            /// All kinds.
            pub const ALL: &[Kind] = &[$(Kind::$kind),*];

            /// Returns the name of the variant, for programs.
            pub fn name(self) -> &'static str {
                match self {
                    $(Kind::$kind => stringify!($kind),)*
                }
            }

            /// Returns its usual verdict. That of a finding can differ, because it also depends on the other files.
            pub fn verdict(self) -> Verdict {
                self.usual().0
            }

            /// What it means and what helps, unless the other files say more.
            pub(super) fn usual(self) -> (Verdict, Remedy) {
                use Remedy::{Advice, Copy, Identity, Nothing, Operator, Repair, Replace};
                match self {
                    $(Kind::$kind => (Verdict::$verdict, $remedy),)*
                }
            }
        }
    };
}

kinds! {
    /// The directory has neither an identity nor a metadata log.
    NotFormatted: Foreign, WRONG_DISK;
    /// A metadata log has no KRaft identity, or is outside of the metadata directory.
    DirectoryHasData: Foreign, Operator("if a migration or another configuration left this log, move it away");
    /// `meta.properties` has no entries.
    EmptyMetaProperties: Corrupt, Identity;
    /// `meta.properties` cannot be read.
    MetaPropertiesInvalid: Corrupt, Identity;
    /// `meta.properties` has an unknown version.
    UnsupportedMetaVersion: Newer, NEWER;
    /// Two files name different clusters.
    ClusterIdMismatch: Foreign, WRONG_DISK;
    /// The directory belongs to another node.
    NodeIdMismatch: Foreign, WRONG_DISK;
    /// Two directories have one id.
    DuplicateDirectoryId: Inconsistent, Operator("one is a copy of the other; let a node use only one of them");
    /// The voter with this node id has another directory id.
    OtherDirectoryId: Inconsistent, Advice("the node does not vote; if this is the same disk, correct the id, otherwise replace the voter");
    /// A format or a restore has not ended.
    Interrupted: Torn, Operator("run the same command again");
    /// `bootstrap.checkpoint` cannot be read.
    BootstrapInvalid: Corrupt, Operator("copy the file from another controller");

    /// `quorum-state` cannot be read.
    QuorumStateInvalid: Corrupt, Replace;
    /// `quorum-state` has an unknown version.
    UnsupportedQuorumStateVersion: Newer, NEWER;
    /// There are records, but no `quorum-state`.
    VoteMissing: Inconsistent, WITH_LEADER;
    /// `quorum-state` is older than the log.
    VoteBehindLog: Inconsistent, WITH_LEADER;
    /// The static voters are not those of `quorum-state`.
    VoterSetMismatch: Inconsistent,
        Advice("set controller.quorum.voters to the old voters; do not delete the file, or this node could vote twice in one epoch");
    /// The other voters cannot reach this address.
    VoterAddress: Inconsistent,
        Advice("correct advertised.listeners of that voter and restart it; if no leader can be elected, use `kraftlog restore`");
    /// More than one voter changed in one step.
    VoterSetJump: Sound, Advice("after a restore this is normal; the old voters must never start again");

    /// The log ends with an interrupted write.
    TornTail: Torn, Repair;
    /// A batch is damaged, and may be committed.
    CorruptBatch: Corrupt, Copy;
    /// A batch has another base offset than its place.
    MisplacedBatch: Corrupt, Copy;
    /// The leader epoch of a batch does not fit its neighbours or the other files.
    WrongEpoch: Corrupt, Copy;
    /// Offsets are missing between two segments.
    SegmentGap: Corrupt, Copy;
    /// Two segments have the same offsets.
    SegmentOverlap: Corrupt, Operator("move the file away that does not belong to this log");
    /// Other files prove that the log was longer.
    LostRecords: Corrupt, Copy;
    /// The last durable batch is not the one in `kraftlog.state`.
    OtherBatch: Corrupt, Replace;
    /// A record with a right checksum cannot be decoded.
    BadRecord: Corrupt, Replace;
    /// A record has an unknown type, version, or frame version.
    UnknownRecordType: Newer, NEWER_RECORD;
    /// A record sets an unknown metadata.version.
    UnsupportedMetadataVersion: Newer, NEWER_RECORD;
    /// A record sets an unknown feature, or an unknown level of one.
    UnsupportedFeature: Newer, NEWER_FEATURE;
    /// A record sets an unknown kraft.version, or a control record has an unknown version.
    UnsupportedKRaftVersion: Newer, NEWER_QUORUM;
    /// A migration from ZooKeeper has not ended.
    MigrationUnfinished: Inconsistent,
        Advice("finish it with the Kafka release that began it; if it was rolled back to ZooKeeper, move this log away before the next one");
    /// A record does not fit the state before it.
    ReplayConflict: Inconsistent, Replace;

    /// A snapshot is damaged or incomplete.
    SnapshotInvalid: Corrupt, Copy;
    /// No snapshot has the state before the log.
    MissingSnapshot: Corrupt, Copy;
    /// A node cannot continue from the records of a snapshot.
    SnapshotContent: Inconsistent, Copy;
    /// The epoch, the voters, or the state of a snapshot are not those of the log.
    SnapshotDiffers: Inconsistent,
        Operator("compare with another node by `kraftlog verify` and `kraftlog diff`; if the log is right, move the snapshot away");

    /// An index is damaged, or does not fit its segment.
    IndexInvalid: Inconsistent, Repair;
    /// `leader-epoch-checkpoint` is damaged, or does not fit the log.
    EpochCacheInvalid: Inconsistent, Repair;
    /// `partition.metadata` cannot be read.
    PartitionMetadataInvalid: Inconsistent, Repair;
    /// `partition.metadata` names another topic.
    OtherTopic: Foreign, Operator("if this is the metadata log, remove the file; otherwise name another directory");
    /// `kraftlog.state` cannot be read.
    StateInvalid: Inconsistent, NEWER;
    /// Kafka would read this file as a part of the log.
    MisleadingName: Inconsistent, Operator("move the file out of the directory");

    /// Two logs have different batches at one offset.
    LogsDiffer: Inconsistent, Operator("do not let both join one quorum; `kraftlog diff` shows what each has");

    /// A file that a start derives from the log is missing or not complete.
    DerivedFileOutdated: Sound, AT_START;
    /// The log ends with space that was prepared for appends.
    ZeroTail: Sound, AT_START;
    /// A snapshot replaces the log.
    SnapshotAhead: Sound, Advice("if the node did not stop while it fetched this snapshot, compare its log with another one");
    /// Files that can be ahead of the log after a power cut name later offsets.
    LogMayBeShort: Sound, Advice("unless the machine lost power, compare this log with another one before a start");
    /// A file that no node reads.
    LeftOver: Sound, Nothing;
    /// A directory that is not a partition.
    UnknownDirectory: Sound, Advice("move it away if a Kafka broker uses this log directory");
    /// The disk is nearly full.
    LittleSpace: Sound, Advice("delete no file of the node; `kraftlog repair` says whether old files can move to another disk");
    /// A part of the checks was not possible.
    NotChecked: Sound, Nothing;

    // New kinds go last, so that the others keep their numbers.
    /// A file in which a broker has an offset for each partition, such as `replication-offset-checkpoint`, cannot be read.
    OffsetCheckpointInvalid: Inconsistent, Repair;
    /// The cluster id is one that `format` would refuse as a typing error, for example an empty one.
    OddClusterId: Sound, Advice("Kafka runs with it; all nodes of the cluster need the same id, so do not change it on only one");
    /// Another distribution wrote the records: it has a feature of its own in the place of metadata.version.
    OtherDistribution: Newer, Operator(
        "the bytes are intact; start only the distribution that wrote them. Backups, a restore without surveys, shell, diff, and history \
         work. A restore with surveys or --at, and revert, need the metadata.version of Apache Kafka"
    );
    /// A record has an unknown tagged field.
    UnknownField: Sound, Advice(
        "the bytes are intact. If a newer Kafka or another distribution wrote the field, use a newer kraftlog if one knows it.\n\
         If a program of your own did, stop appending it: no kraftlog node leads or writes a snapshot after this record.\n\
         Backups and a restore without surveys keep the field.\n\
         A restore with surveys or --at needs a point before this record, and shell, diff, history, and revert ignore the field"
    );
    /// A control record has an unknown type or tagged field.
    UnknownControlRecord: Sound, Advice(
        "the bytes are intact, and a newer Kafka or another distribution wrote them. Backups and a restore without surveys keep them. \
         The snapshots that kraftlog writes do not have them"
    );
    /// The cluster is from before Kafka 3.3, and has no metadata.version yet. The upgrade that its advice names was not tried.
    NoMetadataVersion: Sound, Advice(
        "run Kafka 3.9, and set one with `kafka-features.sh upgrade`; Kafka 4 needs it. Until then, backups and a restore without \
         surveys work, but a restore with surveys or --at, and revert, do not"
    );
    /// A voter has not caught up since its format, or since the loss of its vote.
    NewVoter: Sound, Advice(
        "stop no other voter until this one has caught up, and do not delete the file. Kafka ignores it, so start Kafka here only while \
         the other voters have a leader"
    );
    /// The log assigns replicas to the node that none of its log directories has. A crash during their creation leaves this.
    PartitionsMissing: Sound, Advice("if they had records, run `kraftlog check-start` before a start");
    /// A formatted controller has neither a log nor bootstrap records.
    LogMissing: Sound, Advice(
        "bring the folder back. Without it, start the node only while other voters have a leader.\n\
         An only voter would begin an empty cluster, so restore it from a copy of its log:\n  \
         kraftlog restore -c CONFIG --from DIR"
    );
    /// `kraftlog.own-state`, the state record of a WAL or a Raft store, is damaged, older than the other files, or missing.
    OwnStateLost: Corrupt, Operator(
        "this node could vote twice in one term; keep the directory, remove the node from its quorum, and add one with a new directory"
    );
}

impl Kind {
    /// Returns true if it says that records are damaged or missing, or may be.
    pub fn concerns_records(self) -> bool {
        use Kind::*;
        matches!(
            self,
            Interrupted
                | CorruptBatch
                | MisplacedBatch
                | WrongEpoch
                | SegmentGap
                | SegmentOverlap
                | LostRecords
                | OtherBatch
                | BadRecord
                | ReplayConflict
                | SnapshotInvalid
                | MissingSnapshot
                | SnapshotContent
                | SnapshotDiffers
                | SnapshotAhead
                | LogMayBeShort
        )
    }
}
