//! Leads a quorum of one voter for observers, and compares their bytes with those of a leader.

use crate::activate::read_config;
use crate::topic::Topic;
use crate::write::now_ms;
use kraftlog::quorum::Member;
use kraftlog_codecs::batch::Batches;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::rt::block_on;
use kraftlog_tests::leader::OnlyVoter;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::error::Error;
use std::net::TcpListener;
use std::path::Path;

/// Begins an epoch and does the steps. The caller keeps the process alive.
pub(crate) fn lead(config: &Path, steps: &[String]) -> Result<OnlyVoter, Box<dyn Error>> {
    let config = read_config(config)?;
    let address = config.bootstrap_servers().first().ok_or("no bootstrap server")?.clone();
    let leader = OnlyVoter::start(config)?;
    for step in steps {
        match step.as_str() {
            "serve" => leader.serve(TcpListener::bind(&address)?),
            "clean" => leader.clean()?,
            topics => {
                for _ in 0..topics.parse::<u32>()? {
                    let (name, id) = (
                        format!("topic-{}", leader.log().end_offset()),
                        Uuid::random(|| leader.log().rt().random()),
                    );
                    let topic =
                        Topic { name: &name, id, partitions: 100, broker: 9, directory: Uuid([9; 16]) };
                    leader.append(topic.batch(MetadataVersion::LATEST_PRODUCTION, now_ms())?)?;
                }
            }
        }
    }
    Ok(leader)
}

/// Fails if a program with this configuration could not lead after its start.
pub(crate) fn lead_alone(config: &Path) -> Result<(), Box<dyn Error>> {
    let member = block_on(Member::start(read_config(config)?))?;
    drop(block_on(member.lead_alone())?);
    Ok(block_on(member.close())?)
}

/// Both logs must have the same batches from the later one of their starts up to `end`. Their nodes may run.
pub(crate) fn same_bytes(dirs: [&Path; 2], end: i64) -> Result<Value, Box<dyn Error>> {
    let (ours, theirs) = (batches(dirs[0])?, batches(dirs[1])?);
    let starts = ours.keys().next().zip(theirs.keys().next());
    let (mut next, mut bytes) = (starts.map_or(end, |(a, b)| *a.max(b)), 0);
    while next < end {
        let same = ours.get(&next).filter(|batch| theirs.get(&next) == Some(batch));
        let (after, batch) =
            same.ok_or_else(|| format!("the batch at offset {next} differs or is missing"))?;
        (next, bytes) = (*after, bytes + batch.len());
    }
    if bytes == 0 { Err("the logs have no batch in common".into()) } else { Ok(json!(bytes)) }
}

/// End and bytes of each batch, by its first offset.
fn batches(dir: &Path) -> std::io::Result<BTreeMap<i64, (i64, Vec<u8>)>> {
    let files = std::fs::read_dir(dir.join(METADATA_PARTITION_DIR))?.flatten().map(|entry| entry.path());
    let mut segments =
        Vec::from_iter(files.filter(|path| path.extension().is_some_and(|suffix| suffix == "log")));
    segments.sort();
    let mut found = BTreeMap::new();
    // A running node may remove its oldest segments at any time.
    for bytes in segments.iter().rev().map_while(|path| std::fs::read(path).ok()) {
        for batch in Batches::new(&bytes).map_while(|(_, batch)| batch.ok()) {
            found.insert(batch.header().base_offset, (batch.header().next_offset(), batch.bytes().to_vec()));
        }
    }
    Ok(found)
}
