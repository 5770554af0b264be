//! The commands agree about a damaged directory, and their advice loses no record.
//!
//! A round takes a real directory and a copy of the same cluster (`truth`), and applies one to three `events`. Then it runs the
//! binary: `verify`, `check-start`, `info`, `shell`, `diff` (`statements`), and `repair` and `restore` (`advice`). What the files have
//! and show comes from a comparison with the bytes before the events (`evidence`), never from kraftlog. Each rule begins with the
//! number of its property; 0 is for crashes, and for plans and refusals that change files.
//!
//! # 1. No two commands contradict each other
//!
//! A command may say more than another one, because it reads more or knows the configuration. It never says the opposite:
//!
//! | if `verify` says | then |
//! | --- | --- |
//! | `corrupt`, about records of the log or a missing snapshot | no `verify` or `repair` says `sound`; `check-start` and `info` fail; `shell` and `diff` warn or fail; `restore` uses the directory only with `--older-copy`, or names the damage if a snapshot has the result of those records |
//! | `LostRecords`, by a file of the metadata partition | the `open` of a voter refuses the directory, and changes nothing. It says `LostRecords` for no log that `verify` calls intact |
//! | `LogMayBeShort` | `check-start`, `info`, `shell`, `diff`, and a `restore` that uses the directory warn or fail |
//! | `sound`, also with `-c` and `--deep` | `info`, `shell`, `diff`, and `repair` succeed; `check-start` has no problem with a file of the log; `restore` can use it; identity and log end are the same |
//! | "loses nothing" at each finding | `repair` does not refuse |
//! | that one log is the newest | `restore` chooses no other one. Of two histories, neither command chooses one |
//!
//! A command with `--yes` has the exit code of its plan.
//!
//! # 2. A loss that a file shows is not hidden
//!
//! Every record of the real directory counts as committed. The files *show a change* if
//! - a batch has other bytes, unless a crash can leave them: the file ends there, or has zeros up to its end or in that sector.
//!   No checksum shows a change in what is left of such a batch;
//! - only the epoch of a batch is changed, and its neighbours, `quorum-state`, `kraftlog.state` (below `durable`), or, without that
//!   file, `leader-epoch-checkpoint` contradict it;
//! - offsets are missing between two segments, or before an intact batch that cannot be part of kraftlog's last write;
//! - the metadata partition is a dangling link.
//!
//! A record is *missing* if no intact snapshot and the batches after it reach its offset. The files *show* that if they have
//! - a later offset in the name of a segment, a snapshot, or a producer snapshot, in `kraftlog.state`, or in `leader-epoch-checkpoint`;
//! - an index of a missing last segment, or a dangling link in its place;
//! - a snapshot beyond the log, if the node is the only voter, or its log is torn, or its index is ahead;
//! - a `quorum-state` with an epoch above 0, but no segment and no snapshot with records;
//! - a later offset in the last index. If the node can be a follower and its log is not torn, a truncation may have left it, and
//!   `verify` may say `sound` with the note `LogMayBeShort`.
//!
//! A file that an event has changed shows nothing by its content, and the directories of topics are not considered. If the files show
//! a change or a missing record, no command says "sound", "loses nothing", or "would start" without a warning, and `repair` and
//! `restore` succeed only with those records. `verify` also finds every changed snapshot, and does not call the worse of two logs
//! the newest. `docs/repair.md` lists the changes that no file shows.
//!
//! # 3. The advice loses no record
//!
//! Every `kraftlog repair` and `kraftlog restore` command that is printed runs, too (`steps`): as a plan, and with `--yes`. Its result
//! has each intact record of the node. That of `restore` also has those of the named copy, even if an earlier restore has run. That
//! of `repair --from` has those of the copy that the node once had; if no file of the node shows their loss, it is enough to say that
//! the copy is newer. With `--older-copy` or `--accept-loss`, the result has the state of the directory that is used, and the output
//! names the first lost offset or the other directory. Steps with other programs are not run.
//!
//! # 4. After a success, the result is sound
//!
//! After exit code 0 with `--yes`, `verify --deep` says `sound`, `check-start` has no problem with a file of the log, a voter opens the
//! result, and no batch is changed. A `restore` that has nothing to do may leave what a start corrects. `operators/tests/start/rescued` starts Kafka on such results.
//! If a restore has reported lost records, the partitions that `check-start` names are moved away for that check.
//!
//! # 5. Stores and archives
//!
//! `stores/` has rounds of its own, which damage backups and name several sources at once.
//!
//! # 6. What is unusual is not damaged
//!
//! The rounds of a second test begin with events that are no damage (`unusual`): a record type, version, tag, or feature level that this
//! build does not know, in the log or in snapshots; the identity of a broker from ZooKeeper; small files with CRLF. They change what the
//! cluster wrote, and so the truth. If no other event follows:
//! - no command speaks of damage, or advises to remove a file (`wording`);
//! - `verify` names a record that it does not know, and finds nothing else. Without such a record, all commands succeed;
//! - a backup has the bytes of every batch from the oldest state on, and a restore from it has them, too (`intact`).
//!
//! Half of these rounds also get damage, and properties 1 to 4 hold in all of them. There, a verdict, a problem, or a warning that is only
//! about an unknown record counts as "sound", so it cannot stand in for one about the damage. A backup stores no changed batch, and
//! lacks no record in silence.
//!
//! # Environment
//!
//! | variable | meaning |
//! | --- | --- |
//! | `SEEDS` | one seed, or a range such as `0..10000`. Property 6 plays its first quarter |
//! | `AGREEMENT_KEEP` | a directory that gets, for the first seed of each broken rule, the files after the events and all output |
//! | `AGREEMENT_RESCUED` | a directory that gets one result of each round that has one, for `operators/tests/start/rescued` |

