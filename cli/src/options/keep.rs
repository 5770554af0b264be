//! The value of `--keep`.
//!
//! The unit `m` means minutes here, but months in other backup tools. So it gets a warning, and cannot remove a long history.

use crate::options::point::duration;
use kraftlog_backup::Retention;
use std::num::NonZeroUsize;
use std::str::FromStr;
use std::time::Duration;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

#[derive(Clone, Copy)]
pub(crate) struct Keep {
    age: Duration,
    may_mean_months: bool,
}

impl FromStr for Keep {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Keep, Self::Err> {
        let age = duration(text).map_err(|_| {
            "write a number above zero and its unit, such as 15min, 12h, or 30d; write months and years in days"
        })?;

        // ISO 8601 has different forms for the two: PT6M and P6M.
        let is_iso = text.contains(['P', 'p']);
        let mut units = text.split(|letter: char| !letter.is_alphabetic());
        Ok(Keep { age, may_mean_months: !is_iso && units.any(|unit| unit == "m") })
    }
}

impl Keep {
    pub(crate) fn retention(self, at_least: NonZeroUsize) -> Retention {
        let mut retention = Retention::new(self.age);
        retention.at_least = at_least;
        if self.may_mean_months {
            retention.age_max = self.age.saturating_add(DAY);
        }
        retention
    }

    pub(crate) fn warning(self) -> Option<String> {
        let text = "in --keep, m means minutes, not months. Write min for minutes, as in 6min, or days for months, as in 180d. \
                    With m, a backup that is more than a day older than --keep stays, and so do all after it";
        self.may_mean_months.then(|| text.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::Keep;

    #[test]
    fn only_the_unit_m_may_mean_months() {
        let warns = |text: &str| text.parse::<Keep>().expect(text).warning().is_some();

        for text in ["6m", "6 m", "+6m", "1.5m", "15d6m", "6m 30s"] {
            assert!(warns(text), "{text}");
        }
        for text in ["6min", "6 minutes", "6ms", "PT6M", "pt6m", "180d"] {
            assert!(!warns(text), "{text}");
        }
    }
}
