//! `backup`, `observe --backup-to`, and the commands that read archives and stores. A real cluster is in `operators/tests/interop/drill`.

mod commands;
mod cost;
mod damage;
mod keep;
mod mixed_line;
mod observer;
mod proxy;
mod s3;
mod s3_answers;
mod set_up;
mod signals;
mod staged_s3;
mod stray_files;
mod targets;
mod unsound_directory;

use crate::support::{DYNAMIC, Place, Ran};
use kraftlog_codecs::metadata::ConfigRecord;
use kraftlog_tests::leader::OnlyVoter;
use serde_json::Value;

/// Made with `age-keygen` 1.1.1, only for tests. The encrypted store in `tests/fixtures/earlier-versions` needs it.
pub(crate) const SECRET: &str = "AGE-SECRET-KEY-1WQ0LXN2HCNEK2KDKD5ENRX8W0CY76UAWPQXSQY4WN49PCWGX6XMQ3SU74D";
pub(crate) const RECIPIENT: &str = "age1kdeft5gvqw2t7h9e63l2ewldw3eq959clpsg9mf338c0hcrwuctqejhd9h";
const OTHER_SECRET: &str = "AGE-SECRET-KEY-18XFY7MKVM050L0G5WUXKLXTVPJ7S2RNUKH6QQMY3MLSHSUULAVXQTVFHUF";

/// Two directories of one real quorum: `early` ends at offset 438 with records that were replaced later, and `late` at 1134.
fn place() -> Place {
    let place = Place::new(DYNAMIC);
    place.unpack(crate::restore::OLD_CONTROLLER, "early");
    place.unpack(crate::restore::BROKER, "late");
    place.write("key", format!("# public key: {RECIPIENT}\n{SECRET}\n"));
    place.write("other-key", OTHER_SECRET);
    place
}

#[track_caller]
fn expect(ran: Ran, code: i32, text: &str) -> Ran {
    ran.expect(code, text)
}

/// The words of `line` are the arguments.
#[track_caller]
pub(crate) fn run(place: &Place, line: &str, code: i32, text: &str) -> Ran {
    expect(place.run(&Vec::from_iter(line.split(' '))), code, text)
}

/// Returns the file.
#[track_caller]
pub(crate) fn back_up(place: &Place, line: &str) -> String {
    let ran = run(place, &format!("backup --output json {line}"), 0, "");
    serde_json::from_str::<Value>(&ran.out).unwrap()["file"].as_str().unwrap().to_owned()
}

/// Each has 30,000 bytes that gzip can hardly compress.
fn add_large_records(leader: &OnlyVoter, count: usize) {
    let mut random = fastrand::Rng::with_seed(1);

    for name in (0..count).map(|number| format!("key-{number}")) {
        let value = String::from_iter((0..30_000).map(|_| random.char('!'..='~')));
        let config = ConfigRecord {
            resource_type: 4,
            resource_name: "1",
            name: &name,
            value: Some(&value),
            ..Default::default()
        };
        leader.append_record(&config.into()).unwrap();
    }
}

fn last_word(text: &str) -> &str {
    text.split_whitespace().last().unwrap()
}
