//! The exit codes at the end of each `--help`. Those of `backup`, `observe`, and `check-start` are beside their arguments.

use super::KAFKA_COMMANDS;
use clap::Command;
use std::fmt::Write;

/// For the help of the program itself.
pub(crate) const USUAL: &str = "\
Exit codes, unless the --help of a command says otherwise:
  0  success
  1  the command has found a problem, or there is no such command
  2  the arguments or settings are invalid
  3  an I/O error, also if the command cannot write its output, as on a full disk
  4  a running node uses the directory
  5  the command has refused, because it would be unsafe

It is no error if the reader of the output closes the pipe early, as `head` does. verify, repair, check-start, info, and diff still exit \
with the code for what they have found. dump, history, backup, observe, and revert have their own rules in their --help.";

/// A code, and what it means for one command.
type Meaning = (u8, &'static str);

const OUTPUT_FAILED: Meaning = (3, "the output cannot be written");
const STATE_DAMAGED: Meaning = (3, "a file that the state needs is damaged or cannot be read");
const STOPS_AT_CLOSED_PIPE: &str = "If the reader closes the pipe, the command stops at once, and can exit with 0 despite damage. So a \
    script must read all the output.";

/// The codes of a command, and a remark about them.
fn of(command: &str) -> Option<(&'static [Meaning], &'static str)> {
    Some(match command {
        "info" => (
            &[
                (0, "no problem was found; `kraftlog verify` checks more"),
                (1, "a problem, such as damaged or lost records, or an error"),
                (2, "a file of --compare-with is not usable"),
                (3, "a file of --compare-with cannot be read, or the output cannot be written"),
            ],
            "A survey gets 0 if its only problem is that the whole metadata log is lost: the folder __cluster_metadata-0 is missing, or has \
             neither segments nor snapshots. A note says if a survey is complete in spite of exit code 1.",
        ),
        "shell" => (
            &[
                (0, "success, perhaps with a warning about what the state lacks"),
                (1, "a wrong path in the tree"),
                (2, "invalid arguments, or the files do not have the state that --at names"),
                STATE_DAMAGED,
            ],
            "A failed command counts in a script, but not in a terminal session. If damage ends the log early, the shell shows the state \
             before it, and exits with 3.",
        ),
        "history" => (
            &[
                (0, "printed, even with a torn write at the end, or a gap before a later snapshot"),
                (3, "an I/O error, or the history ends at a damaged, missing, or conflicting record"),
            ],
            STOPS_AT_CLOSED_PIPE,
        ),
        "diff" => (
            &[
                (0, "no difference"),
                (1, "differences"),
                (2, "invalid arguments, or the files do not have a state that you named"),
                STATE_DAMAGED,
            ],
            "If damage ends a log early, diff uses the state before it, and exits with 3. A torn write only causes a warning.",
        ),
        "dump" => (
            &[
                (0, "no damage was found; `kraftlog verify` checks more"),
                (1, "damage, or a directory without segments and snapshots"),
                (3, "a file cannot be read"),
            ],
            STOPS_AT_CLOSED_PIPE,
        ),
        "verify" => (
            &[
                (0, "the verdict is `sound`"),
                (1, "a verdict that names a problem, or the newest record is older than --max-age"),
                (4, "a node is running, and --live is not given"),
                (6, "the verdict is `not replayed`: a backup needs a key, or is in cold storage"),
            ],
            "",
        ),
        "repair" => (
            &[
                (0, "a plan was printed, the directory was repaired, or there is nothing to do"),
                (1, "the same, but a finding or a nearly full disk remains that you must mend yourself"),
                (5, "the repair is refused, and nothing was changed"),
            ],
            "A finding for which repair has only advice, such as VoteMissing, may remain, and gives 1. So may a record of a newer Kafka or \
             another distribution, but only beside other damage that repair mends. Any other finding that would remain gives 5, also one \
             that you must mend by hand, such as MisleadingName.",
        ),
        "revert" => (
            &[
                (0, "a plan was printed, the changes were made, or there is nothing to do"),
                (
                    1,
                    "with --yes: a selected change was not reverted or only held, or a topic stays suspended",
                ),
                (2, "invalid arguments or settings, access is denied, or the files lack the state of --at"),
                (3, "an I/O error, or no leader of the quorum answers"),
                (5, "refused: for example, the files belong to another cluster, or the plan has changed"),
            ],
            "It also refuses files that end before the time of --at, and a script of --end-suspension that it cannot use. With --yes, it \
             exits with 1 and sends nothing if it cannot print the commands to continue and to undo. Once it has begun to send its changes, \
             a closed pipe neither stops it nor changes its exit code.",
        ),
        "restore" => (
            &[
                (0, "a plan was printed, the node was restored, or there is nothing to do"),
                (
                    1,
                    "only with --compare-ends: a partition ends before its leader's survey, or has no offset",
                ),
                (3, "an I/O error, or the input of --compare-ends has no offset at all"),
            ],
            "Exit code 1 does not prove that records are lost: an end offset moves only when enough replicas are in sync. Check that all \
             brokers run, wait, and compare again.",
        ),
        "format" => (
            &[(0, "formatted, or skipped with --ignore-formatted"), (1, "any other error"), OUTPUT_FAILED],
            "",
        ),
        "random-uuid" | "version-mapping" | "feature-dependencies" => {
            (&[(0, "printed"), (1, "any other error"), OUTPUT_FAILED], "")
        }
        "bench" => (
            &[
                (0, "the disk is good"),
                (1, "the disk is slow, or the directory is on a file system in memory"),
                (5, "too little space is free, or DIR has a meta.properties but no __cluster_metadata-0"),
            ],
            "In such a directory, the temporary directory would keep a broker from starting.",
        ),
        "demo" => (
            &[
                (0, "all checks have passed"),
                (1, "a check has failed"),
                (4, "another process uses the directory"),
                (5, "the directory of --dir is not empty"),
            ],
            "",
        ),
        "completions" => (&[(0, "printed")], ""),
        "man" => (&[(0, "written")], ""),
        _ => return None,
    })
}

/// Appends the codes of a command to its long help. That of `-h` stays as it is.
pub(crate) fn add_to_help(command: Command) -> Command {
    let Some((meanings, remark)) = of(command.get_name()) else { return command };
    let before = command.get_after_long_help().or(command.get_after_help());
    let mut help = before.map(|text| format!("{text}\n\n")).unwrap_or_default();

    // A `String` takes every write.
    help.push_str("Exit codes:");
    for (code, meaning) in meanings {
        let _ = write!(help, "\n  {code}  {meaning}");
    }
    if !remark.is_empty() {
        let _ = write!(help, "\n{remark}");
    }
    if !KAFKA_COMMANDS.contains(&command.get_name()) {
        help.push_str("\n`kraftlog --help` explains the other codes.");
    }

    command.after_long_help(help)
}
