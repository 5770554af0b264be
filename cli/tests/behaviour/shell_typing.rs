//! What people type for `shell`: options of other tools, patterns, and times.

use super::shell::{NEWEST, lived};
use super::support::{Place, Ran};
use std::fs::File;

fn at(place: &Place, zone: &str, time: &str) -> Ran {
    place
        .command(&["shell", "d", "--at", time, "cat", "/image/provenance"])
        .env("TZ", zone)
        .output()
        .unwrap()
        .into()
}

#[test]
fn the_option_of_confluents_shell_names_a_directory() {
    let ran = lived().run(&["shell", "--directory", "d/__cluster_metadata-0", "ls"]);
    assert_eq!((ran.code, &*ran.out), (0, "image\nlocal\n"), "{}", ran.err);
}

#[test]
fn several_files_are_refused_with_a_command_for_their_directory() {
    let (place, binary) = (lived(), env!("CARGO_BIN_EXE_kraftlog"));
    for files in ["--snapshot d/*-0/*.log", "d/*-0/*.checkpoint"] {
        let ran = place.shell(&format!("'{binary}' shell {files} ls"));
        assert!(ran.code == 2 && ran.err.contains("one file or one directory"), "{}", ran.err);
        let advice = ran.err.split_once("run: kraftlog ").unwrap().1.trim();
        assert_eq!(place.shell(&format!("'{binary}' {advice} ls")).out, "image\nlocal\n");
    }
    place.write("ls", "");
    assert_eq!(place.run(&["shell", NEWEST, "ls"]).code, 0);
}

#[test]
fn a_script_continues_after_bytes_that_are_not_utf_8() {
    let place = lived();
    let script = File::open(place.write("script", b"cd gr\xfc\npwd\n")).unwrap();
    let ran = Ran::from(place.command(&["shell", "rare"]).stdin(script).output().unwrap());
    assert_eq!((ran.code, &*ran.out), (1, "/\n"), "{}", ran.err);
}

#[test]
fn a_script_may_begin_with_a_byte_order_mark() {
    let place = lived();
    let script = File::open(place.write("script", "\u{feff}pwd\r\n")).unwrap();
    let ran = Ran::from(place.command(&["shell", "rare"]).stdin(script).output().unwrap());
    assert_eq!((ran.code, &*ran.out), (0, "/\n"), "{}", ran.err);
}

#[test]
fn a_zone_in_brackets_counts() {
    let place = lived();
    let mut times = vec![
        "2026-11-30T23:06:05.637[+01:00]",
        "2026-11-30T22:06:05.637Z[UTC]",
        "2026-11-30T23:06:05.637+01:00",
    ];
    if jiff::tz::TimeZone::get("Europe/Berlin").is_ok() {
        times.push("2026-11-30T23:06:05.637[Europe/Berlin]");
    } else {
        kraftlog_not_run::not_run!("a zone with a name (this machine has no database of zones)");
    }
    for time in times {
        let ran = at(&place, "UTC", time);
        assert!(ran.out.starts_with("offset 1395,") && ran.err.is_empty(), "{time}: {}{}", ran.out, ran.err);
    }
}

#[test]
fn a_time_that_could_mean_another_one_is_refused() {
    let place = lived();
    for (zone, time, text) in [
        ("UTC", "2026-11-30T23:06[No/Where]", "No/Where"),
        ("UTC", "2026-11-30T23:06+05:00[+01:00]", "with its offset and no zone"),
        ("UTC", "14:30:00", "a time needs its date"),
        ("UTC", "14:30", "a time needs its date"),
        ("No/Where", "2026-11-30T23:06", "TZ=No/Where"),
    ] {
        let ran = at(&place, zone, time);
        assert!(ran.code == 2 && ran.err.contains(text), "{time}: {} {}", ran.code, ran.err);
    }
    assert_eq!(at(&place, "No/Where", "2026-11-30T23:07+01:00").code, 0);
}

#[test]
fn a_time_at_a_change_of_the_clocks_is_printed_as_it_is_taken() {
    let place = lived();
    for (time, taken) in
        [("2027-03-28T02:30", "2027-03-28T03:30:00+02:00"), ("2027-10-31T02:30", "2027-10-31T02:30:00+02:00")]
    {
        let ran = at(&place, "CET-1CEST,M3.5.0,M10.5.0/3", time);
        assert_eq!((ran.code, ran.err.matches(&format!("taken as {taken}.")).count()), (0, 1), "{}", ran.err);
    }
}
