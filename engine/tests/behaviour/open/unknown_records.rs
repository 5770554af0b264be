//! Records of a newer Kafka, or of an unfinished migration from ZooKeeper: which ones open accepts, and which ones it refuses.

use super::damaged_segment::{fresh, fx_log};
use crate::support::case;
use kraftlog::bare_log::OpenError;
use kraftlog::{ErrorKind, Offset};

on_every_backend! {
    fn an_unknown_control_type_stopped_the_node(place: &Place) {
        fresh(place, &[fx_log(), case("log-control-99.hex")].concat());
        let (log, report) = place.open();
        assert_eq!(log.end_offset(), Offset(8), "{report}");
    }

    fn after_a_downgrade_the_controller_stopped_at_a_feature_record(place: &Place) {
        fresh(place, &[fx_log(), case("log-mv99.hex")].concat());
        let before = place.everything();
        let error = place.refused();
        assert!(matches!(error, OpenError::UnsupportedMetadataVersion { offset: Offset(7), level: 99, .. }), "{error}");
        assert_eq!(place.everything(), before);
        fresh(place, &[fx_log(), case("log-unknown-type.hex")].concat());
        let error = place.refused();
        assert!(
            matches!(error, OpenError::UnknownRecordType { offset: Offset(7), api_key: 120, version: 0, .. }),
            "{error}"
        );
        fresh(place, &[fx_log(), case("log-unknown-version.hex")].concat());
        let error = place.refused();
        assert!(
            matches!(error, OpenError::UnknownRecordType { offset: Offset(7), api_key: 12, version: 9, .. }),
            "{error}"
        );
        assert_eq!(error.kind(), ErrorKind::Unsupported);
    }

    fn a_migration_was_begun_and_never_finished(place: &Place) {
        for (name, state) in [("log-zkmig-1.hex", 1), ("log-zkmig-2.hex", 2)] {
            fresh(place, &[fx_log(), case(name)].concat());
            let error = place.refused();
            assert!(
                matches!(error, OpenError::MigrationUnfinished { offset: Offset(7), state: found } if found == state),
                "{error}"
            );
        }
        fresh(place, &[fx_log(), case("log-zkmig-3.hex")].concat());
        drop(place.open());
    }
}
