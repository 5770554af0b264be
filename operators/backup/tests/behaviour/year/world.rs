//! A cluster, its two writers, and their troubles.

use crate::support::{Node, START_MS, options, store_on};
use kraftlog_backup::{Line, Retention, Writer, Written};
use kraftlog_core::Offset;
use kraftlog_core::codecs::metadata::NoOpRecord;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::sim::{Errno, Fault, FileSystem, SimDisk};
use std::ops::Range;
use std::time::Duration;

pub(super) const DAY_MS: i64 = 86_400_000;
pub(super) const KEEP_MS: i64 = 20 * DAY_MS;
const RECORDS_PER_STEP: i64 = 3;
/// Steps after a trouble in which no wrong clock and no restore begins. A clock that is wrong most of the time cannot be noticed.
const REST_STEPS: i64 = 6;

/// What happened between two restores.
#[derive(Default)]
pub(super) struct History {
    /// The true time of each record, and the topic that it has made.
    pub(super) records: Vec<(i64, Option<String>)>,
    /// `None` before its first backup.
    pub(super) line: Option<String>,
    /// What its backups have had.
    pub(super) stored: Range<Offset>,
    /// What its writers have reported.
    pub(super) gaps: Vec<Range<Offset>>,
}

/// What a year has reached.
#[derive(Debug, Default)]
pub(super) struct Counts {
    backups: usize,
    removed: usize,
    wrong_clocks: usize,
    outages: usize,
    cluster_down: usize,
    full_disks: usize,
    made_room: usize,
    restores: usize,
    gaps: usize,
    stops: usize,
    most_backups: usize,
    pub(super) right_offsets: usize,
    pub(super) right_times: usize,
    pub(super) doubted_times: usize,
    pub(super) refused_times: usize,
}

pub(super) struct World {
    pub(super) random: fastrand::Rng,
    pub(super) disk: SimDisk,
    pub(super) now_ms: i64,
    pub(super) step_ms: i64,
    pub(super) last_wrong_clock_ms: i64,
    pub(super) histories: Vec<History>,
    pub(super) counts: Counts,
    pub(super) last: Option<Written>,
    node: Node,
    writers: [Writer; 2],
    /// By how much the clocks of the controller and of the writers are wrong.
    skews_ms: (i64, i64),
    /// The number of steps for which each of these lasts.
    wrong_clock: i64,
    outage: i64,
    full_disk: i64,
    rest: i64,
}

fn writer(disk: &SimDisk) -> Writer {
    Writer::new(store_on(disk), Some(Retention::new(Duration::from_millis(KEEP_MS as u64))))
}

impl World {
    pub(super) fn new(seed: u64, step_ms: i64) -> World {
        let node = Node::formatted(seed);
        let disk = SimDisk::new(FileSystem::Weak, seed);
        let records = node.entries.iter().map(|entry| (entry.time_ms, entry.topic.clone())).collect();

        World {
            random: fastrand::Rng::with_seed(seed),
            now_ms: START_MS + 10_000,
            step_ms,
            last_wrong_clock_ms: 0,
            histories: vec![History { records, ..History::default() }],
            counts: Counts::default(),
            last: None,
            node,
            writers: [writer(&disk), writer(&disk)],
            disk,
            skews_ms: (0, 0),
            wrong_clock: 0,
            outage: 0,
            full_disk: 0,
            rest: REST_STEPS,
        }
    }

    pub(super) fn lines(&self) -> Vec<Line> {
        store_on(&self.disk.fork(0)).lines().unwrap()
    }

    pub(super) fn step(&mut self, has_troubles: bool) {
        self.end_troubles();
        if has_troubles {
            self.begin_trouble();
        }

        self.add_records();
        let first = self.random.usize(..2);
        self.back_up(first);
        if self.random.u8(..8) == 0 {
            self.back_up(1 - first);
        }
        self.clean();
    }

    fn end_troubles(&mut self) {
        for steps in [&mut self.wrong_clock, &mut self.outage, &mut self.full_disk, &mut self.rest] {
            *steps = (*steps - 1).max(0);
        }
        if self.wrong_clock == 0 {
            self.skews_ms = (0, 0);
        }
        if self.outage == 0 {
            self.disk.clear_hook();
        }
        if self.full_disk == 0 {
            self.disk.set_capacity(None);
        }
        if self.wrong_clock + self.outage + self.full_disk > 0 && self.rest > 0 {
            self.rest = REST_STEPS;
        }
    }

