//! Why a revert cannot read the cluster.

use super::args::RevertArgs;
use crate::exit::{Exit, Failure, chain};
use crate::history::words::Name;
use crate::state::names::printable;

use kraftlog_replica::ObserveError;
use kraftlog_replica::revert::RevertError;

pub(crate) fn of_cluster(error: &RevertError, args: &RevertArgs) -> Failure {
    let (exit, name) = match error {
        RevertError::Observer(ObserveError::OtherCluster { address, cluster_id }) => {
            let advice = if args.other_cluster {
                "check the address and --cluster-id"
            } else {
                "check the address. To bring this state into another cluster, add --other-cluster"
            };
            let sentence = format!(
                "the controller at {address} does not belong to the cluster {}; {advice}",
                Name(cluster_id)
            );
            return Failure::new(Exit::REFUSED, "OtherCluster", sentence);
        }
        RevertError::Observer(ObserveError::Controller { .. }) => (Exit::USAGE, "NoAccess"),
        RevertError::Silent(..) => (Exit::IO, "NoLeader"),
        RevertError::Observer(ObserveError::Storage { .. }) => {
            let place = if args.yes { "--keep-in" } else { "TMPDIR" };
            let advice = format!(
                "nothing was changed; a copy of the metadata needs a directory with enough space, which {place} names"
            );
            return Failure::new(Exit::IO, "IoError", printable(&chain(error))).with([advice]);
        }
        _ => (Exit::REFUSED, "Refused"),
    };
    Failure::new(exit, name, printable(&chain(error))).with(["nothing was changed".to_owned()])
}
