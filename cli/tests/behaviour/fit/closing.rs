//! A join closes a set-aside replica, and removes no valid batch for that.

use super::cluster::*;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};

const FIRST: &str = "00000000000000000000";

/// Broker 11 has stopped cleanly, and has a stray replica with batches of these times. Returns its segment, too.
fn with_times(times: &[i64]) -> (Cluster, Vec<u8>) {
    let mut segment = Vec::new();
    for (offset, time) in (0..).zip(times) {
        let mut builder = BatchBuilder::new(&mut segment, BatchOptions::data(offset, 0, *time));
        builder.append(None, b"record").unwrap();
        builder.finish();
    }

    let cluster = Cluster::new();
    cluster.replica(&format!("11a/pay-0{STRAY}"), 1, &[run(0, 1)]);
    cluster.place.write("11a/.kafka_cleanshutdown", "");
    write(&cluster, "log", &segment);
    write(&cluster, "index", &[0; 80]);
    (cluster, segment)
}

fn write(cluster: &Cluster, extension: &str, bytes: &[u8]) {
    cluster.place.write(&format!("11a/pay-0{STRAY}/{FIRST}.{extension}"), bytes);
}

fn closed(cluster: &Cluster, extension: &str) -> Vec<u8> {
    cluster.place.read(&format!("11a/pay-0/{FIRST}.{extension}"))
}

fn time_entry(time: i64, offset: i32) -> Vec<u8> {
    [&time.to_be_bytes()[..], &offset.to_be_bytes()].concat()
}

#[test]
fn a_damaged_batch_before_the_end_stays_with_all_later_ones() {
    let (cluster, mut segment) = with_times(&[10, 20, 30, 40]);
    let end_of_second = segment.len() / 2;
    segment[end_of_second - 1] ^= 1;
    write(&cluster, "log", &segment);

    cluster.rescue("");
    assert_eq!((closed(&cluster, "log"), closed(&cluster, "timeindex")), (segment, time_entry(40, 3)));
}

#[test]
fn the_time_index_ends_with_the_highest_time_of_a_batch_that_is_there() {
    for (before, after) in [
        (vec![], time_entry(50, 1)),
        (time_entry(50, 1), time_entry(50, 1)),
        ([time_entry(10, 0), time_entry(99, 4)].concat(), [time_entry(10, 0), time_entry(50, 1)].concat()),
    ] {
        let (cluster, _) = with_times(&[10, 50, 50, 20]);
        write(&cluster, "timeindex", &[before, vec![0; 120]].concat());

        cluster.rescue("");
        assert_eq!(closed(&cluster, "timeindex"), after);
    }
}

#[test]
fn a_journal_that_names_a_file_outside_of_its_replica_is_refused() {
    let (cluster, _) = with_times(&[10]);
    cluster.rescue("");

    let journal = String::from_utf8(cluster.place.read("11a/kraftlog.join")).unwrap();
    cluster
        .place
        .write("11a/kraftlog.join", journal.replace(&format!("{FIRST}.timeindex"), "../meta.properties"));
    cluster.join(11, "--undo --yes").expect(5, "is not valid");
}

#[test]
fn a_deleted_topic_that_no_log_has_gets_a_replica_for_each_directory() {
    let cluster = Cluster::new();
    cluster.replica(&format!("11a/pay-0{DELETE}"), 1, &[run(0, 5)]);
    cluster.replica("12a/pay-0", 1, &[run(0, 5)]);

    cluster.rescue("--undelete pay");
    assert_eq!(cluster.partition("pay", 0).1.len(), 2);
}
