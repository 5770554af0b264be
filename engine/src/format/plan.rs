//! The plan of a format: all decisions, made before the first write.
//!
//! The checks have Kafka's order: first the options, then the directories. [`FormatPlan::make`] only reads,
//! so `--dry-run` can show the plan.

use super::error::FormatError;
use super::options::Options;
use super::request::{FormatRequest, Layout, QuorumArgument};
use super::voters::{InitialController, kafka_order};
use super::warning::FormatWarning;
use crate::node::ensemble::{DirState, Ensemble, LogDir};
use crate::node::loopback::LoopbackVoter;
use crate::node::other_kind::store_among;
use crate::node::{DirSurvey, LogDirError, NodeConfig, ProcessRole, survey};
use crate::scram::ScramCredential;
use crate::values::ids::NodeId;
use kraftlog_codecs::control::{Endpoint, Voter, Voters};
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::meta_properties::{MetaPropertiesError, MetaVersion};
use kraftlog_codecs::names;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::Disk;
use std::fmt;
use std::path::PathBuf;

/// The purpose of a log directory. `Display` is Kafka's text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DirKind {
    /// Contains data of a broker.
    Data,
    /// The metadata directory of a node that gets no voter set.
    Metadata,
    /// The metadata directory of a node that is not in the voter set.
    DynamicMetadata,
    /// The metadata directory of a voter.
    DynamicMetadataVoter,
}

impl fmt::Display for DirKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DirKind::Data => "data directory",
            DirKind::Metadata => "metadata directory",
            DirKind::DynamicMetadata => "dynamic metadata directory",
            DirKind::DynamicMetadataVoter => "dynamic metadata voter directory",
        })
    }
}

/// One directory that will be formatted.
#[derive(Debug, Clone)]
pub struct PlannedDir {
    /// The path.
    pub path: PathBuf,
    /// The purpose.
    pub kind: DirKind,
    /// Its new `directory.id`.
    pub directory_id: Uuid,
    /// True if an earlier format of this directory was interrupted.
    pub interrupted: bool,
    /// True if it gets a zero checkpoint.
    pub zero_checkpoint: bool,
    /// True if an earlier format left a `bootstrap.checkpoint` in it.
    pub legacy_bootstrap: bool,
}

/// The plan of a format.
#[derive(Clone)]
pub struct FormatPlan {
    cluster_id: String,
    node_id: NodeId,
    layout: Layout,
    metadata_version: MetadataVersion,
    kraft_version: i16,
    features: Vec<(String, i16)>,
    scram: Vec<ScramCredential>,
    records: Vec<Vec<u8>>,
    voters: Option<Voters>,
    dirs: Vec<PlannedDir>,
    already_formatted: Vec<PathBuf>,
    skipped: Vec<(PathBuf, LogDirError)>,
    warnings: Vec<FormatWarning>,
}

/// Without the records, which contain the keys of SCRAM users.
impl fmt::Debug for FormatPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FormatPlan")
            .field("cluster_id", &self.cluster_id)
            .field("node_id", &self.node_id)
            .field("layout", &self.layout)
            .field("features", &self.features)
            .field("scram", &self.scram)
            .field("voters", &self.voters)
            .field("dirs", &self.dirs)
            .field("already_formatted", &self.already_formatted)
            .field("skipped", &self.skipped)
            .field("warnings", &self.warnings)
            .finish_non_exhaustive()
    }
}

impl FormatPlan {
    /// Reads the directories and makes the plan. `random` is for directory ids and salts.
    ///
    /// Nothing is written. The future is `Send` if the closure is.
    ///
    /// # Errors
    /// [`FormatError`], for everything that can be refused before the first write.
    pub async fn make(
        disk: &dyn Disk,
        request: &FormatRequest,
        mut random: &mut (impl FnMut() -> u64 + ?Sized),
    ) -> Result<FormatPlan, FormatError> {
        let options = Options::check(request, &mut random)?;
        let config = &request.config;
        let ensemble = Ensemble::load(disk, &config.all_dirs(), config.metadata_dir()).await;
        ensemble.check_no_shortage()?;
        if let Some(error) = store_among(disk, &ensemble).await? {
            return Err(FormatError::WrongKind(Box::new(error)));
        }

        let surveys = survey(disk, &ensemble).await?;
        options.plan(request, &ensemble, &surveys, &mut random)
    }

