//! Texts and exit statuses of the commands of kafka-storage. They were copied from runs of version 4.4.0.

use super::support::{DIR_A, DIR_B, DYNAMIC, ID, OTHER_ID, Place, STATIC, TWO_DIRS, closed_pipe};

const DYNAMIC_BROKER: &str = "process.roles=broker\nnode.id=5\nlisteners=PLAINTEXT://h:9092\n\
    controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=h:9093\nlog.dirs=d1\n";

/// The first line on standard error, without the prefix of clap.
fn sentence(err: &str) -> &str {
    let line = err.lines().next().unwrap_or_default();
    line.strip_prefix("error: ").unwrap_or(line)
}

#[test]
fn usage_errors_have_kafkas_text_and_exit_1() {
    let place = Place::new(DYNAMIC);
    for (args, text) in [
        (&[][..], "too few arguments"),
        (
            &["x"],
            "invalid choice: 'x' (choose from 'info', 'format', 'version-mapping', 'feature-dependencies', \
             'random-uuid'",
        ),
        (&["format"], "argument --cluster-id/-t is required"),
        (&["format", "-c", "F"], "argument --cluster-id/-t is required"),
        (&["format", "-t", ID], "argument --config/-c is required"),
        (&["info"], "argument --config/-c is required"),
        (&["feature-dependencies"], "argument --feature/-f is required"),
        (&["format", "-c", "F", "-t"], "argument --cluster-id/-t: expected one argument"),
        (&["format", "-c", "F", "-t", ID, "x"], "unrecognized arguments: 'x'"),
        (
            &["format", "-c", "F", "-t", ID, "-s", "-N"],
            "argument --no-initial-controllers/-N: not allowed with argument --standalone/-s",
        ),
        (
            &["format", "-c", "F", "-t", ID, "-I", "x", "-s"],
            "argument --standalone/-s: not allowed with argument --initial-controllers/-I",
        ),
    ] {
        let ran = place.refused(args);
        assert!(sentence(&ran.err).starts_with(text), "{args:?} said {}", ran.err);
        assert_eq!(ran.out, "", "{args:?}");
    }
    // A space before the password, and -s instead of -S.
    for (users, position) in [
        (&["-S", "SCRAM-SHA-256=[name=alice,", "password=alice-secret]"][..], 8),
        (&["-s", "SCRAM-SHA-256=[name=alice,password=alice-secret]"], 7),
    ] {
        let err = place.refused(&[&["format", "-c", "F", "-t", ID], users].concat()).err;
        let text = format!("unrecognized arguments: argument {position} (not shown");
        assert!(sentence(&err).starts_with(&text) && !err.contains("alice"), "{err}");
    }
    let help = place.run(&["format", "--help"]);
    assert_eq!((help.code, help.err.as_str()), (0, ""));
    assert!(help.out.contains("--initial-controllers"));
}

