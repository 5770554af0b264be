//! What the controllers have shown recently. One that starts or stops fails in the same ways as wrong settings do.

use crate::wire::Address;
use std::time::Duration;
use tokio::time::Instant;

/// A controller that stops still accepts connections and closes them, and so does a proxy in front of it.
const CHANGE_OF_LEADER: Duration = Duration::from_secs(60);
/// A controller shows its features before it knows its users and ACLs.
const REST_OF_LOADING: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Recent {
    served_at: Option<Instant>,
    loading: Vec<(Address, Instant)>,
}

impl Recent {
    /// A leader has answered a Fetch.
    pub(super) fn served(&mut self, now: Instant) {
        self.served_at = Some(now);
    }

    /// This controller has not loaded its metadata yet, or does not even listen.
    pub(super) fn loading(&mut self, address: &Address, now: Instant) {
        self.loading.retain(|(other, at)| other != address && now < *at + REST_OF_LOADING);
        self.loading.push((address.clone(), now));
    }

    pub(super) fn have_settings_worked(&self, now: Instant) -> bool {
        self.served_at.is_some_and(|at| now < at + CHANGE_OF_LEADER)
    }

    pub(super) fn may_be_loading(&self, address: &Address, now: Instant) -> bool {
        self.loading.iter().any(|(other, at)| other == address && now < *at + REST_OF_LOADING)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_settings_are_excused_only_for_a_time_and_not_by_the_start_of_another_controller() {
        let (mut recent, start) = (Recent::default(), Instant::now());
        let [first, second, third] = [1, 2, 3].map(|port| Address::new("host", port).unwrap());
        assert!(!recent.have_settings_worked(start));
        recent.served(start);
        recent.loading(&first, start);
        recent.loading(&second, start);
        let excused = |seconds| {
            let now = start + Duration::from_secs(seconds);
            (recent.may_be_loading(&first, now), recent.have_settings_worked(now))
        };
        assert_eq!(
            [9, 10, 59, 60].map(excused),
            [(true, true), (false, true), (false, true), (false, false)]
        );
        assert!(!recent.may_be_loading(&third, start));
    }
}
