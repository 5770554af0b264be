//! Events that are no damage. Each changes what the nodes of a cluster wrote, and returns the new origin with a description.
//!
//! The files stay consistent: a changed batch has its checksum, the indexes have its new position, and all nodes have the same one.

use super::batches::{Batch, int, split};
use super::dice::Dice;
use super::files::{Content, Dir, EPOCHS, META, STATE, VOTE};
use super::truth::Origin;
use std::cmp::Ordering;
use std::collections::BTreeMap;

const CONFIG_RECORD: u8 = 4;
const FEATURE_RECORD: u8 = 12;
const NO_OP_RECORD: u8 = 20;
/// Topic, config, removal of a topic, feature level, and no-op. Their last byte is the number of tagged fields, which is zero.
const WITHOUT_TAGS: [u8; 5] = [2, CONFIG_RECORD, 9, FEATURE_RECORD, NO_OP_RECORD];
/// Type 516 of AutoMQ, and a type that a newer Kafka may get.
const UNKNOWN_RECORDS: [&[u8]; 2] = [&[1, 0x84, 4, 0, 2, 0xab, 0], &[1, 60, 0, 0]];
const UNKNOWN_VERSION: u8 = 9;
/// One tagged field, with the tag 100 and two bytes.
const UNKNOWN_TAG: &[u8] = &[1, 100, 2, 0xab, 0xcd];
const METADATA_VERSION: &str = "metadata.version";
const UNKNOWN_LEVELS: [(&str, i16); 3] =
    [(METADATA_VERSION, 90), ("group.version", 9), ("vendor.version", 1)];
const INDEX_ENTRY_BYTES: usize = 8;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Unusual {
    Type,
    Version,
    Tag,
    Level,
    Distribution,
    Migrated,
    Crlf,
}

/// The value of a metadata record: frame version, type, version, and fields.
type Value = Vec<u8>;

impl Unusual {
    pub(super) const ALL: &[Unusual] = &[
        Unusual::Type,
        Unusual::Version,
        Unusual::Tag,
        Unusual::Level,
        Unusual::Distribution,
        Unusual::Migrated,
        Unusual::Crlf,
    ];

    pub(super) fn changes_records(self) -> bool {
        !matches!(self, Unusual::Migrated | Unusual::Crlf)
    }

    /// `None` if the origin has nothing to which the event applies. Otherwise its own files are changed.
    pub(super) fn apply(self, origin: &Origin, dice: &mut Dice) -> Option<(Origin, String)> {
        // That file has positions and checksums of batches. Only Kafka writes unknown records.
        if self.changes_records() && origin.dir.log.contains_key(STATE) {
            return None;
        }

        let (changed, text) = match self {
            Unusual::Type => {
                let record = dice.pick(&UNKNOWN_RECORDS)?;
                let is_replaceable = |kind| kind == NO_OP_RECORD || kind == CONFIG_RECORD;
                change_records(origin, dice, is_replaceable, |_| record.to_vec(), "an unknown type")
            }
            Unusual::Version => {
                let raise = |value: &[u8]| [&value[..2], &[UNKNOWN_VERSION], &value[3..]].concat();
                change_records(origin, dice, |kind| kind < 60, raise, "an unknown version")
            }
            Unusual::Tag => {
                let add_tag = |value: &[u8]| [&value[..value.len() - 1], UNKNOWN_TAG].concat();
                change_records(origin, dice, |kind| WITHOUT_TAGS.contains(&kind), add_tag, "an unknown tag")
            }
            Unusual::Level => raise_level(origin, dice),
            Unusual::Distribution => Some(rename_metadata_version(origin)),
            Unusual::Migrated => Some(migrate(origin, dice)),
            Unusual::Crlf => Some(use_crlf(origin, dice)),
        }?;

        let is_changed = if self.changes_records() {
            changed.dir.log != origin.dir.log
        } else {
            changed.dir != origin.dir
        };
        is_changed.then_some((changed, text))
    }
}