#[test]
fn refusals_have_kafkas_text_and_exit_1_and_change_nothing() {
    const SUPPORTED: &str = "Supported metadata.version are: 3.3-IV3, 3.4-IV0, 3.5-IV0, 3.5-IV1, 3.5-IV2, \
        3.6-IV0, 3.6-IV1, 3.6-IV2, 3.7-IV0, 3.7-IV1, 3.7-IV2, 3.7-IV3, 3.7-IV4, 3.8-IV0, 3.9-IV0, 4.0-IV0, \
        4.0-IV1, 4.0-IV2, 4.0-IV3, 4.1-IV0, 4.1-IV1, 4.2-IV0, 4.2-IV1, 4.3-IV0, 4.4-IV0, 4.4-IV1, 4.4-IV2";
    let unknown = |version: &str| format!("Unknown metadata.version '{version}'. {SUPPORTED}");
    let rows: Vec<(&str, Vec<&str>, String)> = vec![
        (
            DYNAMIC,
            vec![],
            "Because controller.quorum.voters is not set on this controller, you must specify one of the \
             following: --standalone, --initial-controllers, or --no-initial-controllers."
                .into(),
        ),
        (DYNAMIC_BROKER, vec!["-s"], "You can only use --standalone on a controller.".into()),
        (
            STATIC,
            vec!["-s"],
            "You cannot specify controller.quorum.voters and format the node with --initial-controllers or \
             --standalone. If you want to use dynamic quorum, please remove controller.quorum.voters and \
             specify controller.quorum.bootstrap.servers instead."
                .into(),
        ),
        (DYNAMIC, vec!["-s", "-r", "x"], unknown("x")),
        (DYNAMIC, vec!["-s", "-r", "4.5-IV0"], unknown("4.5-IV0")),
        (DYNAMIC, vec!["-s", "-r", ""], unknown("")),
        (
            DYNAMIC,
            vec!["-s", "-f", "foo"],
            "Can't parse feature=level string foo: equals sign not found.".into(),
        ),
        (
            DYNAMIC,
            vec!["-s", "-f", "foo=x"],
            "Can't parse feature=level string foo=x: unable to parse x as a short.".into(),
        ),
        (
            DYNAMIC,
            vec!["-s", "-f", "foo=1"],
            "Unsupported feature: foo. Supported features are: eligible.leader.replicas.version, \
             group.version, kraft.version, share.version, streams.version, transaction.version"
                .into(),
        ),
        (
            DYNAMIC,
            vec!["-s", "-f", "group.version=7"],
            "No feature:group.version with feature level 7".into(),
        ),
        (
            DYNAMIC,
            vec!["-s", "-f", "metadata.version=34"],
            "metadata.version 4.5-IV0 is not yet stable.".into(),
        ),
        (
            DYNAMIC,
            vec!["-s", "-f", "metadata.version=99"],
            "No MetadataVersion with feature level 99. Valid feature levels are from 7 to 34.".into(),
        ),
        (
            DYNAMIC,
            vec!["-s", "-r", "3.9", "-f", "metadata.version=21"],
            "Use --release-version instead of --feature metadata.version=X to avoid ambiguity.".into(),
        ),
        (
            DYNAMIC,
            vec!["-s", "-r", "3.9", "-f", "eligible.leader.replicas.version=1"],
            "eligible.leader.replicas.version could not be set to 1 because it depends on metadata.version \
             level 23"
                .into(),
        ),
        (
            DYNAMIC,
            vec!["-s", "-f", "kraft.version=0"],
            "Cannot set kraft.version to 0 if controller.quorum.voters is empty and one of the flags \
             --standalone, --initial-controllers, or --no-initial-controllers is used. For dynamic \
             controllers support, try removing the --feature flag for kraft.version."
                .into(),
        ),
        (
            STATIC,
            vec!["-f", "kraft.version=1"],
            "Cannot set kraft.version to 1 unless controller.quorum.voters is empty and one of the flags \
             --standalone, --initial-controllers, or --no-initial-controllers is used. For dynamic \
             controllers support, try using one of --standalone, --initial-controllers, or \
             --no-initial-controllers and removing controller.quorum.voters."
                .into(),
        ),
        (
            DYNAMIC,
            vec!["-s", "-r", "3.4", "-S", "SCRAM-SHA-256=[name=x,password=y]"],
            "SCRAM is only supported in metadata.version 3.5-IV2 or later.".into(),
        ),
        (DYNAMIC, vec!["-I", ","], "No voters given.".into()),
        (DYNAMIC, vec!["-I", "1@h"], "No colon following hostname could be found.".into()),
        (DYNAMIC, vec!["-I", "x@h:1:a"], "Failed to parse node id in dynamic voter string.".into()),
    ];
    for (config, more, text) in rows {
        let place = Place::new(config);
        let ran = place.refused(&[&["format", "-c", "F", "-t", ID], &more[..]].concat());
        assert_eq!(sentence(&ran.err), text, "{more:?}");
        assert_eq!(ran.out, "", "{more:?}");
    }
}

