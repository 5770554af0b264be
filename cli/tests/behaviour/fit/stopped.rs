//! The files of a real cluster that is stopped: controller 1, and its brokers.

use super::cluster::succeeded;
use crate::support::Place;

/// Unpacks the fixture, and writes `ID.properties` for each node. `more` is added to each of them.
pub(super) fn unpack(fixture: &str, brokers: &[i32], more: &str) -> Place {
    let place = Place::empty();
    kraftlog_tests::fixtures::capture(fixture).unpack_into(place.root.path()).unwrap();

    for id in [1].iter().chain(brokers) {
        let (role, listener) = if *id == 1 { ("controller", "CONTROLLER") } else { ("broker", "PLAINTEXT") };
        let text = format!(
            "process.roles={role}\nnode.id={id}\nlisteners={listener}://127.0.0.1:{}\ncontroller.listener.names=CONTROLLER\n\
             log.dirs={id}\ncontroller.quorum.bootstrap.servers=127.0.0.1:22001\n{more}",
            22000 + id
        );
        place.write(&format!("{id}.properties"), text);
    }

    survey(&place, brokers);
    place
}

/// Writes `broker-ID.json` for each of them.
pub(super) fn survey(place: &Place, brokers: &[i32]) {
    for id in brokers {
        let config = format!("{id}.properties");
        let report = succeeded(place.run(&["info", "-c", &config, "--partitions", "--output", "json"]));
        place.write(&format!("broker-{id}.json"), report);
    }
}
