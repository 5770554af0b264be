//! The copies in `kraftlog.cut/` of a cut over several segments, which only an observer makes.

use crate::support::big_batch;
use kraftlog::LogConfig;
use kraftlog::bare_log::Role;

const MIB: usize = 1 << 20;

/// A segment with `count` batches of about 6 MiB.
fn segment(base: i64, count: i64) -> Vec<u8> {
    Vec::from_iter((base..base + count).map(|offset| big_batch(offset, 1, 6 * MIB))).concat()
}

on_every_backend! {
    // "The report names three copies, but the one with the damaged batch does not exist."
    fn a_cut_above_the_limit_keeps_its_beginning_and_removes_only_earlier_copies(place: &Place) {
        let mut damaged = segment(0, 1);
        damaged[100] ^= 1;
        let later = segment(1, 10);
        place.put_segment(0, &damaged);
        place.put_segment(1, &later);
        place.put_segment(11, &segment(11, 1));
        let earlier_copy = place.part().join("kraftlog.cut/000000000000001-00000000000000000000-0.bytes");
        place.write(&earlier_copy, b"earlier");

        let mut config = LogConfig::default();
        config.role = Role::Observer;
        let (_log, report) = place.open_with(config);

        assert!(report.to_string().contains("the copies have only the first 64 MiB"), "{report}");
        let kept = report.torn_tail.unwrap().kept;
        assert_eq!(kept.len(), 2, "{kept:?}");
        assert!(place.read(&kept[0]) == damaged);
        assert!(place.read(&kept[1]) == later[..64 * MIB - damaged.len()]);
        assert!(!place.exists(&earlier_copy));
    }
}
