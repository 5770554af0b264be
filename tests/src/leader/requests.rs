//! The leader's side of the requests of an observer, in one version each. It shares no code with the crate `kraftlog-replica`.

use super::alterations::{self, Trouble};
use futures_util::future::select;
use kraftlog::bare_log::Isolation;
use kraftlog::{Epoch, EpochEnd, FetchAnswer, MetadataLog, Offset, SnapshotId, Voter};
use kraftlog_codecs::batch::Batches;
use kraftlog_codecs::cursor::{Put, Reader};
use kraftlog_codecs::tagged;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Image, Replayer};
use kraftlog_io::rt::block_on;
use parking_lot::Mutex;
use std::cmp::Ordering;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

const FETCH: i16 = 1;
const API_VERSIONS: i16 = 18;
const DESCRIBE_QUORUM: i16 = 55;
const FETCH_SNAPSHOT: i16 = 59;
const DESCRIBE_CLUSTER: i16 = 60;
const VERSIONS: [(i16, i16); 5] =
    [(FETCH, 18), (API_VERSIONS, 5), (DESCRIBE_QUORUM, 2), (FETCH_SNAPSHOT, 1), (DESCRIBE_CLUSTER, 2)];

const FENCED_LEADER_EPOCH: i16 = 74;
const UNKNOWN_LEADER_EPOCH: i16 = 75;
const SNAPSHOT_NOT_FOUND: i16 = 98;

const NO_TAGS: u8 = 0;
/// Compact lengths.
const EMPTY: u8 = 1;
const ONE: u8 = 2;
/// The start of the only partition of the only topic.
const NAMED_PARTITION: &[u8] = b"\x02\x13__cluster_metadata\x02\0\0\0\0";
/// Small, so that a snapshot has several parts.
const PART_BYTES: usize = 777;

type Done = Result<(), Box<dyn std::error::Error>>;

pub(super) struct Server {
    pub(super) log: MetadataLog,
    pub(super) epoch: Epoch,
    pub(super) voter: Voter,
    pub(super) cluster_id: String,
    pub(super) is_down: AtomicBool,
    pub(super) troubles: Mutex<Box<dyn FnMut(i16) -> Trouble + Send>>,
}

impl Server {
    pub(super) fn serve(&self, mut stream: TcpStream) -> Done {
        let mut len = [0; 4];
        while stream.read_exact(&mut len).is_ok() && !self.is_down.load(SeqCst) {
            let (mut request, mut response) = (Vec::new(), Vec::new());
            (&stream).take(u32::from_be_bytes(len).into()).read_to_end(&mut request)?;
            self.answer(&mut Reader::new(&request), &mut response)?;
            stream.write_all(&[&u32::try_from(response.len())?.to_be_bytes()[..], &response].concat())?;
        }
        Ok(())
    }

    fn answer(&self, r: &mut Reader<'_>, out: &mut Vec<u8>) -> Done {
        let (key, version, correlation_id, client_id_len) = (r.i16()?, r.i16()?, r.i32()?, r.u16()?);
        let alters = alterations::VERSIONS.contains(&(key, version));
        if !VERSIONS.contains(&(key, version)) && !alters {
            return Err(format!("request {key} in version {version}").into());
        }
        r.take(client_id_len.into())?;
        tagged::read_unknown(r)?;
        out.put_i32(correlation_id);
        if alters {
            return self.alter(key, r, out);
        }
        // Tags of the header, throttle time, and error, as far as the response has them here.
        out.put(match key {
            API_VERSIONS => &[0; 2],
            DESCRIBE_QUORUM => &[0; 3],
            _ => &[0; 7],
        });
        match key {
            FETCH => self.fetch(r, out)?,
            FETCH_SNAPSHOT => self.fetch_snapshot(r, out)?,
            DESCRIBE_QUORUM => self.describe_quorum(out),
            DESCRIBE_CLUSTER => {
                out.put(&[EMPTY, 2]); // message, endpoints of controllers
                out.put_string(&self.cluster_id)?;
                out.put_i32(self.voter.id);
                out.put(&[EMPTY, 0x80, 0, 0, 0, NO_TAGS]); // registered controllers, no operations
            }
            _ => {
                out.put_compact_len(Some(VERSIONS.len() + alterations::VERSIONS.len()))?;
                for (key, version) in VERSIONS.into_iter().chain(alterations::VERSIONS) {
                    [key, version, version].into_iter().for_each(|number| out.put_i16(number));
                    out.put_u8(NO_TAGS);
                }
                out.put(&[0, 0, 0, 0, NO_TAGS]); // throttle time
            }
        }
        Ok(())
    }

