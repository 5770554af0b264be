//! What the decisions of a kraftlog node about `meta.properties` mean for Kafka.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use kraftlog_codecs::meta_properties::MetaVersion;
use kraftlog_core::internal::{
    Ensemble, META_PROPERTIES_BYTES_MAX, PlannedFile, StartPlan, cluster_id_fault,
};
use kraftlog_core::node::{NodeConfig, OfflineDir, ProcessRole, StartError};
use kraftlog_core::settings::Settings;
use kraftlog_io::Disk;
use kraftlog_io::disk::read_file;

/// Finds a stored cluster id that `format` would refuse as a typing error. A node starts with it.
pub fn odd_cluster_id(ensemble: &Ensemble) -> Option<Finding> {
    ensemble.formatted().find_map(|(dir, props)| {
        let reason = cluster_id_fault(props.cluster_id.as_deref()?)?;
        Some(Finding::both(Effect::Warning, Cause::OddClusterId { path: dir.meta_path(), reason }))
    })
}

/// Finds keys that a `meta.properties` has with two values. Every node takes the last one.
pub(super) async fn doubled_keys(disk: &dyn Disk, ensemble: &Ensemble) -> Vec<Finding> {
    let mut remarks = Vec::new();
    for path in Vec::from_iter(ensemble.formatted().map(|(dir, _)| dir.meta_path())) {
        if let Ok(Some(bytes)) = read_file(disk, &path, META_PROPERTIES_BYTES_MAX).await {
            let keys = ["version", "cluster.id", "node.id", "broker.id", "directory.id"];
            let file = Settings::parse(&path, &bytes).unwrap_or_default();
            remarks.extend(keys.iter().filter_map(|key| file.doubled(key)));
        }
    }
    remarks.into_iter().map(|remark| Finding::both(Effect::Warning, Cause::DoubledIdentity(remark))).collect()
}

pub(super) fn refusal(error: StartError) -> Finding {
    let kafka = match error {
        // Kafka generates another directory id.
        StartError::VoterLostItsDirectoryId { .. } | StartError::Log(_) => Effect::Unsafe,
        _ => Effect::Stops,
    };
    Finding { cause: error.into(), kafka, kraftlog: Effect::Stops }
}

pub(super) fn of_plan(config: &NodeConfig, plan: &StartPlan, offline: &[OfflineDir]) -> Vec<Finding> {
    let warnings = plan.warnings().iter().cloned().map(Cause::Start);
    let mut findings: Vec<Finding> = warnings.map(|cause| Finding::both(Effect::Warning, cause)).collect();
    let is_new =
        |file: &&PlannedFile| file.found.as_ref().is_none_or(|props| props.version == MetaVersion::V2);
    // The metadata directory is last. A data directory with a file of version 2 is only offline.
    if let Some(file) = plan.files().iter().rfind(is_new) {
        let effect = if file.dir == config.metadata_dir() { Effect::Stops } else { Effect::Unsafe };
        findings.push(Finding::kafka(effect, Cause::NotFormattedForKafka { dir: file.dir.clone() }));
    }
    let has_no_dir = config.has_role(ProcessRole::Broker)
        && config.log_dirs().iter().all(|path| offline.iter().any(|dir| dir.path == *path));
    findings.extend(offline.iter().map(|dir| Finding {
        cause: Cause::DirectoryOffline { dir: dir.path.clone(), source: dir.cause.clone() },
        kafka: if has_no_dir { Effect::Stops } else { Effect::Warning },
        kraftlog: Effect::Warning,
    }));
    findings
}