/// Changes the records of one type: in the log from some offset on, or only one of them; in the snapshots after it; or in both.
fn change_records(
    origin: &Origin,
    dice: &mut Dice,
    applies_to: impl Fn(u8) -> bool,
    change: impl Fn(&[u8]) -> Value,
    what: &str,
) -> Option<(Origin, String)> {
    let (in_log, in_snapshots) = dice.pick(&[(true, false), (false, true), (true, true)])?;
    let is_fit =
        |value: &Value| applies_to(value[1]) && value[2] != UNKNOWN_VERSION && !value.ends_with(UNKNOWN_TAG);

    // Most records are no-ops, so the type is chosen first.
    let mut offsets = BTreeMap::<u8, Vec<i64>>::new();
    for (offset, value) in records(&origin.dir, in_log).into_iter().filter(|(_, value)| is_fit(value)) {
        offsets.entry(value[1]).or_default().push(offset);
    }
    let (kind, offsets) = dice.pick(&Vec::from_iter(offsets))?;
    let first = dice.pick(&offsets)?;
    let last = if dice.one_in(2) { first } else { i64::MAX };

    let changed = |value: Value| if value[1] == kind && is_fit(&value) { change(&value) } else { value };
    let rewritten = origin.rewritten(|dir, _| {
        if in_log {
            rewrite_log(
                dir,
                |offset, value| if (first..=last).contains(&offset) { changed(value) } else { value },
            );
        }
        if in_snapshots {
            rewrite_snapshots(dir, first + 1, |values| values.into_iter().map(changed).collect());
        }
    });

    let log = if last == first { format!("at offset {first}") } else { format!("from offset {first} on") };
    let snapshots = format!("in the snapshots after offset {first}");
    let places = Vec::from_iter(in_log.then_some(log).into_iter().chain(in_snapshots.then_some(snapshots)));
    Some((rewritten, format!("type {kind} gets {what} {}", places.join(" and "))))
}

/// A record sets the level in the place of a no-op, and all later snapshots have it. The node may have cleaned that part of its log.
fn raise_level(origin: &Origin, dice: &mut Dice) -> Option<(Origin, String)> {
    let (name, level) = dice.pick(&UNKNOWN_LEVELS)?;
    let record = feature(name, level);

    let no_ops = origin
        .history
        .batches
        .range(..origin.end)
        .filter(|(_, batch)| batch.values() == [[1, NO_OP_RECORD, 0, 0]]);
    let at = dice.pick(&Vec::from_iter(no_ops.map(|(offset, _)| *offset)))?;

    let raised = |value: Value| if is_feature(&value, name) { record.clone() } else { value };
    let rewritten = origin.rewritten(|dir, _| {
        rewrite_log(dir, |offset, value| match offset.cmp(&at) {
            Ordering::Less => value,
            Ordering::Equal => record.clone(),
            Ordering::Greater => raised(value),
        });

        rewrite_snapshots(dir, at + 1, |values| {
            let mut values = Vec::from_iter(values.into_iter().map(raised));
            let has_features = values.iter().any(|value| value[1] == FEATURE_RECORD);
            if has_features && !values.contains(&record) {
                values.insert(1, record.clone());
            }
            values
        });
    });
    Some((rewritten, format!("{name} gets the level {level} at offset {at}")))
}

/// Confluent Server has a feature of its own in the place of metadata.version.
fn rename_metadata_version(origin: &Origin) -> (Origin, String) {
    const NAME: &str = "confluent.metadata.version";
    let renamed =
        |value: Value| if is_feature(&value, METADATA_VERSION) { feature(NAME, 127) } else { value };
    let all_renamed = |values: Vec<Value>| values.into_iter().map(renamed).collect();

    let rewritten = origin.rewritten(|dir, _| {
        rewrite_log(dir, |_, value| renamed(value));
        rewrite_snapshots(dir, 0, all_renamed);
        if let Some(bootstrap) = dir.others.get_mut("bootstrap.checkpoint") {
            rewrite_snapshot(bootstrap, all_renamed);
        }
    });
    (rewritten, format!("{NAME} replaces {METADATA_VERSION}"))
}

/// The other directories of the cluster may have either version.
fn migrate(origin: &Origin, dice: &mut Dice) -> (Origin, String) {
    let rewritten = origin.rewritten(|dir, is_own| {
        if is_own || dice.one_in(2) {
            let meta = dir.others.get_mut(META).unwrap();
            let text = meta.text().replace("version=1", "version=0").replace("node.id=", "broker.id=");
            *meta = Content::new(text.as_bytes(), text.len());
        }
    });
    (rewritten, "the identity is that of a broker from ZooKeeper".to_owned())
}