#[test]
fn configurations_that_kafka_refuses_are_refused_with_kafkas_text() {
    const QUORUM: &str = "controller.quorum.bootstrap.servers=h:9093\n";
    let rows = [
        ("node.id=1\n", "Missing required configuration \"process.roles\" which has no default value."),
        (
            "process.roles=controller\n",
            "Missing required configuration \"node.id\" which has no default value.",
        ),
        (
            "process.roles=controller\nnode.id=1\n",
            "Missing required configuration \"controller.listener.names\" which has no default value.",
        ),
        (
            "process.roles=foo\nnode.id=1\ncontroller.listener.names=C\n",
            "Invalid value foo for configuration process.roles: String must be one of: broker, controller",
        ),
        (
            "process.roles=controller\nnode.id=-5\ncontroller.listener.names=C\n",
            "Invalid value -5 for configuration node.id: Value must be at least 0",
        ),
        (
            "process.roles=controller\nnode.id=1\ncontroller.listener.names=C\nlog.dirs=\n",
            "Configuration 'log.dirs' must not be empty. Valid values include: any non-empty value",
        ),
        (
            "process.roles=controller\nnode.id=1\ncontroller.listener.names=C\nlisteners=C://h:1,D://h:2\n",
            "Error creating broker listeners from '[C://h:1, D://h:2]': No security protocol defined for \
             listener D",
        ),
        (
            "process.roles=controller\nnode.id=1\ncontroller.listener.names=C\nlisteners=C:h:1\n",
            "Error creating broker listeners from '[C:h:1]': Unable to parse C:h:1 to a broker endpoint",
        ),
        (
            "process.roles=broker\nnode.id=1\ncontroller.listener.names=C\nlisteners=C://h:1\n",
            "requirement failed: controller.listener.names must not contain a value appearing in the \
             'listeners' configuration when running KRaft with just the broker role",
        ),
    ];
    for (config, text) in rows {
        let place = Place::new(&format!("{config}{QUORUM}"));
        for command in [&["format", "-t", ID, "-c", "F"][..], &["info", "-c", "F"]] {
            assert_eq!(sentence(&place.refused(command).err), text, "{config}");
        }
    }
    let neither = DYNAMIC.replace("controller.quorum.bootstrap.servers", "foo");
    assert_eq!(
        sentence(&Place::new(&neither).refused(&["info", "-c", "F"]).err),
        "If using process.roles, either controller.quorum.bootstrap.servers must contain the set of bootstrap \
         controllers or controller.quorum.voters must contain a parseable set of controllers."
    );
    let other_voter = STATIC.replace("voters=1@", "voters=2@");
    assert_eq!(
        sentence(&Place::new(&other_voter).refused(&["info", "-c", "F"]).err),
        "requirement failed: If process.roles contains the 'controller' role, the node id 1 must be included in \
         the set of voters controller.quorum.voters=Set(2)"
    );
    let no_file = Place::new(DYNAMIC).refused(&["info", "-c", "nowhere"]);
    assert!(no_file.err.contains("could not open the configuration file nowhere"), "{}", no_file.err);
}

#[test]
fn version_mapping_prints_what_kafka_prints() {
    let place = Place::new(DYNAMIC);
    let latest = place.run(&["version-mapping"]);
    assert_eq!(
        (latest.code, latest.out.as_str()),
        (
            0,
            "metadata.version=33 (4.4-IV2)\nkraft.version=1\ntransaction.version=2\ngroup.version=1\n\
             eligible.leader.replicas.version=1\nshare.version=2\nstreams.version=1\n"
        )
    );
    let old = place.run(&["version-mapping", "-r", "4.0.2"]);
    assert_eq!(
        old.out,
        "metadata.version=25 (4.0.2)\nkraft.version=1\ntransaction.version=2\ngroup.version=1\n\
         eligible.leader.replicas.version=0\nshare.version=0\nstreams.version=0\n"
    );
    assert!(
        place.run(&["version-mapping", "-r", "4.5-IV0"]).out.starts_with("metadata.version=34 (4.5-IV0)\n")
    );
    let unknown = place.refused(&["version-mapping", "-r", "x"]);
    assert!(unknown.err.contains("Unknown metadata.version 'x'."), "{}", unknown.err);
    assert!(unknown.err.contains("4.4-IV2, 4.5-IV0"), "{}", unknown.err);
}

#[test]
fn feature_dependencies_prints_earlier_arguments_before_an_error() {
    let place = Place::new(DYNAMIC);
    let one = place.run(&[
        "feature-dependencies",
        "-f",
        "eligible.leader.replicas.version=1",
        "--feature=metadata.version=25",
    ]);
    assert_eq!(
        (one.code, one.out.as_str()),
        (
            0,
            "eligible.leader.replicas.version=1 requires:\n    metadata.version=23 (4.0-IV1)\n\
             metadata.version=25 (4.0-IV3) has no dependencies.\n"
        )
    );
    for (argument, text) in [
        ("foo", "Invalid feature format: foo. Expected format: 'feature=version' (e.g. 'group.version=1')"),
        ("group.version=x", "Invalid version format: x for feature group.version"),
        ("metadata.version=6", "Unknown metadata.version 6"),
        ("foo=1", "Unknown feature: foo"),
        ("kraft.version=2", "Feature level 2 is not supported for feature kraft.version"),
    ] {
        let ran = place.run(&["feature-dependencies", "-f", "group.version=1", "-f", argument]);
        assert_eq!(ran.code, 1, "{argument}");
        assert_eq!(ran.out, "group.version=1 has no dependencies.\n", "{argument}");
        assert_eq!(ran.err.trim_end(), text);
    }
}