    pub(super) fn commit(&self, records: Vec<Vec<u8>>) -> Done {
        if !records.is_empty() {
            self.log.update_high_watermark(
                self.log.append_records(self.epoch, records)?.durable_blocking()?.end(),
            );
        }
        Ok(())
    }

    pub(super) fn image(&self) -> Result<Image, Box<dyn std::error::Error>> {
        self.replay(|_| {})
    }

    pub(super) fn replay(
        &self,
        mut after_batch: impl FnMut(&Image),
    ) -> Result<Image, Box<dyn std::error::Error>> {
        let mut replayer = Replayer::default();
        while replayer.next_offset() < self.log.high_watermark().0 {
            let read =
                block_on(self.log.read(Offset(replayer.next_offset()), Isolation::Committed, 8 << 20))?;
            for (_, batch) in Batches::new(&read.bytes) {
                replayer.apply_batch(&batch?)?;
                after_batch(replayer.image());
            }
        }
        Ok(replayer.image().clone())
    }

    fn alter(&self, key: i16, r: &mut Reader<'_>, out: &mut Vec<u8>) -> Done {
        let trouble = self.troubles.lock()(key);
        self.is_down.store(trouble.ends_leader, SeqCst);
        self.commit(trouble.earlier_records.clone())?;
        out.put_u8(NO_TAGS);
        self.commit(alterations::answer(key, r, &self.image()?, &trouble, out)?)?;
        if trouble.loses_answer { Err("the answer is lost".into()) } else { Ok(()) }
    }

    fn fetch(&self, r: &mut Reader<'_>, out: &mut Vec<u8>) -> Done {
        let (wait_ms, _bytes_min, bytes_max) = (r.u32()?, r.i32()?, r.u32()?);
        r.take(31)?; // isolation, session, topic, partition
        let error = self.epoch_error(r.i32()?);
        let asked = EpochEnd { end_offset: Offset(r.i64()?), epoch: Epoch(r.i32()?) };
        r.take(12)?; // log start, most bytes of the partition
        let known = tagged::read_unknown(r)?.iter().find(|(tag, _)| *tag == 1);
        let known = Offset(known.map_or(Ok(i64::MAX), |(_, field)| Reader::new(field).i64())?);

        let (mut records, mut committed, mut tags) =
            (Default::default(), -1, [vec![], self.leader(), vec![]]);
        if error == 0 {
            let mut watch = self.log.watch();
            let news =
                pin!(watch.wait_for(|ends| ends.end != asked.end_offset || ends.high_watermark > known));
            kraftlog_io::rt::block_on(select(
                news,
                self.log.rt().sleep(Duration::from_millis(wait_ms.into())),
            ));
            match block_on(self.log.answer_fetch(asked, bytes_max as usize))? {
                FetchAnswer::Records { bytes, high_watermark } => {
                    (records, committed) = (bytes, high_watermark.0)
                }
                FetchAnswer::Diverging(end) => {
                    tags[0] =
                        [&end.epoch.0.to_be_bytes()[..], &end.end_offset.0.to_be_bytes(), &[NO_TAGS]].concat()
                }
                FetchAnswer::Snapshot(id) => tags[2] = snapshot_id(id),
            }
        }
        out.put(&[0, 0, 0, 0, ONE]); // session
        out.put_uuid(Uuid::METADATA_TOPIC);
        out.put(&[ONE, 0, 0, 0, 0]);
        out.put_i16(error);
        [committed, -1, self.log.start_offset().0].into_iter().for_each(|offset| out.put_i64(offset));
        out.put_u8(EMPTY); // aborted transactions
        out.put_i32(-1); // read replica
        out.put_bytes(&records)?;
        put_tags(out, &tags);
        out.put_u8(NO_TAGS);

        let (endpoint, mut endpoints) = (&self.voter.endpoints[0], vec![ONE]);
        endpoints.put_i32(self.voter.id);
        endpoints.put_string(&endpoint.host)?;
        endpoints.put_i32(endpoint.port.into());
        endpoints.put(&[0, NO_TAGS]); // rack
        put_tags(out, &[endpoints]);
        Ok(())
    }

