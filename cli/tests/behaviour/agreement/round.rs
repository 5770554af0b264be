//! One round: its directories on disk, the commands that ran on them, and the rules that they broke.

use super::dice::Dice;
use super::events::Subject;
use super::evidence::Evidence;
use super::files::{Dir, remove};
use super::said::Said;
use super::seeds::Violations;
use super::truth::{ORIGINS, Origin, Role};
use super::unusual::Unusual;
use super::wording;
use crate::support::kraftlog;
use kraftlog_tests::fixtures::PART_DIR;
use std::fmt::Display;
use std::path::{Path, PathBuf};

/// The directory of the node, a copy of its log, and the empty directory of a new controller.
pub(super) const NODE: &str = "node";
pub(super) const COPY: &str = "copy";
pub(super) const NEW: &str = "new";
/// The configurations of `NODE` and `NEW`.
pub(super) const NODE_CONFIG: &str = "node.properties";
pub(super) const NEW_CONFIG: &str = "new.properties";

/// What a seed means.
pub(super) struct Story {
    pub(super) node: Subject,
    pub(super) copy: Subject,
    pub(super) events: Vec<String>,
    /// The events that are no damage. The origins of node and copy have their results.
    pub(super) unusual: Vec<Unusual>,
    pub(super) is_damaged: bool,
    /// How the commands that take a directory name the node.
    pub(super) node_path: String,
    pub(super) repairs_by_config: bool,
    /// Whether a command runs with `--yes` although its plan was refused.
    pub(super) insists: bool,
}

impl Story {
    pub(super) fn without_events(origin: &Origin) -> Story {
        let (node, copy, events) = (Subject::new(origin), Subject::new(origin), vec![origin.name.clone()]);
        Story {
            node,
            copy,
            events,
            unusual: Vec::new(),
            is_damaged: false,
            node_path: NODE.to_owned(),
            repairs_by_config: true,
            insists: false,
        }
    }

    pub(super) fn of(seed: u64) -> Story {
        let dice = &mut Dice(seed);
        let mut story = Story::without_events(pick_origin(dice));

        story.pick_copy(dice);
        story.damage(dice);
        story.pick_circumstances(dice);
        story
    }

    /// One or two events that are no damage, and then damage in half of the stories. Consecutive seeds begin with different events.
    pub(super) fn with_unusual(seed: u64) -> Story {
        // Another origin than `of` has for this seed.
        let dice = &mut Dice(!seed);
        let first = Unusual::ALL[seed as usize % Unusual::ALL.len()];
        let second = dice.pick(Unusual::ALL).filter(|second| *second != first && dice.one_in(3));

        let (mut origin, text) = (0..).find_map(|_| first.apply(pick_origin(dice), dice)).unwrap();
        let mut happened = vec![(first, text)];
        if let Some(second) = second
            && let Some((changed, text)) = second.apply(&origin, dice)
        {
            origin = changed;
            happened.push((second, text));
        }

        let mut story = Story::without_events(&origin);
        for (event, text) in happened {
            story.unusual.push(event);
            story.events.push(text);
        }

        story.pick_copy(dice);
        if dice.one_in(2) {
            story.damage(dice);
        }
        story.pick_circumstances(dice);
        story
    }

    fn pick_copy(&mut self, dice: &mut Dice) {
        if dice.one_in(2) {
            self.copy = Subject::new(&dice.pick(&self.node.origin.relatives()).unwrap());
        }
        self.events.push(format!("the copy is {}", self.copy.origin.name));
    }

    fn damage(&mut self, dice: &mut Dice) {
        self.is_damaged = true;

        for number in 0..dice.weighted(&[(3, 1), (2, 2), (1, 3)]) {
            let event = match dice.below(12) {
                0 if number == 0 => self.node.format_again(dice),
                0..3 if number > 0 => Some(format!("in the copy, {}", self.copy.suffer(dice))),
                _ => None,
            };
            let event = event.unwrap_or_else(|| self.node.suffer(dice));
            self.events.push(event);
        }
    }

