//! The part of a format that follows from the request alone.
//!
//! The checks have Kafka's order, so the first error is the same. Nothing is read or written here.

use super::checkpoint::{CheckpointTimes, bootstrap_records, zero_checkpoint};
use super::error::FormatError;
use super::levels::{Levels, ReleaseVersion};
use super::request::{FormatRequest, QuorumArgument};
use super::voters::{InitialController, parse_initial_controllers};
use super::warning::FormatWarning;
use crate::bootstrap::writes::bootstrap_writes;
use crate::bootstrap::{self, records_of_leader};
use crate::node::{NodeConfig, ProcessRole, cluster_id_fault};
use crate::scram::{ScramCredential, parse_scram_argument};
use kraftlog_codecs::batch::BATCH_BYTES_MAX;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::uuid::Uuid;

/// The checked options of a format.
pub(super) struct Options {
    pub(super) levels: Levels,
    /// The first voters. `None` for a static quorum, for a broker, and for `--no-initial-controllers`.
    pub(super) controllers: Option<Vec<InitialController>>,
    pub(super) scram: Vec<ScramCredential>,
    /// The encoded bootstrap records.
    pub(super) records: Vec<Vec<u8>>,
    pub(super) warnings: Vec<FormatWarning>,
}

impl Options {
    pub(super) fn check(
        request: &FormatRequest,
        random: &mut dyn FnMut() -> u64,
    ) -> Result<Options, FormatError> {
        let config = &request.config;
        let mut warnings = Vec::new();
        let release = release_version(request, &mut warnings)?;
        let given = Levels::parse_arguments(&request.features)?;
        let controllers = initial_controllers(request, random)?;
        check_cluster_id(&request.cluster_id, &mut warnings)?;
        let levels = Levels::resolve(request, release, given)?;
        if !request.scram.is_empty() && !levels.metadata_version.has_scram() {
            return Err(FormatError::ScramTooEarly);
        }
        let scram = scram_users(request, random)?;
        let cluster_id =
            levels.metadata_version.has_cluster_id_record().then_some(request.cluster_id.as_str());
        let mut records = bootstrap_records(&levels.records, cluster_id, &scram)?;
        check_activation(request, levels.metadata_version, &mut records)?;
        if let Some(list) = &controllers
            && config.has_role(ProcessRole::Controller)
            && !list.iter().any(|controller| controller.id == config.node_id())
        {
            warnings.push(FormatWarning::NotAnInitialController { node_id: config.node_id() });
        }
        Ok(Options { levels, controllers, scram, records, warnings })
    }
}

/// In the order of the arguments. Like Kafka, this keeps two credentials of the same user and mechanism.
fn scram_users(
    request: &FormatRequest,
    random: &mut dyn FnMut() -> u64,
) -> Result<Vec<ScramCredential>, FormatError> {
    let users = (1..).zip(&request.scram).map(|(argument, text)| {
        parse_scram_argument(text, random).map_err(|(component, problem)| {
            let location = match component {
                Some(component) => format!("component {component} of --add-scram argument {argument}"),
                None => format!("--add-scram argument {argument}"),
            };
            FormatError::Scram { problem, argument, location }
        })
    });
    users.collect()
}

/// Refuses bootstrap records that the first leader could not write to its log. If this takes several batches, the order
/// of the records changes, so that an interrupted leader never stops the cluster.
fn check_activation(
    request: &FormatRequest,
    version: MetadataVersion,
    records: &mut Vec<Vec<u8>>,
) -> Result<(), FormatError> {
    let min_insync_replicas = request.config.min_insync_replicas();
    let added = records_of_leader(records, min_insync_replicas).len() - records.len();
    bootstrap::arrange_for_kafka(records, version, added);
    let written = records_of_leader(records, min_insync_replicas);
    bootstrap_writes(&written, version)?;
    // No Kafka supports an experimental metadata.version, so its limits do not matter then.
    if version.is_known() && !request.allow_kraftlog_only {
        bootstrap::check_kafka_limits(&written, version)?;
    }
    // The control records have a batch of their own.
    let limit = bootstrap::FILE_BYTES_MAX - BATCH_BYTES_MAX;
    match zero_checkpoint(0, None, records, CheckpointTimes::all(0))?.len() {
        size if size > limit => Err(FormatError::FileTooLarge { size, limit }),
        _ => Ok(()),
    }
}

