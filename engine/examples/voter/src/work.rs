//! What this voter does with a leadership. A controller would serve brokers and clients here.

use crate::config::Options;
use anyhow::Result;
use futures_util::future::try_join_all;
use kraftlog::codecs::metadata::{ArrayBuf, ConfigRecord, PartitionRecord, TopicRecord};
use kraftlog::codecs::uuid::Uuid;
use kraftlog::image::Image;
use kraftlog::quorum::{Leadership, Member, NewRecords};
use kraftlog::{EngineError, ErrorKind};
use std::cell::Cell;
use std::time::Duration;
use tokio::time::{Instant, sleep};

pub(crate) async fn run(member: &Member, leadership: &Leadership, options: &Options) -> Result<()> {
    for number in 0..options.topics {
        let name = format!("voter-{}-{number}", leadership.epoch());
        match leadership.write(|image, records| create_topic(image, records, &name, member.random_id())).await
        {
            Ok(()) => println!("committed topic {name}"),
            Err(error) => eprintln!("topic {name} is not acknowledged: {error:#}"),
        }
    }

    // This asks the other voters to confirm the leader. Those of Kafka only accept it, so the read needs a commit, too.
    match leadership.read().await {
        Ok(image) => println!("read {} topics", image.topics().len()),
        Err(error) => eprintln!("the read has failed: {error:#}"),
    }

    // This record has 256 bytes, and sets a key of this node that Kafka does not know.
    let value = "x".repeat(236);
    let record = ConfigRecord {
        resource_type: ConfigRecord::BROKER,
        resource_name: &member.id().to_string(),
        name: "voter.load",
        value: Some(&value),
        ..ConfigRecord::default()
    };
    if options.records > 0 {
        leadership.append(vec![record; options.records.into()])?.committed().await?;
        println!("committed {} records", options.records);
    }

    let commits = Cell::new(0);
    let clients = (0..options.clients).map(|_| append_in_a_loop(leadership, record, &commits));
    tokio::select! {
        Err(error) = try_join_all(clients) => Err(error),
        () = print_rate(&commits, options.lead_seconds) => Ok(()),
    }
}

fn create_topic(
    image: &Image,
    records: &mut NewRecords,
    name: &str,
    topic_id: Uuid,
) -> Result<(), EngineError> {
    let broker = image.brokers().values().find(|broker| !broker.fenced && !broker.in_controlled_shutdown);
    let broker = broker.ok_or_else(|| EngineError::new(ErrorKind::Retry, "no broker is active"))?;

    let replicas = ArrayBuf::<i32>::of([broker.id])?;
    let directories = ArrayBuf::<Uuid>::of(broker.log_dirs.first().copied())?;
    records.push(TopicRecord { name, topic_id, ..TopicRecord::default() });
    let partition = PartitionRecord::created(topic_id, 0, replicas.array());
    records.push(PartitionRecord { directories: directories.array(), ..partition });
    Ok(())
}

/// One client of the measurement.
async fn append_in_a_loop(
    leadership: &Leadership,
    record: ConfigRecord<'_>,
    commits: &Cell<u32>,
) -> Result<()> {
    loop {
        leadership.append([record])?.committed().await?;
        commits.set(commits.get() + 1);
    }
}

async fn print_rate(commits: &Cell<u32>, seconds: u32) {
    for _ in 0..seconds {
        let begun = Instant::now();
        sleep(Duration::from_secs(1)).await;

        if commits.get() > 0 {
            println!("{:.0} commits a second", f64::from(commits.take()) / begun.elapsed().as_secs_f64());
        }
    }
}
