//! `kraftlog.settings.sh` changes only the cluster of its own restore, also where it needs the tools of Kafka.

use super::cluster::*;
use crate::support::{ID, OTHER_ID, Ran};

const SCRIPT: &str = "d1/__cluster_metadata-0/kraftlog.settings.sh";
const BY_BROKERS: &str = "sh script --bootstrap-server broker-11.example:9092";

/// It prints the options of each change, also into `changes`. Its descriptions have the form of Kafka 3.7.2 and 4.4.0, and the settings in `settings/TOPIC`.
/// That of all topics lacks each setting that a change has named.
const CONFIGS_TOOL: &str = r#"[ "$3" = --describe ] || { shift 3; echo "$*" | tee -a changes; exit; }
for topic in ${7:-$(ls settings | grep -v '[.]old$')}; do
    echo "Dynamic configs for topic $topic are:"
    while read -r one; do
        [ -z "$7" ] && grep -qs -e "--topic $topic .*${one%=*}" changes && continue
        echo "  $one sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:$one, DEFAULT_CONFIG:log.retention.ms=-1}"
    done <"settings/$topic"
done"#;

/// Runs a line where kraftlog cannot connect. The tools of Kafka show the restored cluster.
pub(super) fn with_kafka_tools(cluster: &Cluster, line: &str) -> Ran {
    show_restored_settings(cluster);
    with_quorum(cluster, ID, 0, line)
}

fn show_restored_settings(cluster: &Cluster) {
    for (topic, configs) in cluster.image().configs().iter() {
        let lines = configs.iter().map(|(key, value)| format!("{key}={}\n", value.as_str()));
        cluster.place.write(&format!("settings/{}", topic.name), String::from_iter(lines));
    }
}

/// The cluster has had `elections` that the restored node does not know.
fn with_quorum(cluster: &Cluster, cluster_id: &str, elections: i32, line: &str) -> Ran {
    let epoch = cluster.image().provenance().epoch + elections;
    let status = format!(
        "echo 'ClusterId:              {cluster_id}\nLeaderId:               1\nLeaderEpoch:            {epoch}'"
    );

    with_script(cluster, "kafka-metadata-quorum.sh", &status, "true");
    with_script(cluster, "kafka-configs.sh", CONFIGS_TOOL, &format!("export KRAFTLOG=/missing; {line}"))
}

/// `audit` and `orders` had a retention of one day. `script` is a copy of the script.
fn restored() -> Cluster {
    let mut cluster = Cluster::new();
    for (name, id) in [("audit", 1), ("orders", 2)] {
        cluster.topic(name, id, &[&[11]]);
        cluster.config(name, "retention.ms", "86400000");
        cluster.replica(&format!("11a/{name}-0"), id, &[run(0, 10)]);
    }
    cluster.survey_all();
    cluster.restore("");

    cluster.place.write("script", cluster.place.read(SCRIPT));
    show_restored_settings(&cluster);
    cluster
}

