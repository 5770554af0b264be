use super::super::fit::FittedTopic;
use super::super::summary::FitSummary;
use super::script::{ScriptError, SettingsScript};
use super::write::ScriptPaths;
use std::path::Path;

fn topic(name: &str, settings: &[(&str, Option<&str>)]) -> FittedTopic {
    let settings = settings.iter().map(|(key, value)| ((*key).to_owned(), value.map(str::to_owned)));
    FittedTopic { name: name.to_owned(), earlier_settings: settings.collect(), ..FittedTopic::default() }
}

fn audit() -> FittedTopic {
    let settings = [
        ("cleanup.policy", Some("compact,delete")),
        ("retention.bytes", None),
        ("retention.ms", Some("1")),
        ("segment.ms", Some("9")),
        ("unclean.leader.election.enable", Some("false")),
    ];
    topic("audit", &settings)
}

fn text(topics: Vec<FittedTopic>, config: Option<&Path>) -> String {
    let summary = serde_json::json!({
        "version": 1, "epoch": 7, "isStatic": false, "optionsHash": 0,
        "removedTopics": [], "brokers": [], "lostBrokers": [], "topics": topics,
    });
    let summary: FitSummary = serde_json::from_value(summary).unwrap();
    summary.settings_script("an\nid", 5000, ScriptPaths { config, ..ScriptPaths::default() })
}

fn parse(text: &str) -> Result<SettingsScript, ScriptError> {
    SettingsScript::parse(text.as_bytes())
}

#[test]
fn a_script_is_read_as_it_was_written_also_after_an_editor_of_windows() {
    let empty_policy = topic("END_OF_TOPICS", &[("cleanup.policy", Some(""))]);
    let text = text(vec![audit(), empty_policy.clone(), topic("unknown", &[])], None);
    let script = parse(&text).unwrap();

    assert_eq!((script.cluster_id.as_deref(), script.epoch), (Some("an\nid"), Some(7)));
    assert_eq!((script.next_producer_id, script.has_unchecked_fallback), (Some(5000), false));
    assert_eq!(
        script.topics,
        [audit(), empty_policy].map(|topic| (topic.name, topic.earlier_settings)).into()
    );

    let of_windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let wide = Vec::from_iter(of_windows.encode_utf16().flat_map(u16::to_le_bytes));
    assert_eq!(SettingsScript::parse(&wide).as_ref(), Ok(&script));
    assert_eq!(parse(&of_windows), Ok(script));
    assert!(text.split_once("are not known").unwrap().1.contains("\n# --topic unknown --add-config\n"));
}

#[test]
fn a_topic_with_an_unusual_character_stays_suspended_as_a_whole() {
    for word in ["a\nEND_OF_TOPICS\ntouch x", "$(touch x)", "a b", "'", "\\", "a]", "a#"] {
        let by_value = topic("t", &[("cleanup.policy", Some(word)), ("retention.ms", Some("1"))]);
        let text = text(vec![by_value, topic(word, &audit_retention()), topic("u", &[(word, None)])], None);

        assert_eq!(text.matches("stays suspended: its name").count(), 3, "{text}");
        assert_eq!(text.lines().filter(|line| *line == "END_OF_TOPICS").count(), 1, "{text}");
        assert!(parse(&text).unwrap().topics.is_empty(), "{text}");
    }
}

fn audit_retention() -> [(&'static str, Option<&'static str>); 1] {
    [("retention.ms", Some("1"))]
}

#[test]
fn a_script_that_is_cut_short_never_gives_other_settings() {
    let text = text(vec![audit()], None);
    let whole = parse(&text).unwrap();

    for end in 0..text.len() {
        assert!(parse(&text[..end]).ok().is_none_or(|script| script == whole), "{end}");
    }
}

