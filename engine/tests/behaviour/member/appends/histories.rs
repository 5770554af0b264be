//! Random histories of three members: valid and refused appends, transactions, kept images, and new leaders.
//!
//! `SEEDS=0..400` tries more seeds.

use super::model::{bad_record, duplicates, valid_records};
use super::records::{Record, decode, encode};
use crate::member::nodes::*;
use crate::support::{NO_OP, Place, seeds};
use fastrand::Rng;
use kraftlog::codecs::batch::{Batch, Batches, HEADER_BYTES, data_record_bytes};
use kraftlog::codecs::metadata::RECORD_TYPES;
use kraftlog::image::{Image, Replayer};
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;
use kraftlog_io::sim::Latency;
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

const DEFAULT_SEEDS: u64 = 24;
const STEPS: usize = 120;
const BATCH_BYTES_MAX: usize = 800;

const CASES: &[&str] = &[
    "transaction for its bytes",
    "transaction for its records",
    "aborted transaction",
    "refused transaction",
    "refused removal of an ACL",
    "refused removal of a broker",
    "refused change of a large topic",
    "too many uncommitted records",
    "full queue",
    "lost append",
    "inherited append",
    "kept image",
    "shared batch",
];

struct History<'a> {
    place: &'a Place,
    rng: Rng,
    /// The first one leads.
    nodes: [Member; 3],
    leadership: Leadership,
    /// The state and the offset after the leader's last append. The model shares no memory with a member.
    model: Image,
    end: Offset,
    /// Without those that were lost.
    appends: Vec<Append>,
    commits: Vec<(Commit, Offset)>,
    /// Each with its deep copy.
    kept: Vec<(Image, Vec<Record>)>,
    /// Deep copies of what loaders have shown.
    loaded: Vec<(i64, Vec<Record>)>,
    reached: &'a mut BTreeSet<String>,
}

struct Append {
    records: Vec<Record>,
    offsets: Range<Offset>,
    before: Image,
}

#[test]
fn the_leader_the_loaders_and_the_files_agree_after_any_appends() {
    let (seeds, mut reached) = (seeds(0..DEFAULT_SEEDS), BTreeSet::new());
    for seed in seeds.clone() {
        println!("SEEDS={seed}");
        let place = Place::simulated(seed, Latency::Between(1, 20));
        History::new(&place, seed, &mut reached).run(seed % 3 > 0);
    }

    if seeds.start == 0 && seeds.end >= DEFAULT_SEEDS {
        let types = RECORD_TYPES.iter().map(|(_, name, _)| name).filter(|name| !name.contains("TRANSACTION"));
        let of_types = types.flat_map(|name| [format!("accepted {name}"), format!("refused {name}")]);
        let cases = CASES.iter().map(ToString::to_string).chain(of_types);
        let missing = Vec::from_iter(cases.filter(|case| !reached.contains(case)));
        assert!(missing.is_empty(), "no history has {missing:?}");
    }
}

impl<'a> History<'a> {
    fn new(place: &'a Place, seed: u64, reached: &'a mut BTreeSet<String>) -> History<'a> {
        let nodes = voters(place).map(|node| {
            restart_with(place, node, |options| {
                options.batch_bytes_max = BATCH_BYTES_MAX;
                options.uncommitted_records_max = 200;
                options.queue_bytes_max = 12_000;

                // A loader that reads from the disk needs simulated time, and so falls behind.
                if seed % 4 >= 2 {
                    options.tail_cache_bytes_max = 0;
                }
            })
        });

        let [one, two, three] = &nodes;
        let leadership = place.run(lead(one, &[two, three]));
        if seed.is_multiple_of(2) {
            let _ = leadership.upgrade_to_cluster_id_record().unwrap();
            place.run(fetch_in_turn(one, &[two, three]));
        }

