//! Verifies a store, and plans the restore of a controller from it. Nothing is written.
//!
//! `cargo run -p kraftlog-backup --example plan_restore -- STORE server.properties [KEY_FILE]`

use kraftlog::io::{BackendChoice, ThreadRt, rt::block_on};
use kraftlog::node::NodeConfig;
use kraftlog::offline::Point;
use kraftlog::restore::{RestoreInputs, RestorePlan, RestoreRequest};
use kraftlog::settings::Settings;
use kraftlog_backup::{ReadEvent, ReadOptions, Reader, Source, VerifyRequest};
use std::error::Error;
use std::path::{Path, PathBuf};

fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let [store, config, keys @ ..] = &args[..] else {
        return Err("usage: plan_restore STORE server.properties [KEY_FILE]".into());
    };

    let (source, plan) = plan_restore(store, config, keys)?;
    println!("node {} of cluster {} gets {}", plan.voter().id, plan.cluster_id(), source.path().display());
    println!("it ends at offset {}; the restored log continues in epoch {}", plan.chosen().end, plan.epoch());
    Ok(())
}

/// To carry out the plan, give `execute` the disk of the source.
pub(crate) fn plan_restore(
    store: &Path,
    config: &Path,
    keys: &[PathBuf],
) -> Result<(Source, RestorePlan), Box<dyn Error>> {
    let config = NodeConfig::from_settings(&Settings::read(config)?)?;
    let (machine, _) = ThreadRt::open(Path::new("."), BackendChoice::Portable)?;

    let mut options = ReadOptions::new(std::env::temp_dir());
    for file in keys {
        options.keys.add_file(file)?;
    }
    let mut reader = Reader::new(options);

    // With its key, `deep` replays every backup. This program is strict: an old gap would not prevent a restore.
    let mut request = VerifyRequest::new([store]);
    request.options.deep = true;
    let found = reader.verify(&request, &*machine, &warn)?;
    if !found.is_sound() {
        return Err(format!("{} is not sound: {}", store.display(), found.verdict()).into());
    }

    // This refuses a store with several histories, and never takes an older backup for a damaged one.
    let source = reader.open(store, Point::End, &warn)?;
    let disk = &*source.disk();

    let mut inputs = RestoreInputs::default();
    inputs.from.push(source.path().to_path_buf());
    // If the brokers have changed since the backup, their surveys belong into `from`, too.
    let host = "localhost".to_owned(); // the name of this machine, for a listener without one
    let (request, _) = block_on(RestoreRequest::read(disk, config, &inputs, host))?;
    let plan = block_on(RestorePlan::make(disk, &request, &mut || machine.random()))?;

    for doubt in plan.doubts() {
        eprintln!("warning: {doubt}");
    }
    Ok((source, plan))
}

fn warn(event: ReadEvent<'_>) {
    match event {
        ReadEvent::PassedOver(error) => eprintln!("warning: {error}"),
        ReadEvent::WithoutManifest(archive) => eprintln!("warning: {} has no manifest", archive.name),
        _ => {}
    }
}
