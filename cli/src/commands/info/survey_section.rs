//! What `info --partitions` says about the replicas of a broker.

use crate::base::clock::now_ms;
use crate::base::exit::Failure;
use crate::base::output::say;
use crate::base::progress::with_bar;
use crate::base::table::table;
use crate::views::findings::first_ones;
use crate::views::lists::{count, counted};
use crate::views::report_file;
use kraftlog_core::node::NodeConfig;
use kraftlog_io::{Disk, rt};
use kraftlog_tools::offline::{Replica, Survey, SurveyPool};
use kraftlog_tools::restore::ReportFile;
use std::path::{Path, PathBuf};

const COMPARE_WITH: &str = "--compare-with";

/// Surveys the broker, and prints the warnings. `files` are the surveys of the others.
pub(super) fn read(
    disk: &dyn Disk,
    config: &NodeConfig,
    files: &[PathBuf],
    is_json: bool,
) -> Result<Survey, Failure> {
    let mut pool = SurveyPool::default();
    let paths = files.iter().flat_map(|path| files_of(path));
    let others: Vec<Survey> = paths.map(|path| read_other(&path, &mut pool)).collect::<Result<_, _>>()?;
    drop(pool);

    let mut survey = with_bar(|bar| rt::block_on(Survey::read(disk, config, bar)));
    if !others.is_empty() && survey.problems.is_empty() && !survey.running {
        with_bar(|bar| rt::block_on(survey.add_sums(disk, &others, bar)));
    }
    survey.time_ms = now_ms();

    // The output goes into a file, where nobody would see them.
    if is_json {
        for problem in first_ones(survey.problems.clone()) {
            say(format_args!("problem: {problem}"));
        }
    }

    let damaged: Vec<_> = survey.replicas().filter(|one| one.is_damaged()).map(|one| &one.name).collect();
    if !damaged.is_empty() {
        say(format_args!("warning: a batch is damaged in {}", counted(&damaged, "replica")));
    }
    if survey.running {
        say("warning: the broker runs, so `restore` does not take this report for a survey; stop it first");
    }
    Ok(survey)
}

/// The surveys in a folder, or else the path itself.
fn files_of(path: &Path) -> Vec<PathBuf> {
    let files = ReportFile::paths_in(path);
    if files.is_empty() { vec![path.to_path_buf()] } else { files }
}

fn read_other(path: &Path, pool: &mut SurveyPool) -> Result<Survey, Failure> {
    let unusable = |why| report_file::unusable(COMPARE_WITH, path, why);
    match path.metadata() {
        Ok(about) if about.is_dir() => {
            return Err(unusable(
                "it is a folder with a metadata log or without *.json files; name the surveys",
            ));
        }
        Ok(about) if about.is_file() && about.len() == 0 => {
            return Err(unusable(
                "it is empty; the output of this command must go to a file that is not named here",
            ));
        }
        _ => {}
    }

    let file =
        ReportFile::read(path, pool).map_err(|error| report_file::failure(COMPARE_WITH, path, &error))?;
    report_file::warn_if_running(&file);
    file.survey.ok_or_else(|| unusable("it is not the survey of a stopped broker"))
}

/// A table for each log directory.
pub(super) fn lines(survey: &Survey) -> Vec<String> {
    let mut lines = Vec::new();
    for dir in &survey.directories {
        let stop = match (survey.running, dir.clean_stop) {
            (true, _) => "in use",
            (false, true) => "clean stop",
            (false, false) => "no clean stop: checked from the recovery points on",
        };
        lines.push(format!(
            "{}: {}, directory id {}, {stop}",
            dir.path,
            count(dir.replicas.len(), "replica"),
            dir.directory_id
        ));
        let head =
            ["START", "COMMITTED", "END", "EPOCH", "PRODUCER ID", "TOPIC ID", "DIRECTORY"].map(str::to_owned);
        let rows: Vec<_> = [head].into_iter().chain(dir.replicas.iter().map(row)).collect();
        lines.extend(
            table(&rows).into_iter().filter(|_| !dir.replicas.is_empty()).map(|line| format!("  {line}")),
        );
    }
    lines
}

fn row(replica: &Replica) -> [String; 7] {
    let known = |number: i64| if number < 0 { "-".to_owned() } else { number.to_string() };
    let cut = match replica.invalid_bytes {
        0 => String::new(),
        bytes => format!(" (Kafka will cut {bytes} bytes)"),
    };
    [
        replica.log_start.to_string(),
        known(replica.high_watermark),
        replica.end.to_string(),
        known(replica.epochs.last().map_or(-1, |last| last.epoch.into())),
        known(replica.producer_id_max),
        replica.topic_id.to_string(),
        format!("{}{cut}", replica.name),
    ]
}
