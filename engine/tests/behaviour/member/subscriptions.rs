//! What a subscriber gets of transactions and snapshots.

use super::nodes::*;
use crate::support::records::{abort, begin, end, value};
use crate::support::{Place, each_seed};
use futures_util::FutureExt;
use kraftlog::prelude::*;
use kraftlog_io::sim::Latency;

/// The topics up to this offset, with "restart" for a restart; and each offset at which the state was complete.
async fn read(subscription: &mut Subscription, end: Offset) -> (Vec<String>, Vec<Offset>) {
    let (mut names, mut complete) = (Vec::new(), Vec::new());
    while complete.last() < Some(&end) {
        // A first try is dropped, as by a timeout.
        let event = match subscription.next().now_or_never() {
            Some(event) => event,
            None => subscription.next().await,
        };
        match event.unwrap() {
            Event::Restart(_) => names.push("restart".to_owned()),
            Event::Complete(end) => complete.push(end),
            Event::Records(records) => names.extend(records.iter().filter_map(|record| match record {
                MetadataRecord::Topic(topic) => Some(topic.name.to_owned()),
                _ => None,
            })),
        }
    }
    (names, complete)
}

fn names(prefix: &str) -> Vec<String> {
    (0..2 * BATCH_RECORDS_MAX + 1).map(|number| format!("{prefix}-{number:02}")).collect()
}

on_every_backend! {
    fn a_transaction_comes_whole_or_never(place: &Place) {
        let [one, two, three] = voters(place);
        place.run(async {
            let old = lead(&one, &[&two, &three]).await;
            let start = one.ends().end;
            let mut subscription = two.subscribe(start);

            // All but the End record is committed.
            let (aborted, kept) = (names("aborted"), names("kept"));
            let _ = old.append(aborted.iter().map(|name| topic(name))).unwrap();
            fetch_up_to(&one, &two, queued_end(&old) - 1).await;
            assert_eq!(one.ends().high_watermark, queued_end(&old) - 1);

            let new = lead(&two, &[&three]).await;
            let begun = two.ends().end + 1;
            let _ = new.append(kept.iter().map(|name| topic(name))).unwrap();
            let end = queued_end(&new);
            catch_up(&two, &three).await;

            let (found, complete) = read(&mut subscription, end).await;
            assert_eq!((found, topics(&three).await), (kept.clone(), kept));
            assert!(complete.ends_with(&[begun, end]), "{complete:?}");
        });
    }

    fn a_subscriber_that_is_behind_the_log_starts_again_from_the_snapshot(place: &Place) {
        let one = voter(place, 1, 1);
        place.run(async {
            let leadership = lead(&one, &[]).await;
            let commit = async |name| leadership.append([topic(name)]).unwrap().committed().await.unwrap();
            let mut slow = one.subscribe(Offset(i64::MIN));
            let first_end = commit("a").await;
            assert_eq!(read(&mut slow, first_end).await.0, ["a"]);

            commit("b").await;
            let id = compact(&one).await;
            let mut ahead = one.subscribe(id.end_offset + 1);
            commit("c").await;
            let end = commit("d").await;

            let (mut found, complete) = read(&mut slow, end).await;
            found[1..3].sort();
            assert_eq!(found, ["restart", "a", "b", "c", "d"]);
            assert_eq!(complete[0], id.end_offset);
            assert!(matches!(one.subscribe(first_end).next().await, Ok(Event::Restart(from)) if from == Some(id)));
            assert_eq!(read(&mut one.subscribe(id.end_offset), end).await.0, ["c", "d"]);
            assert_eq!(read(&mut ahead, end).await.0, ["d"]);
        });
    }

    fn a_snapshot_ends_the_transaction_whose_end_a_subscriber_has_missed(place: &Place) {
        let [one, two, three] = voters(place);
        place.run(async {
            let leadership = lead(&one, &[&two, &three]).await;
            let mut subscription = two.subscribe(one.ends().end);
            let mut expected = names("kept");
            let _ = leadership.append(expected.iter().map(|name| topic(name))).unwrap();

            // The subscriber gets the NoOp record, and then finds the transaction open.
            fetch_up_to(&one, &two, queued_end(&leadership) - 1).await;
            read(&mut subscription, two.ends().high_watermark - expected.len() as i64 - 1).await;
            assert!(subscription.next().now_or_never().is_none());

            catch_up(&one, &three).await;
            compact(&one).await;
            let _ = leadership.append([topic("later")]).unwrap();
            catch_up(&one, &two).await;

            let (mut found, _) = read(&mut subscription, queued_end(&leadership)).await;
            found.sort();
            expected.extend(["later".to_owned(), "restart".to_owned()]);
            assert_eq!(found, expected);
        });
    }

    fn a_wrong_record_is_never_skipped(place: &Place) {
        let cut_topic = value(topic("cut"))[..6].to_vec();
        for wrong in [vec![end()], vec![begin(), begin()], vec![cut_topic]] {
            let one = voter(&place.another(), 1, 1);
            place.run(async {
                let leadership = lead(&one, &[]).await;
                let mut subscription = one.subscribe(one.ends().end);
                for records in [wrong, vec![value(topic("a"))]] {
                    let _ = one.unchecked_log().append_records(leadership.epoch(), records).unwrap();
                }

                for _ in 0..2 {
                    assert_eq!(subscription.next().await.unwrap_err().kind(), ErrorKind::Corrupt);
                }
                // The leadership does not know the state after records that have bypassed it.
                assert!(leadership.append([topic("b")]).is_err() && one.election().leader.is_none());
            });
        }
    }
}

/// Kafka puts markers anywhere in its batches.
#[test]
fn each_first_offset_gives_what_takes_effect_from_there_on() {
    for seed in each_seed(0..10) {
        let (place, mut rng) = (Place::simulated(seed, Latency::None), fastrand::Rng::with_seed(seed));
        let one = voter(&place, 1, 1);
        let leadership = place.run(lead(&one, &[]));
        let start = one.ends().end;

        // Each topic with the offset of the record with which it takes effect.
        let (mut records, mut effects, mut inside) = (Vec::new(), Vec::new(), Vec::new());
        for step in 0..15 {
            let last = rng.choice([None, Some(end()), Some(abort())]).unwrap();
            let count = if last.is_some() { rng.usize(..5) } else { 1 };
            let names = Vec::from_iter((0..count).map(|number| format!("{step}-{number}")));

            let first = start + records.len() as i64;
            records.extend(last.is_some().then(begin));
            records.extend(names.iter().map(|name| value(topic(name))).chain(last.clone()));
            let at = start + records.len() as i64 - 1;
            inside.push(first + 1..=at);
            effects.extend(names.into_iter().filter(|_| last != Some(abort())).map(|name| (at, name)));
        }
        for batch in records.chunk_by(|_, _| rng.bool()).flat_map(|batch| batch.chunks(BATCH_RECORDS_MAX)) {
            let _ = one.unchecked_log().append_records(leadership.epoch(), batch).unwrap();
        }

        let end = start + records.len() as i64;
        for from in (start.0..end.0).map(Offset) {
            let (found, complete) = place.run(read(&mut one.subscribe(from), end));
            let expected = effects.iter().filter(|(at, _)| *at >= from).map(|(_, name)| name.clone());

            assert_eq!(found, Vec::from_iter(expected), "SEEDS={seed}, from {from}");
            assert!(
                !complete.iter().any(|end| inside.iter().any(|range| range.contains(end))),
                "SEEDS={seed}"
            );
        }
    }
}
