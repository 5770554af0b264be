//! Start of a node: the identity of all its log directories.

use crate::support::{Place, start_node};
use kraftlog::bare_log::Role;
use kraftlog::node::{Node, NodeConfig, StartError, StartOptions};
use kraftlog::{ErrorKind, NodeId};
use kraftlog_codecs::properties::Properties;
use std::path::PathBuf;
use std::sync::Arc;

const ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
const DIR_A: &str = "Y0_TxaqAQb2tTuW2MXphaA";
const DIR_B: &str = "FNu1jmuxSF2vc8q95hCkCQ";

/// The log directories of one node, below one directory.
struct Dirs(Place);

impl Dirs {
    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: impl AsRef<[u8]>) {
        self.0.write(&self.path(name), text);
    }

    fn meta(&self, dir: &str, cluster: &str, node: i32, id: Option<&str>) {
        let id = id.map_or(String::new(), |id| format!("directory.id={id}\n"));
        self.write(
            &format!("{dir}/meta.properties"),
            format!("version=1\ncluster.id={cluster}\nnode.id={node}\n{id}"),
        );
    }

    fn config(&self, roles: &str, dirs: &[&str], quorum: &str) -> NodeConfig {
        let dirs: Vec<_> = dirs.iter().map(|d| self.path(d).to_str().unwrap().to_owned()).collect();
        let listeners = match roles {
            "broker" => "PLAINTEXT://h:9092",
            "controller" => "CONTROLLER://h:9093",
            _ => "PLAINTEXT://h:9092,CONTROLLER://h:9093",
        };
        let properties: Properties = [
            ("process.roles", roles),
            ("node.id", "1"),
            ("listeners", listeners),
            ("controller.listener.names", "CONTROLLER"),
            (quorum, if quorum.ends_with("voters") { "1@h:9093" } else { "h:9093" }),
            ("log.dirs", &dirs.join(",")),
        ]
        .into_iter()
        .collect();
        NodeConfig::from_properties(&properties).unwrap()
    }

    fn start_with(&self, config: NodeConfig, options: StartOptions) -> Result<Node, StartError> {
        let (rt, backend) = (Arc::clone(&self.0.rt), self.0.backend.clone());
        self.0.run(start_node(config, options, rt, backend))
    }

    fn start(&self, dirs: &[&str]) -> Result<Node, StartError> {
        let config = self.config("broker,controller", dirs, "controller.quorum.bootstrap.servers");
        self.start_with(config, StartOptions::default())
    }

    fn read(&self, name: &str) -> String {
        self.0.read_text(&self.path(name))
    }

    fn tree(&self) -> Vec<(PathBuf, Vec<u8>)> {
        self.0.everything()
    }

    fn refused(&self, dirs: &[&str]) -> StartError {
        let before = self.tree();
        let error = self.start(dirs).expect_err("the node started");
        assert_eq!(self.tree(), before, "a refused start changed something");
        error
    }
}

fn send<T: Send>(value: T) -> T {
    value
}

