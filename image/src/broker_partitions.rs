//! The partitions of one broker: those that it has, those that it has lost while it was down, and what changes for it between two images.
//!
//! The image has no index by broker. A scan reads the replicas in the packed form, and unpacks only the partitions of the broker.

use crate::image::Image;
use crate::map::Change;
use crate::page::Page;
use crate::partition::Partition;
use crate::prefetch::prefetched;
use crate::topics::Topic;
use crate::trie::Value;
use kraftlog_codecs::uuid::Uuid;

/// What has changed for one broker. [`Image::changes_for_broker`] finds these.
#[derive(Debug, Clone, Copy, PartialEq)]
#[non_exhaustive]
pub enum BrokerChange<'a> {
    /// The topic was deleted, or the broker is no longer a replica. Topic and partition are those of the first image.
    Lost(&'a Topic, Partition<'a>),
    /// The broker leads this partition, which is new to it or has changed.
    Leads(&'a Topic, Partition<'a>),
    /// The broker is a replica of this partition, which is new to it or has changed. Another broker leads it, or none (-1).
    Follows(&'a Topic, Partition<'a>),
}

impl Image {
    /// The partitions of which the broker is a replica, in the order of their topic ids and their numbers.
    ///
    /// This scans all partitions. A million with 3 replicas on 90 brokers took 6 to 11 ms in topics of 10 or more partitions, and
    /// 27 to 64 ms in topics of one. These are medians of the thread's CPU time, in a release build on an AMD EPYC. The lower
    /// figures are for an image that was loaded from a snapshot, and the higher ones for one that was replayed.
    pub fn partitions_of(&self, broker: i32) -> impl Iterator<Item = (&Topic, Partition<'_>)> + Send {
        // Most small topics end here, before an iterator is made for them.
        let topics = prefetched(self.topics().iter(), |topic| topic.touch_whole()).filter_map(move |topic| {
            let slots = topic.first_page().slots_of(broker, u64::MAX);
            (slots != 0 || topic.later_pages().0.is_some()).then_some((topic, slots))
        });

        topics.flat_map(move |(topic, slots)| {
            let later = topic.later_pages().iter().flat_map(move |(number, page)| {
                page.page().partitions_in(*number, page.page().slots_of(broker, u64::MAX))
            });
            topic.first_page().partitions_in(0, slots).chain(later).map(move |partition| (topic, partition))
        })
    }

    /// Those of the `stored` partitions that the broker does not have in this image: their topic was deleted, and perhaps created
    /// again, or they have moved away. Each one is the name of its topic, its number, and the id of its topic.
    ///
    /// A broker calls this at each start, on the image of `Loader::caught_up`. That image must also be the first one that it gives to
    /// [`changes_for_broker`](Image::changes_for_broker), so that it misses no loss in between.
    ///
    /// **Set these partitions aside, and do not delete them.** An image can be older than the stored partitions, as after a restore
    /// of the controllers from a backup. Kafka renames such a directory to `*-stray`.
    #[doc(alias("stray"))]
    pub fn lost_partitions<N: AsRef<str>>(
        &self,
        broker: i32,
        stored: impl IntoIterator<Item = (N, i32, Uuid)>,
    ) -> Vec<(N, i32, Uuid)> {
        let is_lost = |(name, number, topic_id): &(N, i32, Uuid)| {
            let topic = self.topics().by_id(*topic_id).filter(|topic| topic.name() == name.as_ref());
            let partition = topic.and_then(|topic| topic.partition(*number));
            partition.is_none_or(|partition| !partition.replicas.contains(broker))
        };
        stored.into_iter().filter(is_lost).collect()
    }

    /// What a broker must do to get from this image to `after`: first all partitions that it has lost, and then those that it leads
    /// or follows and that are new to it or have changed.
    ///
    /// So a broker can keep its partitions by name, also if a topic was deleted and created again. At a start, it sets
    /// aside its [`lost_partitions`](Image::lost_partitions), and then begins with `Image::default()`. It may skip images.
    ///
    /// If one image was replayed from the other, the parts that they share are not visited.
    /// The call compares the images, and the iterator only unpacks the partitions.
    ///
    /// Each change of a partition counts, also one of its in-sync replicas. A new election has another
    /// [`leader_epoch`](Partition::leader_epoch). A topic whose id has another name now counts as deleted and created.
    ///
    /// In the repository, `docs/embedding.md` has the loop of a broker.
    pub fn changes_for_broker<'a>(
        &'a self,
        after: &'a Image,
        broker: i32,
    ) -> impl Iterator<Item = BrokerChange<'a>> + Send {
        let [lost, changed] = changed_slots(self, after, broker);

        let lost = lost.into_iter().flat_map(|found| {
            found.partitions_in(found.pages.before).map(move |old| BrokerChange::Lost(found.topic, old))
        });
        let changed = changed.into_iter().flat_map(move |found| {
            let is_changed = move |now: &Partition<'_>| {
                found.pages.before.and_then(|earlier| earlier.get(now.id)) != Some(*now)
            };
            found.partitions_in(found.pages.after).filter(is_changed).map(move |now| {
                if now.leader == broker {
                    BrokerChange::Leads(found.topic, now)
                } else {
                    BrokerChange::Follows(found.topic, now)
                }
            })
        });
        lost.chain(changed)
    }
}

/// Some slots of a page that has changed.
#[derive(Clone, Copy)]
struct ChangedSlots<'a> {
    topic: &'a Topic,
    number: i32,
    pages: Change<Page<'a>>,
    slots: u64,
}

impl<'a> ChangedSlots<'a> {
    /// `None` without a slot.
    fn of(
        topic: Option<&'a Topic>,
        number: i32,
        pages: Change<Page<'a>>,
        slots: u64,
    ) -> Option<ChangedSlots<'a>> {
        topic.filter(|_| slots != 0).map(|topic| ChangedSlots { topic, number, pages, slots })
    }

    fn partitions_in(self, page: Option<Page<'a>>) -> impl Iterator<Item = Partition<'a>> {
        page.expect("the slots are from this page").partitions_in(self.number, self.slots)
    }
}

/// The slots that the broker has lost, and those that it has and that may have changed.
fn changed_slots<'a>(before: &'a Image, after: &'a Image, broker: i32) -> [Vec<ChangedSlots<'a>>; 2] {
    let (mut lost, mut changed) = (Vec::new(), Vec::new());
    for both in before.topics().unshared(after.topics()) {
        let mut compare = |topics: Change<&'a Topic>| {
            for (number, pages) in topics.pages() {
                let unequal = pages.unequal_slots();
                let slots = pages.map(|page| page.slots_of(broker, unequal));
                let (had, has) = (slots.before.unwrap_or(0), slots.after.unwrap_or(0));

                lost.extend(ChangedSlots::of(topics.before, number, pages, had & !has));
                changed.extend(ChangedSlots::of(topics.after, number, pages, has));
            }
        };

        if both.keeps_name() {
            compare(both);
        } else {
            compare(Change { after: None, ..both });
            compare(Change { before: None, ..both });
        }
    }
    [lost, changed]
}
