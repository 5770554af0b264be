//! The loader: which images it publishes, what it stores before, and when it writes snapshots.

use crate::support::records::{abort, begin, cluster_id, end, value, version};
use crate::support::{Place, broker_config, lead};
use kraftlog::image::{Conflict, Image, WriteError};
use kraftlog::internal::checkpoint_path;
use kraftlog::loader::{LoadError, Loader};
use kraftlog::node::{Node, StartError, StartOptions};
use kraftlog::snapshot::SnapshotError::InsideTransaction;
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset};
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::{RemoveTopicRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;

const ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
pub(crate) const WITH_ID: i16 = MetadataVersion::WITH_CLUSTER_ID.0;

pub(crate) fn topic(number: u64) -> Vec<u8> {
    value(TopicRecord {
        name: &format!("t{number}"),
        topic_id: Uuid::from_halves(7, number),
        ..TopicRecord::default()
    })
}

fn names(image: &Image) -> Vec<&str> {
    image.topics().iter_by_name().map(|topic| topic.name()).collect()
}

pub(crate) fn commit(log: &MetadataLog, records: &[Vec<u8>]) -> Offset {
    log.update_high_watermark(log.append_records_and_wait(Epoch(1), records).unwrap().end())
}

fn start(place: &Place, configure: fn(&mut LogConfig)) -> (MetadataLog, Loader) {
    let mut config = LogConfig::default();
    configure(&mut config);
    let log = place.open_with(config).0;
    lead(&log, 1, 0);
    let loader = Loader::start_without_node(&log).unwrap();
    (log, loader)
}

pub(crate) fn start_node(place: &Place, cluster_id: Option<&str>) -> (Node, MetadataLog) {
    let (path, mut options) = (place.path().to_str().unwrap(), StartOptions::default());
    options.cluster_id = cluster_id.map(str::to_owned);
    let started = crate::support::start_node(
        broker_config(path, path),
        options,
        place.rt.clone(),
        place.backend.clone(),
    );
    let node = place.run(started).unwrap();
    let log = MetadataLog::open_blocking(node.metadata_dir(), LogConfig::default()).unwrap().0;
    (node, log)
}

on_every_backend! {
    fn an_image_has_only_committed_records_and_complete_transactions(place: &Place) {
        let (log, mut loader) = start(place, |_| {});
        let first = place.run(loader.wait_for(commit(&log, &[version(33), topic(1)]))).unwrap();
        let replayed = place.run(loader.replayed(commit(&log, &[begin(), topic(2)]))).unwrap();
        assert_eq!(replayed.open_transaction(), Some(Offset(2)));
        assert_eq!(names(&loader.image()), ["t1"]);
        assert!(matches!(place.run(loader.write_snapshot()), Err(LoadError::Snapshot(InsideTransaction { .. }))));
        let committed = commit(&log, &[abort(), begin(), topic(3), end()]);
        log.append_records_and_wait(Epoch(1), [topic(4)]).unwrap();
        place.run(loader.wait_for(committed)).unwrap();
        log.close_blocking().unwrap();
        assert_eq!(names(&place.run(loader.next()).unwrap().unwrap()), ["t1", "t3"]);
        assert!(place.run(loader.next()).unwrap().is_none());
        assert_eq!(names(&first), ["t1"]);
    }

    fn the_log_is_cleaned_without_a_call_and_a_restart_has_the_same_image(place: &Place) {
        let (log, loader) = start(place, |config| {
            (config.snapshot_every_bytes, config.retention_bytes, config.clean_every_ms) = (200, Some(0), 1);
        });
        commit(&log, &[version(33)]);
        for number in (0..5000).take_while(|_| log.start_offset() == Offset::ZERO) {
            place.run(loader.wait_for(commit(&log, &[topic(number)]))).unwrap();
            place.run(place.rt.sleep(std::time::Duration::from_millis(1)));
        }
        assert!(log.start_offset() > Offset::ZERO, "{:?}", loader.snapshot_failure());
        log.close_blocking().unwrap();
        let log = place.open().0;
        let end = log.update_high_watermark(log.end_offset());
        let mut again = Loader::start_without_node(&log).unwrap();
        let image = place.run(again.next()).unwrap().unwrap();
        assert_eq!((image.provenance().end_offset, &image), (end.0, &loader.image()));
        assert_eq!(again.loaded_snapshot(), log.latest_snapshot());
        log.close_blocking().unwrap();
    }

    fn a_damaged_snapshot_is_replaced_by_the_log(place: &Place) {
        let (log, loader) = start(place, |_| {});
        commit(&log, &[version(33)]);
        let end = commit(&log, &(0..9000).map(topic).collect::<Vec<_>>());
        let image = place.run(loader.wait_for(end)).unwrap();
        let frozen = place.run(loader.write_snapshot()).unwrap();
        assert_eq!((frozen.records, place.run(loader.write_snapshot()).unwrap()), (9003, frozen));
        log.close_blocking().unwrap();
        let path = checkpoint_path(&place.part(), frozen.id);
        let mut bytes = place.read(&path);
        bytes[1000] ^= 1;
        place.remove(&path);
        place.write(&path, bytes);
        let log = place.open().0;
        let again = Loader::start_without_node(&log).unwrap();
        assert!(place.run(again.wait_for(end)).unwrap() == image);
        assert_eq!(again.loaded_snapshot(), None);
        log.close_blocking().unwrap();
    }

    fn the_cluster_id_is_stored_before_an_image_has_it(place: &Place) {
        let (node, log) = start_node(place, None);
        lead(&log, 1, 0);
        let loader = Loader::start(&node, &log).unwrap();
        place.run(loader.replayed(commit(&log, &[begin(), version(WITH_ID), cluster_id(ID)]))).unwrap();
        assert_eq!(node.cluster_id().get(), None);
        let image = place.run(loader.wait_for(commit(&log, &[end()]))).unwrap();
        assert_eq!((image.cluster_id(), node.cluster_id().get().as_deref()), (Some(ID), Some(ID)));
        log.close_blocking().unwrap();
        drop(node);
        assert_eq!(start_node(place, None).0.cluster_id().get().as_deref(), Some(ID));
    }

    fn the_state_of_another_cluster_is_never_published(place: &Place) {
        let (node, log) = start_node(place, Some("ZTVjNmE4ZDktN2YxMC00Yg"));
        lead(&log, 1, 0);
        commit(&log, &[version(WITH_ID), cluster_id(ID), topic(1)]);
        let error = place.run(Loader::start(&node, &log).unwrap().next()).unwrap_err();
        assert!(matches!(&error, LoadError::ClusterId(cause) if matches!(**cause, StartError::OtherCluster { .. })), "{error}");
    }

    fn a_conflict_stops_the_loader_and_the_log_keeps_its_records(place: &Place) {
        let (log, loader) = start(place, |_| {});
        let topic_id = Uuid::from_halves(9, 9);
        let end = commit(&log, &[version(33), value(RemoveTopicRecord { topic_id, ..RemoveTopicRecord::default() })]);
        let error = place.run(loader.wait_for(end)).unwrap_err();
        assert!(matches!(error, LoadError::Conflict { cause, .. } if cause.conflict == Conflict::UnknownTopic(topic_id)));
        assert_eq!(log.conflict().unwrap().offset, Offset(1));

        let (log, loader) = start(&place.another(), |_| {});
        let without_id = place.run(loader.wait_for(commit(&log, &[version(WITH_ID)])));
        assert!(matches!(without_id, Err(LoadError::History(_))) && log.conflict().is_some());
    }

    fn records_of_a_newer_kafka_give_images_but_no_snapshot(place: &Place) {
        let (log, loader) = start(place, |config| (config.check_records, config.snapshot_every_bytes) = (false, 1));
        let image = place.run(loader.wait_for(commit(&log, &[version(i16::MAX), vec![1, 60, 0, 0], topic(1)]))).unwrap();
        assert_eq!(names(&image), ["t1"]);
        assert!(place.run(loader.write_snapshot()).is_err());
        assert!(matches!(loader.snapshot_failure(), Some(LoadError::Image(WriteError::Incomplete(_)))));
        assert_eq!(log.snapshots(), []);
    }

    fn a_dropped_loader_frees_the_log(place: &Place) {
        drop(start(place, |_| {}));
        let is_free = || {
            place.run(place.rt.sleep(std::time::Duration::from_millis(5)));
            place.try_lock().is_ok()
        };
        assert!((0..10_000).any(|_| is_free()));
    }
}

#[expect(dead_code, reason = "it must only compile")]
fn futures_are_send(mut loader: Loader) -> impl Send {
    async move { (loader.next().await, loader.replayed(Offset::ZERO).await, loader.write_snapshot().await) }
}
