//! The modes of the files that a restore with surveys writes beside the log.

use super::cluster::*;
use crate::machine_limits::run_after;

#[test]
fn no_umask_lets_others_change_the_script_or_read_a_snapshot() {
    for (umask, of_script) in [(0o000, 0o640), (0o077, 0o600)] {
        let mut cluster = Cluster::new();
        cluster.topic("orders", 1, &[&[11, 12]]);
        cluster.replica("12a/orders-0", 1, &[run(0, 30)]);
        cluster.survey_all();

        let restore = "restore -c F --from backup *.json --yes";
        succeeded(run_after(&cluster.place, &format!("umask {umask:o}"), restore));

        let tree = cluster.place.tree();
        let mode = |name: &str| tree[&format!("d1/__cluster_metadata-0/{name}")].0;
        assert_eq!(mode("kraftlog.settings.sh"), of_script);
        assert_eq!(mode("kraftlog.fit-12"), 0o666 & !umask);

        let is_snapshot =
            |name: &str| name.starts_with("d1/__cluster_metadata-0/0") && name.ends_with(".checkpoint");
        let snapshots: Vec<u32> =
            tree.iter().filter(|(name, _)| is_snapshot(name)).map(|(_, file)| file.0).collect();
        assert_eq!(snapshots, [0o440 & !umask]);
    }
}
