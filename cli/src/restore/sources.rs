//! Reads what `--from` names, and makes the request for the engine.

use super::args::RestoreArgs;
use super::copies::{Copies, KnownCopy};
use super::failure::failure;
use super::role::Role;
use super::situation::controller_endpoint;
use crate::commands::host_name;
use crate::exit::{Exit, Failure};
use crate::log_report::LogReport;
use crate::output::say;
use kraftlog::node::NodeConfig;
use kraftlog::offline::{Survey, SurveyPool};
use kraftlog::restore::RestoreRequest;
use kraftlog::settings::FileFault;
use kraftlog::{NodeId, Offset};
use kraftlog_io::{Disk, rt};
use std::path::{Path, PathBuf};

/// The survey of a broker needs about 500 bytes for each replica.
const SURVEY_BYTES_MAX: u64 = 1 << 30;

/// Reads all copies, reports, and surveys.
pub(crate) fn find(
    disk: &dyn Disk,
    config: NodeConfig,
    args: &RestoreArgs,
) -> Result<(RestoreRequest, Copies), Failure> {
    let own = config.metadata_dir().to_path_buf();
    // The same directory may be named in two ways.
    let is_same =
        |a: &Path, b: &Path| matches!((a.canonicalize(), b.canonicalize()), (Ok(a), Ok(b)) if a == b);
    // What is inside the directory of the node gets its name in the configuration, by which the engine recognizes it.
    let named = |path: &Path| {
        let (real, own_real) = (path.canonicalize().ok()?, own.canonicalize().ok()?);
        let inside = real.strip_prefix(own_real).ok()?;
        Some(if inside.as_os_str().is_empty() { own.clone() } else { own.join(inside) })
    };
    let named = |path: &Path| named(path).unwrap_or_else(|| path.to_path_buf());
    let (mut dirs, mut elsewhere, mut surveys) = (Vec::new(), Vec::new(), Vec::new());
    let mut pool = SurveyPool::default();
    for path in &args.from {
        let unusable = |exit, name, text: String| {
            Failure::new(exit, name, format!("--from {} cannot be used: {text}", path.display()))
        };
        let about =
            std::fs::metadata(path).map_err(|error| unusable(Exit::IO, "IoError", error.to_string()))?;
        if about.is_dir() && args.rebuild {
            return Err(unusable(
                Exit::USAGE,
                "UsageError",
                "--rebuild takes only surveys. A copy brings back more: leave out --rebuild".to_owned(),
            ));
        } else if about.is_dir() {
            dirs.push(named(path));
            continue;
        }
        let (report, mut survey) =
            read_report(path, about.len()).map_err(|text| unusable(Exit::USAGE, "UsageError", text))?;
        elsewhere.extend(report.map(|report| KnownCopy {
            name: path.display().to_string(),
            is_here: false,
            is_used: true,
            report,
        }));
        survey.iter_mut().for_each(|survey| pool.share(survey));
        surveys.extend(survey);
    }
    let older = args.older_copy.as_ref().map(|path| {
        let known = dirs.iter().chain([&own]).find(|other| is_same(path, other)).cloned();
        known.unwrap_or_else(|| {
            dirs.push(named(path));
            named(path)
        })
    });
    let found = rt::block_on(RestoreRequest::find(disk, config, &dirs, host_name()));
    let mut request = found.map_err(|error| failure(&error))?;
    request.advertised_host = known_host(&request);
    request.elsewhere = elsewhere.iter().map(KnownCopy::to_position).collect();
    request.histories =
        elsewhere.iter().filter_map(|copy| Some((copy.name.clone(), copy.report.history()?))).collect();
    request.lost_ends = elsewhere
        .iter()
        .filter_map(|copy| Some((copy.name.clone(), Offset(copy.report.lost_end_offset?))))
        .collect();
    request.older_copy = older;
    request.quorum = args.quorum;
    request.join = args.join;
    request.accept_loss = args.accept_loss;
    request.cluster_id = args.cluster_id.clone();
    (request.surveys, request.choices, request.source) = (surveys.into(), args.choices(), args.source());
    let copies = Copies::new(&request, elsewhere);
    let brokers = copies.good.iter().filter(|copy| matches!(copy.report.role, Role::Broker | Role::Combined));
    request.other_brokers = brokers.filter_map(|copy| copy.report.node_id.map(NodeId)).collect();
    Ok((request, copies))
}

/// Reads what `info --compare-with` names.
pub(crate) fn surveys(paths: &[PathBuf]) -> Result<Vec<Survey>, Failure> {
    let mut pool = SurveyPool::default();
    let read = |path: &PathBuf| {
        let unusable = |exit, name, text: &str| {
            Failure::new(exit, name, format!("--compare-with {} cannot be used: {text}", path.display()))
        };
        let wrong = |text: &str| unusable(Exit::USAGE, "UsageError", text);
        let about =
            std::fs::metadata(path).map_err(|error| unusable(Exit::IO, "IoError", &error.to_string()))?;
        if about.is_dir() {
            return Err(wrong("it is a folder; name the surveys in it"));
        } else if about.is_file() && about.len() == 0 {
            return Err(wrong(
                "it is empty; the output of this command must go to a file that is not named here",
            ));
        }
        let (_, survey) = read_report(path, about.len()).map_err(|text| wrong(&text))?;
        let mut survey = survey.ok_or_else(|| wrong("it is not the survey of a stopped broker"))?;
        pool.share(&mut survey);
        Ok(survey)
    };
    paths.iter().map(read).collect()
}

/// The host name under which the other nodes know this controller, for a listener without one.
fn known_host(request: &RestoreRequest) -> Option<String> {
    let node_id = request.config.node_id();
    let configured = request.config.static_voters().iter().find(|voter| voter.id == node_id);
    let copies = request.copies.iter().filter_map(|found| found.copy.as_ref().ok());
    let registered = copies
        .filter_map(|copy| controller_endpoint(&request.config, copy.controllers.get(&node_id)?))
        .next_back();
    configured.map(|voter| voter.host.clone()).or_else(|| registered.map(|endpoint| endpoint.host.clone()))
}

/// What one file has: the report of a metadata log, a survey, or both.
fn read_report(path: &Path, len: u64) -> Result<(Option<LogReport>, Option<Survey>), String> {
    let bytes = match kraftlog::settings::read_file(path).map_err(|error| error.fault) {
        Err(FileFault::TooLarge) if len > SURVEY_BYTES_MAX => {
            return Err("it is larger than 1 GiB".to_owned());
        }
        Err(FileFault::TooLarge) if path.is_file() => {
            std::fs::read(path).map_err(|error| error.to_string())?
        }
        read => read.map_err(|fault| fault.to_string())?,
    };
    let report = LogReport::from_info(&bytes)?;
    match Survey::from_report(&bytes).map_err(|error| error.to_string())? {
        Some(survey) if !survey.running => return Ok((report.ok(), Some(survey))),
        Some(survey) => say(format_args!(
            "warning: {} is no survey, because broker {} was running; only its metadata log is compared",
            path.display(),
            survey.node_id
        )),
        None => {}
    }
    Ok((Some(report?), None))
}
