//! The course of one seed on a real disk, with the caller and the log lane on one executor. In the place of a power cut, the executor
//! is dropped at any moment. Each open shows what the one before has left. A seed does not repeat the order of the threads.

use super::caller::{Caller, Ground, World, until};
use super::run::{close_during_round, config, several_tasks};
use super::trace::Trace;
use crate::support::faulty::Faults;
use crate::support::wrapped::{with_layer, wrap_lanes};
use crate::support::{NO_OP, Place, Way, chain};
use fastrand::Rng;
use kraftlog::bare_log::MetadataDir;
use kraftlog::{MetadataLog, SnapshotId};
use kraftlog_codecs::names;
use kraftlog_io::ThreadRt;
use std::sync::Arc;
use std::time::Duration;

const OPENS: usize = 8;

pub(super) fn run(way: Way, seed: u64, trace: &Trace) {
    let mut rng = Rng::with_seed(seed);
    let (world, place) = (World::new(&mut rng), Place::new(Way::Portable));
    let checkpoint = world.quorum.borrow().snapshot_file(SnapshotId::ZERO, &vec![NO_OP.to_vec(); 10]);
    place.write(&place.part().join(names::checkpoint_name(0, 0)), checkpoint);

    for open in 0..=OPENS {
        let faults = Arc::new(Faults::default());
        let caller = way.run(async |executor| {
            let (mut rt, report) = ThreadRt::open_on(&executor, place.path(), way.choice()).await.unwrap();
            // Only without the layer is a group written and synced in one step.
            if rng.bool() {
                let layer = Arc::clone(&faults);
                rt = wrap_lanes(rt, move |_, lane| Ok(with_layer(lane, Arc::clone(&layer))));
            }

            let config = config(&world, &mut rng);
            let has_node_id = config.node_id.is_some();
            let dir = MetadataDir::with_rt(place.path(), rt, report).await.unwrap();
            let opened = MetadataLog::open(dir, config).await;
            let (log, _) = opened.unwrap_or_else(|error| panic!("the log does not open: {}", chain(&error)));

            let caller = Caller::new(&world, trace, Ground::Real(&faults), log, has_node_id);
            assert!(caller.audit().await, "the log is fenced directly after its open");
            if open < OPENS {
                several_tasks(&caller).await;
                stop(&caller, &mut rng).await;
            }
            caller
        });

        trace.event("the executor is dropped");
        // The thread of a loader may still have a handle, and an open does not wait for that.
        let _ = caller.log.clone().close_blocking();
        drop(caller);
        place.wait_until(|| place.try_lock().is_ok());
    }
}

async fn stop(caller: &Caller<'_>, rng: &mut Rng) {
    let moment = caller.log.rt().sleep(Duration::from_micros(rng.u64(..20_000)));
    if rng.bool() {
        close_during_round(caller, moment).await;
    } else {
        until(several_tasks(caller), moment).await;
    }
}
