//! The command line.

use kraftlog_codecs::uuid::Uuid;
use std::ffi::OsString;
use std::ops::Range;
use std::path::PathBuf;

pub(crate) enum Command {
    Open {
        dir: PathBuf,
    },
    Hold {
        dir: PathBuf,
    },
    Fits {
        dir: PathBuf,
    },
    Histories {
        dir: PathBuf,
    },
    Write(WriteCommand),
    Activate {
        /// The `server.properties` of the node.
        config: PathBuf,
    },
    Compact {
        /// The `server.properties` of the node.
        config: PathBuf,
    },
    /// `log` copies the log of the leader.
    Follow {
        log: NodeDir,
        leader: NodeDir,
    },
    /// `log` was elected with the vote of `voter`.
    Diverge {
        log: NodeDir,
        voter: NodeDir,
    },
    Judge(JudgeCommand),
    PowerCuts(PowerCutsCommand),
    Join(JoinCommand),
    Lead {
        config: PathBuf,
        steps: Vec<String>,
    },
    LeadAlone {
        config: PathBuf,
    },
    Grow {
        configs: Vec<PathBuf>,
    },
    SameBytes {
        dir: PathBuf,
        other: PathBuf,
        end: i64,
    },
}

/// A node of a quorum, and its directory.
pub(crate) struct NodeDir {
    pub(crate) node: i32,
    pub(crate) dir: PathBuf,
}

pub(crate) struct WriteCommand {
    pub(crate) dir: PathBuf,
    pub(crate) node: i32,
    /// Id of the directory, which is also the broker's log directory.
    pub(crate) directory: Uuid,
    /// Name of the first topic; `-after` is appended for the second one.
    pub(crate) topic: String,
    /// Waits for the end of standard input before the last append.
    pub(crate) wait: bool,
    /// Ends without a close.
    pub(crate) abort: bool,
}

pub(crate) struct JudgeCommand {
    /// For the logs of the scripts.
    pub(crate) dir: PathBuf,
    /// `docs/differences.md`.
    pub(crate) differences: PathBuf,
    /// One script for each seed.
    pub(crate) seeds: Range<u64>,
    /// Number of operations in each script.
    pub(crate) operations: usize,
    /// The command that drives Kafka's log class.
    pub(crate) kafka: Vec<OsString>,
}

pub(crate) struct PowerCutsCommand {
    /// For the directories that Kafka opens.
    pub(crate) dir: PathBuf,
    /// One history for each seed.
    pub(crate) seeds: Range<u64>,
    /// The command that drives Kafka's log class.
    pub(crate) kafka: Vec<OsString>,
}

pub(crate) struct JoinCommand {
    /// The `server.properties` of the node.
    pub(crate) config: PathBuf,
    /// The controllers to ask, each as `host:port`.
    pub(crate) controllers: Vec<String>,
}

const USAGE: &str = "usage: interop-node open DIR | hold DIR | histories DIR | fits DIR | \
    write DIR --node ID --directory UUID --topic NAME [--wait] [--abort] | \
    activate CONFIG | follow DIR ID LEADER-DIR LEADER-ID | diverge DIR ID VOTER-DIR VOTER-ID | \
    join PROPERTIES CONTROLLER... | compact CONFIG | \
    lead CONFIG STEP... | lead-alone CONFIG | grow CONFIG... | same-bytes DIR DIR END | \
    power-cuts DIR FIRST..END KAFKA... | \
    judge DIR --differences FILE --seeds FIRST..END --operations COUNT -- KAFKA...";

impl Command {
    pub(crate) fn parse(args: impl Iterator<Item = String>) -> Result<Command, String> {
        let usage = || USAGE.to_string();
        let mut args = args;
        let (command, dir) = (args.next().ok_or_else(usage)?, PathBuf::from(args.next().ok_or_else(usage)?));
        match command.as_str() {
            "open" => Ok(Command::Open { dir }),
            "hold" => Ok(Command::Hold { dir }),
            "fits" => Ok(Command::Fits { dir }),
            "histories" => Ok(Command::Histories { dir }),
            "join" => Ok(Command::Join(JoinCommand { config: dir, controllers: args.collect() })),
            "lead" => Ok(Command::Lead { config: dir, steps: args.collect() }),
            "lead-alone" => Ok(Command::LeadAlone { config: dir }),
            "grow" => {
                Ok(Command::Grow { configs: [dir].into_iter().chain(args.map(PathBuf::from)).collect() })
            }
            "same-bytes" => {
                let (other, end) =
                    args.next().zip(args.next().and_then(|text| text.parse().ok())).ok_or_else(usage)?;
                Ok(Command::SameBytes { dir, other: other.into(), end })
            }
            "activate" => Ok(Command::Activate { config: dir }),
            "compact" => Ok(Command::Compact { config: dir }),
            "write" => {
                let (mut node, mut directory, mut topic) = (None, None, None);
                let (mut wait, mut abort) = (false, false);
                while let Some(option) = args.next() {
                    match option.as_str() {
                        "--node" => node = args.next().and_then(|text| text.parse().ok()),
                        "--directory" => directory = args.next().and_then(|text| text.parse().ok()),
                        "--topic" => topic = args.next(),
                        "--wait" => wait = true,
                        "--abort" => abort = true,
                        _ => return Err(usage()),
                    }
                }
                let (Some(node), Some(directory), Some(topic)) = (node, directory, topic) else {
                    return Err(usage());
                };
                Ok(Command::Write(WriteCommand { dir, node, directory, topic, wait, abort }))
            }
            "follow" | "diverge" => {
                let [node, other, other_node] = [args.next(), args.next(), args.next()];
                let node_dir = |dir: Option<PathBuf>, node: Option<String>| {
                    Some(NodeDir { node: node?.parse().ok()?, dir: dir? })
                };
                let log = node_dir(Some(dir), node).ok_or_else(usage)?;
                let other = node_dir(other.map(PathBuf::from), other_node).ok_or_else(usage)?;
                Ok(match command.as_str() {
                    "follow" => Command::Follow { log, leader: other },
                    _ => Command::Diverge { log, voter: other },
                })
            }
            "power-cuts" => {
                let seeds = args.next().as_deref().and_then(range).ok_or_else(usage)?;
                let kafka = args.map(OsString::from).collect();
                Ok(Command::PowerCuts(PowerCutsCommand { dir, seeds, kafka }))
            }
            "judge" => {
                let (mut differences, mut seeds, mut operations) = (None, None, None);
                loop {
                    match args.next().as_deref() {
                        Some("--differences") => differences = args.next().map(PathBuf::from),
                        Some("--seeds") => seeds = args.next().as_deref().and_then(range),
                        Some("--operations") => operations = args.next().and_then(|text| text.parse().ok()),
                        Some("--") => break,
                        _ => return Err(usage()),
                    }
                }
                let (Some(differences), Some(seeds), Some(operations)) = (differences, seeds, operations)
                else {
                    return Err(usage());
                };
                let kafka = args.map(OsString::from).collect();
                Ok(Command::Judge(JudgeCommand { dir, differences, seeds, operations, kafka }))
            }
            _ => Err(usage()),
        }
    }
}

fn range(text: &str) -> Option<Range<u64>> {
    let (first, end) = text.split_once("..")?;
    Some(first.parse().ok()?..end.parse().ok()?)
}
