//! What the calls of a store do not show: its index files, and files that it should have deleted.

use super::reference::Store;
use crate::crash::part_dir;
use crate::support::sim_node::in_lane;
use kraftlog_codecs::batch::Batches;
use kraftlog_io::OpenHow;
use kraftlog_io::sim::{Machine, SimDisk};
use std::path::Path;

/// Replaces the random bytes of the spare file by a hole of the same length, which makes each copy of the disk much cheaper.
pub(super) fn hollow_spare(machine: &Machine) {
    let hollowed = in_lane(machine, async |disk| {
        let file = disk.open(&part_dir().join("kraftlog.spare"), OpenHow::Write).await?;
        let len = file.len().await?;
        file.set_len(0).await?;
        file.set_len(len).await?;
        file.sync_all().await
    });
    machine.block_on(hollowed).expect("a store has a spare file");
}

/// After an open, no file is left over in the folder of the log, and each index entry leads to its batch.
pub(super) fn check_files(disk: &SimDisk, store: &Store) -> Result<(), String> {
    let (mut files, folder) = (disk.files(), part_dir());
    files.retain(|path, _| path.starts_with(&folder));
    let with_extension = |wanted: &'static str| {
        files.iter().filter(move |(path, _)| path.extension().is_some_and(|extension| extension == wanted))
    };

    let has_purged_segment = with_extension("log").nth(1).is_some_and(|(path, _)| base(path) <= store.start);
    let has_other_snapshot = with_extension("checkpoint").count() != usize::from(store.snapshot.is_some());
    let has_temporary_file = ["tmp", "part", "timeindex"].into_iter().flat_map(with_extension).count() > 0;
    if has_purged_segment || has_other_snapshot || has_temporary_file {
        return Err(format!("the open has left {:?} of {store:?}", files.keys()));
    }

    for (path, index) in with_extension("index") {
        let segment = files.get(&path.with_extension("log")).ok_or(format!("{path:?} has no segment"))?;
        for entry in index.as_chunks::<4>().0.chunks_exact(2) {
            let (offset, position) = (u32::from_be_bytes(entry[0]), u32::from_be_bytes(entry[1]));
            let batch = Batches::new(segment.get(position as usize..).unwrap_or_default()).next();
            let last = batch.and_then(|(_, batch)| batch.ok()).map(|batch| batch.header().last_offset());

            if last != i64::try_from(base(path) + u64::from(offset)).ok() {
                return Err(format!(
                    "{path:?} has ({offset}, {position}), but that batch ends with {last:?}"
                ));
            }
        }
    }
    Ok(())
}

fn base(path: &Path) -> u64 {
    path.file_stem().and_then(|stem| stem.to_str()?.parse().ok()).expect("the name is an offset")
}
