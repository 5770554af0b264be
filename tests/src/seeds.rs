//! The seeds of a random test, if they can be chosen. They come from one environment variable, `SEEDS`:
//!
//! | | a test tries |
//! |---|---|
//! | not set | its default seeds |
//! | `SEEDS=7` | only seed 7 |
//! | `SEEDS=10..20` | the seeds 10 to 19 |
//! | `SEEDS=1000..` | as many seeds as by default, beginning at 1000 |
//!
//! A test that needs only one seed takes the first one. A test that fails prints the `SEEDS=N` that repeats the failure.

use std::ops::Range;

/// The seeds that `SEEDS` names, or `default` if it is not set.
///
/// # Panics
/// If `SEEDS` has another form or names no seed. So no test passes without running a case.
pub fn seeds(default: Range<u64>) -> Range<u64> {
    let Some(text) = std::env::var_os("SEEDS") else { return default };
    let text = text.to_string_lossy();

    parse(&text, default.end - default.start).unwrap_or_else(|| {
        panic!("SEEDS is `{text}`; give one seed (7), a range that is not empty (10..20), or the first seed (1000..)")
    })
}

/// As [`seeds`], and prints each seed before the test uses it. The last one in the output repeats a failure.
pub fn each_seed(default: Range<u64>) -> impl Iterator<Item = u64> {
    seeds(default).inspect(|seed| println!("SEEDS={seed}"))
}

/// As [`each_seed`], for a test that needs only one.
pub fn first_seed(default: u64) -> u64 {
    each_seed(default..default.saturating_add(1)).next().expect("no range of seeds is empty")
}

fn parse(text: &str, default_count: u64) -> Option<Range<u64>> {
    let number = |text: &str| text.parse::<u64>().ok();
    let from = |first: u64, count: u64| Some(first..first.checked_add(count)?);

    let seeds = match text.split_once("..") {
        None => from(number(text)?, 1)?,
        Some((first, "")) => from(number(first)?, default_count)?,
        Some((first, end)) => number(first)?..number(end)?,
    };
    (!seeds.is_empty()).then_some(seeds)
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn a_seed_a_range_and_a_first_seed_are_accepted() {
        assert_eq!(parse("7", 40), Some(7..8));
        assert_eq!(parse("10..20", 40), Some(10..20));
        assert_eq!(parse("1000..", 40), Some(1000..1040));
    }

    #[test]
    fn other_text_and_empty_ranges_are_refused() {
        for text in ["", "x", "-1", "3 7", "..", "..5", "1..=5", "1...5", "1..2..3", "5..5", "6..5"] {
            assert_eq!(parse(text, 40), None, "`{text}`");
        }
    }

    #[test]
    fn seeds_do_not_wrap_around() {
        assert_eq!(parse(&u64::MAX.to_string(), 40), None);
        assert_eq!(parse(&format!("{}..", u64::MAX - 39), 40), None);
    }
}
