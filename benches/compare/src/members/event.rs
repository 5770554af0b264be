//! Single events in a large cluster. They have no peer.

use kraftlog_benches::clock::{Spent, shown};
use kraftlog_benches::pairs::medians;
use kraftlog_benches::place::in_new_dir;
use kraftlog_benches::quorum::{Fencing, Restart, Way};
use std::num::NonZeroUsize;
use std::path::Path;

const PARTITIONS: usize = 1_000_000;
const REPETITIONS: usize = 9;

/// What happens, and the number of partitions.
#[derive(Clone, Copy)]
pub(crate) enum Event {
    Fence(usize),
    Restart(usize),
}

impl Event {
    /// The events of a complete run.
    pub(crate) const DEFAULTS: [Event; 2] = [Event::Fence(PARTITIONS), Event::Restart(PARTITIONS)];

    pub(crate) fn parse(text: &str) -> Option<Event> {
        let (word, partitions) = match text.split_once('=') {
            Some((word, number)) => (word, number.parse::<NonZeroUsize>().ok()?.get()),
            None => (text, PARTITIONS),
        };

        match word {
            "fence" => Some(Event::Fence(partitions)),
            "restart" => Some(Event::Restart(partitions)),
            _ => None,
        }
    }

    /// Prints one line for each way.
    pub(crate) fn run(self, base: &Path, ways: &[Way]) {
        match self {
            Event::Fence(partitions) => {
                println!("\nfence={partitions}");
                print_each(ways, |way| in_new_dir(base, |dir| fence(dir, partitions, way)));
            }
            Event::Restart(partitions) => {
                println!("\nrestart={partitions}");
                in_new_dir(base, |dir| {
                    Restart::prepare(dir, partitions);
                    print_each(ways, |way| restart(dir, way));
                });
            }
        }
    }
}

fn print_each(ways: &[Way], measure: impl Fn(Way) -> String) {
    for &way in ways {
        println!("  {:<19} {}", way.name(), measure(way));
    }
}

fn fence(dir: &Path, partitions: usize, way: Way) -> String {
    let fencing = Fencing::start(dir, partitions, way);
    let (times, changes): (Vec<_>, Vec<_>) = (0..REPETITIONS).map(|_| fencing.measure()).unzip();
    fencing.close();

    format!("{}, {} changes", summary(&times), changes[REPETITIONS - 1])
}

fn restart(dir: &Path, way: Way) -> String {
    let restart = Restart::of(dir, way);
    summary(&Vec::from_iter((0..REPETITIONS).map(|_| restart.measure().spent)))
}

fn summary(times: &[Spent]) -> String {
    let Spent { wall, cpu, .. } = medians(times);
    let slowest = times.iter().map(|spent| spent.wall).max().expect("a repetition");

    format!("median {:>8}, {:>8} of CPU, slowest {:>8}", shown(wall), shown(cpu), shown(slowest))
}
