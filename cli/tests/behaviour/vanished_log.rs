//! An only voter that has lost its whole log: the tools agree with its start, and each advice works.

use super::members::{Quorum, assert_has_the_topic, lead, stop};
use super::support::ID;

const FOLDER: &str = "d1/__cluster_metadata-0";
const RESTORE: &str = "kraftlog restore -c CONFIG --from DIR";

/// The directory `whole` is a copy from before the loss.
fn only_voter_after(loss: &str) -> Quorum {
    let quorum = Quorum::with_a_topic(1);
    quorum.place.shell(&format!("cp -r d1 whole && {loss}")).expect(0, "");
    quorum
}

#[test]
fn verify_and_check_start_refuse_as_the_start_does_and_a_restore_helps() {
    for loss in [format!("rm -rf {FOLDER}"), format!("rm -f {FOLDER}/*")] {
        let quorum = only_voter_after(&loss);
        let (place, before) = (&quorum.place, quorum.place.tree());

        let error = quorum.try_start(1).unwrap_err();
        assert!(error.to_string().contains(RESTORE), "{error}");
        place.run(&["verify", "d1"]).expect(1, RESTORE);
        place.run(&["verify", "-c", "c1"]).expect(1, RESTORE);
        place.run(&["check-start", "-c", "c1"]).expect(1, RESTORE);
        assert_ne!(place.run(&["repair", "-c", "c1", "--yes"]).code, 0);
        assert_ne!(place.run(&["backup", "-c", "c1", "--to", "saved.tar.gz"]).code, 0);
        assert!(place.tree() == before);

        let plan = place.run(&["restore", "-c", "c1", "--from", "whole"]).expect(0, "").out;
        quorum.follow_restore(&plan);
        let member = quorum.start(1);
        assert_has_the_topic(&lead(&member, &[]));
        stop(member);
    }
}

#[test]
fn a_format_of_new_directories_begins_an_empty_cluster() {
    let quorum = only_voter_after(&format!("rm -rf {FOLDER} && mv d1 away"));
    quorum.place.run(&["format", "-c", "c1", "-t", ID]).expect(0, "");
    quorum.place.run(&["check-start", "-c", "c1"]).expect(0, "");

    let member = quorum.start(1);
    assert_eq!(lead(&member, &[]).image().unwrap().topics().len(), 0);
    stop(member);
}
