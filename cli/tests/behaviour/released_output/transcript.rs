//! Runs the commands of a transcript, and compares their output with it. Only what a redaction names may differ.
//!
//! | a line begins with | the rest is |
//! | --- | --- |
//! | `#` | a comment |
//! | `%` | a line for `sh` that prepares files and must succeed. `scene.rs` has its functions and variables |
//! | `@` | a directory whose quorum is started |
//! | `~` | a [`Redaction`] for all later commands of the file |
//! | `$` | a command that is recorded. The lines below are its result |
//! | `>` | a line of standard output |
//! | `!` | a line of standard error |
//! | `+` | the next part of a long line of JSON |
//! | `?` | the exit status |

use super::file;
use super::redaction::Redaction;
use super::scene::Scene;
use crate::support::Ran;
use snapbox::assert::DEFAULT_ACTION_ENV;
use snapbox::data::DataFormat;
use snapbox::{Assert, Data};

/// A longer line of JSON is divided, so that a difference is easy to find.
const LINE_BYTES_MAX: usize = 140;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Text,
    Json,
}

pub(super) fn check(name: &str) {
    let script = std::fs::read_to_string(file(&format!("transcripts/{name}.txt"))).unwrap();

    for (format, extension) in [(Format::Text, "txt"), (Format::Json, "json.txt")] {
        let path = file(&format!("transcripts/{name}.{extension}"));
        let expected = Data::read_from(&path, Some(DataFormat::Text)).raw();

        Assert::new().action_env(DEFAULT_ACTION_ENV).eq(play(&script, format), expected);
    }
}

/// Runs the script in a new directory, and returns its transcript.
fn play(script: &str, format: Format) -> String {
    let mut scene = Scene::new();
    let mut redactions = Vec::new();
    let mut transcript = String::new();

    for line in script.lines().filter(|line| !line.is_empty()) {
        let (mark, rest) = line.split_once(' ').unwrap_or((line, ""));
        match mark {
            "#" => {}
            "%" => {
                let ran = scene.run(rest);
                assert_eq!(ran.code, 0, "{line}: {}{}", ran.out, ran.err);
            }
            "@" => scene.lead(rest),
            "~" => redactions.push(Redaction::parse(rest)),
            "$" => {
                transcript += &record(&scene, rest, format, &redactions);
                continue;
            }
            ">" | "!" | "+" | "?" => continue,
            _ => panic!("unknown kind of line: {line}"),
        }

        if format == Format::Text {
            transcript.extend([line, "\n"]);
        }
    }

    format!("{}\n", transcript.trim_end())
}

fn record(scene: &Scene, command: &str, format: Format, redactions: &[Redaction]) -> String {
    let command = match format {
        Format::Text => command.to_owned(),
        Format::Json => format!("{command} --output json"),
    };
    let Ran { code, out, err } = scene.run(&command);

    let result = format!("{}{}? {code}\n", marked('>', &out), marked('!', &err));
    let result = redactions.iter().fold(result, |text, redaction| redaction.apply(&text));

    format!("$ {command}\n{}\n", String::from_iter(result.split_inclusive('\n').map(folded)))
}

fn marked(mark: char, stream: &str) -> String {
    let lines = stream.split_inclusive('\n').map(|line| match line.strip_suffix('\n') {
        Some("") => format!("{mark}\n"),
        Some(text) => format!("{mark} {text}\n"),
        None => format!("{mark} {line}[NO LINE END]\n"),
    });

    lines.collect()
}

/// Divides a line of JSON after commas that no space follows.
fn folded(line: &str) -> String {
    if !line[1..].starts_with(" {") {
        return line.to_owned();
    }

    let mut folded = String::new();
    let mut width = 0;
    for part in line.split_inclusive(',') {
        if width > 0 && width + part.len() > LINE_BYTES_MAX && !part.starts_with(' ') {
            folded += "\n+ ";
            width = 0;
        }

        folded += part;
        width += part.len();
    }
    folded
}
