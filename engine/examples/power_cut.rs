//! A crash test on the simulated machine: cuts the power before each step of the disk, and checks that nothing acknowledged is lost.
//!
//! `cargo run --example power_cut`
//!
//! Put your own node into `work`. To see the test fail, let it acknowledge an append without waiting for
//! `committed`.

use kraftlog::codecs::metadata::TopicRecord;
use kraftlog::format::FormatPlan;
use kraftlog::io::LaneFn;
use kraftlog::io::sim::{Latency, Machine};
use kraftlog::prelude::*;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const DIR: &str = "/node";

fn main() -> Result<()> {
    let machine = Machine::new(7);
    format_disk(&machine)?;

    let acknowledged = Arc::new(AtomicUsize::new(0));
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
        let topics = restarted.block_on(count_topics(&restarted))?;
        assert!(topics >= promised, "a power cut before {step} has left {topics} of {promised} topics");
        count += 1;
    }
    println!("{count} power cuts lost nothing that was acknowledged");
    Ok(())
}

async fn work(machine: &Machine, acknowledged: &AtomicUsize) -> Result<()> {
    let (node, leadership) = start_and_lead(machine).await?;

    for name in ["orders", "payments", "refunds"] {
        let topic = TopicRecord { name, topic_id: node.random_id(), ..Default::default() };
        leadership.append([topic])?.committed().await?;
        acknowledged.fetch_add(1, Ordering::SeqCst);
    }
    Ok(node.close().await?)
}

async fn count_topics(machine: &Machine) -> Result<usize> {
    // After the activation, the loader has all that earlier leaders have committed.
    let (node, _leadership) = start_and_lead(machine).await?;
    let topics = node.loader().image().topics().len();

    node.close().await?;
    Ok(topics)
}

async fn start_and_lead(machine: &Machine) -> Result<(Member, Leadership)> {
    let node = Member::builder(config()?).runtime(machine.rt(), machine.backend()).start().await?;
    let leadership = node.lead_alone().await?;
    leadership.activate().await?;
    Ok((node, leadership))
}

/// `format` would write to the real disk. So its two steps run in a lane, which gets the simulated one.
fn format_disk(machine: &Machine) -> Result<()> {
    let request = FormatRequest::new(config()?, "Jk01gj4RQRegVl2GLqYuTg");
    let rt = machine.rt();
    let lane: LaneFn = Box::new(move |disk| {
        Box::pin(async move {
            let plan = FormatPlan::make(&*disk, &request, &mut || rt.random()).await.expect("a plan");
            plan.execute(&*disk, &*rt, |_| {}).await.expect("the disk has no fault yet");
        })
    });

    machine.rt().spawn_lane("format", Path::new("/"), lane)?;
    machine.run_until_idle();
    Ok(())
}

fn config() -> Result<NodeConfig> {
    Ok(NodeConfig::builder(NodeId(1), DIR).voter(NodeId(1), "localhost", 9093).build()?)
}

#[test]
fn runs() -> Result<()> {
    main()
}
