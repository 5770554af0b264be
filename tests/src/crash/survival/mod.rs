//! Two properties of whole programs: a `Wal`, a `RaftStore`, an only voter, and three voters of which one lags.
//!
//! 1. [`one_fault`]: after a kill, one fault hits one node. A bit of a file changes, a sector that was durable for two seconds
//!    becomes zero, or a file or the folder of the log vanishes. Then each acknowledged record is there, or that node refuses
//!    and changes no file. The two sound voters go on.
//! 2. [`power_cuts`]: each state that a power cut leaves opens without a refusal, and has each acknowledged record.
//!
//! In both, a store that opens has its last acknowledged hard state, or a later one. No fault is exempt from that.
//!
//! A seed chooses the program and its history. Many cases then begin with copies of that history's disk.
//!
//! A fault is *exempt* only if a power cut before the acknowledgement of the lost record leaves exactly the same files.
//! The simulated disk decides that, and no rule of the engine.
//!
//! Open reads only the end of a log. So a node may also refuse later, when it reads old damage. It has then written its small
//! files, but it must still have each acknowledged record that the fault has left.
//!
//! - `setup`, `records`, `history`, and `moments`: what happens before a case.
//! - `stores` and `voters`: the programs. `files`: a directory as bytes.
//! - `fault` and `cut`: the cases. `restart`: what must hold after one.
//!
//! The options are the defaults, but for small segments, their preallocation, and sometimes a short retention.

mod cut;
mod fault;
mod files;
mod history;
mod moments;
mod records;
mod restart;
mod setup;
mod stores;
mod voters;

pub use cut::{CutDirectory, directories_for_kafka};

use cut::Cut;
use fault::Fault;
use history::History;
use restart::{Broken, Outcome};
use setup::Setup;
use std::collections::BTreeMap;
use std::fmt;

/// The number of cases of each property for one seed.
pub const CASES_FOR_A_SEED: u64 = 40;

/// The results of the cases of one property.
#[derive(Debug, Default)]
pub struct Results {
    /// How often each program had each outcome.
    pub counts: BTreeMap<(&'static str, &'static str), u64>,
    /// Each one names its seed and its case.
    pub violations: Vec<String>,
}

/// Tries the faults of this seed.
pub fn one_fault(seed: u64, results: &mut Results) {
    let Some((setup, history, mut rng)) = history_of(seed, results) else { return };

    for _ in 0..CASES_FOR_A_SEED {
        let fault = Fault::any(&history, &mut rng);
        let disk = fault.apply(&history);

        match restart::after_fault(&history, disk.fork(0), fault.node, &mut rng.fork()) {
            Ok(outcome) => results.count(setup, outcome),
            Err(Broken::Lost { record, .. }) if history.power_cut_leaves(&disk, fault.node, record) => {
                results.count(setup, Outcome::Exempt);
            }
            Err(broken) => results.violate(seed, setup, format_args!("{fault}: {broken}")),
        }
    }
}

/// Tries the power cuts of this seed.
pub fn power_cuts(seed: u64, results: &mut Results) {
    let Some((setup, history, mut rng)) = history_of(seed, results) else { return };

    for _ in 0..CASES_FOR_A_SEED {
        let cut = Cut::any(&history, &mut rng);

        match restart::after_power_cut(&history, cut.disk(), cut.moment.promised, &mut rng.fork()) {
            Ok(outcome) => results.count(setup, outcome),
            Err(broken) => results.violate(seed, setup, format_args!("{cut}: {broken}")),
        }
    }
}

/// `None` if the history itself is a violation.
fn history_of(seed: u64, results: &mut Results) -> Option<(Setup, History, fastrand::Rng)> {
    let mut rng = fastrand::Rng::with_seed(seed);
    let setup = Setup::any(seed, &mut rng);

    let history = History::run(setup, &mut rng);
    let history =
        history.map_err(|what| results.violate(seed, setup, format_args!("its history: {what}"))).ok()?;
    Some((setup, history, rng))
}

impl Results {
    /// The cases without a violation, and the exempt ones among them.
    pub fn passed_and_exempt(&self) -> (u64, u64) {
        let exempt = self.counts.iter().filter(|((_, outcome), _)| *outcome == Outcome::Exempt.name());
        (self.counts.values().sum(), exempt.map(|(_, count)| count).sum())
    }

    fn count(&mut self, setup: Setup, outcome: Outcome) {
        *self.counts.entry((setup.program.name(), outcome.name())).or_default() += 1;
    }

    fn violate(&mut self, seed: u64, setup: Setup, what: fmt::Arguments<'_>) {
        self.violations.push(format!("SEEDS={seed}, {}, {what}", setup.program.name()));
    }
}

impl fmt::Display for Results {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for ((program, outcome), count) in &self.counts {
            writeln!(f, "{count:>6}  {program}: {outcome}")?;
        }

        let (passed, exempt) = self.passed_and_exempt();
        write!(
            f,
            "{} cases hold, {exempt} are exempt, {} do not hold",
            passed - exempt,
            self.violations.len()
        )
    }
}