    fn fetch_snapshot(&self, r: &mut Reader<'_>, out: &mut Vec<u8>) -> Done {
        r.take(8 + NAMED_PARTITION.len())?; // replica, most bytes
        let (error, id) = (self.epoch_error(r.i32()?), SnapshotId::new(r.i64()?, r.i32()?));
        tagged::read_unknown(r)?;
        let position = r.i64()?;
        let part = block_on(self.log.snapshot_bytes(id, position.try_into()?, PART_BYTES)).ok();
        out.put(NAMED_PARTITION);
        out.put_i16(if error == 0 && part.is_none() { SNAPSHOT_NOT_FOUND } else { error });
        out.put(&snapshot_id(id));
        let (len, bytes) = part.map(|part| (part.len, part.bytes)).unwrap_or_default();
        out.put_i64(len.try_into()?);
        out.put_i64(position);
        out.put_bytes(&bytes)?;
        put_tags(out, &[self.leader()]);
        out.put(&[NO_TAGS; 2]);
        Ok(())
    }

    fn describe_quorum(&self, out: &mut Vec<u8>) {
        out.put_u8(EMPTY); // message
        out.put(NAMED_PARTITION);
        out.put(&[0, 0, EMPTY]); // error, message
        out.put_i32(self.voter.id);
        out.put_i32(self.epoch.0);
        out.put_i64(self.log.high_watermark().0);
        out.put_u8(ONE);
        out.put_i32(self.voter.id);
        out.put_uuid(self.voter.directory_id);
        [self.log.end_offset().0, -1, -1].into_iter().for_each(|number| out.put_i64(number));
        out.put(&[NO_TAGS, EMPTY, NO_TAGS, NO_TAGS, EMPTY, NO_TAGS]); // observers, listeners
    }

    fn epoch_error(&self, asked: i32) -> i16 {
        match asked.cmp(&self.epoch.0) {
            Ordering::Less => FENCED_LEADER_EPOCH,
            Ordering::Equal => 0,
            Ordering::Greater => UNKNOWN_LEADER_EPOCH,
        }
    }

    fn leader(&self) -> Vec<u8> {
        [&self.voter.id.to_be_bytes()[..], &self.epoch.0.to_be_bytes(), &[NO_TAGS]].concat()
    }
}

fn snapshot_id(id: SnapshotId) -> Vec<u8> {
    [&id.end_offset.0.to_be_bytes()[..], &id.epoch.0.to_be_bytes(), &[NO_TAGS]].concat()
}

/// The index of a field is its tag. Empty fields are left out.
fn put_tags(out: &mut Vec<u8>, fields: &[Vec<u8>]) {
    let present = (0..).zip(fields).filter(|(_, field)| !field.is_empty());
    out.put_uvarlong(present.clone().count() as u64);
    for (tag, field) in present {
        out.put_uvarint(tag);
        out.put_uvarlong(field.len() as u64);
        out.put(field);
    }
}
