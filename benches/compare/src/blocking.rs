//! The rows of appends by threads that block. Each turn has a new log and no rests.

use crate::kafka::Kafka;
use crate::logs::{CLIENTS_MAX, OURS, Open, RIVALS};
use crate::table::{Table, Unit};
use kraftlog_benches::clock::Spent;
use kraftlog_benches::input::{self, SMALL_BATCH_BYTES};
use kraftlog_benches::place::in_new_dir;
use kraftlog_benches::{pairs, sustained};
use std::path::Path;

const ROUNDS: usize = 6;
/// So many appends are made before the client waits.
const IN_FLIGHT: usize = 4096;

pub(crate) fn compare(table: &mut Table<'_>, base: &Path, mut kafka: Option<&mut Kafka>) {
    let rounds = table.rounds(ROUNDS);

    for (bytes, size) in [(SMALL_BATCH_BYTES, "100 B"), (4096, "4 KiB")] {
        let batch = input::batch_of(bytes);

        for clients in [1, 8, CLIENTS_MAX] {
            let what = format!("append {size}, {clients} client{}", if clients == 1 { "" } else { "s" });
            let ours = || turn(base, OURS, &batch, clients, 1);

            if clients == 1
                && let Some(kafka) = &mut kafka
            {
                table.add(&what, &kafka.name(), Unit::Rate(1), || {
                    pairs::without_rests(rounds, ours, || kafka.append(&batch))
                });
            }
            for (rival, open) in RIVALS {
                let theirs = || turn(base, open, &batch, clients, 1);
                table.add(&what, rival, Unit::Rate(1), || pairs::without_rests(rounds, ours, theirs));
            }
        }
    }

    let batch = input::batch_of(SMALL_BATCH_BYTES);
    for (rival, open) in RIVALS {
        let ours = || turn(base, OURS, &batch, 1, IN_FLIGHT);
        let theirs = || turn(base, open, &batch, 1, IN_FLIGHT);
        let what = format!("append 100 B, {IN_FLIGHT} in flight");
        table.add(&what, rival, Unit::Rate(IN_FLIGHT), || pairs::without_rests(rounds, ours, theirs));
    }
}

fn turn(base: &Path, open: Open, batch: &[u8], clients: usize, copies: usize) -> Spent {
    in_new_dir(base, |dir| {
        let log = open(dir);
        let spent = sustained::threads(clients, |client| log.append(client, batch, copies));
        log.close();
        spent
    })
}
