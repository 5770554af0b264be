//! A start directly after the end of a member in the same process.

use super::nodes::*;
use crate::support::sim_node::begin_and_drop;
use crate::support::{Place, run_on_sim};
use kraftlog::bare_log::LogError;
use kraftlog::prelude::*;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::Ordering;
use std::task::Poll;

/// Drops `work` when it has to wait for the nth time.
async fn at_most<T>(mut polls: u32, work: impl Future<Output = T>) -> Option<T> {
    let mut work = pin!(work);
    let limited = poll_fn(|context| {
        polls -= 1;
        match work.as_mut().poll(context) {
            Poll::Pending if polls == 0 => Poll::Ready(None),
            polled => polled.map(Some),
        }
    });
    limited.await
}

/// The configuration of a formatted only voter, which also has a data directory.
fn with_two_directories(place: &Place) -> NodeConfig {
    let dirs = format!("{},{}", place.path().display(), place.path().join("data").display());
    let settings = [
        ("process.roles", "controller"),
        ("node.id", "1"),
        ("log.dirs", &dirs),
        ("listeners", "CONTROLLER://host:9093"),
        ("controller.quorum.voters", "1@host:9093"),
        ("controller.listener.names", "CONTROLLER"),
    ];
    let config = NodeConfig::from_properties(&settings.into_iter().collect()).unwrap();

    place.run(formatted(place, FormatRequest::new(config.clone(), CLUSTER)).close()).unwrap();
    config
}

on_every_backend! {
    // After `?` or the abort of a task, one of three starts failed with `Locked`.
    fn a_start_waits_for_a_member_that_was_dropped(place: &Place) {
        let config = with_two_directories(place);
        place.run(async {
            for round in 0..10 {
                let node = builder(place, config.clone()).start().await.unwrap();
                let leadership = lead(&node, &[]).await;
                assert_eq!(topics(&node).await.len(), round);

                let end = leadership.append([topic(&round.to_string())]).unwrap().committed().await.unwrap();
                if round % 2 == 1 {
                    node.loader().wait_for(end).await.unwrap();
                    begin_and_drop(node.loader().write_snapshot()).await;
                }
            }
            builder(place, config).start().await.unwrap().close().await.unwrap();
        });
    }

    fn a_start_waits_for_a_start_that_was_dropped(place: &Place) {
        let config = with_two_directories(place);
        place.run(async {
            for polls in 1..=12 {
                drop(at_most(polls, builder(place, config.clone()).start()).await.transpose().unwrap());
                builder(place, config.clone()).start().await.unwrap().close().await.unwrap();
            }
        });
    }

    fn a_start_beside_a_handle_of_a_living_member_is_refused(place: &Place) {
        let node = voter(place, 1, 1);
        let (config, loader) = (node.config().clone(), node.loader().clone());
        let refusal = || place.run(builder(place, config.clone()).start()).unwrap_err().kind();

        assert_eq!(refusal(), ErrorKind::Locked);
        drop(node);
        assert_eq!(refusal(), ErrorKind::Locked);

        drop(loader);
        place.run(start(place, config).close()).unwrap();
    }

    fn a_start_waits_for_a_close_that_was_dropped_while_the_member_still_exists(place: &Place) {
        let config = with_two_directories(place);
        place.run(async {
            let node = builder(place, config.clone()).start().await.unwrap();
            let _leadership = lead(&node, &[]).await;
            begin_and_drop(node.close()).await;

            builder(place, config).start().await.unwrap().close().await.unwrap();
        });
    }

    fn a_second_close_waits_for_the_end_and_succeeds(place: &Place) {
        let config = with_two_directories(place);
        for polls in [1, u32::MAX] {
            let node = start(place, config.clone());
            place.run(async {
                at_most(polls, node.close()).await.transpose().unwrap();
                node.close().await.unwrap();
            });
            assert!(config.all_dirs().iter().all(|dir| place.rt.lock_dir(dir).is_ok()));
        }
    }
}

#[test]
fn each_close_reports_the_failure_of_the_first() {
    run_on_sim(|place| {
        let (place, faults) = place.faulty();
        let (node, leadership) = only_leader(&place, |_| {});
        faults.sync_fails.store(true, Ordering::SeqCst);

        place.run(async {
            leadership.append([topic("lost")]).unwrap().committed().await.unwrap_err();
            begin_and_drop(node.close()).await;
            for _ in 0..2 {
                let error = node.close().await.unwrap_err();
                assert!(matches!(error.downcast_ref(), Some(LogError::Fenced(_))), "{error:?}");
            }
        });
    });
}
