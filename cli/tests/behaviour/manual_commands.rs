//! The commands in the README and in the operators' pages work as they are printed.
//!
//! An example is an `sh` block, or inline code that begins with `kraftlog ` and has arguments. Each example gets a new directory
//! with the files of a real Kafka, under the names that the pages use (see [`SCENE`]). Its commands run there in their order,
//! through `sh`. A command that needs a cluster or S3 is never run: its options must be in its `--help`.
//!
//! A command that no entry of [`CASES`] describes fails the test. Of the other programs, only the lines that
//! copy the directories of a deleted topic are run.

use super::backup::RECIPIENT;
use super::support::{Place, Ran};
use std::process::{Command, Stdio};

const PAGES: [&str; 12] = [
    "README.md",
    "docs/install.md",
    "docs/backup.md",
    "docs/backup-reference.md",
    "docs/check-start.md",
    "docs/cli.md",
    "docs/configuration.md",
    "docs/observe.md",
    "docs/repair.md",
    "docs/restore.md",
    "docs/restore-reference.md",
    "docs/undo.md",
];

/// The absolute paths of the pages. They get the temporary directory as their root.
const MAPPED: [&str; 2] = ["/var/lib/", "/backups"];

/// Shell functions for [`CASES`]. Node 1 has the real files in `/var/lib/kafka`, and `copy` has the same. It is broker and
/// controller in `server.properties`, and only broker in `broker.properties`. The directory of `controller.properties` is empty.
const SCENE: &str = r#"
LOG=var/lib/kafka/__cluster_metadata-0
DELETED=orders-0.0123456789abcdef0123456789abcdef-delete
lose() { rm -r var/lib/kafka; mkdir var/lib/kafka; }
damage() { printf broken >$LOG/leader-epoch-checkpoint; }
back_up() { kraftlog backup copy --to backups; }
report() { for id in 1 2; do kraftlog info copy --output json >broker-$id.json; done; }
survey() {
    kraftlog format -c broker-2.properties -t Q3Bu0TqZTxKyZfXkL9b2Hg --ignore-formatted
    kraftlog info -c broker-2.properties --partitions --output json >broker-2.json
    [ -e broker-1.json ] || kraftlog info -c broker.properties --partitions --output json >broker-1.json
}
delete_payments() {
    deleted=var/lib/kafka/payments-${DELETED#*-}
    cp -r copy/orders-0 $deleted
    printf 'version: 0\ntopic_id: UxKV8_q9Td6gUtqlso_yHw' >$deleted/partition.metadata
    cp -r $LOG controller/
    sed s/node.id=1/node.id=100/ copy/meta.properties >controller/meta.properties
}
restore() { kraftlog restore --yes "$@"; cp -rp controller restored-log; }
restore_other_voter() {
    lose
    rm copy/*/quorum-state
    voters=controller.quorum.voters=1@node.example:9093,100@other.example:9093
    echo $voters >>server.properties
    { sed s/node.example/other.example/ controller.properties; echo $voters; } >other.properties
    restore -c other.properties --from copy --quorum static
}
"#;

/// How to run the commands that contain all of `words`.
struct Case {
    /// The first one is the beginning of the command.
    words: &'static [&'static str],
    /// A script that causes the situation of the page.
    before: &'static str,
    codes: &'static [i32],
    /// A part of the output.
    prints: &'static str,
    /// A script that checks the effect.
    after: &'static str,
}

const fn case(words: &'static [&'static str], prints: &'static str) -> Case {
    Case { words, before: "", codes: &[0], prints, after: "" }
}

impl Case {
    const fn before(self, before: &'static str) -> Case {
        Case { before, ..self }
    }

    const fn codes(self, codes: &'static [i32]) -> Case {
        Case { codes, ..self }
    }

    const fn after(self, after: &'static str) -> Case {
        Case { after, ..self }
    }
}

const PLAN: &str = "5 topics (last, orders, topic-1, topic-2, topic-3)";

/// The first entry that fits counts.
const CASES: &[Case] = &[
    case(&["mkdir", "/var/lib/saved"], "")
        .before("mv var/lib/kafka/orders-0 var/lib/kafka/$DELETED")
        .after("rm -r var/lib/kafka/$DELETED; diff -r copy/orders-0 var/lib/saved/$DELETED"),
    case(&["cp", "/var/lib/saved"], "")
        .before("mkdir var/lib/saved; mv var/lib/kafka/orders-0 var/lib/saved/$DELETED")
        .after("diff -r copy/orders-0 var/lib/kafka/$DELETED"),
    case(&["kraftlog --help"], "check-start"),
    case(&["kraftlog --version"], "kraftlog"),
    case(&["kraftlog info", "--compare-with"], "").before("survey").after(
        "kraftlog info -c broker-2.properties --partitions --output json --compare-with broker-?.json >compared-2.json",
    ),
    case(&["kraftlog info", "--partitions", "> broker-1.json"], "").after("grep -q orders broker-1.json"),
    case(&["kraftlog info", "> broker-1.json"], "").after("grep -q endOffset broker-1.json"),
    case(&["kraftlog info"], "end offset: 195"),
    case(&["kraftlog shell", " cat "], "replicas=[1]"),
    case(&["kraftlog shell", "> state.jsonl"], "").after("grep -q byName/orders state.jsonl"),
    case(&["kraftlog shell"], ""),
    case(&["kraftlog history", "--since 175"], "topic last created"),
    case(&["kraftlog history"], "ends at offset 194"),
    case(&["kraftlog diff", "/backups"], "").before("back_up"),
    case(&["kraftlog diff"], ""),
    case(&["kraftlog dump"], "TOPIC_RECORD"),
    case(&["kraftlog backup", "--recipient"], "backed up offsets 0 to 195").after("ls backups/*/*.age"),
    case(&["kraftlog backup"], "backed up offsets 0 to 195").after("kraftlog verify backups"),
    case(&["kraftlog verify", "--max-age"], "too old").before("back_up").codes(&[1]),
    case(&["kraftlog verify", "/backups"], "sound").before("back_up"),
    case(&["kraftlog verify"], "sound"),
    case(&["kraftlog check-start"], "would start"),
    case(&["kraftlog repair", "--undo"], "").after("grep -q broken $LOG/leader-epoch-checkpoint"),
    case(&["kraftlog repair", "--discard"], "")
        .before("kraftlog repair -c server.properties --yes; ls $LOG/kraftlog.repair-*")
        .after("! ls $LOG/kraftlog.repair-*"),
    case(&["kraftlog repair", "--yes"], "").before("damage").after("kraftlog verify var/lib/kafka"),
    case(&["kraftlog repair"], "--yes").before("damage").after("grep -q broken $LOG/leader-epoch-checkpoint"),
    case(&["kraftlog restore -c broker.properties", "--join"], "")
        .before("survey; restore -c controller.properties --from copy --from broker-1.json --from broker-2.json")
        .after("ls -d $LOG/kraftlog.before-restore-*"),
    case(&["kraftlog restore", "--join"], "")
        .before("restore_other_voter")
        .after("kraftlog shell var/lib/kafka ls /image/topics/byName/orders"),
    case(&["kraftlog restore", "--discard-old"], "")
        .before("rm $LOG/*142.log; restore -c server.properties --from copy; ls -d $LOG/kraftlog.*/")
        .after("! ls -d $LOG/kraftlog.*/"),
    case(&["kraftlog restore", "--older-copy"], "--yes").before("rm $LOG/*142.log"),
    case(&["kraftlog restore", "--at 174"], "up to 3 records").before("survey"),
    case(&["kraftlog restore", "--undelete"], "6 topics (last, orders, payments").before("delete_payments; survey"),
    case(&["kraftlog restore", "--rebuild"], PLAN).before("survey"),
    case(&["kraftlog restore", "/backups", ".json"], PLAN).before("back_up; survey"),
    case(&["kraftlog restore", ".json"], "5 topics").before("report"),
    case(&["kraftlog restore", "--from /var/lib/kafka"], "5 topics")
        .before("echo log.dirs=controller >>server.properties"),
    case(&["kraftlog restore"], "5 topics").before("back_up; lose"),
    case(&["kraftlog format"], "Formatting")
        .before("lose; sed s/voters=1@/bootstrap.servers=/ server.properties >new; mv new server.properties")
        .after("kraftlog check-start -c server.properties"),
    case(&["kraftlog random-uuid"], ""),
    case(&["kraftlog version-mapping"], "metadata.version=25"),
    case(&["kraftlog feature-dependencies"], "metadata.version=23"),
    // The disk of the test may be slow.
    case(&["kraftlog bench"], "").codes(&[0, 1]),
    case(&["kraftlog demo"], ""),
    case(&["kraftlog completions"], "")
        .before("mkdir -p .local/share/bash-completion/completions")
        .after("grep -rq check-start .local"),
    case(&["kraftlog man"], "").after("test -s .local/share/man/man1/kraftlog.1"),
];

#[test]
fn the_commands_of_the_pages_run_or_need_a_cluster_and_have_known_options() {
    let (mut seen, mut run, mut checked) = (Vec::new(), 0, 0);
    for page in PAGES {
        let text = std::fs::read_to_string(format!("{}/../{page}", env!("CARGO_MANIFEST_DIR")));
        for example in examples(&text.unwrap_or_else(|error| panic!("{page}: {error}"))) {
            if seen.contains(&example) {
                continue;
            }
            let mut place = None;
            for command in &example {
                if needs_cluster(command) {
                    check_options(page, command);
                    checked += 1;
                    continue;
                }
                // A block of the README is a list of commands, not a procedure.
                place = place.filter(|_| page != "README.md");
                run_as_printed(place.get_or_insert_with(scene), page, command);
                run += 1;
            }
            seen.push(example);
        }
    }
    println!("{run} commands were run; of {checked} that need a cluster, only the options were checked");
    assert!(run > 0, "no command was found");
}

#[test]
fn the_readme_leads_to_the_command_that_saves_a_deleted_topic() {
    let read = |page| std::fs::read_to_string(format!("{}/../{page}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    assert!(read("README.md").contains("(docs/undo.md#the-first-minute)"));

    let page = read("docs/undo.md");
    let section = page.split("\n## ").find(|section| section.starts_with("The first minute\n")).unwrap();
    let command = examples(section).remove(0).remove(0);
    assert!(command.contains("-delete"), "{command}");
}

/// An operator saw: "I stopped the broker within the minute. Later it cut the topic, and my saved files were empty, too."
#[test]
fn the_saved_files_of_a_deleted_topic_stay_when_the_broker_cuts_its_own() {
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/undo.md")).unwrap();
    let mut commands = examples(&page).concat();
    commands.retain(|command| command.contains("-delete"));
    assert_eq!(commands.len(), 2, "one saves, and one copies back: {commands:?}");

    let place = scene();
    shell(&place, "mv var/lib/kafka/orders-0 var/lib/kafka/$DELETED").expect(0, "");
    for command in commands {
        shell(&place, &command.replace("/var/lib/", "var/lib/")).expect(0, "");
    }

    shell(&place, "truncate -s 1 var/lib/kafka/$DELETED/*.log").expect(0, "");
    shell(&place, "diff -r copy/orders-0 var/lib/saved/$DELETED").expect(0, "");
}

#[test]
fn a_command_is_found_in_each_form_of_an_example() {
    let page = "Run `kraftlog dump` or `kraftlog man m`.\n| a | `kraftlog info d` |\n  ```sh\n  cargo run --release -- demo\n\
        cd d && sudo -u kraftlog ./kraftlog verify \\\n d  # kraftlog comment\ninstall kraftlog /usr/bin\n```\n```text\nkraftlog no\n```";
    let block = vec!["kraftlog demo", "kraftlog verify d"];
    assert_eq!(examples(page), [vec!["kraftlog man m"], vec!["kraftlog info d"], block]);
}

/// The commands of each example that has some.
fn examples(page: &str) -> Vec<Vec<String>> {
    let mut examples = Vec::new();
    for (at, part) in page.split("```").enumerate() {
        if at % 2 == 0 {
            let spans = part.split('`').skip(1).step_by(2);
            // `kraftlog = ...` is a line of a manifest.
            let spans = spans.filter(|span| span.starts_with("kraftlog ") && !span.starts_with("kraftlog ="));
            // A name alone and a synopsis such as `kraftlog COMMAND --help` are no examples, except in a table.
            let is_example = |span: &&str| {
                let is_in_row = |line: &str| line.starts_with('|') && line.contains(&format!("| `{span}`"));
                !span.contains("COMMAND") && (span.split(' ').count() > 2 || part.lines().any(is_in_row))
            };
            examples.extend(spans.filter(is_example).map(|span| vec![span.replace('\n', " ")]));
        } else if let Some(block) = part.strip_prefix("sh\n") {
            examples.push(block.replace("\\\n", " ").lines().flat_map(commands).collect());
        }
    }
    examples.retain(|commands: &Vec<String>| !commands.is_empty());
    examples
}

/// The commands of one line that this test is about.
fn commands(line: &str) -> Vec<String> {
    let line = line.split(" #").next().unwrap().trim();
    if line.starts_with('#') {
        return Vec::new();
    }
    if (line.starts_with("mkdir ") || line.starts_with("cp ")) && line.contains("-delete") {
        return vec![line.to_owned()];
    }
    let parts = line.split("&&").flat_map(|part| part.split([';', '|']));
    parts.filter_map(arguments).map(|arguments| format!("kraftlog {arguments}")).collect()
}

/// What a simple command gives to kraftlog, also through `cargo run` or after a word such as `sudo`.
fn arguments(command: &str) -> Option<String> {
    let words = Vec::from_iter(command.split_whitespace());
    let is_known = |name: &str| {
        let start = format!("kraftlog {name}");
        needs_cluster(&start) || CASES.iter().any(|case| case.words[0] == start)
    };
    let is_program = |at: &usize| match words[*at].rsplit('/').next() {
        Some("--") => words.starts_with(&["cargo", "run"]),
        Some("kraftlog") => *at == 0 || words.get(at + 1).is_some_and(|name| is_known(name)),
        _ => false,
    };
    (0..words.len()).find(is_program).map(|at| words[at + 1..].join(" "))
}

fn needs_cluster(command: &str) -> bool {
    // Only the observer of the drill makes `drill-copy`.
    command.contains("s3://")
        || command.contains("drill-copy")
        || matches!(command.split(' ').nth(1), Some("observe" | "revert"))
}

fn check_options(page: &str, command: &str) {
    let name = command.split(' ').nth(1).unwrap();
    let help = Place::empty().run(&[name, "--help"]).expect(0, "Usage:").out;
    // An option that only the description of another one names does not count.
    let heads = help.lines().filter(|line| line.starts_with("  -") || line.starts_with("      --"));
    let known = Vec::from_iter(heads.flat_map(|line| line.split([' ', ','])));
    for option in command.split([' ', '=']).filter(|word| word.starts_with('-')) {
        assert!(known.contains(&option), "{page}: {name} has no option {option}: {command}");
    }
}

fn scene() -> Place {
    let place = Place::empty();
    for dir in ["var/lib", "controller", "tmp"] {
        std::fs::create_dir_all(place.path(dir)).unwrap();
    }
    for dir in ["var/lib/kafka", "copy"] {
        place.unpack("single-node-4.4.0/three-runs", dir);
    }
    let (plain, controller) = ("PLAINTEXT://node.example:9092", "CONTROLLER://node.example:9093");
    let (voters, servers) = ("voters=1@node.example:9093", "bootstrap.servers=node.example:9093");
    for (name, roles, id, listeners, quorum, dir) in [
        ("server", "broker,controller", 1, &*format!("{plain},{controller}"), voters, "var/lib/kafka"),
        ("broker", "broker", 1, plain, servers, "var/lib/kafka"),
        ("broker-2", "broker", 2, plain, servers, "broker-2"),
        ("controller", "controller", 100, controller, servers, "controller"),
    ] {
        let text = format!(
            "process.roles={roles}\nnode.id={id}\nlisteners={listeners}\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.{quorum}\nlog.dirs={dir}\n"
        );
        place.write(&format!("{name}.properties"), text);
    }
    place
}

fn run_as_printed(place: &Place, page: &str, command: &str) {
    let fits = |case: &&Case| {
        command.starts_with(case.words[0]) && case.words.iter().all(|word| command.contains(word))
    };
    let case = CASES.iter().find(fits).unwrap_or_else(|| panic!("{page}: add an entry to CASES: {command}"));
    let with_key = command.replace("age1...", RECIPIENT);
    let line = MAPPED.iter().fold(with_key, |line, path| line.replace(path, &format!(".{path}")));
    for word in line.split([' ', '=', '>', '<', '"', '\'']) {
        let is_outside = word.starts_with('/') && !word.starts_with("/image") || word.contains("..");
        assert!(!is_outside, "{page}: {word} is outside of the temporary directory: {command}");
    }

    let script = |script: &str, codes: &[i32], prints: &str| {
        let Ran { code, out, err } = shell(place, script);
        let is_expected = codes.contains(&code) && (out.contains(prints) || err.contains(prints));
        assert!(
            is_expected,
            "{page}: {command}\n`{script}` must print \"{prints}\"; status {code}\n{out}{err}"
        );
    };
    script(case.before, &[0], "");
    script(&line, case.codes, case.prints);
    script(case.after, &[0], "");
}

/// Runs a script in which `kraftlog` is the binary under test, and `~` the temporary directory.
fn shell(place: &Place, script: &str) -> Ran {
    let mut command = Command::new("sh");
    command.args(["-ec", &format!("kraftlog() {{ \"$PROGRAM\" \"$@\"; }}{SCENE}{script}")]);
    command.env("PROGRAM", env!("CARGO_BIN_EXE_kraftlog")).env_remove("KRAFTLOG_IO");
    command.env("HOME", place.root.path()).env("TMPDIR", place.path("tmp"));
    command.current_dir(place.root.path()).stdin(Stdio::null()).output().unwrap().into()
}
