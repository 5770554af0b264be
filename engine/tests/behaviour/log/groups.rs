//! The lane waits for the clients that it has just answered, and only while that pays. All times are simulated.

use crate::support::sim_node::{DIR, Work, leader, machine, open, part, state, together, try_open};
use crate::support::{big_batch, each_seed};
use kraftlog::bare_log::{AppendError, MetadataDir, Ticket};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset};
use kraftlog_io::sim::{Latency, Machine};
use kraftlog_io::{BoxFuture, DirId, HeldLock, IoError, LaneFn, LockError, Op, Rt};
use parking_lot::Mutex;
use std::cell::Cell;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

const SYNC_US: u64 = 200;
const DISK: Latency = Latency::Of(Op::Sync, SYNC_US, SYNC_US);
/// A few turns of the simulated machine, which take a microsecond each.
const MOMENT_US: u64 = 6;

fn now_us(machine: &Machine) -> u64 {
    machine.rt().monotonic().as_micros() as u64
}

async fn pause(machine: &Machine, micros: u64) {
    machine.rt().sleep(Duration::from_micros(micros)).await;
}

fn append(log: &MetadataLog) -> Ticket {
    log.append_as_leader(Epoch(1), big_batch(0, 1, 40)).unwrap()
}

/// One append that takes the same steps as `append_and_wait`, but as a task.
async fn block(log: &MetadataLog) {
    log.append_and_wait_as_task(Epoch(1), big_batch(0, 1, 40)).await.unwrap();
}

/// Each client appends again about 20 us after its answer. They begin at different times. Returns the number of groups.
async fn returning_clients(machine: &Machine, log: &MetadataLog, clients: u64, rounds: u64) -> u64 {
    returning_clients_with(machine, log, clients, rounds, async || {
        append(log).durable().await.unwrap();
    })
    .await
}

async fn returning_clients_with(
    machine: &Machine,
    log: &MetadataLog,
    clients: u64,
    rounds: u64,
    append: impl AsyncFn(),
) -> u64 {
    let before = log.metrics().groups_committed();
    let append = &append;
    let client = |number: u64| -> Work<'_> {
        Box::pin(async move {
            pause(machine, number * SYNC_US / clients).await;
            for _ in 0..rounds {
                pause(machine, 20 + number).await;
                append().await;
            }
        })
    };
    together((0..clients).map(client).collect()).await;
    log.metrics().groups_committed() - before
}

/// A log whose lane has one append, and waits for seven more.
async fn waiting_log(machine: &Machine) -> (MetadataLog, Ticket) {
    let log = open(machine).await;
    let mut offsets = (0..).map(Offset);
    let mut append = || log.append_at(offsets.next().unwrap(), Epoch(1), big_batch(0, 1, 40)).unwrap();

    for _ in 0..3 {
        for ticket in [(); 8].map(|()| append()) {
            ticket.durable().await.unwrap();
        }
    }

    let ticket = append();
    pause(machine, 10).await;
    assert_eq!(log.end_offset(), Offset(24), "the lane has not waited");
    (log, ticket)
}

/// Records how long each group waits for its write. The wait begins when its first append arrives or the last
/// sync ends, whichever is later.
fn record_delays(
    machine: &Machine,
    log: &MetadataLog,
    arrivals: Arc<Mutex<Vec<u64>>>,
) -> Arc<Mutex<Vec<u64>>> {
    let delays = Arc::new(Mutex::new(Vec::new()));
    let recorded = Arc::clone(&delays);
    let (rt, log) = (machine.rt(), log.clone());

    let mut synced_at = 0;
    machine.disk().on_step(move |_, step| {
        let now = rt.monotonic().as_micros() as u64;
        if step.op == Op::Sync {
            synced_at = now + SYNC_US;
        } else if step.op == Op::Write && step.path.extension().is_some_and(|ending| ending == "log") {
            let arrived_at = arrivals.lock()[log.end_offset().0 as usize];
            recorded.lock().push(now.saturating_sub(arrived_at.max(synced_at)));
        }
        None
    });
    delays
}

#[test]
fn clients_that_come_back_share_each_sync() {
    for clients in [2, 8, 64] {
        let machine = machine(DISK);
        machine.block_on(async {
            let log = leader(&machine).await;
            let groups = returning_clients(&machine, &log, clients, 50).await;
            assert!(groups <= 52, "{groups} groups for 50 appends of each of {clients} clients");
        });
    }
}

#[test]
fn a_few_clients_that_block_share_each_sync() {
    for clients in [2, 8] {
        let machine = machine(DISK);
        machine.block_on(async {
            let log = leader(&machine).await;
            let groups =
                returning_clients_with(&machine, &log, clients, 50, async || block(&log).await).await;
            assert!(
                (50..=52).contains(&groups),
                "{groups} groups for 50 appends of each of {clients} clients"
            );
        });
    }
}

