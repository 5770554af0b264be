//! The partitions of one broker: those that it has, and what changes for it between two images.
//!
//! The image has no index by broker. A scan reads the replicas in the packed form, and unpacks only the partitions of the broker.

use crate::image::Image;
use crate::map::Change;
use crate::page::Page;
use crate::partition::Partition;
use crate::prefetch::prefetched;
use crate::topics::Topic;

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
    /// This scans all partitions. A million with 3 replicas on 90 brokers took 7 to 18 ms in topics of 10 or more partitions, and
    /// 28 to 116 ms in topics of one. These are medians of the thread's CPU time, in a release build on an AMD EPYC. The lower
    /// figures are for an image that was loaded from a snapshot, and the higher ones for one that was replayed.
    pub fn partitions_of(&self, broker: i32) -> impl Iterator<Item = (&Topic, Partition<'_>)> + Send {
        let topics = prefetched(self.topics().iter(), |topic| topic.pages.touch());
        let pages =
            topics.flat_map(|topic| topic.pages.iter().map(move |(number, page)| (topic, *number, page)));

        prefetched(pages, |(.., page)| page.touch()).flat_map(move |(topic, number, page)| {
            page.partitions_in(number, page.slots_of(broker)).map(move |partition| (topic, partition))
        })
    }

    /// What a broker must do to get from this image to `after`: first all partitions that it has lost, and then those that it leads
    /// or follows and that are new to it or have changed.
    ///
    /// So a broker can keep its partitions by name, also if a topic was deleted and created again. It begins with
    /// `Image::default()`, and may skip images. If one image was replayed from the other, the parts that they share are not visited.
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
        let lost =
            different_pages(self, after).flat_map(move |DifferentPage { topic, number, page, other }| {
                let slots = page.slots_of(broker) & !other.map_or(0, |now| now.slots_of(broker));
                page.partitions_in(number, slots).map(move |partition| BrokerChange::Lost(topic, partition))
            });

        let changed =
            different_pages(after, self).flat_map(move |DifferentPage { topic, number, page, other }| {
                page.partitions_in(number, page.slots_of(broker))
                    .filter(move |now| other.and_then(|earlier| earlier.get(now.id)) != Some(*now))
                    .map(move |now| {
                        if now.leader == broker {
                            BrokerChange::Leads(topic, now)
                        } else {
                            BrokerChange::Follows(topic, now)
                        }
                    })
            });

        lost.chain(changed)
    }
}

/// A page of one image, and what another image has in its place.
struct DifferentPage<'a> {
    topic: &'a Topic,
    number: i32,
    page: &'a Page,
    other: Option<&'a Page>,
}

/// The pages of `image` that are missing or different in `other`. Two topics are the same if they have the same id and name.
fn different_pages<'a>(image: &'a Image, other: &'a Image) -> impl Iterator<Item = DifferentPage<'a>> + Send {
    let both = Change { before: Some(&other.topics().by_id), after: Some(&image.topics().by_id) };
    let topics = both.entries().filter_map(|(_, topics)| Some((topics.after?, topics.before)));

    topics.flat_map(|(topic, other)| {
        let same = other.filter(|other| other.name() == topic.name());
        Change { before: same, after: Some(topic) }.pages().filter_map(move |(number, pages)| {
            Some(DifferentPage { topic, number: *number, page: pages.after?, other: pages.before })
        })
    })
}
