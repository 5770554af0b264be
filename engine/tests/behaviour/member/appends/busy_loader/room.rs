//! A leader that waits for its loader.

use super::*;

/// Appends until there has been no room for 5 s. Returns for how long there was room.
fn fill_room(busy: &Busy) -> Duration {
    let (rt, from) = (&busy.place.rt, busy.place.rt.monotonic());
    for _ in 0..500 {
        let time = rt.monotonic() - from;
        let room = pin!(busy.leadership.room());
        if let Either::Right(_) = busy.place.run(select(room, rt.sleep(Duration::from_secs(5)))) {
            return time;
        }
        busy.commit_and_pause(1, 10);
    }
    panic!("there is always room");
}

#[test]
fn room_and_write_wait_for_a_loader_that_is_half_a_second_behind() {
    let (busy, reads) = with_reads();
    reads.fail_with(NO_MEMORY);
    let time = fill_room(&busy);
    assert!((200..=520).contains(&time.as_millis()), "{time:?}");

    let mut write = pin!(busy.leadership.write(|_, _| Ok(())));
    let waited = busy.place.run(select(write.as_mut(), busy.place.rt.sleep(Duration::from_secs(5))));
    assert!(matches!(waited, Either::Right(_)));

    reads.fail_with(0);
    busy.place.run(write).unwrap();
    busy.place.run(busy.leadership.room()).unwrap();
}

#[test]
fn a_wait_for_the_loader_ends_with_the_leadership() {
    let (busy, reads) = with_reads();
    reads.fail_with(NO_MEMORY);
    fill_room(&busy);

    let resign = async {
        busy.place.rt.sleep(Duration::from_secs(1)).await;
        busy.leadership.resign()
    };
    let (room, _) = busy.place.run(join(busy.leadership.room(), resign));
    assert_eq!(room.unwrap_err().kind(), ErrorKind::LeadershipEnded);
}

#[test]
fn room_does_not_wait_for_a_loader_that_has_stopped() {
    let (busy, reads) = with_reads();
    reads.fail_with(DISK_ERROR);

    for _ in 0..10 {
        busy.commit_and_pause(1, 300);
        busy.place.run(busy.leadership.room()).unwrap();
    }
    assert!(busy.node.loader().status().stopped.is_some());
}