    fn pick_circumstances(&mut self, dice: &mut Dice) {
        if !dice.one_in(20) {
            self.node.trim_indexes();
            self.copy.trim_indexes();
        }
        self.copy.dir.others.retain(|name, _| !name.contains('/'));

        self.node_path = match dice.below(8) {
            0 => format!("{NODE}/{PART_DIR}"),
            1 => "link".to_owned(),
            _ => NODE.to_owned(),
        };
        (self.repairs_by_config, self.insists) = (dice.one_in(2), dice.one_in(4));
    }
}

fn pick_origin(dice: &mut Dice) -> &'static Origin {
    dice.weighted(&Vec::from_iter(ORIGINS.iter().map(|origin| (origin.weight, origin))))
}

pub(super) struct Round<'a> {
    pub(super) story: &'a Story,
    root: &'a Path,
    /// Of the node and the copy after the events.
    pub(super) own: Evidence,
    pub(super) other: Evidence,
    pub(super) violations: Violations,
    pub(super) transcript: String,
}

impl<'a> Round<'a> {
    /// `root` is an empty directory without links in its path.
    pub(super) fn new(story: &'a Story, root: &'a Path) -> Round<'a> {
        let [own, other] = [&story.node, &story.copy].map(|one| Evidence::of(&one.dir, &one.origin));
        let (violations, transcript) = Default::default();
        let round = Round { story, root, own, other, violations, transcript };
        let origin = &story.node.origin;
        round.configure(NODE_CONFIG, NODE, origin.is_static());
        round.configure(NEW_CONFIG, NEW, false);
        std::os::unix::fs::symlink(Path::new(NODE).join(PART_DIR), root.join("link")).unwrap();
        story.copy.dir.write(&root.join(COPY));
        round.reset();
        round
    }

    /// Puts back the files as they were after the events.
    pub(super) fn reset(&self) {
        self.story.node.dir.write(&self.root.join(NODE));
        remove(&self.root.join(NEW));
        std::fs::create_dir(self.root.join(NEW)).unwrap();
    }

    /// Nothing connects to these addresses.
    pub(super) fn configure(&self, file: &str, dir: &str, is_static: bool) {
        let origin = &self.story.node.origin;
        let id = self.node_id(dir);
        let (roles, listeners) = match origin.role {
            Role::Broker if dir == NODE => ("broker", "PLAINTEXT://127.0.0.1:9092"),
            _ if origin.has_topic_dirs() => {
                ("broker,controller", "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093")
            }
            _ => ("controller", "CONTROLLER://127.0.0.1:9093"),
        };
        let quorum = if is_static { "voters=1@" } else { "bootstrap.servers=" };
        let text = format!(
            "process.roles={roles}\nnode.id={id}\nlisteners={listeners}\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.{quorum}127.0.0.1:9093\nlog.dirs={}\n",
            self.path(dir)
        );
        std::fs::write(self.root.join(file), text).unwrap();
    }

    /// The commands print paths from the root, so they get them in this form, too.
    pub(super) fn path(&self, name: &str) -> String {
        self.root.join(name).to_str().unwrap().to_owned()
    }

    pub(super) fn read(&self, name: &str) -> Dir {
        Dir::read(&PathBuf::from(self.path(name)))
    }

    /// The id in the configuration of this directory.
    pub(super) fn node_id(&self, dir: &str) -> i32 {
        if dir == NEW { 1 } else { self.story.node.origin.identity("node.id").parse().unwrap() }
    }

    pub(super) fn json(&mut self, args: &[&str]) -> Said {
        self.run(&[args, &["--output", "json"]].concat())
    }

    pub(super) fn run(&mut self, args: &[&str]) -> Said {
        let said = Said::of(kraftlog(), self.root, args);
        let code = said.code;
        self.transcript += &format!("$ kraftlog {}\n{}{}exit {code}\n\n", said.command, said.out, said.err);
        self.forbid(!(0..=5).contains(&code), &said, "0: a command crashes");
        if !self.story.is_damaged && !self.story.unusual.is_empty() {
            for rule in wording::alarms(&said, &self.path("")) {
                self.forbid(true, &said, rule);
            }
        }
        said
    }

    /// `rule` begins with the number of its property, and says what is wrong.
    pub(super) fn forbid(&mut self, is_broken: bool, said: &Said, rule: impl Display) {
        if is_broken {
            self.transcript += &format!("!!! {rule} ({})\n\n", said.command);
            self.violations.entry(rule.to_string()).or_insert_with(|| said.command.clone());
        }
    }
}