/// As a tool of Windows leaves the files. Kafka reads them (`sound/crlf` in `operators/tests/start/verdicts`).
fn use_crlf(origin: &Origin, dice: &mut Dice) -> (Origin, String) {
    let all = [META, VOTE, EPOCHS, "partition.metadata", "-offset-checkpoint"];
    let names = if dice.one_in(2) { all.to_vec() } else { Vec::from_iter(dice.pick(&all)) };

    let rewritten = origin.rewritten(|dir, _| {
        for (path, content) in dir.log.iter_mut().chain(&mut dir.others) {
            if names.iter().any(|name| path.ends_with(name)) {
                let text = String::from_iter(content.text().lines().map(|line| format!("{line}\r\n")));
                *content = Content::new(text.as_bytes(), text.len());
            }
        }
    });
    (rewritten, format!("CRLF in {}", names.join(", ")))
}

fn feature(name: &str, level: i16) -> Value {
    [&[1, FEATURE_RECORD, 0, name.len() as u8 + 1], name.as_bytes(), &level.to_be_bytes(), &[0]].concat()
}

fn is_feature(value: &[u8], name: &str) -> bool {
    value.starts_with(&feature(name, 0)[..4 + name.len()])
}

/// The records of the log with their offsets, or those of the snapshots with the last offset that each snapshot has.
fn records(dir: &Dir, of_log: bool) -> Vec<(i64, Value)> {
    let mut records = Vec::new();
    for (number, _, content) in dir.numbered(if of_log { "log" } else { "checkpoint" }) {
        for (_, batch) in split(content) {
            let values = (batch.base()..).zip(batch.values());
            records.extend(values.map(|(offset, value)| (if of_log { offset } else { number - 1 }, value)));
        }
    }
    records.retain(|(offset, _)| *offset >= 0);
    records
}

/// `change` gets the offset and the value of each metadata record.
fn rewrite_log(dir: &mut Dir, change: impl Fn(i64, Value) -> Value) {
    for name in Vec::from_iter(dir.numbered("log").into_iter().map(|(_, name, _)| name.clone())) {
        let (mut bytes, mut positions) = (Vec::new(), BTreeMap::new());
        for (position, batch) in split(&dir.log[&name]) {
            positions.insert(position as i64, bytes.len() as u32);
            let values = (batch.base()..).zip(batch.values()).map(|(offset, value)| change(offset, value));
            bytes.extend(with_values(batch, values.collect()).0);
        }

        if let Some(index) = dir.log.get_mut(&name.replace(".log", ".index")) {
            let mut entries = index.padded(INDEX_ENTRY_BYTES);
            for entry in entries.chunks_exact_mut(INDEX_ENTRY_BYTES).filter(|entry| int(entry, 4) > 0) {
                let position = positions[&int(entry, 4)];
                entry[4..].copy_from_slice(&position.to_be_bytes());
            }
            *index = Content::new(&entries, index.len);
        }
        dir.log.insert(name, Content::new(&bytes, bytes.len()));
    }
}

/// Changes the snapshots that end at `end_min` or later.
fn rewrite_snapshots(dir: &mut Dir, end_min: i64, change: impl Fn(Vec<Value>) -> Vec<Value> + Copy) {
    let later = dir.numbered("checkpoint").into_iter().filter(|(end, ..)| *end >= end_min);
    for name in Vec::from_iter(later.map(|(_, name, _)| name.clone())) {
        rewrite_snapshot(dir.log.get_mut(&name).unwrap(), change);
    }
}

/// `change` gets the values of each batch, and may add some.
fn rewrite_snapshot(content: &mut Content, change: impl Fn(Vec<Value>) -> Vec<Value>) {
    let (mut bytes, mut next) = (Vec::new(), 0);
    for (_, batch) in split(content) {
        let values = change(batch.values());
        let mut batch = with_values(batch, values);
        batch.set_base(next);
        next = batch.next();
        bytes.extend(batch.0);
    }
    *content = Content::new(&bytes, bytes.len());
}

/// A batch whose records are the same keeps its bytes.
fn with_values(batch: Batch, values: Vec<Value>) -> Batch {
    if values == batch.values() { batch } else { batch.with_values(&values) }
}
