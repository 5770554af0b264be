//! The bootstrap records, and the feature levels with which the node would run.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use crate::offline::content::Content;
use crate::offline::{Kind, NodeReport};
use kraftlog_codecs::features::{Feature, METADATA_VERSION, MetadataVersion, replaces_metadata_version};
use kraftlog_codecs::names;
use kraftlog_core::bootstrap::{Bootstrap, BootstrapError, FileFault};
use kraftlog_core::internal::{check_kafka_limits, records_of_leader};
use kraftlog_core::node::{NodeConfig, ProcessRole};
use kraftlog_io::Disk;

pub(super) async fn check(
    disk: &dyn Disk,
    config: &NodeConfig,
    content: &Content,
    report: Option<&NodeReport>,
    findings: &mut Vec<Finding>,
) {
    let dir = config.metadata_dir();
    findings.extend(content.features.iter().find_map(|(name, level)| unsupported(config, name, *level)));
    let not_understood = || report.into_iter().flat_map(NodeReport::not_understood);
    let judged = |limit: &crate::offline::Finding| Cause::Judged(Box::new(limit.clone()));

    let old_cluster = not_understood().find(|limit| limit.kind == Kind::NoMetadataVersion);
    findings.extend(old_cluster.map(|limit| Finding::both(Effect::Unsafe, judged(limit))));

    // Neither this build nor Kafka 4.4 can use such a file, but it is not damaged.
    let legacy = dir.join(names::BOOTSTRAP_CHECKPOINT);
    let is_unreadable = |kind| matches!(kind, Kind::OtherDistribution | Kind::UnknownRecordType);
    let of_file =
        not_understood().find(|limit| limit.path == legacy && !limit.is_note() && is_unreadable(limit.kind));
    if let Some(limit) = of_file {
        return findings.push(Finding::kafka(Effect::Stops, judged(limit)));
    }

    let is_new = content.image().metadata_version().is_none()
        && !content.is_of_other_distribution()
        && old_cluster.is_none();
    if config.has_role(ProcessRole::Controller) && is_new {
        match Bootstrap::read(disk, dir).await {
            Ok(bootstrap) => findings.extend(first_leader(config, content, &bootstrap)),
            Err(error) => {
                return findings
                    .push(Finding::both(Effect::Unsafe, Cause::BootstrapInvalid { error, is_needed: true }));
            }
        }
    }
    // Every Kafka node reads the legacy file at every start, but without its CRCs.
    if let Err(error) = Bootstrap::visit_legacy(disk, dir, |_| {}).await {
        let is_certain = matches!(error, BootstrapError::Invalid { fault: FileFault::NoMetadataVersion, .. });
        let effect = if is_certain { Effect::Stops } else { Effect::Unsafe };
        findings.push(Finding::kafka(effect, Cause::BootstrapInvalid { error, is_needed: false }));
    }
}

/// What happens if this node becomes the leader of a log without a metadata.version.
fn first_leader(config: &NodeConfig, content: &Content, bootstrap: &Bootstrap) -> Option<Finding> {
    let (dir, version) = (config.metadata_dir().to_path_buf(), bootstrap.metadata_version());
    if content.features.contains_key(METADATA_VERSION) || !content.image().topics().is_empty() {
        return Some(Finding::kafka(Effect::Unsafe, Cause::BootstrapUnfinished { dir }));
    }
    unsupported(config, METADATA_VERSION, version.0).or_else(|| {
        let records = records_of_leader(bootstrap.records(), config.min_insync_replicas());
        let source = check_kafka_limits(&records, version).err()?;
        Some(Finding::kafka(Effect::Unsafe, Cause::BootstrapTooLarge { dir, source }))
    })
}

fn unsupported(config: &NodeConfig, name: &str, level: i16) -> Option<Finding> {
    let (by_kafka, by_kraftlog) = if name == METADATA_VERSION {
        let version = MetadataVersion(level);
        (
            version.is_production() || (version.is_known() && config.unstable_features()),
            version.is_supported(),
        )
    } else {
        (
            Feature::from_name(name).map_or(level == 0, |feature| feature.has_level(level)),
            !replaces_metadata_version(name),
        )
    };
    (!by_kafka).then(|| Finding {
        cause: Cause::UnsupportedFeature {
            dir: config.metadata_dir().to_path_buf(),
            name: name.to_owned(),
            level,
        },
        kafka: Effect::Stops,
        kraftlog: if by_kraftlog { Effect::None } else { Effect::Unsafe },
    })
}