        let (rng, end) = (Rng::with_seed(seed), one.ends().end);
        let model = replay(&mut Replayer::default(), &segment(place, one), end.0);
        let (appends, commits, kept, loaded) = Default::default();
        History { place, rng, nodes, leadership, model, end, appends, commits, kept, loaded, reached }
    }

    /// Without kept images, a member can change its state in place.
    fn run(mut self, keeps_images: bool) {
        for _ in 0..STEPS {
            match self.rng.u8(..32) {
                0 => self.settle(),
                1 => self.change_leader(),
                2..5 => self.fetch(),
                5..8 => self.look(keeps_images),
                8 => self.release_images(),
                9..19 => self.append_with_bad_record(),
                _ => {
                    let (records, after) = self.next_records();
                    self.append(records, after);
                }
            }
        }

        self.settle();
        self.release_images();
        self.check_files();
        self.check_batches();
        self.check_subscriptions();
    }

    fn next_records(&mut self) -> (Vec<Record>, Image) {
        let count = self.rng.choice([1, 1, 1, 2, 4, 8, BATCH_RECORDS_MAX, 40]).unwrap();
        valid_records(&mut self.rng, &self.model, count)
    }

    fn append(&mut self, records: Vec<Record>, after: Image) {
        let commit = self.append_with_room(&records).unwrap();
        let is_transaction = is_transaction(&records);
        self.note_types("accepted", &records);
        self.note("transaction for its records", records.len() > BATCH_RECORDS_MAX);
        self.note("transaction for its bytes", is_transaction && records.len() <= BATCH_RECORDS_MAX);

        // A transaction also has a NoOp, a Begin, and an End record.
        let offsets = self.end..self.end + records.len() as i64 + if is_transaction { 3 } else { 0 };
        self.end = offsets.end;
        self.commits.push((commit, self.end));
        self.appends.push(Append { records, offsets, before: std::mem::replace(&mut self.model, after) });
    }

    fn append_with_room(&mut self, records: &[Record]) -> Result<Commit, EngineError> {
        let error = match self.leadership.append(records.iter().map(decode)) {
            Err(error) if error.kind() == ErrorKind::Retry => error,
            result => return result,
        };
        let is_at_limit = matches!(error.downcast_ref(), Some(QuorumError::NoRoom { .. }));
        self.note("too many uncommitted records", is_at_limit);
        self.note("full queue", !is_at_limit);

        self.settle();
        self.place.run(self.leadership.room()).unwrap();
        self.refuse_duplicates();
        self.leadership.append(records.iter().map(decode))
    }

    fn append_with_bad_record(&mut self) {
        let (records, after) = self.next_records();
        let bad = bad_record(&mut self.rng, &after);
        self.refuse(&[&records[..], &[bad]].concat());

        let changes_large = self.model.topics().iter().any(|old| {
            old.partition_count() > 64 && after.topics().by_id(old.id()).is_some_and(|new| new != old)
        });
        self.note("refused change of a large topic", changes_large);
        self.note("refused removal of an ACL", after.acls().len() < self.model.acls().len());
        self.note("refused removal of a broker", after.brokers().len() < self.model.brokers().len());
        self.note("refused transaction", is_transaction(&records));
        self.note_types("refused", &records);

        // Each of these steps could repair what the refusal has left, so each is sometimes left out.
        if self.rng.bool() {
            self.leaders_image();
        }
        if self.rng.bool() {
            self.refuse_duplicates();
        }
        if self.rng.bool() {
            self.append(records, after);
        }
    }

    fn refuse(&mut self, records: &[Record]) {
        let kind = self.append_with_room(records).err().map(|error| error.kind());
        let is_refused = matches!(kind, Some(ErrorKind::Refused | ErrorKind::Invalid));
        assert!(is_refused, "{kind:?} for {:?}", records.last().map(decode));
    }

    fn refuse_duplicates(&mut self) {
        for record in duplicates(&self.model) {
            self.refuse(&[record]);
        }
    }

    /// One follower gets a part of what the leader has written by now.
    fn fetch(&mut self) {
        let mut follower = self.nodes[self.rng.usize(1..3)].follower();
        self.place.run(self.place.rt.sleep(Duration::from_micros(self.rng.u64(..2000))));

        let answer = self.place.run(ask(&self.nodes[0], &follower, self.rng.usize(1..4000)));
        self.place.run(follower.apply(answer)).unwrap();
    }

    /// Commits all appends, and compares all images.
    fn settle(&mut self) {
        let [leader, two, three] = &self.nodes;
        self.place.run(fetch_in_turn(leader, &[two, three]));
        self.leaders_image();

        for (commit, end) in self.commits.drain(..) {
            assert_eq!(self.place.run(commit.committed()).unwrap(), end);
        }
        for node in &self.nodes {
            assert_eq!(node.ends().high_watermark, self.end);
            self.check_image(&self.place.run(node.loader().wait_for(self.end)).unwrap());
        }
    }

    /// The follower with the longer log is elected. What it lacks is lost.
    fn change_leader(&mut self) {
        self.fetch();
        let _ = self.leadership.resign();
        let next = if self.nodes[1].ends().end > self.nodes[2].ends().end { 1 } else { 2 };
        self.nodes.swap(0, next);

        let end = self.nodes[0].ends().end;
        while let Some(lost) = self.appends.pop_if(|append| append.offsets.end > end) {
            self.note("lost append", true);
            self.note("aborted transaction", lost.offsets.start < end);
            self.model = lost.before;
        }
        for (commit, own_end) in std::mem::take(&mut self.commits) {
            let is_acknowledged = self.place.run(commit.committed()).is_ok();
            assert!(own_end <= end || !is_acknowledged, "the append up to {own_end} is lost");
            self.note("inherited append", own_end <= end && !is_acknowledged);
        }

        self.leadership = self.place.run(lead(&self.nodes[0], &[&self.nodes[3 - next]]));
        self.end = self.nodes[0].ends().end;
        self.settle();
    }

    fn look(&mut self, keeps_images: bool) {
        let loaded = self.nodes[self.rng.usize(..3)].loader().image();
        self.loaded.push((loaded.provenance().end_offset, deep_copy(&loaded)));

        let images = [self.leaders_image(), loaded];
        if keeps_images {
            self.kept.extend(images.map(|image| (image.clone(), deep_copy(&image))));
        }
    }

    fn release_images(&mut self) {
        for (image, copy) in std::mem::take(&mut self.kept) {
            assert!(deep_copy(&image) == copy, "the image of {:?} has changed", image.provenance());
            self.note("kept image", image != self.model);
        }
    }

    #[track_caller]
    fn leaders_image(&self) -> Image {
        let image = self.leadership.image().unwrap();
        self.check_image(&image);
        image
    }

    #[track_caller]
    fn check_image(&self, image: &Image) {
        assert_eq!(image.provenance().end_offset, self.end.0);
        assert_eq!(*image, self.model);
        assert_eq!(image.topics().partition_count(), self.model.topics().partition_count());
        assert!(image.topics().iter_by_name().eq(self.model.topics().iter_by_name()));
    }

    fn check_files(&mut self) {
        let [bytes, two, three] = self.nodes.each_ref().map(|node| segment(self.place, node));
        assert!(bytes == two && bytes == three, "the segments differ");

        let mut replayer = Replayer::default();
        self.loaded.sort();
        for (end, copy) in &self.loaded {
            assert!(deep_copy(&replay(&mut replayer, &bytes, *end)) == *copy, "a loader differs at {end}");
        }
        self.check_image(&replay(&mut replayer, &bytes, i64::MAX));
    }

    fn check_batches(&mut self) {
        let mut starts = BTreeSet::new();
        for batch in batches(&segment(self.place, &self.nodes[0])) {
            let header = batch.header();
            assert!(batch.bytes().len() <= BATCH_BYTES_MAX, "{header:?}");
            assert!(header.records_count as usize <= BATCH_RECORDS_MAX, "{header:?}");
            starts.insert(Offset(header.base_offset));
        }
        starts.insert(self.end);

        for Append { records, offsets: Range { start, end }, .. } in &self.appends {
            if is_transaction(records) {
                assert!(starts.contains(start) && starts.contains(end), "{start}..{end} shares a batch");
            } else {
                assert_eq!(starts.range(*start + 1..*end).next(), None, "{start}..{end} is in two batches");
            }
        }
        self.note("shared batch", self.appends.iter().any(|append| !starts.contains(&append.offsets.end)));
    }

    fn check_subscriptions(&mut self) {
        for node in &self.nodes {
            let (last, later) = self.appends[self.rng.usize(..self.appends.len())..].split_first().unwrap();
            let from = last.offsets.end;

            let (mut subscription, mut complete, mut found) = (node.subscribe(from), from, Vec::new());
            while complete < self.end {
                match self.place.run(subscription.next()).unwrap() {
                    Event::Records(records) => found.extend(records.iter().map(encode)),
                    Event::Complete(end) => complete = end,
                    Event::Restart(_) => panic!("the log has all records"),
                }
            }

            // The leader adds NoOp records of its own.
            let has_effect = |record: &&Record| **record != NO_OP;
            let expected = later.iter().flat_map(|append| &append.records).filter(has_effect);
            assert!(found.iter().filter(has_effect).eq(expected), "other records after {from}");
        }
    }

    fn note(&mut self, case: &str, is_reached: bool) {
        self.reached.extend(is_reached.then(|| case.to_owned()));
    }

    fn note_types(&mut self, outcome: &str, records: &[Record]) {
        let types = records.iter().filter_map(|record| decode(record).type_name());
        self.reached.extend(types.map(|name| format!("{outcome} {name}")));
    }
}

fn is_transaction(records: &[Record]) -> bool {
    let bytes: usize = (0..).zip(records).map(|(delta, record)| data_record_bytes(delta, record.len())).sum();
    records.len() > BATCH_RECORDS_MAX || HEADER_BYTES + bytes > BATCH_BYTES_MAX
}

/// It is empty before the bootstrap.
fn deep_copy(image: &Image) -> Vec<Record> {
    let version = image.metadata_version().into_iter();
    version.flat_map(|version| image.snapshot_records_for(version).unwrap()).collect()
}

fn segment(place: &Place, node: &Member) -> Vec<u8> {
    place.at(node.config().metadata_dir().to_path_buf()).read_segment(0)
}

fn batches(segment: &[u8]) -> impl Iterator<Item = Batch<'_>> {
    Batches::new(segment).map(|(_, batch)| batch.unwrap())
}

/// Continues up to `end`.
fn replay(replayer: &mut Replayer, segment: &[u8], end: i64) -> Image {
    for batch in batches(segment).take_while(|batch| batch.header().base_offset < end) {
        replayer.apply_batch_before(&batch, end).unwrap();
    }
    replayer.image().clone()
}