#[test]
fn a_line_that_is_not_understood_is_an_error_with_its_number() {
    let lines = [
        "--topic t",
        "--topic t --add-config",
        "--topic t --add-config retention.ms",
        "--topic t --add-config cleanup.policy=compact,delete",
        "--topic t --add-config cleanup.policy=[compact",
        "--topic t --add-config retention.ms=$DAY",
        "--topic t --add-config retention.ms=1 --delete-config retention.ms",
        "--topic t --topic u --delete-config retention.ms",
        "--topic 't --delete-config retention.ms",
        "--delete-config retention.ms",
    ];
    for line in lines {
        let error = parse(&format!("cat <<'END_OF_TOPICS'\n{line}\nEND_OF_TOPICS\n")).unwrap_err();
        assert!(matches!(error, ScriptError::BadLine { line: 2, .. }), "{line}: {error}");
    }

    let appended = text(Vec::new(), None) + "--topic t --delete-config retention.ms\n";
    assert!(matches!(parse(&appended), Err(ScriptError::BadLine { .. })));
    assert_eq!(parse("password=1\n"), Err(ScriptError::NoScript));
}

#[test]
fn the_script_of_the_first_release_is_read() {
    let text = "#!/bin/sh\nfailed=0\n\
        kafka-configs.sh \"$@\" --alter --topic audit --add-config 'cleanup.policy=[compact,delete],retention.ms=1' \
        --delete-config 'retention.bytes' || failed=1\n\
        # kafka-configs.sh \"$@\" --alter --topic late --add-config\n\
        kafka-configs.sh \"$@\" --alter --topic audit --add-config segment.ms=9,unclean.leader.election.enable=false\n\
        exit \"$failed\"\n";
    let script = parse(text).unwrap();

    assert_eq!(script.topics, [("audit".to_owned(), audit().earlier_settings)].into());
    assert_eq!(script.agreed_cluster_id(None), Err(ScriptError::NoClusterId));
}

#[cfg(unix)]
mod in_a_shell {
    use super::*;
    use std::io::Write;
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    /// Runs a script with programs that print their arguments. The tool of Kafka then fails. Returns its status and its output.
    fn run(arguments: &str, kraftlog_status: i32) -> (i32, String) {
        let dir = tempfile::tempdir().unwrap();
        let config = dir.path().join("it's a config");
        let files = [
            ("it's a config", String::new()),
            ("kraftlog", format!("#!/bin/sh\necho \"kraftlog $*\"; exit {kraftlog_status}\n")),
            ("kafka-metadata-quorum.sh", "#!/bin/sh\necho \"quorum $*\" >&3; exit 1\n".to_owned()),
            ("all", text(vec![audit(), topic("t", &audit_retention()), topic("u", &[])], Some(&config))),
        ];
        for (name, text) in files {
            let path = dir.path().join(name);
            #[expect(clippy::disallowed_methods, reason = "the files of a test need not be durable")]
            std::fs::write(&path, text).unwrap();
            std::fs::set_permissions(&path, PermissionsExt::from_mode(0o700)).unwrap();
        }

        let line = format!("grep -vw audit all >edited; PATH=$PWD:$PATH sh edited {arguments} 3>&1");
        let mut shell = Command::new("sh");
        let output = shell.args(["-c", &line]).current_dir(&dir).env_remove("KRAFTLOG").output().unwrap();
        let printed = String::from_utf8(output.stdout).unwrap();
        (output.status.code().unwrap(), printed.replace(config.to_str().unwrap(), "CONFIG"))
    }

    #[test]
    fn it_passes_shellcheck() {
        let mut script = tempfile::NamedTempFile::new().unwrap();
        let text = text(vec![audit(), topic("$u", &[])], Some(Path::new("/a b/server.properties")));
        script.write_all(text.as_bytes()).unwrap();

        let Ok(output) = Command::new("shellcheck").arg(script.path()).output() else {
            return kraftlog_not_run::not_run!("shellcheck is not available");
        };
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
    }

    #[test]
    fn it_calls_kraftlog_and_the_tools_of_kafka_only_if_that_cannot_connect() {
        let revert = "kraftlog revert edited --end-suspension --yes";
        assert_eq!(run("--keep-in x", 0), (0, format!("{revert} -c CONFIG --keep-in x\n")));
        assert_eq!(run("", 0), (2, String::new()));
        assert_eq!(run("-c other", 3), (3, format!("{revert} -c other\n")));

        let first = format!("{revert} -c CONFIG --timeout 20\n");
        for status in [0, 1, 5] {
            assert_eq!(run("--bootstrap-server b", status), (status, first.clone()));
        }
        for status in [2, 3, 127] {
            assert_eq!(
                run("--bootstrap-server b", status),
                (1, format!("{first}quorum --bootstrap-server b describe --status\n"))
            );
        }
    }
}
