//! The commands agree about damaged stores and archives, whatever else is named beside them.
//!
//! A round has the stores `one` and `two` with the same three backups, the newest backup as a file, and the directory of which it was
//! made. Up to two events damage them (`story`). What is true follows from the events, never from kraftlog.
//!
//! - `verify` passes a store or a file only if nothing that it reads is damaged, and no offset is missing. It passes several names only if
//!   it passes each of them.
//! - Every command that reads the newest state has that of the newest backup with a manifest, or fails. It warns of a damaged manifest, and
//!   of a newer archive without one.
//! - `history` reads by the same rules. It warns of each backup that it needs and cannot use.
//! - No command prints a temporary path, or leaves a temporary file.

mod story;

use super::dice::Dice;
use super::said::Said;
use super::seeds::{self, Violations};
use crate::backup::SECRET;
use crate::support::{DYNAMIC, Place, kraftlog};
use kraftlog_tests::seeds::seeds;
use story::{CAPTURES, Manifest, Store, Story};

const STORES: [&str; 2] = ["one", "two"];
const FILE: &str = "file.tar.gz";
const DIRECTORY: &str = "directory";
/// The commands that read the newest state of NAME. A store has the state of the directory `expected`.
const READERS: [&str; 7] = [
    "shell NAME ls /",
    "info NAME",
    "dump NAME --offset-to 0",
    "diff NAME expected",
    "restore -c F --from NAME",
    "repair directory --from NAME",
    "backup NAME --to copies",
];
/// A round takes this many of them.
const READERS_IN_A_ROUND: usize = 2;

struct Round {
    place: Place,
    story: Story,
    dice: Dice,
    violations: Violations,
}

#[test]
fn commands_agree_about_damaged_backups_alone_and_beside_others() {
    seeds::check(seeds(0..40), play, |seed| Story::of(&mut Dice(seed)).events);
}

fn play(seed: u64) -> Violations {
    let mut dice = Dice(seed);
    let story = Story::of(&mut dice);

    let place = Place::new(DYNAMIC);
    for (store, name) in story.stores.iter().zip(STORES) {
        store.write(&place.path(name));
    }
    story.file.write(&place.path(FILE));
    place.unpack(CAPTURES[2], DIRECTORY);
    place.unpack(story.stores[0].newest().capture, "expected");
    place.write("key", SECRET);
    std::fs::create_dir(place.path("scratch")).unwrap();

    let store = story.stores[0].clone();
    let mut round = Round { place, story, dice, violations: Violations::new() };
    round.verify();
    round.read_newest_state(&store);
    round.read_history(&store);
    round.read_file();
    round.violations
}

impl Round {
    fn verify(&mut self) {
        let is_deep = !self.dice.one_in(3);
        let verify = if is_deep { "verify --deep" } else { "verify" };
        let [one, two] = self.story.stores.each_ref().map(|store| store.is_sound(is_deep));

        let said = self.run(&format!("{verify} one"));
        self.forbid(passes(&said) && !one, &said, "verify passes a damaged store");
        self.forbid(!passes(&said) && one, &said, "verify does not pass a sound store");

        let mut names = vec![(STORES[0], one)];
        let others = [(STORES[1], two), (FILE, !self.story.file.is_damaged), (DIRECTORY, true)];
        let choice = 1 + self.dice.below((1 << others.len()) - 1);
        for (_, other) in others.into_iter().enumerate().filter(|(number, _)| choice >> number & 1 == 1) {
            names.insert(self.dice.below(names.len() + 1), other);
        }

        let (names, verdicts): (Vec<&str>, Vec<bool>) = names.into_iter().unzip();
        let are_sound = !verdicts.contains(&false);
        let said = self.run(&format!("{verify} {}", names.join(" ")));
        self.forbid(passes(&said) && !are_sound, &said, "verify passes several names, but not each of them");
        self.forbid(!passes(&said) && are_sound, &said, "verify passes each name, but not all of them");

        // Without the newest backup of a name, the logs cannot be compared. That is an error with the status of a finding.
        let can_open = |name: &&str| match STORES.iter().position(|store| store == name) {
            Some(number) => self.story.stores[number].newest().is_readable(),
            None => *name != FILE || !self.story.file.is_damaged,
        };
        let lacks_verdict = names.iter().all(can_open) && !said.out.contains("\nVerdict: ");
        self.forbid(said.code > 1 || lacks_verdict, &said, "verify has no verdict on several names");
    }