mod advice;
mod batches;
mod dice;
mod events;
mod evidence;
mod files;
mod intact;
mod open;
mod round;
mod said;
mod seeds;
mod statements;
mod steps;
mod stores;
mod truth;
mod unusual;
mod wording;

use advice::Rescued;
use kraftlog_tests::seeds::seeds;
use round::{COPY, NODE, Round, Story};
use seeds::Violations;
use statements::{Report, Statements, has_warning};
use std::ops::Range;
use std::path::Path;

#[test]
fn commands_agree_about_damage_and_their_advice_loses_no_record() {
    check_stories(seeds(0..30), Story::of, "");
}

#[test]
fn what_is_unusual_is_not_called_damaged_and_hides_no_damage() {
    check_stories(seeds::first_quarter(seeds(0..40)), Story::with_unusual, "unusual-");
}

/// Otherwise a warning that a directory always gets could hide that a command misses its damage.
#[test]
fn every_real_directory_is_sound_and_gets_no_warning() {
    for origin in truth::ORIGINS.iter() {
        let (mut story, root) = (Story::without_events(origin), tempfile::tempdir().unwrap());
        story.node.trim_indexes();
        story.copy.trim_indexes();
        let root = root.path().canonicalize().unwrap();
        let mut round = Round::new(&story, &root);
        assert!(round.own.sign.is_none() && round.own.reach == origin.end, "{}", origin.name);
        let said = Statements::collect(&mut round);
        said.check(&mut round);
        let is_quiet = !has_warning(&said.check_start) && said.check_start.code == 0;
        let is_quiet = is_quiet && (origin.end == 0 || !round.transcript.contains("warning:"));
        let is_sound = Report::of(&said.deep).is_sound() && round.violations.is_empty();
        assert!(is_sound && is_quiet, "{}:\n{}", origin.name, round.transcript);
    }
}

/// In `AGREEMENT_KEEP`, the directory of a round has `prefix` and its seed as its name.
fn check_stories(seeds: Range<u64>, story_of: fn(u64) -> Story, prefix: &str) {
    seeds::check(
        seeds,
        |seed| play(&story_of(seed), seed),
        |seed| {
            let story = story_of(seed);
            if let Some(kept) = std::env::var_os("AGREEMENT_KEEP") {
                keep(&story, &Path::new(&kept).join(format!("{prefix}{seed}")));
            }
            story.events
        },
    );
}

/// Returns the first command that broke each rule.
fn play(story: &Story, seed: u64) -> Violations {
    let root = tempfile::tempdir().unwrap();
    let root = root.path().canonicalize().unwrap();
    let mut round = Round::new(story, &root);
    let rescued = run_commands(&mut round);

    // No Kafka of today starts on unknown records.
    if let Some(dir) = std::env::var_os("AGREEMENT_RESCUED")
        && story.unusual.is_empty()
        && let Some(one) = dice::Dice(seed).pick(&Vec::from_iter(&rescued))
    {
        export(one, story, &Path::new(&dir).join(seed.to_string()));
    }
    round.violations
}

fn run_commands(round: &mut Round<'_>) -> Vec<Rescued> {
    let (node, copy) = (round.read(NODE), round.read(COPY));
    let statements = Statements::collect(round);
    statements.check(round);
    open::check(round, &statements);
    if !round.story.unusual.is_empty() {
        intact::check(round, &statements);
    }
    let rescued = advice::follow(round, &statements, node);
    round.forbid(round.read(COPY) != copy, &statements.with_copy, "0: a command changes the copy");
    rescued
}

/// Plays a round again in `dir`, and leaves the files as they were after the events.
fn keep(story: &Story, dir: &Path) {
    files::remove(dir);
    std::fs::create_dir_all(dir).unwrap();
    let dir = dir.canonicalize().unwrap();
    let mut round = Round::new(story, &dir);
    run_commands(&mut round);
    round.reset();
    std::fs::write(dir.join("transcript"), format!("{}\n\n{}", story.events.join("\n"), round.transcript))
        .unwrap();
}

fn export(rescued: &Rescued, story: &Story, dir: &Path) {
    rescued.dir.write(&dir.join(NODE));
    let topics = String::from_iter(rescued.topics.iter().map(|topic| format!("{topic}\n")));
    std::fs::write(dir.join("topics"), topics).unwrap();
    std::fs::write(dir.join("story"), format!("{}; {}\n", story.events.join("; "), rescued.command)).unwrap();
}