    fn begin_trouble(&mut self) {
        let steps_per_day = DAY_MS / self.step_ms;
        let steps = |random: &mut fastrand::Rng, days: i64| random.i64(1..=days * steps_per_day);

        match self.random.i64(..).rem_euclid(80 * steps_per_day) {
            0..2 if self.rest == 0 => {
                let skew =
                    self.random.i64(40 * DAY_MS..400 * DAY_MS) * if self.random.bool() { 1 } else { -1 };
                self.skews_ms = [(skew, skew), (skew, skew), (skew, 0), (0, skew)][self.random.usize(..4)];
                self.wrong_clock = steps(&mut self.random, 5);
                self.rest = REST_STEPS;
                self.counts.wrong_clocks += 1;
            }
            4 | 5 => {
                self.outage = steps(&mut self.random, 8);
                self.disk.on_step(|_, _| Some(Fault::Fails(Errno::IO)));
                self.counts.outages += 1;
            }
            6 | 7 => {
                self.full_disk = steps(&mut self.random, 12);
                let used =
                    self.disk.files().values().map(|file| file.len().next_multiple_of(512)).sum::<usize>();
                self.disk.set_capacity(Some(used as u64));
                self.counts.full_disks += 1;
            }
            8 if self.rest == 0 => self.restore(),
            9 if self.rest == 0 && self.random.bool() => {
                self.now_ms += self.random.i64(DAY_MS..30 * DAY_MS);
                self.rest = REST_STEPS;
                self.counts.cluster_down += 1;
            }
            10..14 if self.outage == 0 => self.writers[self.random.usize(..2)] = writer(&self.disk),
            _ => {}
        }
    }

    fn restore(&mut self) {
        let kept = self.node.entries.len() - self.random.usize(..5);
        self.node = self.node.copy_until(kept);
        self.node.elect(1_000_123);
        let id = self.node.snapshot();
        block_on(self.node.log.delete_before(id)).unwrap();

        let records = self.histories.last().unwrap().records[..kept].to_vec();
        self.histories.push(History { records, ..History::default() });
        self.rest = REST_STEPS;
        self.counts.restores += 1;
    }

    fn add_records(&mut self) {
        // While one controller has a wrong clock, another one may lead.
        let skew_ms = if self.skews_ms.1 == 0 && self.random.u8(..3) == 0 { 0 } else { self.skews_ms.0 };

        if skew_ms != 0 {
            self.last_wrong_clock_ms = self.now_ms;
        }

        for _ in 0..RECORDS_PER_STEP {
            self.now_ms += self.step_ms / RECORDS_PER_STEP;
            // The node adds this to each time.
            self.node.now_ms = self.now_ms + skew_ms - 400;
            if self.random.i64(0..20 * DAY_MS / self.step_ms) == 0 {
                self.node.add_topics(1);
            } else {
                self.node.append(NoOpRecord::default().into(), None);
            }

            let topic = self.node.entries.last().unwrap().topic.clone();
            self.histories.last_mut().unwrap().records.push((self.now_ms, topic));
        }
    }

    /// Now and then, the log loses records that no backup has.
    fn clean(&mut self) {
        if self.random.u8(..3) > 0 {
            return;
        }
        self.node.snapshot();
        let stored_end = self.histories.last().unwrap().stored.end;
        let may_lose = self.random.u8(..4) == 0;

        if let Some(place) =
            self.node.snapshots.iter().rposition(|id| may_lose || id.end_offset <= stored_end)
        {
            self.node.snapshots.drain(..place);
            block_on(self.node.log.delete_before(self.node.snapshots[0])).unwrap();
        }
    }

    fn back_up(&mut self, number: usize) {
        let now = Duration::from_millis((self.now_ms + self.skews_ms.1) as u64);
        let written = match self.writers[number].back_up(self.node.path(), &options(), now, &|_| {}) {
            Ok(written) => written,
            Err(error) => return assert!(self.outage > 0 || error.is_full(), "{error}"),
        };
        assert!(written.removal_error.is_none(), "{written:?}");

        let name = &written.backup.name;
        let history = self.histories.last_mut().unwrap();
        let line = written.backup.key.split('/').next().unwrap();
        if history.line.is_none() {
            history.stored.start = name.start;
        }
        assert_eq!(history.line.get_or_insert_with(|| line.to_owned()), line, "a history has one line");
        history.stored.end = name.end;
        history.gaps.extend(written.backup.gap.clone());

        let counts = &mut self.counts;
        counts.backups += usize::from(written.backup.is_new);
        counts.removed += written.removed;
        counts.made_room += usize::from(self.full_disk > 0 && written.removed > 0);
        counts.gaps += usize::from(written.backup.gap.is_some());
        counts.stops += usize::from(!written.stops.is_empty());
        counts.most_backups = counts.most_backups.max(written.objects / 2);

        // Each line that has ended keeps three, and each wrong clock or restore can delay the removal.
        let bound = 2 * KEEP_MS / self.step_ms + 3 * self.histories.len() as i64;
        assert!(written.objects as i64 / 2 <= bound, "{} objects", written.objects);
        self.last = Some(written);
    }
}