    /// Returns the cluster id.
    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    /// Returns the id of the node.
    pub fn node_id(&self) -> NodeId {
        self.node_id
    }

    /// Returns the layout of the files.
    pub fn layout(&self) -> Layout {
        self.layout
    }

    /// Returns the metadata.version of the new cluster.
    pub fn metadata_version(&self) -> MetadataVersion {
        self.metadata_version
    }

    /// Returns the kraft.version: 1 for a dynamic quorum, or else 0.
    pub fn kraft_version(&self) -> i16 {
        self.kraft_version
    }

    /// Returns the feature levels, in the order of the bootstrap records.
    pub fn features(&self) -> &[(String, i16)] {
        &self.features
    }

    /// Returns the SCRAM users, in the order of the bootstrap records.
    #[doc(hidden)]
    pub fn scram(&self) -> &[ScramCredential] {
        &self.scram
    }

    /// Returns the encoded bootstrap records.
    pub fn records(&self) -> &[Vec<u8>] {
        &self.records
    }

    /// Returns the first voter set, if the request has one.
    pub fn voters(&self) -> Option<&Voters> {
        self.voters.as_ref()
    }

    /// Returns the directories to format, in this order. The metadata directory is last.
    pub fn dirs(&self) -> &[PlannedDir] {
        &self.dirs
    }

    /// Returns the directories that are formatted already. They are not changed.
    pub fn already_formatted(&self) -> &[PathBuf] {
        &self.already_formatted
    }

    /// Returns the directories that are not usable. They are skipped.
    pub fn skipped(&self) -> &[(PathBuf, LogDirError)] {
        &self.skipped
    }

    /// Returns the warnings for the operator.
    pub fn warnings(&self) -> &[FormatWarning] {
        &self.warnings
    }
}

impl Options {
    /// Decides what to do with each directory.
    fn plan(
        mut self,
        request: &FormatRequest,
        ensemble: &Ensemble,
        surveys: &[DirSurvey],
        random: &mut dyn FnMut() -> u64,
    ) -> Result<FormatPlan, FormatError> {
        let config = &request.config;
        let found = Found::sort(ensemble, surveys)?;
        ensemble.verify(Some(&request.cluster_id), Some(config.node_id()))?;
        found.check(request.ignore_formatted)?;
        let layout = request.layout.unwrap_or_else(|| Layout::of(self.levels.metadata_version));
        let interrupted_id = |dir: &LogDir| dir.interrupted().and_then(|props| props.directory_id);
        if request.quorum == QuorumArgument::Standalone
            && let Some(id) = ensemble.dir(config.metadata_dir()).and_then(interrupted_id)
        {
            self.controllers.iter_mut().flatten().for_each(|only_voter| only_voter.directory_id = id);
        }
        let mut dirs: Vec<PlannedDir> = Vec::new();
        for dir in found.unformatted {
            let mut used: Vec<Uuid> = dirs.iter().map(|dir| dir.directory_id).collect();
            used.extend(self.controllers.iter().flatten().map(|controller| controller.directory_id));
            let id = || interrupted_id(dir).unwrap_or_else(|| ensemble.new_directory_id(&used, random));
            let has_legacy = surveys.iter().any(|survey| survey.path == dir.path && survey.legacy_bootstrap);
            let planned = self.plan_dir(config, layout, dir, has_legacy, id);
            ensemble.check_new_directory_id(&planned.path, planned.directory_id)?;
            dirs.push(planned);
        }
        dirs.sort_by_key(|dir| dir.kind != DirKind::Data);
        let mut plan = FormatPlan {
            cluster_id: request.cluster_id.clone(),
            node_id: config.node_id(),
            layout,
            metadata_version: self.levels.metadata_version,
            kraft_version: self.levels.kraft_version,
            features: self.levels.records,
            scram: self.scram,
            records: self.records,
            voters: self.controllers.as_ref().map(|list| voters(list, config)),
            dirs,
            already_formatted: found.formatted,
            skipped: found.skipped,
            warnings: self.warnings,
        };
        plan.warn(request, surveys);
        Ok(plan)
    }

