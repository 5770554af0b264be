//! What a program does before its case: appends, rests, snapshots, and restarts. The history ends with a kill.

use super::files::Files;
use super::moments::{self, Moment, Promised, Recording, durable_files};
use super::records::{LogEnd, Record};
use super::setup::{Program, Setup, dir};
use super::stores::Stored;
use super::voters::Voters;
use kraftlog::{NodeId, Offset};
use kraftlog_io::sim::{Latency, Machine, SECTOR_BYTES, SimDisk};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// A fault may zero a sector that was durable for this long.
const SETTLED_AFTER: Duration = Duration::from_secs(2);

/// From this size on, one more byte in a record is one more byte in its batch.
const PADDING_BYTES_MIN: usize = 200;

/// A program on its machine.
pub(super) trait Running {
    /// The node that takes the next append.
    fn writer(&self) -> Result<(NodeId, LogEnd), String>;

    /// Queues one append for each record, and then waits for each. `acknowledge` gets its end offset.
    fn append(&self, records: &[Record], acknowledge: &mut dyn FnMut(Offset)) -> Result<(), String>;

    /// Queues an append for which nobody waits.
    fn begin_append(&self, record: &Record) -> Result<(), String>;

    /// Replaces the records before `end` by a snapshot. `state` has them all.
    fn compact(&self, end: Offset, state: &[Record]) -> Result<(), String>;

    /// Saves this number as the hard state of a store.
    fn vote(&self, _number: usize, _acknowledge: &mut dyn FnMut()) -> Result<(), String> {
        unreachable!("a voter decides by itself when it votes");
    }

    fn close(&self) -> Result<(), String>;

    /// From now on, this node gets no message, and sends none.
    fn cut_off(&self, node: NodeId);
}

pub(super) struct History {
    pub(super) setup: Setup,
    /// The acknowledged records, in their order.
    pub(super) records: Vec<Record>,
    /// The end offset of each of them.
    pub(super) ends: Vec<Offset>,
    pub(super) promised: Promised,
    pub(super) moments: Vec<Moment>,
    /// What the kill has left.
    pub(super) disk: SimDisk,
    pub(super) nodes: BTreeMap<NodeId, KilledNode>,
}

pub(super) struct KilledNode {
    pub(super) files: Files,
    /// What was durable two seconds before the kill.
    pub(super) settled: Files,
}

/// A history while it happens.
struct Writer<'a> {
    setup: Setup,
    rng: &'a mut fastrand::Rng,
    recording: Arc<Mutex<Recording>>,
    records: Vec<Record>,
    ends: Vec<Offset>,
    /// Also those that were never acknowledged.
    records_made: usize,
    /// The number of records at the last snapshot.
    compacted: usize,
    lagging: Option<NodeId>,
    /// When the lagging node was killed, unless it is only cut off.
    early_kill: Option<Duration>,
}

impl History {
    pub(super) fn run(setup: Setup, rng: &mut fastrand::Rng) -> Result<History, String> {
        let mut disk = setup.formatted_disk(rng.u64(..));
        let runs = rng.usize(1..=3);
        let lags_from = rng.usize(..runs);
        let mut writer = Writer {
            setup,
            rng,
            recording: Arc::default(),
            records: Vec::new(),
            ends: Vec::new(),
            records_made: 0,
            compacted: 0,
            lagging: None,
            early_kill: None,
        };

        for run in 0..runs {
            let begins_lag = setup.program == Program::ThreeVoters && run == lags_from;
            disk = writer.run_machine(disk, begins_lag, run + 1 == runs)?;
        }

        let Recording { moments, promised, time_before: end, killed } =
            std::mem::take(&mut *writer.recording.lock());
        let nodes = setup.nodes().into_iter().map(|node| {
            let kill = writer.early_kill.filter(|_| killed == Some(node)).unwrap_or(end);
            // The first later moment shows the disk as it was at that time.
            let then = moments.iter().find(|moment| moment.time + SETTLED_AFTER > kill);
            let settled = durable_files(then.map_or(&disk, |moment| &moment.disk), node);
            (node, KilledNode { files: Files::of(&disk, node), settled })
        });

        let nodes = nodes.collect();
        Ok(History { setup, records: writer.records, ends: writer.ends, promised, moments, disk, nodes })
    }

