//! The real directories with which a round begins, and the histories to which they belong.

use super::batches::{Batch, Topics, split};
use super::files::{Content, Dir, META, VOTE};
use kraftlog_tests::fixtures::capture;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Role {
    OnlyVoter,
    /// A controller of a quorum with several voters.
    Controller,
    Broker,
}

use Role::{Broker, Controller, OnlyVoter};

/// The captures of one history, from old to new, each with its weight in the choice of a round.
type Captures = &'static [(usize, &'static str, Role)];

const HISTORIES: &[(&str, Captures)] = &[
    ("lived-4.4.0", LIVED),
    ("lived-4.4.0-upgraded", LIVED),
    ("lived-4.0.2", LIVED),
    ("lived-3.9.1", &[(2, "n1-stopped", OnlyVoter)]),
    ("lived-3.7.2", &[(1, "n1-stopped", OnlyVoter)]),
    ("single-node-4.4.0", &[(2, "stopped", OnlyVoter)]),
    ("single-node-4.4.0", &[(1, "two-runs", OnlyVoter), (4, "three-runs", OnlyVoter)]),
    (
        "quorum-4.4.0",
        &[
            (2, "c1-running-after-truncation", Controller),
            (1, "c4-observer-after-snapshot-fetch", Controller),
            (1, "c2-stopped-voter", Controller),
            (3, "c3-killed", Controller),
            (2, "b9-broker-stopped", Broker),
            (1, "c1-stopped", Controller),
            (2, "c2-stopped", Controller),
            (1, "c4-stopped", Controller),
            (2, "c3-stopped", Controller),
        ],
    ),
    ("demo-d5ff223", &[(2, "closed", OnlyVoter)]),
    ("demo-d5ff223", &[(2, "killed-once", OnlyVoter), (11, "killed-twice", OnlyVoter)]),
    ("began-again-4.4.0", &[(0, "static-formatted", OnlyVoter), (0, "static", OnlyVoter)]),
    ("began-again-4.4.0", &[(0, "standalone-formatted", OnlyVoter), (0, "standalone", OnlyVoter)]),
];

const PREPARED_BYTES_MIN: usize = (10 << 20) - 4;

const LIVED: Captures = &[
    (2, "n1-running", OnlyVoter),
    (3, "n1-killed", OnlyVoter),
    (1, "n2-broker-stopped", Broker),
    (2, "n1-stopped", OnlyVoter),
];

pub(super) static ORIGINS: LazyLock<Vec<Origin>> =
    LazyLock::new(|| HISTORIES.iter().flat_map(|(folder, captures)| load(folder, captures)).collect());

/// Everything that the nodes of one cluster wrote.
pub(super) struct History {
    folder: &'static str,
    captures: Captures,
    /// By base offset.
    pub(super) batches: BTreeMap<i64, Batch>,
    /// One for each capture.
    pub(super) dirs: Vec<Dir>,
}

/// A directory without damage. All its records count as committed.
#[derive(Clone)]
pub(super) struct Origin {
    pub(super) name: String,
    pub(super) weight: usize,
    pub(super) role: Role,
    pub(super) dir: Dir,
    pub(super) history: Arc<History>,
    /// The offsets of its segments.
    pub(super) start: i64,
    pub(super) end: i64,
}

fn load(folder: &'static str, captures: Captures) -> Vec<Origin> {
    let read = |(_, name, _): &(_, &str, _)| Dir::read(capture(&format!("{folder}/{name}")).unpack().dir());
    History::of(folder, captures, captures.iter().map(read).collect()).origins()
}

impl History {
    fn of(folder: &'static str, captures: Captures, dirs: Vec<Dir>) -> Arc<History> {
        let mut batches = BTreeMap::new();
        for (dir, (_, name, _)) in dirs.iter().zip(captures) {
            for (_, batch) in dir.numbered("log").into_iter().flat_map(|(_, _, content)| split(content)) {
                let known = batches.entry(batch.base()).or_insert_with(|| batch.clone());
                assert!(*known == batch, "{folder}/{name} has another batch at offset {}", batch.base());
            }
        }
        Arc::new(History { folder, captures, batches, dirs })
    }