on_every_backend! {
    fn a_formatted_node_starts_and_keeps_its_files(place: &Place) {
        let place = Dirs(place.another());
        place.meta("d1", ID, 1, Some(DIR_A));
        place.meta("d2", ID, 1, Some(DIR_B));
        let before = place.tree();
        let node = place.start(&["d1", "d2"]).unwrap();
        assert_eq!(node.identity().node_id(), NodeId(1));
        assert_eq!(node.identity().directory_id(&place.path("d1")).unwrap().to_string(), DIR_A);
        assert_eq!(node.identity().directories().count(), 2);
        assert_eq!(node.cluster_id().get().as_deref(), Some(ID));
        assert_eq!(&*place.0.run(node.cluster_id().wait()), ID);
        assert_eq!(node.metadata_dir().path(), place.path("d1"));
        for dir in ["d1", "d2"] {
            let again = place.0.rt.lock_dir(&place.path(dir));
            assert!(again.is_err(), "{dir} is not locked");
        }
        let error = place.start(&["d1", "d2"]).err().unwrap();
        assert_eq!((error.kind(), error.name()), (ErrorKind::Locked, "DirectoryLocked"));
        drop(node);
        assert_eq!(place.tree(), before);
        // The future must be `Send`, so that a runtime can move it between threads.
        let config = place.config("broker", &["d1"], "controller.quorum.bootstrap.servers");
        drop(send(Node::start(config)));
    }

    #[not_on_sim = "uses the default runtime"]
    fn a_node_starts_with_the_default_runtime(place: &Place) {
        let place = Dirs(place.another());
        place.meta("d1", ID, 1, Some(DIR_A));
        let config = place.config("controller", &["d1"], "controller.quorum.bootstrap.servers");
        let node = Node::start_blocking(config).unwrap();
        assert_eq!(node.identity().node_id(), NodeId(1));
    }

    fn a_missing_directory_id_is_added_and_the_version_does_not_change(place: &Place) {
        let place = Dirs(place.another());
        place.write("d1/meta.properties", format!("broker.id=1\ncluster.id={ID}\n"));
        place.meta("d2", ID, 1, Some(DIR_B));
        let kept = place.read("d2/meta.properties");
        let node = place.start(&["d1", "d2"]).unwrap();
        let text = place.read("d1/meta.properties");
        let id = node.identity().directory_id(&place.path("d1")).unwrap();
        let lines: Vec<&str> = text.lines().skip(2).collect();
        assert_eq!(
            lines,
            ["broker.id=1", &format!("directory.id={id}"), "version=0", &format!("cluster.id={ID}")],
            "the order of Kafka on JDK 17"
        );
        assert_eq!(place.read("d2/meta.properties"), kept);
    }

    fn an_unformatted_directory_is_refused_with_the_command_to_run(place: &Place) {
        let place = Dirs(place.another());
        place.meta("d1", ID, 1, Some(DIR_A));
        let error = place.refused(&["d1", "d2"]);
        assert_eq!(error.name(), "NotFormatted");
        let text = error.to_string();
        assert!(text.contains(place.path("d2").to_str().unwrap()) && text.contains("format"), "{text}");
    }

    fn directories_of_another_cluster_or_node_are_refused(place: &Place) {
        let place = Dirs(place.another());
        place.meta("d1", ID, 1389, Some(DIR_A));
        let error = place.refused(&["d1"]);
        assert_eq!(error.name(), "NodeIdMismatch");
        assert!(error.to_string().contains("Stored node id 1389 doesn't match previous node id 1"), "{error}");

        place.meta("d1", "MkU3OEVBNTcwNTJENDM2Qg", 1, Some(DIR_A));
        place.meta("d2", "MkU3OEVBNTcwNTJENDM2Qk", 1, Some(DIR_B));
        let StartError::Identity(error) = place.refused(&["d1", "d2"]) else { panic!("another error") };
        assert_eq!(error.name(), "ClusterIdMismatch");
        assert!(error.details()[0].contains("same 16 bytes, different last character"));

        place.meta("d1", ID, 1, Some(DIR_A));
        place.meta("d2", ID, 1, Some(DIR_A));
        assert_eq!(place.refused(&["d1", "d2"]).name(), "DuplicateDirectoryId");
        place.meta("d2", ID, 1, Some("AAAAAAAAAAAAAAAAAAAAAQ"));
        assert!(place.refused(&["d1", "d2"]).to_string().starts_with("Invalid reserved directory ID"));
    }

    fn invalid_files_are_refused_with_the_name_of_the_error(place: &Place) {
        for (text, name) in [
            ("", "EmptyMetaProperties"),
            ("version=1\nnode.id=1\n", "ClusterIdMissing"),
            ("version=3\nnode.id=1\ncluster.id=x\n", "UnsupportedMetaVersion"),
            ("version=2\ncluster.id=x\n", "MetaPropertiesInvalid"),
            ("version=one\nnode.id=1\ncluster.id=x\n", "MetaPropertiesInvalid"),
            ("broker.id=1\n", "ClusterIdMissing"),
        ] {
            let place = Dirs(place.another());
            place.write("d1/meta.properties", text);
            assert_eq!(place.refused(&["d1"]).name(), name, "{text:?}");
        }
    }

    fn a_data_directory_with_an_error_is_offline(place: &Place) {
        let place = Dirs(place.another());
        place.meta("d1", ID, 1, Some(DIR_A));
        place.write("d2", "a file in its place");
        let node = place.start(&["d1", "d2"]).unwrap();
        assert_eq!(node.identity().directories().count(), 1);
        assert_eq!(node.identity().directory_id(&place.path("d2")), None);
    }

    fn a_metadata_log_outside_of_the_metadata_directory_is_refused(place: &Place) {
        let place = Dirs(place.another());
        place.meta("d1", ID, 1, Some(DIR_A));
        place.meta("d2", ID, 1, Some(DIR_B));
        place.write("d2/__cluster_metadata-0/x", "");
        let error = place.refused(&["d1", "d2"]);
        assert!(matches!(error, StartError::UnexpectedMetadataLog { .. }), "{error}");
    }

    fn the_log_has_the_options_of_the_node(place: &Place) {
        let place = Dirs(place.another());
        place.meta("d1", ID, 1, Some(DIR_A));
        let properties: Properties = [
            ("process.roles", "controller"),
            ("node.id", "1"),
            ("listeners", "CONTROLLER://h:9093"),
            ("controller.listener.names", "CONTROLLER"),
            ("controller.quorum.voters", "1@h:9093,2@i:9094"),
            ("log.dirs", place.path("d1").to_str().unwrap()),
            ("metadata.log.segment.bytes", "8388608"),
            ("metadata.log.segment.ms", "60000"),
        ]
        .into_iter()
        .collect();
        let node = place.start_with(NodeConfig::from_properties(&properties).unwrap(), StartOptions::default());
        let node = node.unwrap();
        let config = node.log_config();
        assert_eq!((config.role, config.node_id), (Role::Voter, Some(NodeId(1))));
        assert_eq!(config.cluster_id.as_deref(), Some(ID));
        assert_eq!((config.segment_bytes_max, config.segment_ms), (8 << 20, 60_000));
        let voters = config.static_voters.unwrap().voters;
        let found: Vec<_> = voters.iter().map(|v| (v.id, v.endpoints[0].port, &*v.endpoints[0].name)).collect();
        assert_eq!(found, [(1, 9093, "CONTROLLER"), (2, 9094, "CONTROLLER")]);
        let (log, _) = node.open_log_blocking().unwrap();
        log.close_blocking().unwrap();

        let mut small = properties;
        small.set("metadata.log.segment.bytes", "1048576");
        assert_eq!(
            NodeConfig::from_properties(&small).unwrap_err().to_string(),
            "Invalid value 1048576 for configuration metadata.log.segment.bytes: Value must be at least 8388608"
        );
    }
}
