//! Every state of `meta.properties` that a start can find, for every role of a node: started, or refused without a change.

use crate::support::{Place, chain, fixtures, start_node};
use kraftlog::bare_log::{OpenError, Role};
use kraftlog::internal::{StartFindings, StartRole, StartWarning};
use kraftlog::node::{Node, NodeConfig, StartError, StartOptions};
use kraftlog::{LogConfig, Voter, VoterSet};
use kraftlog_codecs::properties::Properties;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
const OTHER: &str = "UxKV8_q9Td6gUtqlso_yHw";
/// The metadata directory is the second one in the order of the names.
const DIRS: [&str; 2] = ["data", "metadata"];

/// What a start with one state of the directories gives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    /// The node starts, knows its cluster, and every file has it.
    Knows(&'static str),
    /// The node starts without a cluster id.
    Learns,
    /// The node starts, and the data directory is offline.
    WithoutData,
    /// The name of the error. No file and no directory changed.
    Refused(&'static str),
}

use Outcome::{Knows, Learns, Refused, WithoutData};

/// One state: `meta.properties` in the data directory and in the metadata directory, `None` without one.
struct Row {
    found: &'static str,
    files: [Option<&'static str>; 2],
    /// For a broker, and for a controller that is no bootstrap controller.
    open: Outcome,
    /// For a bootstrap controller.
    bootstrap: Outcome,
}

const fn row(
    found: &'static str,
    files: [Option<&'static str>; 2],
    open: Outcome,
    bootstrap: Outcome,
) -> Row {
    Row { found, files, open, bootstrap }
}

const V2: &str = "version=2\nnode.id=1\n";
const V2_ID: &str = "version=2\nnode.id=1\ncluster.id=Jk01gj4RQRegVl2GLqYuTg\n";
const V1: &str = "version=1\nnode.id=1\ncluster.id=Jk01gj4RQRegVl2GLqYuTg\n";
const V1_OTHER: &str = "version=1\nnode.id=1\ncluster.id=UxKV8_q9Td6gUtqlso_yHw\n";
const V1_WITHOUT_ID: &str = "version=1\nnode.id=1\n";
const V0: &str = "version=0\nbroker.id=1\ncluster.id=Jk01gj4RQRegVl2GLqYuTg\n";
const V0_WITHOUT_ID: &str = "version=0\nbroker.id=1\n";
const OTHER_NODE: &str = "version=1\nnode.id=2\ncluster.id=Jk01gj4RQRegVl2GLqYuTg\n";
const SAME_DIR: &str =
    "version=1\nnode.id=1\ncluster.id=Jk01gj4RQRegVl2GLqYuTg\ndirectory.id=Y0_TxaqAQb2tTuW2MXphaA\n";
const VERSION_3: &str = "version=3\nnode.id=1\ncluster.id=Jk01gj4RQRegVl2GLqYuTg\n";

const ROWS: [Row; 24] = [
    row("no file", [None, None], Learns, Refused("NotFormatted")),
    row("version 2 without a cluster id", [Some(V2), Some(V2)], Learns, Refused("ClusterIdMissing")),
    row("version 2", [Some(V2_ID), Some(V2_ID)], Knows(ID), Knows(ID)),
    row("version 1", [Some(V1), Some(V1)], Knows(ID), Knows(ID)),
    row("versions 1 and 2", [Some(V2_ID), Some(V1)], Knows(ID), Knows(ID)),
    row(
        "version 1 without a cluster id, metadata",
        [Some(V1), Some(V1_WITHOUT_ID)],
        Refused("ClusterIdMissing"),
        Refused("ClusterIdMissing"),
    ),
    row("version 1 without a cluster id, data", [Some(V1_WITHOUT_ID), Some(V1)], WithoutData, WithoutData),
    row("version 0", [Some(V0), Some(V0)], Knows(ID), Knows(ID)),
    row(
        "version 0 without a cluster id",
        [Some(V0_WITHOUT_ID), Some(V0_WITHOUT_ID)],
        Refused("ClusterIdMissing"),
        Refused("ClusterIdMissing"),
    ),
    row(
        "version 0 without a cluster id in one",
        [Some(V0_WITHOUT_ID), Some(V1)],
        Refused("ClusterIdMissing"),
        Refused("ClusterIdMissing"),
    ),
    row(
        "two cluster ids",
        [Some(V1), Some(V1_OTHER)],
        Refused("ClusterIdMismatch"),
        Refused("ClusterIdMismatch"),
    ),
    row("the cluster id only in the data", [Some(V1), Some(V2)], Knows(ID), Knows(ID)),
    row("the cluster id only in the metadata", [Some(V2), Some(V1)], Knows(ID), Knows(ID)),
    row("only the data, version 1", [Some(V1), None], Refused("NotFormatted"), Refused("NotFormatted")),
    row("only the metadata, version 1", [None, Some(V1)], Refused("NotFormatted"), Refused("NotFormatted")),
    row("only the metadata, version 0", [None, Some(V0)], Refused("NotFormatted"), Refused("NotFormatted")),
    row("only the data, version 2", [Some(V2), None], Learns, Refused("NotFormatted")),
    row("only the metadata, version 2", [None, Some(V2)], Learns, Refused("NotFormatted")),
    row(
        "only the metadata, version 2 with a cluster id",
        [None, Some(V2_ID)],
        Refused("NotFormatted"),
        Refused("NotFormatted"),
    ),
    row("another node", [Some(V1), Some(OTHER_NODE)], Refused("NodeIdMismatch"), Refused("NodeIdMismatch")),
    row(
        "one directory id twice",
        [Some(SAME_DIR), Some(SAME_DIR)],
        Refused("DuplicateDirectoryId"),
        Refused("DuplicateDirectoryId"),
    ),
    row("an unknown version in the data", [Some(VERSION_3), Some(V1)], WithoutData, WithoutData),
    row(
        "an unknown version in the metadata",
        [Some(V1), Some(VERSION_3)],
        Refused("UnsupportedMetaVersion"),
        Refused("UnsupportedMetaVersion"),
    ),
    row(
        "nothing in the metadata file",
        [Some(V1), Some("")],
        Refused("EmptyMetaProperties"),
        Refused("EmptyMetaProperties"),
    ),
];

/// A kind of node: its role, its quorum, and the zero checkpoint of Kafka 4.4.0 in its metadata directory.
struct Kind {
    role: StartRole,
    process_role: &'static str,
    quorum: &'static str,
    zero_checkpoint: Option<&'static str>,
}

const KINDS: [Kind; 5] = [
    Kind {
        role: StartRole::Broker,
        process_role: "broker",
        quorum: "controller.quorum.bootstrap.servers",
        zero_checkpoint: None,
    },
    Kind {
        role: StartRole::ObserverController,
        process_role: "controller",
        quorum: "controller.quorum.bootstrap.servers",
        zero_checkpoint: None,
    },
    // Its zero checkpoint has no voters.
    Kind {
        role: StartRole::ObserverController,
        process_role: "controller",
        quorum: "controller.quorum.bootstrap.servers",
        zero_checkpoint: Some("no-initial-controllers"),
    },
    Kind {
        role: StartRole::BootstrapController,
        process_role: "controller",
        quorum: "controller.quorum.bootstrap.servers",
        zero_checkpoint: Some("standalone"),
    },
    Kind {
        role: StartRole::BootstrapController,
        process_role: "controller",
        quorum: "controller.quorum.voters",
        zero_checkpoint: None,
    },
];

impl Kind {
    fn config(&self, place: &Place) -> NodeConfig {
        let [data, metadata] = DIRS.map(|dir| place.path().join(dir).to_str().unwrap().to_owned());
        let is_broker = self.process_role == "broker";
        let properties: Properties = [
            ("process.roles", self.process_role),
            ("node.id", "1"),
            ("listeners", if is_broker { "PLAINTEXT://h:9092" } else { "CONTROLLER://h:9093" }),
            ("controller.listener.names", "CONTROLLER"),
            (self.quorum, if self.quorum.ends_with("voters") { "1@h:9093" } else { "h:9093" }),
            ("log.dirs", &data),
            ("metadata.log.dir", &metadata),
        ]
        .into_iter()
        .collect();
        NodeConfig::from_properties(&properties).unwrap()
    }

    /// The formatted directory of Kafka from which this node has its zero checkpoint.
    fn fixture(&self) -> Option<PathBuf> {
        Some(fixtures().join("formatted-4.4.0").join(self.zero_checkpoint?).join("data"))
    }

    /// The line of `meta.properties` with the directory id that belongs to the zero checkpoint.
    fn directory_id(&self) -> Option<String> {
        let text = std::fs::read_to_string(self.fixture()?.join("meta.properties")).unwrap();
        text.lines().find(|line| line.starts_with("directory.id=")).map(str::to_owned)
    }

    fn prepare(&self, place: &Place, files: [Option<&str>; 2]) {
        if let Some(fixture) = self.fixture() {
            let name = "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint";
            place
                .write(&place.path().join("metadata").join(name), std::fs::read(fixture.join(name)).unwrap());
        }
        for (dir, text) in DIRS.iter().zip(files) {
            let Some(text) = text else { continue };
            let mut text = text.to_owned();
            if let Some(id) = self.directory_id()
                && *dir == "metadata"
                && !text.is_empty()
                && !text.contains("directory.id")
            {
                text.push_str(&format!("{id}\n"));
            }
            place.write(&place.path().join(dir).join("meta.properties"), text);
        }
    }
}

/// All files, and the names in the directory: a refused start must not create a directory either.
fn tree(place: &Place) -> (Vec<(PathBuf, Vec<u8>)>, Vec<String>) {
    (place.everything(), place.names(place.path()))
}

fn start(place: &Place, kind: &Kind, cluster_id: Option<&str>) -> Result<Node, StartError> {
    let mut options = StartOptions::default();
    options.cluster_id = cluster_id.map(str::to_owned);
    let (rt, backend) = (Arc::clone(&place.rt), place.backend.clone());
    place.run(start_node(kind.config(place), options, rt, backend))
}

fn check(place: &Place, kind: &Kind, row: &Row, given: Option<&str>, expected: Outcome) {
    let place = place.another();
    kind.prepare(&place, row.files);
    let before = tree(&place);
    let about = format!("{} of {:?}, cluster id {given:?}", row.found, kind.role);
    let started = start(&place, kind, given);
    let outcome = match &started {
        Err(error) => {
            assert_eq!(tree(&place), before, "{about}: a refused start changed something: {}", chain(error));
            Refused(error.name())
        }
        Ok(node) if !node.offline_dirs().is_empty() => {
            assert_eq!(node.offline_dirs()[0].path, place.path().join("data"), "{about}");
            assert_eq!(node.identity().directories().count(), 1, "{about}");
            WithoutData
        }
        Ok(node) => {
            assert_eq!(node.identity().directories().count(), 2, "{about}");
            match node.cluster_id().get().as_deref() {
                None => Learns,
                Some(id) if id == ID => Knows(ID),
                Some(id) if id == OTHER => Knows(OTHER),
                Some(id) => panic!("{about}: the node has cluster id {id}"),
            }
        }
    };
    assert_eq!(outcome, expected, "{about}: {:?}", started.as_ref().map_err(|error| chain(error)).err());
    if let Knows(_) | Learns = outcome {
        for dir in DIRS {
            let text = place.read_text(&place.path().join(dir).join("meta.properties"));
            let has = |line: &str| text.lines().any(|found| found == line);
            assert!(text.contains("\ndirectory.id="), "{about}: {text}");
            match outcome {
                Knows(id) => {
                    assert!(has(&format!("cluster.id={id}")) && !has("version=2"), "{about}: {text}");
                }
                _ => assert!(
                    has("version=2") && has("node.id=1") && !text.contains("cluster.id"),
                    "{about}: {text}"
                ),
            }
        }
        // The second start finds a complete node and changes nothing.
        drop(started);
        let complete = place.everything();
        drop(start(&place, kind, given).unwrap_or_else(|error| panic!("{about}, again: {}", chain(&error))));
        assert_eq!(place.everything(), complete, "{about}");
    }
}

on_every_backend! {
    fn each_state_of_the_directories_starts_or_is_refused_without_a_change(place: &Place) {
        for kind in &KINDS {
            for row in &ROWS {
                let is_bootstrap = kind.role == StartRole::BootstrapController;
                check(place, kind, row, None, if is_bootstrap { row.bootstrap } else { row.open });
            }
        }
    }

    fn an_expected_cluster_id_is_compared_and_stored(place: &Place) {
        let [broker, observer, _, voter, static_voter] = &KINDS;
        let both = |file| row("both", [Some(file), Some(file)], Learns, Learns);
        let none = row("no file", [None, None], Learns, Learns);
        for kind in [broker, observer] {
            check(place, kind, &none, Some(ID), Knows(ID));
        }
        for kind in [voter, static_voter] {
            check(place, kind, &none, Some(ID), Refused("NotFormatted"));
        }
        for kind in &KINDS {
            check(place, kind, &both(V2), Some(OTHER), Knows(OTHER));
            check(place, kind, &both(V1), Some(ID), Knows(ID));
            check(place, kind, &both(V1), Some(OTHER), Refused("ClusterIdMismatch"));
            check(place, kind, &both(V1), Some(" a typing error"), Refused("InvalidClusterId"));
            let lost = row("only the data", [Some(V1), None], Learns, Learns);
            check(place, kind, &lost, Some(ID), Refused("NotFormatted"));
        }
    }

    // "A disk was not mounted, and nobody noticed that the broker started with an empty one."
    fn a_start_without_any_meta_properties_has_a_warning(place: &Place) {
        for (files, warns) in [([None, None], true), ([Some(V2), None], false), ([Some(V1), Some(V1)], false)] {
            let place = place.another();
            KINDS[0].prepare(&place, files);
            let config = KINDS[0].config(&place);
            let found = place.on_disk(|disk| async move { StartFindings::read(&*disk, &config).await }).unwrap();
            let mut random = 0;
            let plan = found.plan(None, &mut || { random += 1_000; random }).unwrap();
            let warned: Vec<&str> = plan.warnings().iter().map(StartWarning::name).collect();
            assert_eq!(warned, if warns { &["NoIdentity"][..] } else { &[] }, "{files:?}");
        }
    }

    // "The disk with meta.properties was restored from a backup, without this file. The node joined the cluster as a new
    // one, and the old log was in its way."
    fn a_directory_with_data_and_without_meta_properties_is_not_new(place: &Place) {
        for (name, bytes) in [
            ("metadata/__cluster_metadata-0/00000000000000000000.log", "a log"),
            ("metadata/__cluster_metadata-0/00000000000000000007-0000000002.checkpoint", "a snapshot"),
            ("metadata/__cluster_metadata-0/quorum-state", "a vote"),
            ("data/orders-0/00000000000000000000.log", "a topic"),
            ("metadata/__cluster_metadata-0/kraftlog.new/meta.properties", "an unfinished restore"),
        ] {
            for kind in &KINDS {
                let place = place.another();
                place.write(&place.path().join(name), bytes);
                let before = tree(&place);
                let error = start(&place, kind, None).expect_err(bytes);
                assert_eq!(error.name(), "DirectoryHasData", "{name}: {error}");
                assert!(error.to_string().contains(Path::new(name).parent().unwrap().to_str().unwrap()), "{error}");
                assert_eq!(tree(&place), before, "{name}");
            }
        }
    }

    // "An old meta.properties without directory.id was copied back. The node started with a new id, and the quorum had lost a
    // voter."
    fn a_voter_that_has_lost_its_directory_id_does_not_get_another_one(place: &Place) {
        let [_, _, _, voter, _] = &KINDS;
        let place = place.another();
        voter.prepare(&place, [Some(V1), Some(V1)]);
        let id = voter.directory_id().unwrap();
        place.write(&place.path().join("metadata/meta.properties"), V1);
        let before = tree(&place);
        let error = start(&place, voter, None).unwrap_err();
        assert_eq!(error.name(), "DirectoryIdMissing");
        assert!(error.to_string().ends_with(&format!("add the line {id}")), "{error}");
        assert_eq!(tree(&place), before);
        place.write(&place.path().join("metadata/meta.properties"), format!("{V1}{id}\n"));
        start(&place, voter, None).unwrap();
    }

    // "After a fourth and a fifth controller were added to controller.quorum.voters, two of the old ones elected one leader, and
    // the new ones another."
    fn other_static_voters_than_the_recorded_ones_are_refused(place: &Place) {
        let place = place.another();
        let state = place.path().join("__cluster_metadata-0/quorum-state");
        let recorded = include_bytes!("../../../../tests/cases/quorum-state-voters-3.json");
        place.write(&state, recorded);
        place.put_segment(0, &[]);
        let with_voters = |ids: &[i32]| {
            let voter = |id: &i32| Voter { id: *id, ..Voter::default() };
            let mut config = LogConfig::default();
            config.static_voters =
                Some(VoterSet { voters: ids.iter().map(voter).collect(), ..VoterSet::default() });
            config
        };
        let error = place.try_open(with_voters(&[1, 2, 3, 4, 5])).unwrap_err();
        assert!(matches!(error, OpenError::VoterSetMismatch { .. }), "{error}");
        let both = "has the static voters {1, 2, 3}, but {1, 2, 3, 4, 5} are configured (added 4, added 5)";
        assert!(error.to_string().contains(both), "{error}");
        assert_eq!(place.read(&state), recorded, "the file changed");
        let (log, _) = place.open_with(with_voters(&[3, 1, 2]));
        log.close_blocking().unwrap();
        // An observer has no vote.
        let mut observer = with_voters(&[4]);
        observer.role = Role::Observer;
        place.open_with(observer);
    }
}
