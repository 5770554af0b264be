//! The rest of a loader between two images.

use super::*;

/// Each look at the simulated clock moves it by a microsecond.
fn assert_at_once(earlier: &[Duration], later: &[Duration]) {
    assert_eq!(earlier.len(), later.len());
    for (earlier, later) in earlier.iter().zip(later) {
        assert!(earlier.abs_diff(*later) < Duration::from_micros(50), "{earlier:?}, and then {later:?}");
    }
}

fn without_latency() -> Busy {
    Busy::on(Place::simulated(1, Latency::None))
}

#[test]
fn at_100_commits_a_second_a_reader_sees_each_one_at_once_also_if_some_meet() {
    let regular = std::iter::repeat_n(10, 100);
    let uneven = [40, 1, 1, 1, 1, 26, 2, 8].into_iter().cycle().take(100);

    let [commits, images] = without_latency().read_beside(regular.chain(uneven));
    assert_at_once(&commits, &images);
}

#[test]
fn under_load_a_reader_gets_an_image_every_4_ms_and_afterwards_each_one_again() {
    let pauses = std::iter::repeat_n(1, 1000).chain(std::iter::repeat_n(10, 10));
    let [commits, images] = without_latency().read_beside(pauses);

    let (busy, idle) = images.split_at(images.len() - 10);
    assert!((240..280).contains(&busy.len()), "{}", busy.len());
    assert!(busy.windows(2).all(|pair| pair[1] - pair[0] <= Duration::from_millis(5)), "{busy:?}");
    assert_at_once(&commits[1000..], idle);
}

#[test]
fn after_a_burst_the_rests_end_also_if_slow_commits_go_on_and_nobody_asks() {
    for gap_ms in [10, 47, 90] {
        let busy = without_latency();
        (0..30).for_each(|_| _ = busy.commit_and_pause(1, 1));

        for _ in 0..10 {
            let [.., end] = [(); 23].map(|()| busy.commit_and_pause(1, gap_ms));
            assert_eq!(busy.loaded_end(), end, "{gap_ms} ms");
        }
    }
}

#[test]
fn under_load_a_wait_for_an_offset_and_a_read_have_no_delay() {
    let busy = without_latency();
    let (rt, loader) = (&busy.place.rt, busy.node.loader());

    for round in 0..200 {
        let (end, from) = (busy.commit_and_pause(1, 1), rt.monotonic());
        if round % 2 == 0 {
            busy.place.run(loader.wait_for(end)).unwrap();
        } else {
            busy.place.run(busy.leadership.read()).unwrap();
        }
        assert_at_once(&[from], &[rt.monotonic()]);
    }
}

#[test]
fn a_request_for_the_image_ends_the_rest() {
    let requests: [fn(&Loader, Offset) -> Option<Image>; 3] = [
        |loader, _| Some(loader.image()),
        |loader, _| Some(loader.status().image),
        |loader, end| loader.wait_for(end).now_or_never().map(Result::unwrap),
    ];

    for ask in requests {
        let busy = Busy::new();
        let end = busy.commit_during_rest();
        assert!(ask(busy.node.loader(), end).is_none_or(|image| image.provenance().end_offset < end.0));

        busy.pause(5);
        assert_eq!(busy.loaded_end(), end);
    }
}

#[test]
fn without_a_request_a_rest_takes_100_ms() {
    for (ms, has_ended) in [(95, false), (101, true)] {
        let busy = Busy::new();
        let end = busy.commit_during_rest();

        busy.pause(ms);
        assert_eq!(busy.loaded_end() == end, has_ended);
    }
}

#[test]
fn without_a_reader_commits_do_not_wake_the_loader_also_after_a_long_idle_time() {
    let (busy, reads) = with_reads();
    busy.pause(10_000);

    let before = reads.count.load(Ordering::SeqCst);
    for _ in 0..1000 {
        busy.place.run(busy.leadership.append([NoOpRecord::default()]).unwrap().committed()).unwrap();
        busy.pause(1);
    }
    let count = reads.count.load(Ordering::SeqCst) - before;
    assert!((10..100).contains(&count), "{count}");
}

#[test]
fn a_program_that_asks_for_the_image_after_each_commit_gets_a_new_one_every_4_ms() {
    let (busy, mut ends) = (without_latency(), BTreeSet::new());
    for _ in 0..1000 {
        busy.commit_and_pause(1, 1);
        ends.insert(busy.loaded_end());
    }
    assert!((200..280).contains(&ends.len()), "{}", ends.len());
}

#[test]
fn a_busy_loader_frees_the_image_of_a_reader_and_an_idle_one_keeps_none() {
    let busy = without_latency();
    busy.commit_during_rest();
    let of_reader = busy.node.loader().image();

    let mut ends = BTreeSet::new();
    while ends.len() < 4 {
        busy.commit_and_pause(1, 1);
        ends.insert(busy.loaded_end());
    }
    assert!(is_shared(&of_reader));

    busy.pause(500);
    assert!(!is_shared(&of_reader));
}

// The loader woke with a goal that the fence had hidden, and published nothing before it.
#[test]
fn after_a_fence_the_last_image_has_the_durable_commits_of_the_rest() {
    let place = Place::simulated(1, SLOW_READS);
    let (faulty, faults) = place.faulty();
    let node = restart_with(&faulty, voter(&faulty, 1, 3), |log| log.tail_cache_bytes_max = 1000);
    let [two, three] = &[2, 3].map(|id| voter(&place.another(), id, 3));
    let leadership = place.run(lead(&node, &[two, three]));
    let busy = Busy { place, node, leadership };

    let record = config(0, "a", Some(&"x".repeat(20_000)));
    let commit = || {
        let commit = busy.leadership.append([decode(&record)]).unwrap();
        let end = busy.place.run(while_fetching(&busy.node, &[two, three], commit.committed())).unwrap();
        busy.pause(1);
        end
    };

    busy.begin_rest(commit);
    let [.., durable_end] = [(); 10].map(|()| commit());

    // The followers commit one more record while the leader writes it. Then that write fails.
    let release = delay_next_append(&faults);
    let last = busy.leadership.append([topic("last")]).unwrap();
    busy.place.run(while_fetching(&busy.node, &[two, three], last.committed())).unwrap();
    faults.sync_fails.store(true, Ordering::SeqCst);
    release();

    busy.pause(500);
    assert!(busy.node.ends().is_fenced);
    assert_eq!(busy.loaded_end(), durable_end);
}