/// As in the header of a script, for an epoch at this distance from the restored one.
fn epoch_field(cluster: &Cluster, distance: i32) -> String {
    format!(r#""epoch":{}"#, cluster.image().provenance().epoch + distance)
}

/// The script of an abandoned restore gave a topic 1 day in the place of 30, whenever the epoch of the next restore was higher.
#[cfg(feature = "observe")]
#[test]
fn the_script_of_an_abandoned_restore_is_refused_also_if_the_epochs_are_equal() {
    let mut cluster = restored();
    let abandoned = String::from_utf8(cluster.place.read("script")).unwrap();
    let first_epoch = epoch_field(&cluster, 0);

    succeeded(cluster.place.shell("rm -r d1"));
    cluster.config("audit", "retention.ms", "2592000000");
    cluster.restore("");
    cluster.place.write("script", abandoned.replace(&first_epoch, &epoch_field(&cluster, 0)));

    let _leader = crate::observe::quorum::resume(&cluster.place, "d1");
    let end = |script| cluster.place.run(&["revert", script, "--end-suspension", "-c", "F", "--yes"]);
    end("script").expect(5, "comes from another one");
    end(SCRIPT).expect(0, "retention.ms unlimited -> 30 days");
}

/// A retention that was set to 30 days after the restore became 1 day.
#[test]
fn without_kraftlog_a_topic_whose_setting_has_changed_is_skipped() {
    let cluster = restored();
    succeeded(cluster.place.shell("sed -i.old 's/^retention.ms=.*/retention.ms=2592000000/' settings/audit"));

    let ran = with_quorum(&cluster, ID, 0, BY_BROKERS).expect(0, "no longer suspended: --topic audit");
    assert!(ran.out.starts_with("--topic orders ") && ran.out.lines().count() == 1, "{}", ran.out);
}

#[test]
fn without_kraftlog_a_topic_that_cannot_be_read_is_not_changed_and_the_others_are() {
    let cluster = restored();
    succeeded(cluster.place.shell("rm settings/audit"));

    let ran = with_quorum(&cluster, ID, 0, BY_BROKERS).expect(1, "--topic orders");
    assert!(!ran.out.contains("audit"), "{}", ran.out);
}

#[test]
fn without_kraftlog_another_cluster_or_restore_is_refused_and_the_advice_leads_on() {
    let cluster = restored();
    assert_eq!(with_quorum(&cluster, OTHER_ID, 0, BY_BROKERS).expect(5, "check the address").out, "");
    assert_eq!(with_quorum(&cluster, ID, -1, BY_BROKERS).expect(5, "comes from another restore").out, "");

    // An abandoned restore had an epoch below that of the cluster, and its node never ran.
    let refused = with_quorum(&cluster, ID, 100, BY_BROKERS).expect(5, "nothing in");
    assert_eq!(refused.out, "");

    let advice = refused.err.split_once(", put ").unwrap().1.split(' ').next().unwrap();
    let confirmed = format!("{advice} {BY_BROKERS}");
    with_quorum(&cluster, ID, 101, &confirmed).expect(5, "nothing in");
    assert_eq!(succeeded(with_quorum(&cluster, ID, 100, &confirmed)).lines().count(), 2);
}

#[test]
fn without_kraftlog_and_without_the_log_a_close_epoch_gives_a_warning() {
    let ran = with_quorum(&restored(), ID, 99, &format!("rm -r d1; {BY_BROKERS}"));
    assert_eq!(ran.expect(0, "warning: only its epoch").out.lines().count(), 2);
}

#[test]
fn without_kraftlog_a_copy_counts_only_while_its_own_restore_is_in_the_directory() {
    let cluster = restored();
    let (abandoned, first_epoch) =
        (String::from_utf8(cluster.place.read("script")).unwrap(), epoch_field(&cluster, 0));
    succeeded(cluster.place.shell("rm -r d1"));
    cluster.restore("");

    // The epochs are random. With this one, the cluster may have come from the restore of the script.
    cluster.place.write("script", abandoned.replace(&first_epoch, &epoch_field(&cluster, -100)));
    assert_eq!(with_kafka_tools(&cluster, BY_BROKERS).expect(5, "nothing in").out, "");

    // The old script has the edits of the operator, who copies it over the new one.
    let slip = format!("cp {SCRIPT} right; cp script {SCRIPT}; sh {SCRIPT} --bootstrap-server b");
    assert_eq!(with_kafka_tools(&cluster, &slip).expect(5, "nothing in").out, "");
    succeeded(cluster.place.shell(&format!("cp right {SCRIPT}")));

    // In a container, the directory may have another path than during the restore.
    let moved = "mv d1 moved; sh moved/__cluster_metadata-0/kraftlog.settings.sh --bootstrap-server b";
    assert_eq!(succeeded(with_kafka_tools(&cluster, moved)).lines().count(), 2);
}

/// Such a script has only its epoch, which an abandoned restore may share.
#[cfg(feature = "observe")]
#[test]
fn a_script_of_0_1_2_without_a_proof_needs_a_plan_only_if_its_epoch_is_not_close() {
    let place = crate::earlier_versions::unpacked("44077b0-markers-restored");
    succeeded(place.shell(&format!("cp {SCRIPT} script")));
    let _leader = crate::observe::quorum::resume(&place, "d1");
    let end = |script| place.run(&["revert", script, "--end-suspension", "-c", "F", "--yes"]);

    let epoch = kraftlog_tools::restore::settings_script::SettingsScript::parse(&place.read("script"))
        .unwrap()
        .epoch
        .unwrap();
    let earlier = String::from_utf8(place.read("script"))
        .unwrap()
        .replace(&format!(":{epoch}}}"), &format!(":{}}}", epoch - 100));
    place.write("d1/__cluster_metadata-0/earlier", earlier);
    let refused = end("d1/__cluster_metadata-0/earlier").expect(5, "nothing proves that");
    place.shell(refused.err.lines().last().unwrap()).expect(0, "check each value");

    end("script").expect(0, "warning: nothing proves that").expect(0, "0 not done");
}

/// An operator removes a topic with `grep -vw NAME`, and a topic may have a name such as `status`.
#[test]
fn no_check_is_passed_because_a_line_of_the_code_is_missing() {
    let cluster = restored();
    let without_each_line =
        "for n in $(seq $(wc -l <script)); do sed ${n}d script >edited; sh edited --bootstrap-server b; done";

    for (cluster_id, elections) in [(OTHER_ID, 0), (ID, 100), (ID, -1)] {
        with_quorum(&cluster, cluster_id, elections, without_each_line);
        assert!(!cluster.place.path("changes").exists(), "{cluster_id} {elections}");
    }

    succeeded(cluster.place.shell("sed -i.old 's/^retention.ms=.*/retention.ms=2592000000/' settings/*"));
    with_quorum(&cluster, ID, 0, without_each_line);
    assert!(!cluster.place.path("changes").exists());
}

/// Without the line that checks the epoch, `CHECKED_IN_EPOCH` let the script change a cluster from another restore.
#[test]
fn a_confirmation_accepts_no_impossible_epoch_if_the_line_of_that_check_is_missing() {
    let cluster = restored();
    succeeded(cluster.place.shell("sed -i.old '/^is_epoch_possible || /d' script"));
    let epoch = cluster.image().provenance().epoch;
    let run_confirmed = |elections: i32| {
        with_quorum(&cluster, ID, elections, &format!("CHECKED_IN_EPOCH={} {BY_BROKERS}", epoch + elections))
    };

    // The next restore raises the epoch by at least a million.
    for elections in [-1, 1_000_000] {
        run_confirmed(elections).expect(5, "nothing in");
        assert!(!cluster.place.path("changes").exists(), "{elections}");
    }

    assert_eq!(succeeded(run_confirmed(100)).lines().count(), 2);
}

/// The script of that release called `kafka-configs.sh` for each line, without any check, if kraftlog had no access.
#[cfg(feature = "observe")]
#[test]
fn a_script_of_0_1_2_does_not_fall_back_after_this_program_and_the_advice_leads_on() {
    use crate::support::binary;
    use kraftlog_tests::leader::{ALTER_CONFIGS, Trouble};

    let place = crate::earlier_versions::unpacked("44077b0-markers-restored");
    let leader = crate::observe::quorum::resume(&place, "d1");
    let tool = "mkdir bin; echo 'echo unchecked' >bin/kafka-configs.sh; chmod +x bin/*";
    succeeded(place.shell(&format!("{tool}; sed -i.old 's/^own_config=.*/own_config=G/' {SCRIPT}")));
    let by_brokers = &BY_BROKERS.replace("script", SCRIPT);
    let shell = |line: &str| {
        place.shell(&format!("export PATH=$PWD/bin:$PATH KRAFTLOG='{}'; {line}", binary().display()))
    };

    place.write("G", "this=is not the configuration of a node\n");
    assert!(!shell(by_brokers).expect(5, "so it is stopped").out.contains("unchecked"));
    place.run(&["revert", SCRIPT, "--end-suspension", "-c", "G", "--yes"]).expect(2, "");

    place.write("G", place.read("F"));
    leader.set_troubles(|key| Trouble {
        refusal: (key == ALTER_CONFIGS).then(|| (29, String::new())),
        ..Trouble::default()
    });
    let refused = shell(by_brokers).expect(5, "may change no topic");
    assert!(!refused.out.contains("unchecked"), "{}", refused.out);

    let advice = |option: &str| refused.err.lines().find(|line| line.contains(option)).unwrap();
    shell(advice("--bootstrap-server")).expect(0, "unchecked");

    leader.set_troubles(|_| Trouble::default());
    let port = leader.log().voters().unwrap().voters[0].endpoints[0].port;
    place.write("FILE", "");
    shell(&advice("--bootstrap-controller").replace("HOST:PORT", &format!("127.0.0.1:{port}")))
        .expect(0, "0 not done");
}

/// The script has ended the suspension for an operator who asked for help.
#[test]
fn an_option_that_the_script_does_not_know_changes_nothing() {
    let cluster = restored();

    for words in ["--help", "--dry-run", "--command-config"] {
        with_kafka_tools(&cluster, &format!("{BY_BROKERS} {words}")).expect(2, "nothing was changed");
    }
    assert!(!cluster.place.path("changes").exists());
}

/// A second line with 30 days was skipped, after the first one had set 1 day.
#[test]
fn without_kraftlog_two_lines_for_one_topic_are_refused() {
    let cluster = restored();
    succeeded(cluster.place.shell("sed -i.old '/^--topic audit /{p;s/86400000/2592000000/;}' script"));

    assert_eq!(with_kafka_tools(&cluster, BY_BROKERS).expect(5, "several lines for audit").out, "");
    succeeded(cluster.place.shell("sed -i.old '/^--topic audit .*86400000/d' script"));
    with_kafka_tools(&cluster, BY_BROKERS).expect(0, "2592000000");
}

/// The script ended with 0, and the disks went on filling.
#[test]
fn without_kraftlog_a_topic_that_stays_suspended_is_named_and_fails_the_script() {
    let cluster = restored();
    let with_line_of_audit = |line: &str| {
        let edit = format!("rm -f changes; sed 's/^--topic audit .*/{line}/' {SCRIPT} >script");
        with_kafka_tools(&cluster, &format!("{edit}; {BY_BROKERS}"))
    };

    for line in ["", "# &", "--topic audit --delete-config unclean.leader.election.enable"] {
        with_line_of_audit(line).expect(1, "these topics stay suspended: audit;").expect(1, "--topic orders");
    }
    for line in ["&", "--topic audit --add-config retention.ms=-1"] {
        with_line_of_audit(line).expect(0, "--topic audit");
    }
}
