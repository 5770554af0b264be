//! Compares the files of two closed logs.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;

const PARTITION: &str = "__cluster_metadata-0";

/// Base offsets of the segments in a directory, with their lengths.
pub(crate) fn segments(dir: &Path) -> Result<BTreeMap<i64, u64>, Box<dyn Error>> {
    let mut segments = BTreeMap::new();
    for entry in std::fs::read_dir(dir.join(PARTITION))? {
        let entry = entry?;
        if let Some(base) = entry.file_name().to_string_lossy().strip_suffix(".log") {
            segments.insert(base.parse()?, entry.metadata()?.len());
        }
    }
    Ok(segments)
}

/// Removes a segment with its index files.
pub(crate) fn remove_segment(dir: &Path, base: i64) -> Result<(), Box<dyn Error>> {
    for suffix in ["log", "index", "timeindex", "txnindex"] {
        match std::fs::remove_file(dir.join(PARTITION).join(format!("{base:020}.{suffix}"))) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(error.into()),
            _ => {}
        }
    }
    Ok(())
}

/// Both partition directories must have the same segments, snapshots, and small files of Kafka, with the same bytes. Index files
/// are not compared: Kafka writes other entries after a restart.
pub(crate) fn compare(kafka: &Path, ours: &Path) -> Result<(), Box<dyn Error>> {
    compare_by_ending(kafka, ours, &[".log", ".checkpoint", "leader-epoch-checkpoint", "partition.metadata"])
}

/// Both partition directories must have the same snapshots, with the same bytes.
pub(crate) fn compare_snapshots(kafka: &Path, ours: &Path) -> Result<(), Box<dyn Error>> {
    compare_by_ending(kafka, ours, &[".checkpoint"])
}

fn compare_by_ending(kafka: &Path, ours: &Path, endings: &[&str]) -> Result<(), Box<dyn Error>> {
    let (kafka, ours) = (read(&kafka.join(PARTITION), endings)?, read(&ours.join(PARTITION), endings)?);
    if !kafka.keys().eq(ours.keys()) {
        return Err(format!("files of Kafka {:?}, ours {:?}", kafka.keys(), ours.keys()).into());
    }
    for (name, bytes) in &kafka {
        let other = &ours[name];
        if bytes != other {
            let same = bytes.iter().zip(other).take_while(|(one, other)| one == other).count();
            let (len, our_len) = (bytes.len(), other.len());
            return Err(
                format!("{name} differs at byte {same}; Kafka has {len} bytes, we have {our_len}").into()
            );
        }
    }
    Ok(())
}

fn read(dir: &Path, endings: &[&str]) -> Result<BTreeMap<String, Vec<u8>>, Box<dyn Error>> {
    let mut files = BTreeMap::new();
    for entry in std::fs::read_dir(dir)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if endings.iter().any(|end| name.ends_with(end)) {
            let bytes = std::fs::read(dir.join(&name))?;
            files.insert(name, bytes);
        }
    }
    Ok(files)
}
