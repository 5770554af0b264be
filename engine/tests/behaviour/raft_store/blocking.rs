//! The store of a synchronous Raft library.

use super::{append, content, id};
use crate::support::{Place, Way};
use futures_util::FutureExt;
use kraftlog::RaftStore;
use kraftlog::io::rt::block_on;
use kraftlog::raft_store::RaftStoreOptions;

#[tokio::test]
async fn a_synchronous_store_works_inside_a_task() {
    let folder = tempfile::tempdir().unwrap();
    let store = block_on(RaftStore::open(folder.path())).unwrap();
    let task = tokio::spawn(async move {
        block_on(store.save_hard_state("vote")).unwrap();
        store.append_entries_blocking(1, [(1, "1"), (1, "1")]).unwrap();
        block_on(store.truncate_to(2)).unwrap();
        store.append_entries_blocking(2, [(2, "2")]).unwrap();
        block_on(content(&store))
    });
    assert_eq!(task.await.unwrap(), (1, vec![1, 2]));
}

#[test]
fn a_blocking_append_writes_its_entries_itself_while_the_store_is_idle() {
    let (place, faults) = Place::new(Way::Portable).faulty();
    let (store, _) = block_on(RaftStoreOptions::default().open_in(place.lock())).unwrap();
    let is_written_here = || *faults.appended_by.lock().unwrap() == Some(std::thread::current().id());

    let blocking = (0..200).filter(|first| {
        store.append_entries_blocking(*first, [(1, "1")]).unwrap();
        is_written_here()
    });
    assert!(blocking.count() > 20);

    for first in 200..210 {
        block_on(append(&store, first, &[1])).unwrap();
        assert!(!is_written_here(), "an async call has blocked");
    }
    assert_eq!(block_on(content(&store)), (0, vec![1; 210]));
    block_on(store.close()).unwrap();
}

#[test]
fn a_blocking_purge_does_not_wait_for_a_task_that_cannot_run() {
    let folder = tempfile::tempdir().unwrap();
    let store = block_on(RaftStore::open(folder.path())).unwrap();
    block_on(append(&store, 0, &[1, 1, 1])).unwrap();

    let mut of_other_task = Box::pin(store.purge(id(0, 1)));
    let _ = FutureExt::now_or_never(&mut of_other_task);
    assert_eq!(block_on(store.purge(id(8, 1))).unwrap(), 9);
}