#[test]
fn the_lane_waits_for_three_quarters_of_many_clients_that_block() {
    const CLIENTS: u64 = 32;
    // Only the groups of these appends count. No client has ended by then.
    const APPENDS: u64 = 960;

    let machine = machine(DISK);
    machine.block_on(async {
        let log = leader(&machine).await;
        let groups = Cell::new(0);
        let append = async || {
            block(&log).await;
            if log.metrics().batches_appended() <= APPENDS {
                groups.set(log.metrics().groups_committed());
            }
        };
        returning_clients_with(&machine, &log, CLIENTS, 50, append).await;

        // The first two groups are smaller, because the clients begin at different times.
        let groups_of = |size: u64| APPENDS / size + 2;
        assert!(groups.get() <= groups_of(CLIENTS * 3 / 4), "{} groups", groups.get());
        assert!(groups.get() > groups_of(CLIENTS), "the lane has waited for all clients");
    });
}

#[test]
fn an_append_that_fills_the_group_ends_the_wait() {
    let machine = machine(DISK);
    machine.block_on(async {
        let (log, _ticket) = waiting_log(&machine).await;
        let steps = Arc::new(Mutex::new(0));
        let counted = Arc::clone(&steps);
        machine.disk().on_step(move |_, _| {
            *counted.lock() += 1;
            None
        });

        let large = big_batch(0, 1, LogConfig::default().group_bytes_max - 100);
        let _large = log.append_at(Offset(25), Epoch(1), large).unwrap();
        pause(&machine, MOMENT_US).await;
        assert!(*steps.lock() > 0, "the lane still waits");
    });
}

#[test]
fn appends_that_arrive_at_random_are_hardly_ever_delayed() {
    const APPENDS: u64 = 2000;

    // The mean time between two appends, and the limits of a group. The last two limits are just above a normal group.
    let loads = [
        (10_000.0, 1024, 1 << 20),
        (1000.0, 1024, 1 << 20),
        (100.0, 1024, 1 << 20),
        (50.0, 1024, 1 << 20),
        (30.0, 1024, 1 << 20),
        (20.0, 16, 1 << 20),
        (20.0, 1024, 1500),
    ];

    for seed in each_seed(0..7) {
        let (mean_gap_us, batches_max, bytes_max) = loads[seed as usize % loads.len()];
        let machine = machine(DISK);
        machine.block_on(async {
            let mut config = LogConfig::default();
            config.group_batches_max = batches_max;
            config.group_bytes_max = bytes_max;
            let (log, _) = try_open(&machine, config).await.unwrap();
            log.initialize_leader_epoch(Epoch(1)).await.unwrap();
            let mut rng = fastrand::Rng::with_seed(seed);

            let arrivals = Arc::new(Mutex::new(Vec::new()));
            let delays = record_delays(&machine, &log, Arc::clone(&arrivals));

            for _ in 0..APPENDS {
                pause(&machine, (-mean_gap_us * (1.0 - rng.f64()).ln()) as u64).await;
                arrivals.lock().push(now_us(&machine));
                drop(append(&log));
            }
            machine.disk().clear_hook();

            let groups = log.metrics().groups_committed();
            assert!(delays.lock().len() as u64 >= groups, "each group is written");
            let delayed = delays.lock().iter().filter(|delay| **delay > MOMENT_US).count() as u64;
            println!("every {mean_gap_us} us: {delayed} of {groups} groups were delayed");
            // By chance, several waits in a row can seem to pay. Under a tight limit of appends, the lane waits only for
            // few of them, which come more often.
            let share_max = if batches_max < 1024 { groups / 6 } else { groups / 50 };
            assert!(delayed <= 10 + share_max, "seed {seed}: {delayed} of {groups} groups");
        });
    }
}

#[test]
fn the_groups_become_full_again_after_waits_that_did_not_pay() {
    let machine = machine(DISK);
    machine.block_on(async {
        let log = leader(&machine).await;
        append(&log).durable().await.unwrap();
        pause(&machine, 1000).await;

        assert!(
            returning_clients(&machine, &log, 4, 10).await >= 19,
            "the lane must not wait while it has debt"
        );
        assert!(returning_clients(&machine, &log, 4, 400).await <= 500);
    });
}

