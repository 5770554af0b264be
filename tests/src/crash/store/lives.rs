//! Random histories in which a store crashes again and again, and each life continues from what the last one has left.

use super::cases::{LARGE_SEGMENT, SMALL_SEGMENT};
use super::operation::Mix;
use super::reference::{Call, Kind, Store};
use super::run::{AfterError, Faults, Moment, Promise, Setting, VARIANTS, Watched};
use crate::crash::faults::faults_of;
use crate::crash::report::{Tally, Violation};
use crate::crash::trace_event;
use fastrand::Rng;

const LIVES: usize = 10;
/// In each life, so many more power cuts are tried than the one from which the history continues.
const OTHER_CUTS: usize = 3;

/// Runs the history of this seed. Returns its first violation.
pub fn lives(seed: u64, tally: &mut Tally) -> Option<Violation> {
    let mut rng = Rng::with_seed(seed);
    let kind = if seed % 3 == 2 { Kind::Wal } else { Kind::RaftStore };
    let segment_bytes = if rng.bool() { SMALL_SEGMENT } else { LARGE_SEGMENT };
    let setting = Setting { kind, segment_bytes, variant: rng.usize(..VARIANTS) };
    let mix = Mix {
        kind,
        entry_bytes_max: segment_bytes as usize / 4,
        has_snapshots: rng.bool(),
        has_large_values: false,
        has_rests: rng.u8(..3) > 0,
    };

    let (mut disk, mut promise) = (setting.new_store(), Promise::of(Store::new(kind)));
    let mut history = format!("{setting:?}");
    for number in 0..LIVES {
        let has_fault = rng.u8(..3) == 0;
        let mut watched = Watched::new(&promise, 2);
        watched.faults = has_fault.then(|| one_fault(rng.fork()));

        tally.runs += 1;
        trace_event(&format_args!("life {number}"));
        let life = setting.live(disk.fork(rng.u64(..)), watched, async |run| {
            run.after_error = Some(if rng.bool() { AfterError::Repeat } else { AfterError::Append });
            for _ in 0..rng.u8(..12) {
                let call = match mix.any(&mut rng).call(&run.store, rng.u8(..)) {
                    // The reference does not know a second call that succeeds after the first has failed.
                    Call::AppendAnd(first, entries, _) if has_fault => Call::Append(first, entries),
                    call => call,
                };
                history.push_str(&format!("; {call:?}"));
                run.call(&call).await?;
            }
            run.moment("after the last call");
            Ok(())
        });

        let violation = |what: String, at: &str, disk| {
            let (replay, at) = (format!("--store-lives {seed}"), format!("life {number}, {at}"));
            Some(Violation { what, replay, history: history.clone(), at, disk })
        };
        if let Err(what) = life.result {
            return violation(what, "no power cut", disk);
        }

        for _ in 0..OTHER_CUTS {
            let Moment { at, disk, promise } = &life.moments[rng.usize(..life.moments.len())];
            let image = disk.crash(rng.u64(..));
            tally.images += 1;
            trace_event(&format_args!("a trial of a power cut {at}"));
            if let Err(what) = setting.only_open(image.fork(1), promise) {
                return violation(what, at, image);
            }
        }

        // The later moments are more likely, so that the store grows.
        let count = life.moments.len();
        let last = &life.moments[rng.usize(..count).max(rng.usize(..count))];
        let is_kill = rng.u8(..3) == 0;
        disk = if is_kill { last.disk.fork(0) } else { last.disk.crash(rng.u64(..)) };
        promise = last.promise.clone();

        let end = if is_kill { "kill" } else { "power cut" };
        *tally.events.entry(end).or_default() += 1;
        history.push_str(&format!("\n    {end} {}", last.at));
    }
    None
}

/// Fails one of the first steps that change the disk.
fn one_fault(mut rng: Rng) -> Faults {
    let mut steps_left = rng.i32(0..60);
    Box::new(move |step| {
        steps_left -= i32::from(step.changes());
        rng.choice(faults_of(step.op)).copied().filter(|_| step.changes() && steps_left == -1)
    })
}
