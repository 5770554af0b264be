//! The swap of `meta.properties`: a broker learns its cluster id, and replaces the file in each of its directories.
//!
//! A node does this once. So each swap has new directories, whose first files are written before the measurement.

use crate::bare;
use crate::clock::{self, Spent};
use crate::place::must;
use kraftlog::Offset;
use kraftlog::node::{LearnedClusterId, Node, NodeConfig, StartOptions};
use kraftlog_codecs::names::META_PROPERTIES;
use kraftlog_io::BackendChoice;
use kraftlog_io::rt::block_on;
use std::path::Path;

/// The numbers of directories that are measured, with their names.
pub const DIRS: [(usize, &str); 2] = [(1, "1 directory"), (8, "8 directories")];
/// As many bytes as a `meta.properties` has.
pub const CONTENT: &[u8] = &[b'k'; 122];

const CLUSTER_ID: &str = "Jk01gj4RQRegVl2GLqYuTg";

/// Starts a broker that does not know its cluster, with `dirs` new directories in `base`.
///
/// # Panics
/// On any error, like all functions of this module.
pub fn start_broker(base: &Path, dirs: usize, choice: BackendChoice) -> (Spent, Node) {
    let dirs: Vec<String> = (0..dirs).map(|number| format!("{}/{number}", base.display())).collect();
    let properties = [
        ("process.roles", "broker"),
        ("node.id", "1"),
        ("listeners", "PLAINTEXT://localhost:9092"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "localhost:9093"),
        ("log.dirs", &dirs.join(",")),
    ];
    let config = must(NodeConfig::from_properties(&properties.into_iter().collect()), base);

    let mut options = StartOptions::default();
    options.backend = choice;
    clock::once(|| must(block_on(Node::start_with(config, options)), base))
}

/// One swap by a node, in the empty directory `base`.
pub fn by_node(base: &Path, dirs: usize, choice: BackendChoice) -> Spent {
    let (_, node) = start_broker(base, dirs, choice);
    let learned = LearnedClusterId::Record { cluster_id: CLUSTER_ID.to_owned(), offset: Offset(3) };

    let (spent, ()) = clock::once(|| must(node.learn_cluster_id_blocking(&learned), base));
    assert!(node.offline_dirs().is_empty(), "{}: a file was not replaced", base.display());
    spent
}

/// The same with bare calls, one directory after the other.
pub fn by_bare_calls(base: &Path, dirs: usize) -> Spent {
    let dirs: Vec<_> = (0..dirs).map(|number| base.join(number.to_string())).collect();
    dirs.iter().for_each(|dir| must(std::fs::create_dir(dir), dir));

    let write_all = || dirs.iter().for_each(|dir| bare::replace(&dir.join(META_PROPERTIES), CONTENT));
    write_all();
    clock::once(write_all).0
}