#[test]
fn short_bursts_have_full_groups_although_the_wait_after_each_one_is_useless() {
    let machine = machine(DISK);
    machine.block_on(async {
        let log = leader(&machine).await;
        let mut groups = 0;
        for _ in 0..40 {
            groups += returning_clients(&machine, &log, 8, 5).await;
            pause(&machine, 1000).await;
        }
        assert!(groups <= 40 * 7, "{groups} groups");
    });
}

#[test]
fn a_vote_a_flush_and_a_close_end_the_wait() {
    for other in ["nothing", "vote", "flush", "close"] {
        let machine = machine(DISK);
        machine.block_on(async {
            let (log, ticket) = waiting_log(&machine).await;
            let begun = now_us(&machine);

            let operation = async {
                match other {
                    "vote" => log.quorum_state().write(&state(2, None, Some(2))).await.unwrap(),
                    "flush" => log.flush().await.unwrap(),
                    "close" => drop(log.clone().close().await.unwrap()),
                    _ => {}
                }
            };
            let answer = async {
                ticket.durable().await.unwrap();
                let waited = now_us(&machine) - begun - SYNC_US;
                assert_eq!(waited > MOMENT_US, other == "nothing", "{other}: {waited} us");
                assert!(waited <= SYNC_US / 3, "{other}: {waited} us");
            };
            together(vec![Box::pin(operation), Box::pin(answer)]).await;
        });
    }
}

#[test]
fn a_truncation_during_the_wait_fails_the_gathered_append() {
    let machine = machine(DISK);
    machine.block_on(async {
        let (log, ticket) = waiting_log(&machine).await;
        assert_eq!(log.truncate_to(Offset(20)).await.unwrap(), Offset(20));
        assert!(matches!(ticket.durable().await, Err(AppendError::Truncated)));
    });
}

#[test]
fn a_log_that_is_dropped_during_the_wait_keeps_the_gathered_append() {
    let machine = machine(DISK);
    machine.block_on(async {
        let (log, ticket) = waiting_log(&machine).await;
        drop(log);
        ticket.durable().await.unwrap();
        assert_eq!(open(&machine).await.end_offset(), Offset(25));
    });
}

#[test]
fn a_client_that_always_comes_back_does_not_delay_the_file_of_epochs() {
    let machine = machine(DISK);
    machine.block_on(async {
        let log = open(&machine).await;
        for offset in 0..3 {
            log.append_at(Offset(offset), Epoch(7), big_batch(0, 1, 40)).unwrap().durable().await.unwrap();
        }
        assert_eq!(machine.disk().read(&part("leader-epoch-checkpoint")).unwrap(), b"0\n1\n7 0\n");
    });
}

/// A client that writes its append itself does so in the first poll.
#[test]
fn a_single_client_that_blocks_borrows_the_lane_again_after_it_was_busy() {
    let machine = machine(DISK);
    machine.block_on(async {
        let log = leader(&machine).await;
        drop(append(&log));
        for _ in 0..5 {
            block(&log).await;
        }

        let last = block(&log);
        let look = async { assert_eq!(log.end_offset(), Offset(7)) };
        together(vec![Box::pin(last), Box::pin(look)]).await;
    });
}

/// A machine on which a thread that yields gets its processor back after a time slice.
struct Busy(Arc<dyn Rt>);

impl Rt for Busy {
    fn yield_now(&self) -> BoxFuture<'static, ()> {
        self.0.sleep(Duration::from_millis(3))
    }
    fn spawn_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<(), IoError> {
        self.0.spawn_lane(name, dir, lane)
    }
    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        self.0.sleep(time)
    }
    fn now(&self) -> Duration {
        self.0.now()
    }
    fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }
    fn random(&self) -> u64 {
        self.0.random()
    }
    fn block_on(&self, future: Pin<&mut dyn Future<Output = ()>>) {
        self.0.block_on(future);
    }
    fn dir_id(&self, dir: &Path) -> Result<DirId, IoError> {
        self.0.dir_id(dir)
    }
    fn lock_dir(&self, dir: &Path) -> Result<Box<dyn HeldLock>, LockError> {
        self.0.lock_dir(dir)
    }
}

#[test]
fn on_a_busy_machine_returning_clients_share_a_sync_and_lose_no_time_slice() {
    let machine = machine(DISK);
    machine.block_on(async {
        let dir = MetadataDir::with_rt(DIR.as_ref(), Arc::new(Busy(machine.rt())), machine.backend())
            .await
            .unwrap();
        let (log, _) = MetadataLog::open(dir, LogConfig::default()).await.unwrap();
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();

        let begun = now_us(&machine);
        let groups = returning_clients(&machine, &log, 8, 300).await;
        let each_round = (now_us(&machine) - begun) / 300;
        assert!(groups < 310 && each_round < SYNC_US + 60, "{groups} groups, {each_round} us");
    });
}
