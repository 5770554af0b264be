//! The limit of a queue.

use super::*;
use crate::commands::observe::span::Start;
use kraftlog_image::{Image, Replayer};

fn image(end_offset: u64) -> Image {
    let mut replayer = Replayer::default();
    replayer.advance(end_offset.cast_signed(), 1);
    replayer.image().clone()
}

#[test]
fn a_full_queue_has_each_offset_once_and_says_what_it_has_merged_and_dropped() {
    let mut queue = Queue::default();
    let mut end = 0;
    let mut events = 0;
    let mut merged = 0;

    for number in 0..5000 {
        queue
            .add(number, Job::Changes(Span::new(Start::Image(image(number)), image(number + 1), Vec::new())));
        queue.add(number, Job::Event(Event::warning("text")));
    }
    assert_eq!(queue.jobs.len(), JOBS_MAX + 2);

    while let Some((_, job)) = queue.begin_job() {
        match job {
            Job::Changes(Span { from: Start::Image(from), to, is_merged, .. }) => {
                assert_eq!(
                    (from.provenance().end_offset, is_merged),
                    (end, to.provenance().end_offset > end + 1)
                );
                end = to.provenance().end_offset;
                merged += usize::from(is_merged);
            }
            Job::Dropped(count) => events += count,
            _ => events += 1,
        }
    }

    assert_eq!((end, events, merged), (5000, 5000, 1));
}
