//! Starts the nodes, sends calls, kills the leader, and checks the results. A real cluster has no such file.

use crate::broker::Partitions;
use crate::controller::{NO_LEADER, PARTITIONS};
use crate::messages::{Call, Key, Reply};
use crate::{Result, client, tcp::Pool};
use std::collections::HashMap;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tokio::time::{sleep, timeout};

const BROKER: i32 = 4;
const TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) async fn run() -> Result {
    let (folder, addresses) = (tempfile::tempdir()?, free_addresses()?);
    let (mut voters, broker) = (addresses[..3].to_vec(), &addresses[3]);
    let mut nodes = HashMap::new();
    for (id, address) in (1..).zip(&addresses) {
        nodes.insert(address, format_and_start(id, folder.path(), address, &voters)?);
    }

    let pool = Pool::default();
    let key = Key { topic: "orders".into(), name: "retention.ms".into() };
    check(&pool, &mut voters, Call::RegisterBroker(BROKER), Reply::Done).await?;
    check(&pool, &mut voters, Call::CreateTopic("orders".into()), Reply::Done).await?;
    check(&pool, &mut voters, Call::SetConfig(key.clone(), None, "1000".into()), Reply::Done).await?;

    println!("killing the leader at {}", voters[0]);
    nodes.get_mut(&voters[0]).ok_or("the leader is no node")?.kill()?;
    check(&pool, &mut voters, Call::ReadConfig(key), Reply::Config(Some("1000".into()))).await?;
    check(&pool, &mut voters, Call::CreateTopic("payments".into()), Reply::Done).await?;
    timeout(TIMEOUT, wait_for_topics(&pool, broker, &["orders", "payments"], BROKER)).await?;

    check(&pool, &mut voters, Call::FenceBroker(BROKER), Reply::Done).await?;
    timeout(TIMEOUT, wait_for_topics(&pool, broker, &["orders", "payments"], NO_LEADER)).await?;
    println!("each acknowledged change is there");

    // The wait closes the input of a node, so that it hands over and stops. A drop after an error does so, too.
    let exits = nodes.values_mut().map(Child::wait).collect::<Result<Vec<_>, _>>()?;
    assert_eq!(
        exits.iter().filter(|exit| exit.success()).count(),
        3,
        "the three others stop without an error"
    );
    Ok(())
}

async fn check(pool: &Pool, voters: &mut [String], call: Call, expected: Reply) -> Result {
    for attempt in 1..=10 {
        let reply = timeout(TIMEOUT, client::ask_leader(pool, voters, &call)).await?;
        println!("{call:?}: {reply:?}");
        match reply {
            Reply::Unknown(_) => {}
            // This is the only client. So if a repeated change is refused, an earlier attempt has made it.
            Reply::Refused(_) if attempt > 1 && expected == Reply::Done => return Ok(()),
            _ if reply == expected => return Ok(()),
            _ => break,
        }
    }
    Err(format!("the reply should be {expected:?}").into())
}

/// A broker hears of a change a moment after its commit.
async fn wait_for_topics(pool: &Pool, broker: &str, topics: &[&str], leader: i32) {
    let names = topics.iter().flat_map(|topic| (0..PARTITIONS).map(move |id| format!("{topic}-{id}")));
    let expected = Partitions::from_iter(names.map(|name| (name, leader)));

    while !pool.call(broker, &()).await.is_ok_and(|partitions: Partitions| partitions == expected) {
        sleep(Duration::from_millis(50)).await;
    }
    println!("the broker has these partitions and leaders: {expected:?}");
}

/// All four are bound at once, so that they differ.
fn free_addresses() -> Result<Vec<String>> {
    let listeners = [(); 4].map(|()| std::net::TcpListener::bind("127.0.0.1:0"));
    listeners.into_iter().map(|listener| Ok(listener?.local_addr()?.to_string())).collect()
}

fn format_and_start(id: i32, folder: &Path, address: &str, voters: &[String]) -> Result<Child> {
    let (program, id) = (std::env::current_exe()?, id.to_string());
    let command = |action: &str| {
        let mut command = Command::new(&program);
        command.args([action, &id]).arg(folder.join(&id)).arg(address).args(voters);
        command
    };

    if !command("format").stdout(Stdio::null()).status()?.success() {
        return Err(format!("the format of node {id} has failed").into());
    }
    println!("starting {:?}", command("run"));
    Ok(command("run").stdin(Stdio::piped()).spawn()?)
}
