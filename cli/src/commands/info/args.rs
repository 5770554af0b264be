//! The command line of `info`.

use crate::options::source::PickArgs;
use clap::Args;
use clap::builder::ValueParser;
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct InfoArgs {
    /// A log directory, a copy of its __cluster_metadata-0, a backup, or a store, if there is no configuration.
    #[arg(value_name = "DIR", value_parser = ValueParser::path_buf(), conflicts_with = "config")]
    pub(crate) dir: Option<PathBuf>,
    /// The server.properties file of the node.
    #[arg(long, short, value_name = "FILE", value_parser = ValueParser::path_buf(), required_unless_present = "dir")]
    pub(crate) config: Option<PathBuf>,
    /// Also list the replicas in all log directories. For a stopped broker, the JSON output is the survey that `restore` takes.
    #[arg(long)]
    pub(crate) partitions: bool,
    /// The surveys of the other brokers, or a folder with them as *.json. Reads all records, so that `restore` can compare the replicas completely. It asks for this
    /// after an earlier restore without surveys.
    #[arg(long, value_name = "FILE", num_args = 1.., requires = "partitions", value_parser = ValueParser::path_buf())]
    pub(crate) compare_with: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) pick: PickArgs,
}
