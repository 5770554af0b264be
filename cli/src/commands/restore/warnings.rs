//! The words for each warning about a plan. The library decides which warnings apply.

use super::effects::open_topics;
use super::transactions::{self, open_transactions};
use crate::views::findings::fact;
use crate::views::lists::{counted, list, nodes};
use indicatif::HumanBytes;
use kraftlog_tools::restore::{RestoreWarning, SETTINGS_SCRIPT};

/// `address` is where other nodes reach the restored controller.
pub(super) fn sentence(warning: &RestoreWarning, address: &str) -> String {
    match warning {
        RestoreWarning::MajorityMayStart { majority, controllers, .. } => format!(
            "If {majority} of the {controllers} controllers can still be started, start them instead: then nothing is lost."
        ),
        RestoreWarning::RecentRecord => String::from(
            "The newest record is less than a minute old, so a controller may still lead. Do not skip step 1.",
        ),
        RestoreWarning::BelowMinIsr { partitions, .. } => format!(
            "Too few brokers are left for min.insync.replicas of {}. To read their newest records, format an empty broker with the id of a lost one, and start it without --join.",
            counted(partitions, "partition")
        ),
        RestoreWarning::ExpiredRecords { partitions, .. } => format!(
            "In {}, a follower has records that retention has probably removed from the leader. Its join copies them. If its disk has no room for that, restore with --drop-expired.",
            counted(partitions, "partition")
        ),
        RestoreWarning::OpenTopics { open, .. } => open_topics(open),
        RestoreWarning::EndlessTransactions { transactions, .. } => {
            format!("Nothing ends {}.", open_transactions(transactions))
        }
        RestoreWarning::ChoiceAgainstCoordinator { transactions, .. } => transactions::against(transactions),
        RestoreWarning::ShorterThanBefore { partitions, .. } => format!(
            "RECORDS ARE MISSING in {}: the last restore had more. A broker that started without its join may have removed them. Copy the saved directories back, survey that broker again, and restore again.",
            counted(partitions, "partition")
        ),
        RestoreWarning::UnseenTransactions { partitions, .. } => format!(
            "An older kraftlog has made the survey of {}, so this plan ends no open transaction there. A broker join with this release refuses if it finds one.\nIf producers used transactions, survey again with this release.",
            counted(partitions, "partition")
        ),
        RestoreWarning::TooFewSurveys { expected, surveyed, .. } => format!(
            "The replication factors and min.insync.replicas in the surveys need {expected} brokers, but there is a survey only of {}. The others may have newer records: survey them, too.",
            nodes("broker", surveyed)
        ),
        RestoreWarning::MissingFeature { feature, .. } => format!(
            "The disks show that clients have used {feature}, which the restored cluster lacks. With --rebuild, name a later --release-version, or add --feature {feature}. Otherwise upgrade it with kafka-features.sh."
        ),
        RestoreWarning::UnguardedWithCopies { partitions, broker, bytes, .. } => format!(
            "{} So each join copies its replicas of them, at most {} (on broker {broker}).\nIf a disk has no room for that, restore with --skip-copies.",
            unguarded(partitions),
            HumanBytes(*bytes)
        ),
        RestoreWarning::UnguardedWithoutCopies { partitions, .. } => {
            format!("{} With --skip-copies, nothing brings them back then.", unguarded(partitions))
        }
        RestoreWarning::NotUnderstood { finding, .. } => {
            format!("This build does not understand all of the copy, and keeps its bytes: {}.", fact(finding))
        }
        RestoreWarning::LaterChangesUnknown { offset, unread, .. } if unread.is_empty() => format!(
            "The record at offset {offset} cannot be replayed, so this plan knows no change after it. {}",
            costs_of_unknown_changes("later")
        ),
        RestoreWarning::LaterChangesUnknown { offset, unread, .. } => format!(
            "From offset {offset} on, the log may go on in {}, and this plan does not know those changes. {}",
            list(unread),
            costs_of_unknown_changes("there")
        ),
        RestoreWarning::PointInsideBatch { batch, .. } => format!(
            "The point is inside the batch from offset {} to {last}, and the log does not mark where a request ends. With half of a request, a topic can lack a config, and ACLs can grant access.\nCheck with kraftlog history that no change after the point belongs to one before it.\nIf one does, use --at {before} for the state before the batch, or --at {last} for the state after it.",
            batch.start,
            before = batch.start - 1,
            last = batch.end - 1
        ),
        RestoreWarning::BrokersNotCompared { brokers, .. } => format!(
            "The log of {} was not compared, and may be newer. After the restore, a start cuts such a log, also an automatic restart. Run there: kraftlog info LOG_DIR --output json > node.json. Then add here: --from node.json",
            nodes("broker", brokers)
        ),
        RestoreWarning::ControllersNotCompared { controllers, .. } => format!(
            "If the disk of {} can still be read, compare it, too: a controller often has the newest log.",
            nodes("controller", controllers)
        ),
        RestoreWarning::ReplacedRecords { name, from, end, is_here, .. } => format!(
            "The records from offset {from} to {} in {name} do not come back: the chosen copy has a later epoch there. After an election, this is normal.\nBut if a controller has truncated its log at damage, they may be committed. For example, they may have raised a retention or removed an ACL.\nTo keep them, {}name that log directory with --older-copy.",
            end.0 - 1,
            if *is_here { "" } else { "copy the log of that report to this machine, and " }
        ),
        RestoreWarning::UnlistedContinuation { dir, end, .. } => format!(
            "The log in {} continues the chosen copy up to offset {end}, and this plan does not list what it has. To keep its records, name it with --older-copy instead.",
            dir.display()
        ),
        RestoreWarning::NotReplayed => String::from(
            "Not all records of the copy could be replayed, so it is not certain that a controller starts on them. Start the Kafka release that wrote them.",
        ),
        RestoreWarning::HostGuessed => format!(
            "The controller listener has no host name. Other nodes will use {address}: check that they can connect to it, or set advertised.listeners."
        ),
        RestoreWarning::NewController { id, controllers, .. } => format!(
            "Node {id} was not a controller of this cluster. Better use the node.id and the address of {}: brokers find it there without a restart, and no old registration stays.",
            nodes("controller", controllers)
        ),
    }
}

fn costs_of_unknown_changes(when: &str) -> String {
    format!(
        "Users and ACLs that were deleted {when} return, and are not listed.\nA retention that was raised {when} is short again: correct it in {SETTINGS_SCRIPT} before you end the suspension."
    )
}

fn unguarded(partitions: &[String]) -> String {
    format!(
        "At this metadata.version, a broker that starts without its join can empty {}.",
        counted(partitions, "partition")
    )
}