    fn read_newest_state(&mut self, store: &Store) {
        let newest = store.newest();
        let must_warn = newest.manifest == Manifest::Damaged || store.has_newer_archive();

        for _ in 0..READERS_IN_A_ROUND {
            let line = self.dice.pick(&READERS).unwrap().replace("NAME", STORES[0]);
            let said = self.run(&line);
            let has_read = said.code == 0;

            self.forbid(
                has_read && !newest.is_readable(),
                &said,
                "a command reads a store whose newest backup cannot be used",
            );
            self.forbid(
                !has_read && newest.is_readable(),
                &said,
                "a command does not have the state of the newest backup",
            );
            self.forbid(
                has_read && must_warn && !said.has("warning:"),
                &said,
                "a command does not warn of a manifest",
            );
        }
    }

    fn read_history(&mut self, store: &Store) {
        let has_newer_format = store.needed().any(|backup| backup.manifest == Manifest::Newer);
        let must_warn = !store.needed().all(|backup| backup.is_sound()) || store.has_newer_archive();
        // It may also fail at a newer format that it needs only because another backup is damaged.
        let must_read =
            store.newest().is_readable() && store.counted().all(|backup| backup.manifest != Manifest::Newer);

        let said = self.run("history one");
        let has_read = said.code == 0;
        self.forbid(has_read && has_newer_format, &said, "history reads a backup of a newer format");
        self.forbid(
            has_read && store.newest().archive.is_damaged,
            &said,
            "history hides that the newest backup is damaged",
        );
        self.forbid(
            has_read && must_warn && !said.has("warning:"),
            &said,
            "history does not warn of a backup",
        );
        self.forbid(!has_read && must_read, &said, "history fails, although the newest backup can be read");
    }

    fn read_file(&mut self) {
        let lines = READERS.into_iter().filter(|line| !line.contains("expected"));
        let line = self.dice.pick(&lines.chain(["verify NAME", "history NAME"]).collect::<Vec<_>>()).unwrap();

        let said = self.run(&line.replace("NAME", FILE));
        let is_damaged = self.story.file.is_damaged;
        self.forbid(said.code == 0 && is_damaged, &said, "a command reads a damaged archive");
        self.forbid(said.code != 0 && !is_damaged, &said, "a command does not read a sound archive");
    }

    /// The words of `line` are the arguments.
    fn run(&mut self, line: &str) -> Said {
        let scratch = self.place.path("scratch");
        let mut command = kraftlog();
        command.env("TMPDIR", &scratch);

        // The shell takes all after the source for a command of its own.
        let mut args: Vec<&str> = line.split(' ').collect();
        args.splice(1..1, ["--identity", "key"]);
        let said = Said::of(command, self.place.root.path(), &args);

        self.forbid(!(0..=5).contains(&said.code), &said, "a command crashes");
        self.forbid(said.has("scratch"), &said, "a command prints a temporary path");
        self.forbid(scratch.read_dir().unwrap().next().is_some(), &said, "a command leaves a temporary file");
        said
    }

    fn forbid(&mut self, is_broken: bool, said: &Said, rule: &str) {
        if is_broken {
            self.violations.entry(format!("5: {rule}")).or_insert_with(|| said.command.clone());
        }
    }
}

/// A script may look at the status or at the last line.
fn passes(verify: &Said) -> bool {
    verify.code == 0 || verify.out.ends_with("Verdict: sound\n")
}
