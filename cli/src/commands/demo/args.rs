//! The command lines of `demo` and of its child.

use clap::Args;
use clap::builder::ValueParser;
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct DemoArgs {
    /// Use this directory and keep the files of the first controller. It must be empty or new.
    #[arg(long, value_name = "DIR", value_parser = ValueParser::path_buf())]
    pub(super) dir: Option<PathBuf>,
    /// Number of metadata records to append.
    #[arg(long, default_value_t = 100_000, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1_000..))]
    pub(super) records: u64,
    /// Number of tasks that append at the same time.
    #[arg(long, default_value_t = 64, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..=4096))]
    pub(super) tasks: u64,
}

#[derive(Args)]
pub(crate) struct DemoChildArgs {
    #[arg(long, value_parser = ValueParser::path_buf())]
    pub(super) dir: PathBuf,
    #[arg(long)]
    pub(super) epoch: i32,
    #[arg(long)]
    pub(super) tasks: u64,
    #[arg(long)]
    pub(super) directory_id: String,
}
