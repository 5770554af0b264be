//! Runs two sides alternately in short bursts. Other work on the machine affects both sides of a pair, and
//! a pair that was disturbed on one side only does not change the median of the ratios.

use crate::clock::{self, Spent};
use std::cell::RefCell;
use std::time::Duration;

/// The result of alternating bursts of two sides.
#[derive(Debug, Clone, Copy)]
pub struct Pairs {
    /// One operation of our side: medians over all bursts.
    pub ours: Spent,
    /// One operation of the other side: medians over all bursts.
    pub theirs: Spent,
    /// Ratio of our duration to theirs: median over all pairs.
    pub ratio: f64,
}

/// Smallest number of pairs, independent of their duration.
const ROUNDS_MIN: usize = 6;
/// After this time, no further pair is started.
const TIME_MAX: Duration = Duration::from_secs(10);

/// Runs up to `rounds` pairs of bursts, and fewer on a slow disk. The side that starts changes from pair to pair. Each side
/// returns the number of operations in its burst, so the two can differ.
///
/// `prepare` makes the buffers of each burst. Its time is not counted, and neither is a rest after each burst.
pub fn alternate<P>(
    rounds: usize,
    prepare: impl FnMut() -> P,
    mut ours: impl FnMut(P) -> usize,
    mut theirs: impl FnMut(P) -> usize,
) -> Pairs {
    let prepare = RefCell::new(prepare);
    let burst = |side: &mut dyn FnMut(P) -> usize| {
        let prepared = prepare.borrow_mut()();
        clock::each(|| side(prepared))
    };
    Pairs::of(&in_turn(rounds, || burst(&mut ours), || burst(&mut theirs)))
}

/// As [`alternate`], for sides that measure themselves. Returns each pair, ours first.
pub fn in_turn(
    rounds: usize,
    mut ours: impl FnMut() -> Spent,
    mut theirs: impl FnMut() -> Spent,
) -> Vec<(Spent, Spent)> {
    let mut times = Vec::with_capacity(rounds);
    // The first burst of each side fills the caches and is not counted.
    ours();
    theirs();
    let from = clock::now();
    // The time limit ends the series only when both sides have started equally often.
    let may_end = |pairs: usize| pairs >= ROUNDS_MIN && pairs.is_multiple_of(2) && from.elapsed() >= TIME_MAX;
    while times.len() < rounds && !may_end(times.len()) {
        // The disk gets the same rest before each burst.
        let rested = |spent| {
            clock::rest(clock::REST_AFTER_BURST);
            spent
        };
        times.push(if times.len() % 2 == 0 {
            (rested(ours()), rested(theirs()))
        } else {
            let theirs = rested(theirs());
            (rested(ours()), theirs)
        });
    }
    times
}

/// Gives each of our `sides` and the other side `rounds` turns, without rests. The side that starts changes from round to round.
/// Returns one result for each of our sides.
pub fn rotate<S>(
    rounds: usize,
    sides: &[S],
    mut ours: impl FnMut(&S) -> Spent,
    mut theirs: impl FnMut() -> Spent,
) -> Vec<Pairs> {
    let mut pairs = vec![Vec::new(); sides.len()];

    for round in 0..rounds {
        // The other side has the last place.
        let mut turns = vec![Spent::default(); sides.len() + 1];
        for place in (0..turns.len()).cycle().skip(round).take(turns.len()) {
            turns[place] = sides.get(place).map_or_else(&mut theirs, &mut ours);
        }

        for (pairs, turn) in pairs.iter_mut().zip(&turns) {
            pairs.push((*turn, turns[sides.len()]));
        }
    }
    pairs.iter().map(|pairs| Pairs::of(pairs)).collect()
}

/// As [`rotate`], for two sides.
pub fn without_rests(rounds: usize, mut ours: impl FnMut() -> Spent, theirs: impl FnMut() -> Spent) -> Pairs {
    rotate(rounds, &[()], |()| ours(), theirs)[0]
}

impl Pairs {
    /// The medians of pairs: ours first, then theirs.
    pub fn of(times: &[(Spent, Spent)]) -> Pairs {
        let (ours, theirs): (Vec<_>, Vec<_>) = times.iter().copied().unzip();
        Pairs {
            ours: medians(&ours),
            theirs: medians(&theirs),
            ratio: median(
                times.iter().map(|(ours, theirs)| ours.wall.div_duration_f64(theirs.wall)).collect(),
            ),
        }
    }
}

/// The median, or 0 if there are no values.
///
/// For an even number of values, it is the geometric mean of the two in the middle. If the side that starts a pair is always
/// slower, half of the ratios are too high and half too low, and each of the two alone would favour one side.
pub fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    match values.len() {
        0 => 0.0,
        len => (values[(len - 1) / 2] * values[len / 2]).sqrt(),
    }
}

/// The value that `percent` of the values are below. 0 if there are no values.
pub fn quantile(mut values: Vec<f64>, percent: usize) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() * percent / 100).copied().unwrap_or_default()
}

/// The median of each time.
pub fn medians(turns: &[Spent]) -> Spent {
    let of = |times: Vec<Duration>| {
        Duration::from_secs_f64(median(times.iter().map(Duration::as_secs_f64).collect()))
    };
    Spent {
        wall: of(turns.iter().map(|turn| turn.wall).collect()),
        cpu: of(turns.iter().map(|turn| turn.cpu).collect()),
        p99: turns.iter().map(|turn| turn.p99).collect::<Option<_>>().map(of),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_is_in_the_middle() {
        assert_eq!(median(vec![3.0, 1.0, 2.0]), 2.0);
        assert_eq!(median(vec![2.0, 0.5, 2.0, 0.5]), 1.0);
        assert_eq!(median(vec![]), 0.0);
        assert_eq!(quantile((0..1000).map(f64::from).collect(), 99), 990.0);
    }

    #[test]
    fn each_side_starts_one_round_and_is_compared_with_the_other_side() {
        let order = RefCell::new(Vec::new());
        let turn = |seconds| {
            order.borrow_mut().push(seconds);
            Spent { wall: Duration::from_secs(seconds), ..Spent::default() }
        };

        let pairs = rotate(3, &[1, 2], |seconds| turn(*seconds), || turn(4));
        assert_eq!(*order.borrow(), [1, 2, 4, 2, 4, 1, 4, 1, 2]);
        assert_eq!([pairs[0].ratio, pairs[1].ratio], [0.25, 0.5]);
    }

    #[test]
    fn both_sides_run_once_more_than_the_rounds_and_in_turn() {
        let order = std::cell::RefCell::new(String::new());
        let side = |name| {
            order.borrow_mut().push(name);
            1
        };
        let pairs = alternate(3, || (), |()| side('o'), |()| side('b'));
        assert_eq!(*order.borrow(), "obobboob");
        assert!(pairs.ratio > 0.0);
    }
}