    /// True if a power cut before the acknowledgement of this record can leave exactly the files that the node has on this disk.
    pub(super) fn power_cut_leaves(&self, disk: &SimDisk, node: NodeId, record: usize) -> bool {
        let (files, dir) = (Files::of(disk, node), dir(node));

        let earlier = self.moments.iter().rev().filter(|moment| moment.promised.acknowledged <= record);
        earlier
            .filter(|moment| moment.step.path.starts_with(&dir))
            .any(|moment| moment.can_leave(&files, node))
    }
}

impl Writer<'_> {
    /// Starts the program, lets it work, and returns the disk after its end.
    fn run_machine(&mut self, disk: SimDisk, begins_lag: bool, is_last: bool) -> Result<SimDisk, String> {
        let machine = Machine::with_disk(disk, Latency::Between(1, 300), self.rng.u64(..));
        moments::record(&machine, &self.recording);
        let worked = self.start(&machine).and_then(|program| {
            self.work(&machine, &*program, begins_lag)?;
            self.end(&machine, &*program, is_last)?;
            Ok(machine.disk().fork(0))
        });

        machine.disk().clear_hook();
        self.recording.lock().time_before += machine.rt().monotonic();
        worked
    }

    fn start<'m>(&self, machine: &'m Machine) -> Result<Box<dyn Running + 'm>, String> {
        if self.setup.program.is_store() {
            return Ok(Box::new(Stored::open(machine, self.setup)?));
        }

        let voters = Voters::new(machine, self.setup);
        self.lagging.inspect(|node| voters.cut_off(*node));
        let killed = self.recording.lock().killed;
        for node in self.setup.nodes().into_iter().filter(|node| Some(*node) != killed) {
            voters.start(node)?;
        }

        voters.writer()?;
        Ok(Box::new(voters))
    }

    fn work(&mut self, machine: &Machine, program: &dyn Running, begins_lag: bool) -> Result<(), String> {
        // Without a step, the last batch of a voter is a control batch.
        let steps = if self.records.is_empty() || self.rng.u8(..4) > 0 { self.rng.usize(1..8) } else { 0 };
        let steps_before_lag = self.rng.usize(..=steps);

        (0..steps_before_lag).try_for_each(|_| self.step(machine, program))?;
        if begins_lag {
            self.begin_lag(machine, program)?;
        }
        (steps_before_lag..steps).try_for_each(|_| self.step(machine, program))
    }

    fn step(&mut self, machine: &Machine, program: &dyn Running) -> Result<(), String> {
        match self.rng.u8(..12) {
            0 => self.rest(machine),
            1 | 2 if self.compacted < self.records.len() => self.compact(program)?,
            3 | 4 => self.append_steadily(machine, program)?,
            5..=7 => self.append_at_end_of_sector(machine, program)?,
            8 | 9 => {
                let sizes = Vec::from_iter((0..self.rng.u8(2..6)).map(|_| self.any_size() / 2));
                self.append(program, &sizes)?;
            }
            _ => {
                let size = self.any_size();
                self.append(program, &[size])?;
            }
        }

        if self.setup.program.is_store() && self.rng.u8(..3) == 0 {
            self.vote(program)?;
        }
        Ok(())
    }

    fn vote(&self, program: &dyn Running) -> Result<(), String> {
        let number = self.recording.lock().promised.vote + 1;
        program.vote(number, &mut || self.recording.lock().promised.vote = number)
    }

    /// Without any of these steps, the kill comes directly after an acknowledgement.
    fn end(&mut self, machine: &Machine, program: &dyn Running, is_last: bool) -> Result<(), String> {
        match self.rng.u8(..6) {
            0 | 1 => self.rest(machine),
            2 => {
                self.begin_append(program)?;
                sleep(machine, Duration::from_micros(self.rng.u64(..4000)));
            }
            3 if !is_last => program.close()?,
            // The two slots of the state record then have different votes, and `kraftlog.state` knows at most the first.
            3 | 4 if self.setup.program.is_store() => (0..2).try_for_each(|_| self.vote(program))?,
            _ => {}
        }
        Ok(())
    }

    /// The node may be the leader, and may keep a record that the others never get.
    fn begin_lag(&mut self, machine: &Machine, program: &dyn Running) -> Result<(), String> {
        let node = NodeId(self.rng.i32(1..=3));
        if self.rng.u8(..3) == 0 {
            self.begin_append(program)?;
        }
        program.cut_off(node);
        self.lagging = Some(node);

        sleep(machine, Duration::from_micros(self.rng.u64(..10_000)));
        if self.rng.u8(..3) > 0 {
            let mut recording = self.recording.lock();
            recording.killed = Some(node);
            self.early_kill = Some(recording.time_before + machine.rt().monotonic());
        }

        let size = self.any_size();
        self.append(program, &[size])
    }

    fn rest(&mut self, machine: &Machine) {
        sleep(machine, SETTLED_AFTER + Duration::from_millis(self.rng.u64(1..2000)));
    }

    fn compact(&mut self, program: &dyn Running) -> Result<(), String> {
        let frees = self.setup.program.is_store() && !self.setup.keeps_state;
        let count =
            if frees { self.rng.usize(self.compacted + 1..=self.records.len()) } else { self.records.len() };
        self.compacted = count;

        if frees {
            self.recording.lock().promised.freed = count;
        }
        program.compact(self.ends[count - 1], &self.records[..count])
    }

    /// After a large append, many small ones have fewer bytes than one group may have. The log never rests between them.
    fn append_steadily(&mut self, machine: &Machine, program: &dyn Running) -> Result<(), String> {
        self.append(program, &[self.size_max()])?;

        let pause = Duration::from_millis(self.rng.u64(..500));
        for _ in 0..self.rng.u8(4..16) {
            sleep(machine, pause);
            let size = self.rng.usize(..100);
            self.append(program, &[size])?;
        }
        Ok(())
    }

    /// Lets a batch begin in the last bytes of a sector, or the one before it end in the first bytes of the next sector.
    fn append_at_end_of_sector(&mut self, machine: &Machine, program: &dyn Running) -> Result<(), String> {
        self.append(program, &[PADDING_BYTES_MIN])?;
        let batches = Files::of(machine.disk(), program.writer()?.0).batches();
        let last = batches.last().ok_or("the log lacks its last append")?;

        let target = match self.rng.u8(..4) {
            0 => self.rng.usize(SECTOR_BYTES - 64..SECTOR_BYTES + 8),
            1 => self.rng.usize(SECTOR_BYTES - 22..SECTOR_BYTES),
            _ => self.rng.usize(SECTOR_BYTES - 11..=SECTOR_BYTES - 8),
        };
        let missing =
            (target + SECTOR_BYTES - (last.bytes.end + last.bytes.len()) % SECTOR_BYTES) % SECTOR_BYTES;
        let sizes = [PADDING_BYTES_MIN + missing, self.any_size()];

        // The two batches of a store can be in one group. Those of a leader would become one batch.
        if self.setup.program.is_store() && self.rng.bool() {
            return self.append(program, &sizes);
        }
        sizes.chunks(1).try_for_each(|size| self.append(program, size))
    }

    fn append(&mut self, program: &dyn Running, sizes: &[usize]) -> Result<(), String> {
        let (_, end) = program.writer()?;
        let records = Vec::from_iter(sizes.iter().map(|size| self.new_record(*size, end)));

        program.append(&records, &mut |end| {
            self.ends.push(end);
            self.recording.lock().promised.acknowledged += 1;
        })?;
        self.records.extend(records);
        Ok(())
    }

    fn begin_append(&mut self, program: &dyn Running) -> Result<(), String> {
        let (size, (_, end)) = (self.any_size(), program.writer()?);
        program.begin_append(&self.new_record(size, end))
    }

    fn new_record(&mut self, bytes: usize, end: LogEnd) -> Record {
        self.records_made += 1;
        Record::any(self.records_made, bytes, end, self.rng)
    }

    fn any_size(&mut self) -> usize {
        let most = [100, 1000, self.size_max()][self.rng.usize(..3)];
        self.rng.usize(..=most)
    }

    fn size_max(&self) -> usize {
        (self.setup.segment_bytes / 3).min(10_000)
    }
}

fn sleep(machine: &Machine, time: Duration) {
    machine.block_on(machine.rt().sleep(time));
}
