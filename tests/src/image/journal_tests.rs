//! The events of a journal are complete and true: whoever applies them to a plain map has the image.

use super::history::History;
use kraftlog_codecs::batch::Batch;
use kraftlog_image::{ConfigResource, ConfigValue, Difference, Event, Image, Journal, Settings, Topic};
use std::collections::BTreeMap;

#[derive(Debug, Default, PartialEq)]
struct Facts(BTreeMap<String, String>);

impl Facts {
    fn of(image: &Image) -> Facts {
        let mut facts = Facts::default();
        for topic in image.topics().iter() {
            facts.add_topic(topic, image.configs().get(&ConfigResource::topic(topic.name())));
        }
        let is_of_topic = |difference: &Difference<'_>| match difference {
            Difference::Config(resource, ..) => resource.resource_type == ConfigResource::TOPIC,
            other => matches!(other, Difference::Topic(..) | Difference::Partition(..)),
        };
        Image::default()
            .differences(image)
            .filter(|one| !is_of_topic(one))
            .for_each(|one| facts.apply(Event::Difference(one)));
        facts
    }

    fn add_topic(&mut self, topic: &Topic, configs: Option<&Settings<ConfigValue>>) {
        let name = topic.name();
        assert_eq!(self.0.insert(format!("{name:?}"), topic.id().to_string()), None, "{name}");
        self.add_leaders(topic);
        let configs = configs.into_iter().flat_map(|configs| configs.iter());
        self.0.extend(configs.map(|(key, value)| (format!("{name:?} {key}"), value.as_str().to_owned())));
    }

    /// Of the partitions that are new.
    fn add_leaders(&mut self, topic: &Topic) {
        for partition in topic.partitions() {
            self.0
                .entry(format!("leader {} {}", topic.id(), partition.id))
                .or_insert(partition.leader.to_string());
        }
    }

    fn apply(&mut self, event: Event<'_>) {
        fn text(value: impl std::fmt::Debug) -> String {
            format!("{value:?}")
        }

        let (key, change) = match event {
            Event::TopicCreated { topic, configs, .. } => return self.add_topic(topic, configs),
            Event::TopicDeleted { topic, configs, .. } => {
                let mut expected = Facts::default();
                expected.add_topic(topic, configs);
                return expected
                    .0
                    .into_iter()
                    .for_each(|(key, value)| assert_eq!(self.0.remove(&key), Some(value)));
            }
            Event::Leadership(change) => {
                let key = format!("leader {} {}", change.topic_id, change.partition_id);
                return self.0.extend(change.leader.map(|leader| (key, leader.to_string())));
            }
            Event::Difference(Difference::Partition(topic, id, change)) => {
                (format!("leader {} {id}", topic.id()), change.map(|one| text(one.leader)))
            }
            Event::PartitionsAdded { topic, .. } => return self.add_leaders(topic),
            Event::Difference(Difference::Config(resource, name, change)) => {
                let is_topic = resource.resource_type == ConfigResource::TOPIC;
                // Only a generated log has configs of a topic that does not exist.
                if is_topic && !self.0.contains_key(&text(&resource.name)) {
                    return;
                }
                let owner = if is_topic { text(&resource.name) } else { text(resource) };
                (format!("{owner} {name}"), change.map(|value| value.as_str().to_owned()))
            }
            Event::Difference(Difference::Quota(entity, name, change)) => {
                (text((entity, name)), change.map(text))
            }
            Event::Difference(Difference::Acl(id, change)) => (text(("acl", id)), change.map(text)),
            Event::Difference(Difference::Broker(id, change)) => (text(("broker", id)), change.map(text)),
            Event::Difference(Difference::Feature(name, change)) => {
                (text(("feature", name)), change.map(text))
            }
            Event::Difference(Difference::ScramCredential(user, change)) => {
                (text(user), change.map(|one| text(&one.salt)))
            }
            _ => return,
        };
        assert_eq!(self.0.remove(&key), change.before, "{key}");
        self.0.extend(change.after.map(|value| (key, value)));
    }
}

#[test]
fn the_events_of_each_batch_lead_to_its_image_also_after_batches_that_were_skipped() {
    for seed in 0..300 {
        let history = History::new(seed);
        let (mut journal, mut facts, mut last) = (Journal::new(Image::default()), Facts::default(), 0);
        for (index, (bytes, image)) in history.batches.iter().zip(history.images()).enumerate() {
            let batch = Batch::check(bytes).unwrap();
            if (index as u64) < seed % 10 {
                journal.skip(&batch).unwrap();
                facts = Facts::of(&image);
                continue;
            }
            let told = journal.tell(&batch, |offset, event| {
                assert!((last..batch.header().next_offset()).contains(&offset), "seed {seed}");
                last = offset;
                facts.apply(event);
            });
            assert_eq!((told, &facts), (Ok(()), &Facts::of(&image)), "seed {seed}, batch {index}");
        }
        assert_eq!(journal.image().ok(), history.images().last(), "seed {seed}");
    }
}

#[test]
fn the_net_events_between_two_images_lead_from_one_to_the_other() {
    for seed in 0..300 {
        let images = History::new(seed).images();
        let (before, after) = (&images[seed as usize % images.len()], &images[images.len() - 1]);
        let mut facts = Facts::of(before);
        before.events(after, |event| facts.apply(event));
        assert_eq!(facts, Facts::of(after), "seed {seed}");
    }
}
