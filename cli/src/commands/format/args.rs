//! The command line of `format`.

use clap::builder::ValueParser;
use clap::{Args, ValueEnum};
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct FormatArgs {
    /// The server.properties file of the node.
    #[arg(long, short, value_name = "FILE", value_parser = ValueParser::path_buf())]
    pub(crate) config: PathBuf,
    /// Id of the cluster. All nodes need the same id. `kraftlog random-uuid` prints a new one.
    #[arg(long, short = 't', value_name = "ID")]
    pub(crate) cluster_id: String,
    /// Add a SCRAM user, for example 'SCRAM-SHA-256=[name=alice,password=alice-secret]'. Can be repeated.
    // For Kafka, `--a` is a unique beginning.
    #[arg(long, short = 'S', alias = "a", value_name = "USER")]
    pub(crate) add_scram: Vec<String>,
    /// Skip directories that are already formatted. Without this option, they are an error.
    #[arg(long, short = 'g')]
    pub(crate) ignore_formatted: bool,
    /// Start the cluster with the metadata.version of this release, for example 4.0 or 3.9-IV0.
    #[arg(long, short, value_name = "RELEASE")]
    pub(crate) release_version: Option<String>,
    /// Level of a feature, for example group.version=1. Can be repeated.
    #[arg(long, short, value_name = "FEATURE=LEVEL")]
    pub(crate) feature: Vec<String>,
    /// Start this controller as the only voter.
    #[arg(long, short, conflicts_with_all = ["no_initial_controllers", "initial_controllers"])]
    pub(crate) standalone: bool,
    /// Start this controller without voters. It joins the voters of an existing cluster later.
    #[arg(long, short = 'N', conflicts_with = "initial_controllers")]
    pub(crate) no_initial_controllers: bool,
    /// Start with these voters: id@host:port:directory-id, separated by commas.
    #[arg(long, short = 'I', value_name = "VOTERS")]
    pub(crate) initial_controllers: Option<String>,
    /// Check everything and print what would be written, but write nothing.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Use the file layout of this Kafka release. Default: 4.3 if the metadata.version is older than 4.4, otherwise 4.4. Kafka
    /// 4.0 to 4.3 need 4.3.
    #[arg(long, value_enum, value_name = "RELEASE")]
    pub(crate) layout: Option<LayoutArg>,
    /// Allow SCRAM users that no Kafka controller can write to its log. The first controller of the cluster must then run
    /// kraftlog.
    #[arg(long)]
    pub(crate) allow_kraftlog_only: bool,
    /// Write the cluster id into the metadata log (KIP-1262). No release of Kafka can read such a cluster.
    #[arg(long)]
    pub(crate) experimental_cluster_id_record: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum LayoutArg {
    #[value(name = "4.3")]
    V4_3,
    #[value(name = "4.4")]
    V4_4,
}
