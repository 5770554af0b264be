//! Reads the store as the commands do, and compares it with what has happened.

use super::world::{History, KEEP_MS, World};
use crate::support::SIMULATED_STORE;
use kraftlog_backup::{Line, ReadEvent, ReadOptions, Reader};
use kraftlog_core::Offset;
use kraftlog_tools::offline::{Point, State};
use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

/// Of each history, this many offsets and as many times are read. That a backup has it is checked for each offset.
const READ_POINTS: usize = 3;

pub(super) fn points(world: &mut World) {
    let folder = tempfile::tempdir().unwrap();
    for (path, bytes) in world.disk.files() {
        let path = folder.path().join(path.strip_prefix(SIMULATED_STORE).unwrap());
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, bytes).unwrap();
    }

    let lines = world.lines();
    for history in &world.histories {
        let Some(name) = &history.line else { continue };
        let line = lines.iter().find(|line| line.name == *name).expect("each line stays");
        let path = folder.path().join(name);
        let recent = recent_offsets(history, line, world.now_ms);

        for _ in 0..READ_POINTS {
            let Some(&offset) = world.random.choice(&recent) else { break };
            let (state, _) = read(&path, Point::Offset(offset)).expect("a recent offset can be read");
            assert_state(history, &state, offset);
            world.counts.right_offsets += 1;

            let time_ms = history.records[offset.0 as usize].0 + 1;
            let had_wrong_clock = world.now_ms - world.last_wrong_clock_ms < 2 * KEEP_MS;
            match read(&path, Point::TimeMs(time_ms)) {
                Some((_, true)) => world.counts.doubted_times += 1,
                // The commands warn that the newest record is earlier than the time.
                Some((state, false)) if !state.is_at_point && had_wrong_clock && state.end != offset + 1 => {
                    world.counts.doubted_times += 1
                }
                Some((state, false)) => {
                    assert_state(history, &state, offset);
                    world.counts.right_times += 1;
                }
                None => {
                    assert!(
                        had_wrong_clock || history.gaps.iter().any(|gap| gap.start == offset + 1),
                        "offset {offset}"
                    );
                    world.counts.refused_times += 1;
                }
            }
        }
    }
}

/// Those that are at most as old as the retention says. Each one is in a backup, unless a writer has reported it as a gap.
fn recent_offsets(history: &History, line: &Line, now_ms: i64) -> Vec<Offset> {
    let stored = (history.stored.start.0..history.stored.end.0).map(Offset);
    let recent = stored.filter(|offset| history.records[offset.0 as usize].0 >= now_ms - KEEP_MS);
    let recent = Vec::from_iter(recent.filter(|offset| !history.gaps.iter().any(|gap| gap.contains(offset))));

    for offset in &recent {
        let has_it = line.present().any(|backup| backup.start - 1 <= *offset && *offset < backup.end);
        assert!(has_it, "offset {offset} is lost: {line:#?}");
    }
    recent
}

/// Also says whether the reader has doubted the time. `None` if it has refused.
fn read(line: &Path, point: Point) -> Option<(State, bool)> {
    let has_doubt = AtomicBool::new(false);
    let on = |event: ReadEvent<'_>| {
        _ = has_doubt.fetch_or(matches!(event, ReadEvent::UnsureTime(_)), Ordering::Relaxed)
    };

    let source = Reader::new(ReadOptions::new(std::env::temp_dir())).open(line, point, &on).ok()?;
    Some((source.state_at(point, NonZeroUsize::MIN, &|_| {}).ok()?, has_doubt.into_inner()))
}

#[track_caller]
fn assert_state(history: &History, state: &State, last: Offset) {
    let topics = history.records[..=last.0 as usize].iter().filter_map(|(_, topic)| topic.as_deref());

    assert_eq!(state.end, last + 1, "{:?}", state.point);
    assert_eq!(BTreeSet::from_iter(state.image.topics().iter().map(|topic| topic.name())), topics.collect());
}

pub(super) fn calm(world: &World) {
    let written = world.last.as_ref().unwrap();
    assert!(written.stops.is_empty(), "{:?}", written.stops);

    let lines = world.lines();
    for line in &lines {
        let is_current = written.backup.key.starts_with(&line.name);
        // The other writer may have listed the store long ago.
        let most = if is_current { KEEP_MS / world.step_ms * 21 / 20 + 2 } else { 3 };
        assert!(line.backups.len() as i64 <= most, "{line:#?}");
    }
    assert!(world.counts.right_times >= 3, "{:?}", world.counts);
}