    fn origins(self: &Arc<History>) -> Vec<Origin> {
        let origin = |(&(weight, name, role), dir): (&(usize, &str, Role), &Dir)| {
            let segments = dir.numbered("log");
            let start = segments.first().map_or(0, |segment| segment.0);
            let batches = segments.iter().flat_map(|(_, _, content)| split(content));
            let end = batches.last().map_or(start, |(_, batch)| batch.next());

            let name = format!("{}/{name}", self.folder);
            Origin { name, weight, role, dir: dir.clone(), history: Arc::clone(self), start, end }
        };
        self.captures.iter().zip(&self.dirs).map(origin).collect()
    }

    /// True if a node wrote this file of the metadata partition. An index may be trimmed.
    pub(super) fn wrote(&self, name: &str, content: &Content) -> bool {
        let mut known = self.dirs.iter().filter_map(|dir| dir.log.get(name));
        known.any(|known| known == content || trimmed(name, known) == *content)
    }

    /// The topics that exist before this offset.
    pub(super) fn topics(&self, end: i64) -> Topics {
        let snapshots = self.dirs.iter().flat_map(|dir| dir.numbered("checkpoint"));
        let newest = snapshots.filter(|snapshot| snapshot.0 <= end).max_by_key(|snapshot| snapshot.0);
        let mut topics = Topics::new();
        newest.iter().flat_map(|snapshot| split(snapshot.2)).for_each(|(_, batch)| batch.apply(&mut topics));
        let start = newest.map_or(0, |snapshot| snapshot.0);
        self.batches.range(start..end).for_each(|(_, batch)| batch.apply(&mut topics));
        topics
    }
}

/// The file without the 10 MiB that Kafka prepares in an index. Most rounds have it so, because each command reads that space.
pub(super) fn trimmed(name: &str, content: &Content) -> Content {
    let entry_bytes = if name.contains(".timeindex") { 12 } else { 8 };
    let is_prepared = name.contains("index") && content.len >= PREPARED_BYTES_MIN;
    let len = if is_prepared { content.data.len().next_multiple_of(entry_bytes) } else { content.len };
    Content { len, ..content.clone() }
}

impl Origin {
    pub(super) fn named(name: &str) -> &'static Origin {
        ORIGINS.iter().find(|origin| origin.name == name).unwrap()
    }

    /// This origin, and the other ones of its history.
    pub(super) fn relatives(&self) -> Vec<Origin> {
        self.history.origins()
    }

    /// This origin in a new history, whose nodes wrote other files. `change` gets each directory, and whether it is that of this origin.
    pub(super) fn rewritten(&self, mut change: impl FnMut(&mut Dir, bool)) -> Origin {
        let dirs = self.relatives().into_iter().map(|mut one| {
            change(&mut one.dir, one.name == self.name);
            one.dir
        });
        let history = History::of(self.history.folder, self.history.captures, dirs.collect());
        history.origins().into_iter().find(|one| one.name == self.name).unwrap()
    }

    pub(super) fn has_history_of(&self, other: &Origin) -> bool {
        Arc::ptr_eq(&self.history, &other.history)
    }

    /// A value of `meta.properties`. `broker.id` counts as `node.id`.
    pub(super) fn identity(&self, key: &str) -> String {
        let text = self.dir.others[META].text().replace("broker.id=", "node.id=");
        text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('=')).unwrap().to_owned()
    }

    pub(super) fn is_static(&self) -> bool {
        has_static_voters(&self.dir) || self.name.ends_with("/static-formatted")
    }

    pub(super) fn has_topic_dirs(&self) -> bool {
        self.dir.others.keys().any(|name| name.contains('/'))
    }
}

pub(super) fn has_static_voters(dir: &Dir) -> bool {
    dir.log.get(VOTE).is_some_and(|vote| vote.text().contains("currentVoters"))
}