    /// `id` is for a directory without an entry in the list of controllers.
    fn plan_dir(
        &self,
        config: &NodeConfig,
        layout: Layout,
        dir: &LogDir,
        legacy_bootstrap: bool,
        id: impl FnOnce() -> Uuid,
    ) -> PlannedDir {
        let is_metadata = dir.path == config.metadata_dir();
        let this_node = |controller: &&InitialController| is_metadata && controller.id == config.node_id();
        let own = self.controllers.iter().flatten().find(this_node);
        let kind = match (&self.controllers, own) {
            _ if !is_metadata => DirKind::Data,
            (None, _) => DirKind::Metadata,
            (Some(_), None) => DirKind::DynamicMetadata,
            (Some(_), Some(_)) => DirKind::DynamicMetadataVoter,
        };
        let zero_checkpoint = is_metadata
            && match layout {
                Layout::V4_4 => config.has_role(ProcessRole::Controller),
                Layout::V4_3 => self.controllers.is_some(),
            };
        PlannedDir {
            path: dir.path.clone(),
            kind,
            directory_id: own.map_or_else(id, |own| own.directory_id),
            interrupted: dir.interrupted().is_some(),
            zero_checkpoint,
            legacy_bootstrap,
        }
    }
}

impl FormatPlan {
    /// Adds the warnings about directories.
    fn warn(&mut self, request: &FormatRequest, surveys: &[DirSurvey]) {
        let warnings = &mut self.warnings;
        if self.dirs.iter().any(|dir| dir.interrupted) {
            warnings.push(FormatWarning::Continued);
        }
        let is_formatted_controller =
            request.config.has_role(ProcessRole::Controller) && !self.already_formatted.is_empty();
        for PlannedDir { path, kind, directory_id, legacy_bootstrap, interrupted, .. } in &self.dirs {
            if *legacy_bootstrap && self.layout == Layout::V4_4 {
                let path = path.join(names::BOOTSTRAP_CHECKPOINT);
                warnings.push(FormatWarning::LegacyLeftOver { path });
            }
            // An interrupted format completes the metadata directory last. It was never in use, unless it replaces another one.
            let is_new_disk = !*interrupted || request.ignore_formatted;
            if is_formatted_controller && is_new_disk && *kind != DirKind::Data {
                let dir = path.clone();
                warnings.push(match (self.kraft_version, kind) {
                    (_, DirKind::DynamicMetadataVoter) => FormatWarning::FirstVoterAgain { dir },
                    (0, _) => FormatWarning::VoterWithoutLog { dir },
                    _ => FormatWarning::VoterSetHasOldDirectory { dir, directory_id: *directory_id },
                });
            }
        }
        if let Some(voters) = &self.voters
            && self.dirs.iter().any(|dir| dir.zero_checkpoint)
        {
            warnings.extend(
                LoopbackVoter::find(&request.config, voters).into_iter().map(FormatWarning::LoopbackVoter),
            );
        }
        for survey in surveys {
            if !survey.foreign.is_empty() && self.dirs.iter().any(|dir| dir.path == survey.path) {
                let (dir, names) = (survey.path.clone(), survey.foreign.clone());
                warnings.push(FormatWarning::ForeignDirectories { dir, names });
            }
        }
        let options = ignored_options(request);
        if self.dirs.is_empty() && !options.is_empty() {
            warnings.push(FormatWarning::ArgumentsIgnored { options });
        }
        for (dir, error) in &self.skipped {
            warnings.push(FormatWarning::DirSkipped { dir: dir.clone(), reason: error.to_string() });
        }
    }
}

/// The directories, by state.
struct Found<'a> {
    formatted: Vec<PathBuf>,
    unformatted: Vec<&'a LogDir>,
    skipped: Vec<(PathBuf, LogDirError)>,
}

