//! Placeholders in a configuration are resolved as in Kafka, by every command.

use super::support::{DYNAMIC, ID, Place, Ran, STATIC};
use kraftlog_core::LogConfig;
use kraftlog_core::node::NodeConfig;
use kraftlog_core::settings::{ConfigError, Settings};
use serde_json::Value;
use std::path::PathBuf;

fn fixture(name: &str) -> PathBuf {
    kraftlog_tests::fixtures::root().join("config-providers-4.4.0").join(name)
}

/// After a `base` of 6 lines, `more` begins in line 11.
fn with_providers(base: &str, more: &str) -> Place {
    Place::new(&format!("{base}{}{more}\n", std::fs::read_to_string(fixture("base.properties")).unwrap()))
}

fn run(place: &Place, data: &str, args: &[&str]) -> Ran {
    place.command(args).args(["-c", "F"]).env("DATA", data).output().unwrap().into()
}

#[test]
fn each_placeholder_has_the_result_that_it_has_in_kafka() {
    let table = std::fs::read_to_string(fixture("cases.tsv")).unwrap();
    assert!(table.lines().count() > 60);
    for row in table.lines() {
        let [value, more, kafka] = row.split('\t').collect::<Vec<_>>()[..] else { panic!("{row}") };
        let more = more.replace("ROOT/", fixture("").to_str().unwrap());
        let place = with_providers(STATIC, &format!("{more}\nlog.dirs=<{value}>"));
        let mut command = place.command(&["format", "--dry-run", "--output", "json", "-t", ID, "-c"]);
        let ran: Ran =
            command.arg(place.path("F")).current_dir(fixture("")).env("DATA", "d").output().unwrap().into();
        if kafka == "refused" {
            assert!(
                ran.code == 1 && ran.err.contains("log.dirs depends on the config provider"),
                "{row}: {}",
                ran.err
            );
            assert!(ran.err.contains("F, line 12: log.dirs"), "{row}: {}", ran.err);
            continue;
        }
        let report: Value = serde_json::from_str(&ran.out).unwrap_or_else(|_| panic!("{row}: {}", ran.err));
        assert_eq!(report["directories"][0]["path"], kafka.replace("\\n", "\n"), "{row}");
        if kafka.contains(value) && value.ends_with('}') {
            assert!(ran.err.contains("line 12: log.dirs keeps a placeholder"), "{row}: {}", ran.err);
        }
    }
}