fn release_version(
    request: &FormatRequest,
    warnings: &mut Vec<FormatWarning>,
) -> Result<Option<ReleaseVersion>, FormatError> {
    let Some(typed) = &request.release_version else { return Ok(None) };
    let release = ReleaseVersion::parse(typed, request.config.unstable_features())?;
    if release.patch_level_ignored() {
        let version = release.metadata_version();
        warnings.push(FormatWarning::PatchLevelIgnored { typed: typed.clone(), version });
    }
    Ok(Some(release))
}

fn initial_controllers(
    request: &FormatRequest,
    random: &mut dyn FnMut() -> u64,
) -> Result<Option<Vec<InitialController>>, FormatError> {
    let config = &request.config;
    let static_quorum = !config.static_voters().is_empty();
    let is_controller = config.has_role(ProcessRole::Controller);
    match &request.quorum {
        QuorumArgument::Standalone | QuorumArgument::InitialControllers(_) if static_quorum => {
            Err(FormatError::StaticVotersWithDynamicFlag)
        }
        QuorumArgument::InitialControllers(list) => Ok(Some(parse_initial_controllers(list)?)),
        QuorumArgument::Standalone if !is_controller => Err(FormatError::StandaloneOnBroker),
        QuorumArgument::Standalone => Ok(Some(vec![standalone(config, random)?])),
        QuorumArgument::None if is_controller && !static_quorum => Err(FormatError::NoQuorumFlag),
        QuorumArgument::None | QuorumArgument::NoInitialControllers => Ok(None),
    }
}

/// Returns the only voter of `--standalone`: the first controller listener as other nodes see it, and a new
/// directory id.
fn standalone(
    config: &NodeConfig,
    random: &mut dyn FnMut() -> u64,
) -> Result<InitialController, FormatError> {
    let Some(listener) = config.controller_listeners().first() else {
        // `NodeConfig` has checked that a controller has one.
        return Err(FormatError::StandaloneOnBroker);
    };
    let port = u16::try_from(listener.port).ok().filter(|&port| port != 0);
    Ok(InitialController {
        id: config.node_id(),
        host: listener.host.clone().unwrap_or_else(|| "localhost".to_owned()),
        port: port.ok_or(FormatError::StandalonePort { port: listener.port })?,
        directory_id: Uuid::random(random),
    })
}

/// Refuses ids that can only be a mistake. Any other id is stored unchanged, with a warning if it is unusual.
/// A mistake must be found now, because a later format or start never changes a stored id.
fn check_cluster_id(id: &str, warnings: &mut Vec<FormatWarning>) -> Result<(), FormatError> {
    if let Some(reason) = cluster_id_fault(id) {
        return Err(FormatError::InvalidClusterId { id: id.to_owned(), reason });
    }
    match id.parse::<Uuid>() {
        Err(_) => warnings.push(FormatWarning::NonUuidClusterId { id: id.to_owned() }),
        Ok(uuid) => {
            let canonical = uuid.to_string();
            if canonical != id {
                warnings.push(FormatWarning::NonCanonicalClusterId { id: id.to_owned(), canonical });
            }
        }
    }
    Ok(())
}

/// The bootstrap records that a format would write.
pub fn first_records(
    request: &FormatRequest,
    random: &mut dyn FnMut() -> u64,
) -> Result<Vec<Vec<u8>>, FormatError> {
    Ok(Options::check(request, random)?.records)
}