impl Found<'_> {
    /// Refuses directories that contain data without a valid identity.
    fn sort<'a>(ensemble: &'a Ensemble, surveys: &[DirSurvey]) -> Result<Found<'a>, FormatError> {
        let mut found = Found { formatted: Vec::new(), unformatted: Vec::new(), skipped: Vec::new() };
        if let Some(path) = surveys.iter().find_map(|survey| survey.unfinished_restore.clone()) {
            return Err(FormatError::UnfinishedRestore { path });
        }
        if let Some(DirSurvey { path, data: Some((file, what)), .. }) =
            surveys.iter().find(|survey| survey.data.is_some())
        {
            return Err(FormatError::DirectoryHasData { dir: path.clone(), path: file.clone(), what });
        }
        for dir in ensemble.dirs() {
            match &dir.state {
                DirState::Props(props) if props.version == MetaVersion::V2 && props.cluster_id.is_none() => {
                    return Err(FormatError::StartedWithoutFormat { path: dir.meta_path() });
                }
                DirState::Props(_) => found.formatted.push(dir.path.clone()),
                DirState::Blank | DirState::Missing | DirState::Interrupted(_) => found.unformatted.push(dir),
                DirState::Error(LogDirError::Malformed {
                    path,
                    cause: MetaPropertiesError::EmptyMetaProperties,
                }) => return Err(FormatError::EmptyMetaProperties { path: path.clone() }),
                DirState::Error(error) => found.skipped.push((dir.path.clone(), error.clone())),
            }
        }
        let metadata_dir = found.skipped.iter().find(|(dir, _)| dir == ensemble.metadata_dir());
        if let Some((dir, cause)) = metadata_dir
            && found.skipped.len() < ensemble.dirs().len()
        {
            return Err(FormatError::MetadataDirUnavailable { dir: dir.clone(), cause: cause.clone() });
        }
        Ok(found)
    }

    fn check(&self, ignore_formatted: bool) -> Result<(), FormatError> {
        // A format marks all its directories before it completes the first one. So a directory without a mark is
        // new, for example because its disk was replaced.
        let continues =
            !self.unformatted.is_empty() && self.unformatted.iter().all(|dir| dir.interrupted().is_some());
        if let Some(first) = self.formatted.first()
            && !ignore_formatted
            && !continues
        {
            return Err(FormatError::AlreadyFormatted {
                dir: first.clone(),
                formatted: self.formatted.clone(),
                blank: self.unformatted.iter().map(|dir| dir.path.clone()).collect(),
            });
        }
        if self.formatted.is_empty() && self.unformatted.is_empty() {
            return Err(FormatError::NoDirAvailable { skipped: self.skipped.clone() });
        }
        Ok(())
    }
}

fn voters(list: &[InitialController], config: &NodeConfig) -> Voters {
    let listener = config.controller_listener_names().first().map_or("CONTROLLER", String::as_str);
    let voters = kafka_order(list.to_vec(), |c| c.id.0).into_iter().map(|c| Voter {
        id: c.id.0,
        directory_id: c.directory_id,
        endpoints: vec![Endpoint {
            name: listener.to_uppercase(),
            host: c.host,
            port: c.port,
            ..Endpoint::default()
        }],
        kraft_version_min: 0,
        kraft_version_max: 1,
        ..Voter::default()
    });
    Voters { voters: voters.collect(), ..Voters::default() }
}

/// Returns the options of the request that have an effect only if a directory is formatted.
fn ignored_options(request: &FormatRequest) -> Vec<&'static str> {
    let mut options = Vec::new();
    if !request.scram.is_empty() {
        options.push("--add-scram");
    }
    if request.release_version.is_some() {
        options.push("--release-version");
    }
    if !request.features.is_empty() {
        options.push("--feature");
    }
    match request.quorum {
        QuorumArgument::None | QuorumArgument::NoInitialControllers => {}
        QuorumArgument::Standalone => options.push("--standalone"),
        QuorumArgument::InitialControllers(_) => options.push("--initial-controllers"),
    }
    options
}
