//! Surveys as shells and terminals save them, and what a survey says about the metadata log beside it.

use super::check_start_table::prepared;
use super::support::{Place, Ran};
use kraftlog_tools::offline::SurveyPool;
use kraftlog_tools::restore::{ReportError, ReportFile};

fn survey(place: &Place, more: &[&str]) -> Ran {
    place.run(&[&["info", "-c", "c", "--partitions", "--output", "json"], more].concat())
}

fn read(place: &Place, bytes: impl AsRef<[u8]>) -> Result<ReportFile, ReportError> {
    ReportFile::read(&place.write("saved", bytes), &mut SurveyPool::default())
}

fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn a_survey_is_read_as_terminals_and_powershell_save_it() {
    let place = prepared(":");
    let Ran { out, err, .. } = survey(&place, &[]);
    let expected = read(&place, &out).unwrap().survey;
    assert!(expected.is_some() && err.contains("note: "));

    let pretty = format!("{:#}", serde_json::from_str::<serde_json::Value>(&out).unwrap());
    let bar = "\r\x1b[2Kreading     \u{2588}\u{2591} 1 KiB/2 KiB\r\x1b[2K";
    let texts = [
        out.clone(),
        format!("\u{feff}{out}"),
        pretty.replace('\n', "\r\n"),
        pretty.replace("\": ", "\"\x1b[0m: \x1b[1;39m"),
        format!("{err}{out}"),
        format!("*** {{ Welcome }} {{\"motd\": 1}} {{\"x ***\n{out}"),
        format!("\x1b]0;title\x07{bar}{err}{bar}{out}Connection to broker closed.\n").replace('\n', "\r\n"),
    ];

    for (number, text) in texts.iter().enumerate() {
        let marked = format!("\u{feff}{text}");
        let wide = [utf16(&marked, u16::to_le_bytes), utf16(&marked, u16::to_be_bytes)];
        let after_latin1 = [b"gr\xfc\xdfe\n", text.as_bytes()].concat();
        for bytes in wide.into_iter().chain([text.clone().into_bytes(), after_latin1]) {
            let file = read(&place, bytes).unwrap_or_else(|error| panic!("text {number}: {error}"));
            assert!(file.survey == expected && file.log.is_some(), "text {number}");
        }
    }

    let (front, back) = out.split_at(out.find("logDirectories").unwrap());
    let latin1 = [front.as_bytes(), b"gr\xfcn\":0,\"", back.as_bytes()].concat();
    for (bytes, cause) in [(utf16(&out, u16::to_le_bytes), "zero bytes"), (latin1, "not valid UTF-8")] {
        assert!(read(&place, bytes).unwrap_err().to_string().contains(cause), "{cause}");
    }
}

#[test]
fn a_refusal_has_the_cause_and_the_command_but_nothing_of_the_file() {
    let place = prepared(":");
    let Ran { out, err, .. } = survey(&place, &[]);
    let (front, back) = out.split_at(out.find("__cluster").or(out.find("logDirectories")).unwrap() + 3);

    for (text, cause) in [
        (String::new(), "it is empty"),
        (err, "other output"),
        (place.run(&["info", "-c", "c", "--partitions"]).out, "--output json was missing"),
        (place.run(&["info", "-c", "gone", "--output", "json"]).err, "the command has failed"),
        ("bash: kraftlog: command not found\n".to_owned(), "the command has failed"),
        (front.to_owned(), "was cut"),
        (format!("{front}\n{back}"), "split its long line"),
        (format!("{out}{out}"), "several reports"),
        (format!("{}\n{out}", &out[..out.len() - 9]), "several reports"),
        ("password=hunter2\n".to_owned(), "other output"),
        (r#"{"hunter2": "hunter2"}"#.to_owned(), "other output"),
        (r#"{"metadataLog": "hunter2"}"#.to_owned(), "a value at line 1"),
        (r#"{"survey": "hunter2"}"#.to_owned(), "a value at line 1"),
        ("{\"".repeat(100_000), "its JSON is broken"),
    ] {
        let message = read(&place, text).unwrap_err().to_string();
        assert!(message.contains(cause) && message.contains("--partitions"), "{cause}: {message}");
        assert!(!message.contains("hunter2"), "{message}");
    }
}

#[test]
fn a_folder_names_its_surveys() {
    let place = prepared(":");
    place.write("all/1.JSON", survey(&place, &[]).out);
    place.write("all/._1.json", "of macOS");
    place.write("all/notes.txt", "no survey");
    assert_eq!(ReportFile::paths_in(&place.path("all")), [place.path("all/1.JSON")]);

    survey(&place, &["--compare-with", "all"]).expect(0, "\"survey\"");
    place.run(&["restore", "-c", "c", "--from", "all"]).expect(0, "Surveys: broker 1.");

    place.write("d/reassignment.json", "{}");
    assert!(ReportFile::paths_in(&place.path("d")).is_empty());
    survey(&place, &["--compare-with", "d"]).expect(2, "it is a folder");

    place.shell("rm -r d/__cluster_metadata-0").expect(0, "");
    place.write("all/1.JSON", survey(&place, &[]).out);
    place
        .run(&["restore", "-c", "c", "--rebuild", "--release-version", "4.4", "--from", "all"])
        .expect(0, "");

    place.write("all/2.json", "");
    place.run(&["restore", "-c", "c", "--from", "all"]).expect(2, "all/2.json cannot be used");
}

#[test]
fn a_report_tells_a_log_that_cannot_be_read_from_one_that_is_gone() {
    for (damage, has_problem) in [
        (":", false),
        ("rm -r $M", false),
        ("broker; rm -r $M", false),
        ("three_runs; damage $LOG 3400", true),
        ("three_runs; rm $M/*0[07]0.* $M/*[12].checkpoint; damage $NEWEST 300", true),
        ("append 01020009", true),
        ("append 01630000", false),
    ] {
        let place = prepared(damage);
        let out = survey(&place, &[]).out;
        let file = read(&place, &out).unwrap();
        assert_eq!(file.log_problem.is_some(), has_problem, "{damage}: {out}");
    }

    // The sentences of 0.1.1.
    let place = prepared("rm -r $M");
    let mut report: serde_json::Value = serde_json::from_str(&survey(&place, &[]).out).unwrap();
    report["problems"] =
        serde_json::json!(["e does not exist", "The metadata log cannot be read: it's\x1b[2J new\n"]);
    let problem = read(&place, report.to_string()).unwrap().log_problem;
    assert_eq!(problem.as_deref(), Some(r"it's\u{1b}[2J new\n"));

    report["problems"] = serde_json::json!(["e does not exist", "OtherBatch: d/0.log: expected one"]);
    let problem = read(&place, report.to_string()).unwrap().log_problem;
    assert_eq!(problem.as_deref(), Some("OtherBatch: d/0.log: expected one"));
}

/// A script with `set -e` stopped at the survey of a node that had lost its log.
#[test]
fn a_complete_survey_succeeds_or_says_why_not() {
    let place = prepared("rm -r $M");
    survey(&place, &[]).expect(0, "note: the survey is complete. This node has lost its metadata log");
    place.run(&["info", "-c", "c"]).expect(1, "LostRecords");

    let place = prepared("three_runs; damage $LOG 3400");
    survey(&place, &[]).expect(1, "note: the survey is complete. The exit status is 1 for 1 problem");

    let ran = survey(&prepared("rm -r $M; with log.dirs=d,gone"), &[]).expect(1, "problem: ");
    assert!(!ran.err.contains("is complete"), "{}", ran.err);
}
