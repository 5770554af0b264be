//! A segment of Kafka with a torn end, a wrong checksum, a wrong length, or only random bytes.

use crate::support::{Place, case};
use kraftlog::Offset;
use kraftlog::bare_log::OpenError;

pub(crate) fn fx_log() -> Vec<u8> {
    let bytes = case("fx-log.hex");
    assert_eq!(bytes.len(), 378);
    bytes
}

pub(crate) fn fresh(place: &Place, bytes: &[u8]) {
    place.wipe();
    place.put_segment(0, bytes);
}

on_every_backend! {
    fn the_metadata_loader_never_finished_after_a_torn_last_batch(place: &Place) {
        let log_bytes = fx_log();
        for len in [377, 300, 296, 295, 292, 285, 284, 91, 90, 11, 1, 0] {
            fresh(place, &log_bytes[..len]);
            let (good, end) = match len {
                284.. => (284, 4),
                91.. => (91, 1),
                _ => (0, 0),
            };
            let (log, report) = place.open();
            assert_eq!(log.end_offset(), Offset(end), "{len}");
            assert_eq!(report.torn_tail.as_ref().map_or(0, |torn| torn.bytes), (len - good) as u64, "{len}: {report}");
            assert_eq!(report.torn_tail.is_some(), len != good);
            drop(log);
            place.settle();
            assert_eq!(place.read_segment(0), &log_bytes[..good]);
            let (_, report) = place.open();
            assert!(report.torn_tail.is_none(), "{len}: {report}");
        }
    }

    fn a_bad_checksum_in_the_middle_of_the_log_was_ignored(place: &Place) {
        let mut bytes = fx_log();
        bytes[160] = 0xff;
        fresh(place, &bytes);
        let before = place.everything();
        let error = place.refused();
        let OpenError::CorruptBatch { ref path, position, offset, stored_crc, computed_crc, valid_after, .. } = error
        else {
            panic!("{error}")
        };
        assert_eq!((position, offset), (91, Offset(1)));
        assert_eq!(path, &place.segment(0));
        let after = valid_after.unwrap();
        assert_eq!((after.batches, after.first, after.last), (2, Offset(3), Offset(6)));
        let (stored, computed) = (stored_crc.unwrap(), computed_crc.unwrap());
        assert_eq!(stored, 0xfb65_b0da);
        assert_ne!(computed, stored);
        let text = error.to_string();
        for part in ["fb65b0da".to_string(), format!("{computed:08x}"), "byte 91".into(), "offsets 3-6".into()] {
            assert!(text.contains(&part), "`{part}` is not in: {text}");
        }
        assert_eq!(place.everything(), before);
    }

    fn a_damaged_length_field_hid_the_batch_after_it(place: &Place) {
        for length in [[0, 0, 0, 0], [0xff, 0xff, 0xff, 0xf4], [0x7f, 0xff, 0xff, 0xff]] {
            let mut bytes = fx_log();
            bytes[201..205].copy_from_slice(&length);
            fresh(place, &bytes);
            let before = place.everything();
            let error = place.refused();
            assert!(
                matches!(&error, OpenError::CorruptBatch { position: 193, valid_after: Some(after), .. }
                    if after.position == 284),
                "{error}"
            );
            assert_eq!(place.everything(), before);
        }
    }

    fn random_short_files_made_open_panic_or_hang(place: &Place) {
        let seed = crate::support::seed();
        let mut random = seed;
        for len in 1..=60usize {
            let mut bytes = vec![0; len];
            for byte in &mut bytes {
                random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
                *byte = if len % 7 == 0 { 0 } else { (random >> 33) as u8 };
            }
            fresh(place, &bytes);
            let (log, _) = place.open();
            assert_eq!(log.end_offset(), Offset(0));
        }
    }
}
