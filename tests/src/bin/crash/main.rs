//! Crashes simulated nodes and reports what is lost.
//!
//! ```text
//! crash [--seed N] [--seconds N] [--threads N] [--save DIR]   single operations and pairs, then random histories
//! crash --exhaustive                                    triples as well, however long they take
//! crash --part K/N [--threads N]                        only the triples, and of these every Nth, from number K on
//! crash --quick                                         single operations, failed steps, and identities
//! crash --quorums N [--seed N] [--threads N]            this many histories of a quorum
//! crash --mistakes [--threads N]                        checks that every injected mistake is found
//! crash --scenario NAME [--faults]                      one scenario, as a violation names it
//! crash --identity N                                    one story of format and start, likewise
//! crash --store N [--faults]                            one call on one store, likewise
//! crash --store-open N                                  the first open of one store, likewise
//! crash --store-lives N                                 one random history of a store, likewise
//! crash --loader                                        a node with a loader
//! crash --cluster-id                                    a member upgrades to the cluster id, or learns it
//! crash --repair                                        repairs and their undo, which no other form explores
//! crash --seed N --history N                            one random history, likewise
//! ... --mistake N                                       the same with an injected mistake, as `--mistakes` names it
//! crash --seed N --quorum N                             one history of a quorum
//! ... --trace                                           prints every step of it
//! ```
//!
//! Build it with the profile `crash`, which has the speed of a release and checks debug assertions:
//! `cargo run --profile crash -p kraftlog-tests --bin crash`.
//!
//! Exit codes: 0 no violation (with `--mistakes`: every mistake was found), 1 a violation, 2 usage error.

use kraftlog_tests::crash::exhaustive::{self, Bounds, Scenario};
use kraftlog_tests::crash::mistakes::{self, MISTAKES, Mistake, NO_MISTAKE};
use kraftlog_tests::crash::{
    Tally, Violation, cluster_id, faults, identity, loader, quick, quorum, random, repair, store,
};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

struct Args {
    seed: u64,
    seconds: u64,
    threads: usize,
    exhaustive: bool,
    part: Option<(usize, usize)>,
    quick: bool,
    mistakes: bool,
    mistake: Option<&'static Mistake>,
    faults: bool,
    scenario: Option<Scenario>,
    history: Option<u64>,
    quorum: Option<u64>,
    quorums: Option<u64>,
    identity: Option<usize>,
    store: Option<store::Case>,
    store_open: Option<usize>,
    store_lives: Option<u64>,
    loader: bool,
    cluster_id: bool,
    repair: bool,
    save: PathBuf,
}

fn main() -> ExitCode {
    let args = match parse(std::env::args().skip(1)) {
        Ok(args) => args,
        Err(message) => {
            eprintln!(
                "{message}\nusage: crash [--seed N] [--seconds N] [--threads N] [--save DIR] [--exhaustive | --part K/N | --quick | --mistakes | --scenario NAME [--faults] | --identity N | --store N [--faults] | --store-open N | --store-lives N | --loader | --cluster-id | --repair | --history N | --quorums N | --quorum N]"
            );
            return ExitCode::from(2);
        }
    };
    // A panic inside a simulated machine is reported as a violation.
    std::panic::set_hook(Box::new(|_| {}));
    if args.mistakes {
        return find_mistakes(args.threads);
    }
    mistakes::inject(args.mistake);
    let mut tally = Tally::default();
    let violation = if let Some(scenario) = &args.scenario {
        if args.faults {
            faults::explore(scenario, &mut tally)
        } else {
            exhaustive::explore(scenario, Bounds::default(), &mut tally)
        }
    } else if let Some(story) = args.identity {
        identity::explore(story, &mut tally)
    } else if let Some(case) = &args.store {
        if args.faults {
            store::fail_steps(case, &mut tally)
        } else {
            store::cut_power(case, store::THOROUGH, &mut tally)
        }
    } else if let Some(number) = args.store_open {
        store::first_open(number, store::THOROUGH, true, &mut tally)
    } else if let Some(seed) = args.store_lives {
        store::lives(seed, &mut tally)
    } else if args.loader {
        loader::explore(&mut tally)
    } else if args.cluster_id {
        cluster_id::explore(&mut tally)
    } else if args.repair {
        repair::explore(&mut tally)
    } else if let Some(history) = args.history {
        random::history(args.seed, history, &mut tally)
    } else if let Some(history) = args.quorum {
        quorum::history(args.seed, history, &mut tally)
    } else if let Some(count) = args.quorums {
        on_threads(&args, &mut tally, &|| false, |at, tally| {
            if at % 500 == 499 {
                eprintln!("history {} of {count}", at + 1);
            }
            (at < count).then(|| quorum::history(args.seed, at, tally))
        })
    } else if let Some((first, step)) = args.part {
        let part: Vec<Scenario> = Scenario::all(3).into_iter().skip(first - 1).step_by(step).collect();
        let (tried, found) = exhaustive::explore_all(&part, Bounds::default(), args.threads, &|| false);
        tally.add(tried);
        found
    } else if args.quick {
        quick(&mut tally)
    } else {
        explore(&args, &mut tally)
    };
    println!("{tally}");
    if !tally.events.is_empty() {
        println!("events of the quorums: {:?}", tally.events);
    }
    match violation {
        None => {
            println!("no violation");
            ExitCode::SUCCESS
        }
        Some(violation) => {
            println!("{violation}");
            match violation.save(&args.save) {
                Ok(()) => println!("  the directory is saved in {}", args.save.display()),
                Err(error) => {
                    println!("  the directory could not be saved in {}: {error}", args.save.display())
                }
            }
            ExitCode::FAILURE
        }
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "the time limit is in real time; it does not change the result of a run"
)]
fn now() -> Instant {
    Instant::now()
}