/// An operator saw: about one in a hundred new clusters could not be formatted, because its id began with
/// `-`.
#[test]
fn random_ids_never_look_like_an_option() {
    let place = Place::new(DYNAMIC);
    for _ in 0..50 {
        let ran = place.run(&["random-uuid"]);
        let id = ran.out.trim_end();
        assert_eq!((ran.code, id.len(), ran.out.len()), (0, 22, 23));
        assert!(!id.starts_with('-'));
        assert_eq!(id.parse::<kraftlog_codecs::uuid::Uuid>().unwrap().to_string(), id);
    }
    let mut seed = 1u64;
    for _ in 0..100_000 {
        let id = kraftlog_codecs::uuid::Uuid::random(|| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            seed ^ (seed >> 29)
        });
        assert!(!id.to_string().starts_with('-') && !id.is_reserved_directory(), "{id}");
    }
}

#[test]
fn arguments_can_be_read_from_a_file_with_one_per_line() {
    let place = Place::new(DYNAMIC);
    place.write("args", format!("-c\nF\n-t\n{ID}\n--standalone\n-r\n4.0\n"));
    let ran = place.run(&["format", "@args", "-r", "4.1"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(ran.out.ends_with("with metadata.version 4.1-IV1.\n"), "the last -r counts: {}", ran.out);
    assert_eq!(place.run(&["format", "@nowhere"]).code, 1);
}

#[test]
fn a_global_option_before_the_command_changes_no_rule_of_kafka() {
    let place = Place::new(DYNAMIC);
    place.write("id", ID);
    let err = place.refused(&["--output", "json", "format", "-c", "F"]).err;
    assert!(sentence(&err).starts_with("argument --cluster-id/-t is required"), "{err}");
    let ran = place.run(&["--output", "json", "format", "-c", "F", "-t", "@id", "-s"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!(place.meta("d1", "cluster.id").as_deref(), Some(ID));
}

#[test]
fn directories_of_other_nodes_and_clusters_are_refused_and_both_ids_are_shown() {
    let place = Place::new(TWO_DIRS);
    let meta = |cluster: &str, node: &str, dir: &str| {
        format!("version=1\ncluster.id={cluster}\nnode.id={node}\ndirectory.id={dir}\n")
    };
    let format = ["format", "-c", "F", "-g", "-t", ID];
    place.write("d1/meta.properties", meta(OTHER_ID, "1", DIR_A));
    let err = place.refused(&format).err;
    assert!(err.starts_with("Invalid cluster.id in: d1/meta.properties. Expected"), "{err}");
    assert!(err.contains(ID) && err.contains(OTHER_ID), "{err}");
    place.write("d1/meta.properties", meta(ID, "7", DIR_A));
    let err = place.refused(&format).err;
    assert!(
        err.starts_with("Stored node id 7 doesn't match previous node id 1 in d1/meta.properties. If you"),
        "{err}"
    );
    place.write("d1/meta.properties", meta(ID, "1", "AAAAAAAAAAAAAAAAAAAAAA"));
    let err = place.refused(&format).err;
    assert!(err.starts_with("Invalid reserved directory ID AAAAAAAAAAAAAAAAAAAAAA found in d1"), "{err}");
    place.write("d1/meta.properties", meta(ID, "1", DIR_B));
    place.write("d2/meta.properties", meta(ID, "1", DIR_B));
    let err = place.refused(&format).err;
    assert!(err.contains("found. It was the ID of d1, but also of d2") && err.contains(DIR_B), "{err}");
}

#[test]
fn a_closed_pipe_is_success_and_the_format_is_complete() {
    let place = Place::new(DYNAMIC);
    let mut child = place
        .command(&["format", "-c", "F", "-t", ID, "-s"])
        .stdout(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    drop(child.stdout.take());
    assert_eq!(child.wait().unwrap().code(), Some(0));
    assert_eq!(place.meta("d1", "cluster.id").as_deref(), Some(ID));
}

/// The first line did not fit into the buffer, so that the closed pipe was noticed before the first write.
#[test]
fn a_closed_pipe_and_many_users_do_not_stop_the_format() {
    let place = Place::new(DYNAMIC);
    let user = |user| format!("-S\nSCRAM-SHA-256=[name=user-{user},salt=c2FsdA==,saltedpassword=cHc=]\n");
    place.write("users", (0..200).map(user).collect::<String>());
    let ran = place
        .command(&["format", "-c", "F", "-t", ID, "-s", "@users"])
        .stdout(closed_pipe())
        .output()
        .unwrap();
    assert_eq!(ran.status.code(), Some(0), "{}", String::from_utf8_lossy(&ran.stderr));
    assert_eq!(place.meta("d1", "cluster.id").as_deref(), Some(ID));
}
