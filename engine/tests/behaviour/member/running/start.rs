//! The builder.

use super::Running;
use crate::member::nodes::*;
use kraftlog::prelude::*;

#[test]
fn the_builder_begins_with_the_settings_of_the_log_and_keeps_each_directory_locked() {
    let place = Running::new(1, 0).place;
    let data = place.another();
    let dirs = format!("{},{}", place.path().display(), data.path().display());
    let settings = [
        ("process.roles", "broker"),
        ("node.id", "9"),
        ("log.dirs", &dirs),
        ("controller.quorum.bootstrap.servers", "host:9093"),
        ("controller.listener.names", "CONTROLLER"),
        ("metadata.max.retention.bytes", "12345"),
    ];
    let config = NodeConfig::from_properties(&settings.into_iter().collect()).unwrap();

    let builder =
        builder(&place, config).log_options(|options| assert_eq!(options.retention_bytes, Some(12345)));
    let node = place.run(builder.start()).unwrap();
    assert!(place.rt.lock_dir(data.path()).is_err());

    place.run(node.close()).unwrap();
    assert!(place.rt.lock_dir(data.path()).is_ok());
}
