//! A crash test on the simulated machine: cuts the power before each step of the disk, and checks that nothing acknowledged is lost.
//!
//! `cargo run -p kraftlog --features sim --example power_cut`
//!
//! Put your own node into `work`. To see the test fail, let it acknowledge an append without waiting for `durable`.

use kraftlog::codecs::metadata::{MetadataRecord, NoOpRecord};
use kraftlog::io::sim::{Latency, Machine};
use kraftlog::{Epoch, LogConfig, MetadataDir, MetadataLog};
use std::path::Path;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, mpsc};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const DIR: &str = "/node";

fn main() -> Result<()> {
    let machine = Machine::new(7);
    machine.disk().make_dir(Path::new(DIR))?;
    let acknowledged = Arc::new(AtomicI64::new(0));
    let (promised, (keep, crashes)) = (Arc::clone(&acknowledged), mpsc::channel());
    machine.disk().on_step(move |disk, step| {
        if step.changes() {
            // Each seed loses other parts of what was not synced.
            for seed in 0..3 {
                let _ = keep.send((step.to_string(), disk.crash(seed), promised.load(Ordering::SeqCst)));
            }
        }
        None // or a fault of this step
    });
    machine.block_on(work(&machine, &acknowledged))?;

    let mut count = 0;
    for (step, disk, promised) in crashes.try_iter() {
        let restarted = Machine::with_disk(disk, Latency::None, 7);
        let end = restarted.block_on(open(&restarted))?.end_offset();
        assert!(
            end.0 >= promised,
            "after a power cut before {step}, the log ends at {end}, not at {promised}"
        );
        count += 1;
    }
    println!("{count} power cuts lost nothing that was acknowledged");
    Ok(())
}

async fn work(machine: &Machine, acknowledged: &AtomicI64) -> Result<()> {
    let log = open(machine).await?;
    log.initialize_leader_epoch(Epoch(1)).await?;
    let mut record = Vec::new();
    MetadataRecord::NoOp(NoOpRecord::default()).encode(0, &mut record)?;
    for _ in 0..5 {
        let appended = log.append_records(Epoch(1), [&record])?.durable().await?;
        acknowledged.store(appended.end().0, Ordering::SeqCst);
    }
    log.close().await?;
    Ok(())
}

async fn open(machine: &Machine) -> Result<MetadataLog> {
    let dir = MetadataDir::with_rt(Path::new(DIR), machine.rt(), machine.backend()).await?;
    Ok(MetadataLog::open(dir, LogConfig::default()).await?.0)
}

#[test]
fn runs() -> Result<()> {
    main()
}