/// Single operations, pairs, and faults; then random histories and triples until the time is over.
fn explore(args: &Args, tally: &mut Tally) -> Option<Violation> {
    // The first parts are always complete, however long they take. The random part gets the rest of the time,
    // and at least a tenth of it.
    let begun = now();
    let late = || false;
    let say = |what: &str, tally: &Tally| eprintln!("{:>4} s  {what}: {tally}", begun.elapsed().as_secs());
    let small: Vec<Scenario> = (0..=2).flat_map(Scenario::all).chain(Scenario::at_every_position()).collect();
    let (tried, mut violation) = exhaustive::explore_all(&small, Bounds::default(), args.threads, &late);
    tally.add(tried);
    say("single operations, pairs, and a group at every position in a sector", tally);
    if violation.is_none() {
        violation = on_threads(args, tally, &late, |at, tally| {
            let scenario = Scenario::all(1).into_iter().nth(usize::try_from(at).ok()?)?;
            Some(faults::explore(&scenario, tally))
        });
        say("every step failed in every way", tally);
    }
    if violation.is_none() {
        violation = on_threads(args, tally, &late, |at, tally| {
            let story = usize::try_from(at).ok().filter(|story| *story < identity::STORIES.len())?;
            Some(identity::explore(story, tally))
        });
        say("format, start, and learning the cluster id", tally);
    }
    if violation.is_none() && !args.quick {
        violation = loader::explore(tally);
        say("a node with a loader", tally);
    }
    if violation.is_none() && args.exhaustive {
        let (tried, found) =
            exhaustive::explore_all(&Scenario::all(3), Bounds::default(), args.threads, &late);
        tally.add(tried);
        violation = found;
        say("triples", tally);
    }
    if violation.is_none() {
        let triples = Scenario::all(3);
        let asked = Duration::from_secs(args.seconds);
        let end = (begun + asked).max(now() + asked / 10);
        let late = || now() >= end;
        violation = on_threads(args, tally, &late, |at, tally| {
            // Of every eight, two are histories of a quorum, and one is a random triple.
            if at % 4 == 2 {
                return Some(quorum::history(args.seed, at, tally));
            }
            if at % 8 == 7 {
                let mut rng = fastrand::Rng::with_seed(args.seed.wrapping_add(at));
                let scenario = &triples[rng.usize(..triples.len())];
                let found =
                    exhaustive::explore(scenario, Bounds { crashes_max: 16, ..Bounds::default() }, tally);
                return Some(found);
            }
            Some(random::history(args.seed, at, tally))
        });
        say("random histories and triples", tally);
    }
    violation
}

/// Calls `work` with 0, 1, 2, and so on, on several threads. Ends when `work` returns `None`, when it finds a
/// violation, or when it is late. Returns the violation with the lowest number.
fn on_threads(
    args: &Args,
    tally: &mut Tally,
    late: &(dyn Fn() -> bool + Sync),
    work: impl Fn(u64, &mut Tally) -> Option<Option<Violation>> + Sync,
) -> Option<Violation> {
    let (next, stop) = (AtomicU64::new(0), AtomicBool::new(false));
    let outcome: Mutex<(Tally, Option<(u64, Violation)>)> = Mutex::default();
    std::thread::scope(|scope| {
        for _ in 0..args.threads {
            scope.spawn(|| {
                let mut tally = Tally::default();
                let mut found = None;
                while found.is_none() && !stop.load(Ordering::SeqCst) && !late() {
                    let at = next.fetch_add(1, Ordering::SeqCst);
                    let Some(outcome) = work(at, &mut tally) else { break };
                    found = outcome.map(|violation| (at, violation));
                    stop.fetch_or(found.is_some(), Ordering::SeqCst);
                }
                let mut outcome = outcome.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
                outcome.0.add(tally);
                if let Some((at, violation)) = found
                    && outcome.1.as_ref().is_none_or(|(first, _)| at < *first)
                {
                    outcome.1 = Some((at, violation));
                }
            });
        }
    });
    let (tried, violation) = outcome.into_inner().unwrap_or_else(std::sync::PoisonError::into_inner);
    tally.add(tried);
    violation.map(|(_, violation)| violation)
}