#[test]
fn every_command_uses_the_resolved_directory_id_and_address() {
    let more = "log.dirs=${env:DATA}\nnode.id=${dir:.:id}\nlisteners=CONTROLLER://${file:addr:host}:9093\n\
        controller.quorum.bootstrap.servers=127.0.0.1:9093";
    let place = with_providers(DYNAMIC, more);
    place.write("id", "7\n");
    place.write("addr", "host=127.0.0.1\n");
    let ran = run(&place, "d", &["format", "-t", ID, "--standalone"]);
    assert_eq!((ran.code, ran.err.as_str()), (0, ""));
    assert_eq!(place.meta("d", "node.id").as_deref(), Some("7"));
    assert!(place.run(&["dump", "d"]).out.contains(r#""host":"127.0.0.1""#));
    for command in ["info", "check-start"] {
        let ran = run(&place, "d", &[command]);
        assert!(ran.code == 0 && ran.out.contains(ID), "{}{}", ran.out, ran.err);
    }

    place.unpack("lived-4.4.0/n2-broker-stopped", "copy");
    let restore = ["restore", "--from", "copy", "--yes"];
    let ran: Ran = place.command(&restore).args(["-c", "F"]).env_remove("DATA").output().unwrap().into();
    assert!(ran.code == 5 && ran.err.contains("\"DATA\" is not set"), "{}", ran.err);
    let ran = run(&place, "new", &restore);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!(place.meta("new", "cluster.id"), place.meta("copy", "cluster.id"));
    assert!(!place.path("${env:DATA}").exists());
    std::fs::create_dir(place.path("${env:DATA}")).unwrap();
    let ran: Ran = place.command(&restore).args(["-c", "F"]).env_remove("DATA").output().unwrap().into();
    assert_eq!(ran.code, 5, "{}", ran.out);
}

#[test]
fn an_invalid_value_from_a_provider_is_not_printed() {
    let keys = ["process.roles", "node.id", "listeners", "advertised.listeners", "controller.quorum.voters"];
    let more = ["unstable.feature.versions.enable", "min.insync.replicas", "metadata.max.idle.interval.ms"];
    for key in [&keys, &more[..], LogConfig::KEYS].concat() {
        for secret in ["hunter2", "hunter2@a:1,b", "hunter2://a:1"] {
            let ran = run(&with_providers(STATIC, &format!("{key}=${{env:DATA}}")), secret, &["info"]);
            assert!(
                ran.err.contains("${env:DATA}") && ran.err.contains(&format!("in F, line 11: {key}")),
                "{}",
                ran.err
            );
            assert!(ran.code == 1 && !(ran.out + &ran.err).to_lowercase().contains("hunter"), "{}", ran.err);
        }
    }
}

#[test]
fn an_empty_variable_is_named_as_the_cause() {
    let ran = run(&with_providers(STATIC, "node.id=${env:DATA}"), "", &["info"]);
    assert!(ran.code == 1 && ran.err.contains("F, line 11: node.id gets an empty value"), "{}", ran.err);
}

#[test]
fn the_providers_of_other_keys_do_not_stop_a_format() {
    let more =
        "config.providers.env.class=com.example.Vault\nbroker.rack=${env:a}\nssl.key.password=${file:none:a}";
    let place = with_providers(STATIC, more);
    let ran = place.format(&[]);
    assert_eq!((ran.code, ran.err.as_str()), (0, ""));
    let errors = Settings::read(place.path("F")).unwrap().provider_errors();
    let keys = errors.into_iter().map(|error| match error {
        ConfigError::Provider { key, .. } => key,
        other => panic!("{other}"),
    });
    assert_eq!(Vec::from_iter(keys), ["config.providers", "ssl.key.password"]);
}

#[test]
fn the_library_resolves_the_keys_of_the_log_and_shows_no_password() {
    let files = Place::empty();
    let path = files.write("values", "ms=1234\npassword=hunter2").display().to_string();
    let more =
        format!("metadata.log.segment.ms=${{file:{path}:ms}}\nssl.key.password=${{file:{path}:password}}");
    let settings = Settings::read(with_providers(STATIC, &more).path("F")).unwrap();
    assert_eq!(settings.get("ssl.key.password"), Ok(Some("hunter2")));
    assert_eq!(settings.location("ssl.key.password").line, Some(12));
    assert_eq!(LogConfig::from_properties(settings.written()).unwrap().0.segment_ms, 1234);
    let shown = format!("{:?}", NodeConfig::from_settings(&settings).unwrap());
    assert!(shown.contains("segment_ms: 1234") && !shown.contains("hunter2"), "{shown}");
}

#[test]
fn all_keys_get_the_same_content_of_a_file_until_they_are_resolved_again() {
    let files = Place::empty();
    let path = files.write("values", "user=old\npassword=old").display().to_string();
    let more = format!("user=${{file:{path}:user}}\npassword=${{file:{path}:password}}");
    let settings = Settings::read(with_providers(STATIC, &more).path("F")).unwrap();
    assert_eq!(settings.get("user"), Ok(Some("old")));

    files.write("values", "user=new\npassword=new");
    assert_eq!(settings.get("password"), Ok(Some("old")));
    assert_eq!(settings.unresolved().get("password"), Ok(Some("new")));
}

/// `check-start` needed gigabytes for 400 lines.
#[test]
fn the_results_of_all_placeholders_have_one_limit() {
    let files = Place::empty();
    let path = files.write("values", format!("big={}", "x".repeat(1 << 20))).display().to_string();
    let lines = String::from_iter((0..100).map(|number| format!("key{number}=${{file:{path}:big}}\n")));
    let settings = Settings::read(with_providers(STATIC, &lines).path("F")).unwrap();

    let errors = settings.provider_errors();
    assert!((60..80).contains(&errors.len()), "{}", errors.len());
    assert!(errors[0].to_string().contains("all placeholders have more than 33 MiB"), "{}", errors[0]);
}
