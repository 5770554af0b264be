//! A refusal of a file that a person has typed or edited names the file, the line, and the true cause.

use super::support::{ID, Place, STATIC};
use std::os::unix::fs::symlink;

/// As PowerShell saves it.
pub(crate) fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[track_caller]
fn assert_refused(place: &Place, args: &[&str], cause: &str) {
    let ran = place.refused(args);
    let text = ran.out + &ran.err;
    assert!(text.contains(cause) && !text.contains("hunter2"), "{args:?} should say {cause:?}: {text}");
}

#[test]
fn a_refused_configuration_has_its_line_and_cause() {
    let with = |line: &str| STATIC.replace("node.id=1", line).into_bytes();
    for (bytes, cause) in [
        (
            format!("\u{feff}{STATIC}").into_bytes(),
            "F, line 1: process.roles is not read: the file begins with a byte-order mark",
        ),
        (utf16(STATIC), "F, line 1: process.roles is not read: the file is encoded in UTF-16"),
        (with("node.id=1\nnode.id=2"), "F, line 3: node.id has another value in line 2"),
        (with("node.id=\"1\""), "F, line 2: node.id has quotes"),
        (with("node.id=1 # first"), "F, line 2: node.id has a comment"),
        (with("node.id=1\u{a0}"), "F, line 2: node.id has an invisible character"),
        (with("node.id=1\\u00a0"), "F, line 2: node.id has an invisible character"),
        (with("node.id=\\ \n1"), "F, line 2: node.id has a blank"),
        (with("NODE_ID=1"), "F, line 2: node.id is not read: the key in this line differs"),
        (with("password=hunter2\\\nnode.id=1"), "F, line 2: node.id is not read: it is a part of the value"),
        (with("node.id=${ID}"), "F, line 2: node.id keeps a placeholder"),
        (with("broker.id=x"), "in F, line 2: broker.id"),
        (with("a=C:\\users"), "F: line 2: \\u is not followed"),
    ] {
        let place = Place::empty();
        place.write("F", bytes);
        assert_refused(&place, &["format", "-c", "F", "-t", ID], cause);
    }
}

#[test]
fn a_directory_that_kafka_reads_differently_than_a_person_gets_a_warning() {
    let rest = STATIC.replace("log.dirs=d1", "log.dir=other");
    for (line, dir, cause) in [
        ("\u{feff}log.dirs=d", "other", "is not read"),
        ("log.dirs=voilà", "voil\u{c3}\u{a0}", "has UTF-8"),
        ("log.dirs=\"d\"", "\"d\"", "has quotes"),
    ] {
        let place = Place::new(&format!("{line}\n{rest}"));
        let ran = place.format(&[]);
        assert!(ran.err.starts_with(&format!("warning: F, line 1: log.dirs {cause}")), "{}", ran.err);
        assert_eq!(place.meta(dir, "cluster.id").as_deref(), Some(ID));
    }
}

#[test]
fn a_dangling_link_is_named_with_its_target() {
    let place = Place::new(STATIC);
    symlink("gone", place.path("d1")).unwrap();
    for args in [&["info", "-c", "d1"][..], &["info", "-c", "d1/F"], &["info", "@d1"], &["info", "-c", "F"]] {
        assert_refused(&place, args, "d1 is a link to gone, which does not exist");
    }
}

#[test]
fn an_edited_meta_properties_has_its_line_and_cause() {
    let text = format!("version=1\ncluster.id={ID}\nnode.id=1");
    for (bytes, cause) in [
        (format!("{text} ").into_bytes(), "line 3: node.id has a blank"),
        (format!("{text}x").into_bytes(), "line 3: node.id"),
        (format!("{text}\nnode.id=2").into_bytes(), "line 4: node.id has another value in line 3"),
        (utf16(&text), "line 1: version is not read: the file is encoded in UTF-16"),
    ] {
        let place = Place::new(STATIC);
        place.write("d1/meta.properties", bytes);
        for args in [&["info", "-c", "F"][..], &["check-start", "-c", "F"], &["format", "-c", "F", "-t", ID]]
        {
            assert_refused(&place, args, &format!("d1/meta.properties, {cause}"));
        }
    }
}

#[test]
fn an_edited_quorum_state_is_not_called_lost() {
    let place = Place::new(STATIC);
    assert_eq!(place.format(&[]).code, 0);
    let state = r#"{"leaderId":1,"leaderEpoch":1,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#;
    for (text, cause) in
        [(state.replace(',', ",\n  "), "on one line"), (format!("\u{feff}{state}"), "byte-order mark")]
    {
        place.write("d1/__cluster_metadata-0/quorum-state", text);
        assert_refused(&place, &["check-start", "-c", "F"], cause);
    }
}

const USER: &str = "--add-scram\nSCRAM-SHA-256=[name=a,password=hunter2]\n";

#[test]
fn an_argument_file_may_have_empty_lines_any_line_ends_and_a_byte_order_mark() {
    let texts = ["\n", "\r\n", "\r"].map(|end| format!("-t\n{ID}\n \n{USER}\n").replace('\n', end));
    for bytes in texts.iter().flat_map(|text| [format!("\u{feff}{text}").into_bytes(), utf16(text)]) {
        let place = Place::new(STATIC);
        place.write("a", bytes);
        let ran = place.run(&["format", "-c", "F", "@a"]);
        assert!(ran.code == 0 && ran.out.contains("name='a'"), "{}{}", ran.out, ran.err);
        assert_eq!(place.meta("d1", "cluster.id").as_deref(), Some(ID));
    }
}

#[test]
fn a_refused_argument_file_has_its_line_and_cause() {
    let with = |lines: &str| format!("{USER}\n{}\n", lines.replace("ID", ID)).into_bytes();
    for (bytes, cause) in [
        (with("--cluster-id ID"), "a, line 4: write one argument per line"),
        (with("-t ID"), "a, line 4: write one argument per line"),
        (with("-t\nID "), "a, line 5: the blank"),
        (with("# id\n-tID"), "a, line 4: an argument file has no comments"),
        (with("-tID\n--release-version='4.0'"), "a, line 5: the quotes"),
        (with("-tID\nhunter2"), "unrecognized arguments: a, line 5 (not shown"),
        (b"-t\n\xfc".to_vec(), "a: line 2 is not valid UTF-8"),
        (with("-tID\n-S\nSCRAM-SHA-256=[password=hunter2]"), "in a, line 6"),
        (with("-tID\n--release-version=9.9"), "in a, line 5"),
        (utf16(USER)[2..].to_vec(), "a: it has zero bytes"),
    ] {
        let place = Place::new(STATIC);
        place.write("a", bytes);
        assert_refused(&place, &["format", "-c", "F", "@a"], cause);
    }
}

#[test]
fn a_unique_beginning_of_an_option_is_enough() {
    let place = Place::new(STATIC);
    assert_refused(&place, &["format", "-t", ID, "--c", "F"], "'--c'");
    let user = "SCRAM-SHA-256=[name=a,password=b]";
    let ran = place.run(&["format", "--cluster", ID, "--conf", "F", "--ignore", "--a", user]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}