/// Injects every mistake and reports what found it. Fails unless each one was found.
fn find_mistakes(threads: usize) -> ExitCode {
    let (next, missed) = (AtomicUsize::new(0), AtomicUsize::new(0));
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                loop {
                    let number = next.fetch_add(1, Ordering::SeqCst);
                    let Some(mistake) = MISTAKES.get(number) else { break };
                    let mut tally = Tally::default();
                    let begun = now();
                    let found = mistakes::find(mistake, &mut tally);
                    let seconds = begun.elapsed().as_secs_f32();
                    if let Some(Violation { what, replay, .. }) = found {
                        println!("found   {}: {what}", mistake.name);
                        println!("        {seconds:.1} s, {tally}; crash {replay} --mistake {number}");
                    } else {
                        missed.fetch_add(1, Ordering::SeqCst);
                        println!("MISSED  {} ({seconds:.1} s, {tally})", mistake.name);
                    }
                }
            });
        }
    });
    let missed = missed.into_inner();
    println!("{} mistakes, {missed} missed", MISTAKES.len());
    let without = mistakes::find(&NO_MISTAKE, &mut Tally::default());
    if let Some(violation) = &without {
        println!("without a mistake there must be no violation, but: {violation}");
    }
    if missed == 0 && without.is_none() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn parse(mut words: impl Iterator<Item = String>) -> Result<Args, String> {
    let mut args = Args {
        seed: kraftlog_tests::seeds::seeds(1..2).start,
        seconds: 60,
        threads: std::thread::available_parallelism().map_or(1, usize::from),
        exhaustive: false,
        part: None,
        quick: false,
        mistakes: false,
        mistake: None,
        faults: false,
        scenario: None,
        history: None,
        quorum: None,
        quorums: None,
        identity: None,
        store: None,
        store_open: None,
        store_lives: None,
        loader: false,
        cluster_id: false,
        repair: false,
        save: PathBuf::from("target/crash-violation"),
    };
    while let Some(word) = words.next() {
        let mut value = || words.next().ok_or(format!("{word} needs a value"));
        let number = |text: String| text.parse::<u64>().map_err(|error| format!("{text}: {error}"));
        match word.as_str() {
            "--seed" => args.seed = number(value()?)?,
            "--seconds" => args.seconds = number(value()?)?,
            "--threads" => args.threads = usize::try_from(number(value()?)?.max(1)).unwrap_or(1),
            "--identity" => {
                let story = usize::try_from(number(value()?)?).ok();
                let known = story.filter(|story| *story < identity::STORIES.len());
                args.identity = Some(known.ok_or(format!("there are {} stories", identity::STORIES.len()))?);
            }
            "--store" => {
                let (cases, at) = (store::Case::all(), usize::try_from(number(value()?)?).ok());
                let case = at.and_then(|at| cases.get(at)).cloned();
                args.store = Some(case.ok_or(format!("there are {} cases", cases.len()))?);
            }
            "--store-open" => {
                let (count, at) = (store::FIRST_OPENS.len(), usize::try_from(number(value()?)?).ok());
                args.store_open =
                    Some(at.filter(|at| *at < count).ok_or(format!("there are {count} opens"))?);
            }
            "--store-lives" => args.store_lives = Some(number(value()?)?),
            "--loader" => args.loader = true,
            "--cluster-id" => args.cluster_id = true,
            "--repair" => args.repair = true,
            "--history" => args.history = Some(number(value()?)?),
            "--quorum" => args.quorum = Some(number(value()?)?),
            "--quorums" => args.quorums = Some(number(value()?)?),
            "--scenario" => {
                let name = value()?;
                args.scenario = Some(Scenario::named(&name).ok_or(format!("there is no scenario {name}"))?);
            }
            "--save" => args.save = PathBuf::from(value()?),
            "--exhaustive" => args.exhaustive = true,
            "--part" => {
                let value = value()?;
                let numbers =
                    value.split_once('/').and_then(|(k, n)| Some((k.parse().ok()?, n.parse().ok()?)));
                let part = numbers.filter(|(first, step)| (1..=*step).contains(first));
                args.part = Some(part.ok_or(format!("{value}: expected a part such as 1/8"))?);
            }
            "--trace" => kraftlog_tests::crash::trace(),
            "--quick" => args.quick = true,
            "--mistakes" => args.mistakes = true,
            "--mistake" => {
                let mistake = usize::try_from(number(value()?)?).ok().and_then(|number| MISTAKES.get(number));
                args.mistake = Some(mistake.ok_or(format!("there are {} mistakes", MISTAKES.len()))?);
            }
            "--faults" => args.faults = true,
            other => return Err(format!("unknown argument {other}")),
        }
    }
    Ok(args)
}
