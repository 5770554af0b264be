//! A single segment or snapshot under another name is read as what it is.

use super::check_start_table::prepared;

/// `shell --snapshot saved` called a renamed segment a damaged snapshot.
#[test]
fn the_first_batch_says_whether_a_file_is_a_segment_or_a_snapshot() {
    let place = prepared("three_runs; cp $FIRST 0.log; cp $NEWEST 1-1.checkpoint");
    let topics = |name: &str| place.run(&["shell", "--snapshot", name, "ls", "/image/topics/byName"]);

    for original in ["0.log", "1-1.checkpoint"] {
        let expected = topics(original).expect(0, "orders").out;

        for name in ["saved", "saved.log", "saved.checkpoint", "00000000000000000000.log.bak"] {
            place.write(name, place.read(original));
            let ran = topics(name);
            assert_eq!((ran.code, &ran.out, ran.err.as_str()), (0, &expected, ""), "{original} as {name}");
        }
    }

    place.write("saved", place.read("0.log"));
    place.run(&["history", "saved"]).expect(0, "topic orders created");
    assert_eq!(place.run(&["diff", "saved", "0.log"]).code, 0);
}

#[test]
fn a_damaged_snapshot_is_not_taken_for_a_segment() {
    // The flag of a control batch is lost, or the complete first batch.
    for (name, change) in [("saved", "put saved 22 00"), ("1-1.checkpoint", ": | splice 1-1.checkpoint 0 83")]
    {
        let place = prepared(&format!("three_runs; cp $NEWEST {name}; {change}"));
        let ran = place.run(&["shell", name, "ls", "/"]);
        assert!(ran.code != 0 && ran.err.contains("the snapshot is damaged"), "{}", ran.err);
    }
}
