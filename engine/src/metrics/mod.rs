//! Counters and latencies of one open log, with their names in one table, and the back end in use.
//!
//! `docs/observability.md` explains each of them; a test compares the names.
//!
//! Any thread records and reads them, without a lock.

pub(crate) mod latency;
pub(crate) mod recent;
mod writes;

use crate::sync::{AtomicU64, Ordering};
use kraftlog_io::{BackendReport, Rt};
use latency::{Latencies, LatencyHistogram};
use std::sync::Arc;
use std::time::Duration;
use writes::WriteTimes;

macro_rules! metrics {
    (
        counters { $(#[doc = $text:literal] $(#[$doc:meta])* $field:ident, $name:literal;)* }
        latencies { $(#[doc = $latency_text:literal] $latency:ident, $latency_name:literal;)* }
    ) => {
        /// Descriptions for an exporter, in the order of [`Metrics::counters`] and [`Metrics::latencies`].
        #[cfg(feature = "metrics")]
        pub(crate) const COUNTER_TEXTS: &[&str] = &[$($text,)*];
        #[cfg(feature = "metrics")]
        pub(crate) const LATENCY_TEXTS: &[&str] = &[$($latency_text,)*];

        /// Counters and latencies of one open log. They start at zero at open and never go down.
        #[derive(Debug)]
        pub struct Metrics {
            backend: BackendReport,
            pub(crate) writes: WriteTimes,
            /// The last value of each series that the recorder got. The lock of std keeps this type `RefUnwindSafe`.
            #[cfg(feature = "metrics")]
            pub(crate) published: std::sync::Mutex<std::collections::HashMap<(String, Vec<::metrics::Label>), u64>>,
            $(pub(crate) $field: AtomicU64,)*
            $(pub(crate) $latency: Latencies,)*
        }

        impl Metrics {
            pub(crate) fn new(backend: BackendReport, rt: Arc<dyn Rt>) -> Metrics {
                Metrics {
                    backend,
                    writes: WriteTimes::new(rt),
                    #[cfg(feature = "metrics")]
                    published: std::sync::Mutex::default(),
                    $($field: AtomicU64::new(0),)*
                    $($latency: Latencies::new(),)*
                }
            }

            $(#[doc = $text] $(#[$doc])*
            pub fn $field(&self) -> u64 {
                self.$field.load(Ordering::Relaxed)
            }
            )*

            $(#[doc = $latency_text]
            pub fn $latency(&self) -> LatencyHistogram {
                self.$latency.read()
            }
            )*

            /// Name and value of each counter, for an exporter.
            pub fn counters(&self) -> Vec<(&'static str, u64)> {
                vec![$(($name, self.$field()),)*]
            }

            /// Name and value of each latency, for an exporter.
            pub fn latencies(&self) -> Vec<(&'static str, LatencyHistogram)> {
                vec![$(($latency_name, self.$latency()),)*]
            }
        }
    };
}

metrics! {
    counters {
        /// Batches that became durable.
        batches_appended, "kraftlog_batches_appended_total";
        /// Bytes that became durable.
        bytes_appended, "kraftlog_bytes_appended_total";
        /// Group commits, that is syncs of the active segment for appends.
        groups_committed, "kraftlog_groups_committed_total";
        /// Groups that failed before a sync.
        groups_failed, "kraftlog_groups_failed_total";
        /// Segments begun.
        segments_rolled, "kraftlog_segments_rolled_total";
        /// Segments removed, because a snapshot contains their records.
        segments_removed, "kraftlog_segments_removed_total";
        /// Cleanings that failed.
        /// [`MetadataLog::clean`](crate::MetadataLog::clean) tries again, and returns the cause.
        cleanings_failed, "kraftlog_cleanings_failed_total";
        /// Reads answered from memory.
        reads_from_memory, "kraftlog_reads_from_memory_total";
        /// Reads that went to the disk.
        reads_from_disk, "kraftlog_reads_from_disk_total";
        /// Small files replaced.
        files_replaced, "kraftlog_files_replaced_total";
    }
    latencies {
        /// From the call of an append until it is durable. Small appends that wait together count from the first of their calls.
        append_latency, "kraftlog_append_microseconds";
        /// Write and sync of one group of appends. Some back ends do both in one step.
        sync_latency, "kraftlog_sync_microseconds";
        /// From the call of a read until its answer, for each read that went to the disk.
        read_latency, "kraftlog_read_microseconds";
        /// From the first append of a group until its commit, while a `Leadership` lasts.
        commit_latency, "kraftlog_commit_microseconds";
    }
}

impl Metrics {
    /// The back end in use, and why it was chosen, as in the open report.
    pub fn backend(&self) -> &BackendReport {
        &self.backend
    }

    /// The age of the oldest write that is not durable, or zero if there is none. It grows while the disk
    /// hangs, which no latency shows. Appends and votes count from their turn in the queue; snapshots do not.
    pub fn oldest_write_age(&self) -> Duration {
        self.writes.running().unwrap_or_default()
    }

    pub(crate) fn add(counter: &AtomicU64, n: u64) {
        counter.fetch_add(n, Ordering::Relaxed);
    }
}
