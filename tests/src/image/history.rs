//! A random log with transactions, and the records that our image refused while it was created.

use super::dice::{Dice, record};
use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchOptions};
use kraftlog_codecs::features::Feature;
use kraftlog_codecs::metadata::{
    AbortTransactionRecord, BeginTransactionRecord, EndTransactionRecord, FeatureLevelRecord,
};
use kraftlog_image::{Conflict, Image, Replayer};

const BATCHES: usize = 30;

/// The history of one seed.
#[derive(Debug, Default)]
pub struct History {
    /// The batches of the log, from offset 0. It can end inside a transaction.
    pub batches: Vec<Vec<u8>>,
    /// Batches of one record, which conflicts at its offset. They are not part of the log.
    pub conflicts: Vec<Vec<u8>>,
}

impl History {
    /// Creates the history of a seed.
    pub fn new(seed: u64) -> History {
        let mut dice = Dice(fastrand::Rng::with_seed(seed));
        let (mut history, mut replayer) = (History::default(), Replayer::default());
        for _ in 0..BATCHES {
            let (base_offset, count) = (replayer.next_offset(), dice.0.u32(1..20) as usize);
            let mut records = Vec::new();
            while records.len() < count {
                let (offset, record) = (replayer.next_offset(), next_record(&mut dice, &replayer));
                match replayer.apply_record(offset, &record).map_err(|error| error.conflict) {
                    Ok(()) => records.push(record),
                    // Kafka's controller refuses this, but its image does not.
                    Err(Conflict::TopicExists { .. }) => {}
                    Err(_) => history.conflicts.push(batch(offset, &[record])),
                }
            }
            history.batches.push(batch(base_offset, &records));
        }
        history
    }

    /// The image after each batch.
    ///
    /// # Panics
    /// If a batch is refused.
    pub fn images(&self) -> Vec<Image> {
        let mut replayer = Replayer::default();
        let images = self.batches.iter().map(|bytes| {
            replayer
                .apply_batch(&Batch::check(bytes).expect("a batch"))
                .expect("each record was accepted alone");
            replayer.image().clone()
        });
        images.collect()
    }
}

fn next_record(dice: &mut Dice, replayer: &Replayer) -> Vec<u8> {
    let elr = Feature::EligibleLeaderReplicasVersion.name();
    match (replayer.next_offset(), replayer.open_transaction(), dice.0.u32(..60)) {
        (0, ..) => dice.metadata_version(),
        (1, ..) => record!(0, FeatureLevelRecord { name: elr, feature_level: 1 }),
        (_, None, 0) => record!(0, BeginTransactionRecord {}),
        (_, Some(_), 0..3) => record!(0, EndTransactionRecord {}),
        (_, Some(_), 3..5) => record!(0, AbortTransactionRecord {}),
        _ => dice.record(),
    }
}

pub(crate) fn batch(base_offset: i64, records: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(base_offset, 1, 1_700_000_000_000));
    records.iter().for_each(|record| builder.append(None, record).expect("a small record"));
    builder.finish();
    bytes
}
