//! An image as the tree of kafka-metadata-shell. Children and contents are computed when they are asked for.

use super::entry::{self, Entry, scalar, text};
use super::names::{self, MECHANISMS, word};
use crate::base::secrets::Secrets;
use kraftlog_image::{Image, Map, Topic};
use std::collections::BTreeSet;
use std::fmt::Display;
use std::rc::Rc;

/// A file or a directory.
#[derive(Clone)]
pub(crate) enum Node<'a> {
    File(Rc<dyn Fn() -> Entry + 'a>),
    Directory(Rc<dyn Fn() -> Vec<(String, Node<'a>)> + 'a>),
}

impl<'a> Node<'a> {
    pub(crate) fn root(image: &'a Image, secrets: Secrets) -> Node<'a> {
        // Kafka also says "unknown" if its build has no commit id.
        let local = vec![
            ("version", file(|| text(env!("CARGO_PKG_VERSION")))),
            ("commitId", file(|| text("unknown"))),
        ];
        let topics = vec![
            ("byId", directory(|| image.topics().iter().map(|each| (each.id(), topic(each))))),
            ("byName", directory(|| image.topics().iter().map(|each| (each.name(), topic(each))))),
        ];
        let next_producer_id = file(|| scalar(image.next_producer_id().unwrap_or(-1)));

        let parts = vec![
            ("provenance", file(|| entry::provenance(image.provenance()))),
            ("features", features(image)),
            ("cluster", cluster(image)),
            ("topics", fixed(topics)),
            ("configs", configs(image, secrets)),
            ("clientQuotas", quotas(image)),
            ("producerIds", fixed(vec![("nextProducerId", next_producer_id)])),
            ("acls", fixed(vec![("byId", files(image.acls(), |_, acl| entry::acl(acl)))])),
            ("scram", scram(image, secrets)),
            ("delegationToken", files(image.delegation_tokens(), |id, token| entry::token(id, token))),
        ];
        fixed(vec![("image", fixed(parts)), ("local", fixed(local))])
    }

    pub(crate) fn is_directory(&self) -> bool {
        matches!(self, Node::Directory(_))
    }

    /// The children whose names are wanted, sorted as Java sorts strings.
    pub(crate) fn children(&self, is_wanted: &dyn Fn(&str) -> bool) -> Vec<(String, Node<'a>)> {
        let Node::Directory(list) = self else { return Vec::new() };
        let mut children = list();
        children.retain(|(name, _)| is_wanted(name));
        children.sort_by(|(a, _), (b, _)| a.encode_utf16().cmp(b.encode_utf16()));
        children
    }
}

fn features(image: &Image) -> Node<'_> {
    directory(|| {
        let version =
            ("metadataVersion".to_owned(), file(|| entry::metadata_version(image.metadata_version())));
        let migration = image
            .zk_migration_state()
            .map(|state| ("zkMigrationState".to_owned(), file(move || entry::migration(state))));
        image
            .features()
            .iter()
            .map(|(name, level)| (names::feature(name), file(|| scalar(*level))))
            .chain([version])
            .chain(migration)
    })
}

fn cluster(image: &Image) -> Node<'_> {
    let mut parts = vec![
        ("brokers", files(image.brokers(), |_, broker| entry::broker(broker))),
        ("controllers", files(image.controllers(), |_, controller| entry::controller(controller))),
    ];
    parts.extend(image.cluster_id().map(|id| ("id", file(move || text(id)))));
    fixed(parts)
}

fn topic(topic: &Topic) -> Node<'_> {
    directory(|| {
        let own =
            [("id".to_owned(), file(|| text(topic.id()))), ("name".to_owned(), file(|| text(topic.name())))];
        topic.partitions().map(|each| (each.id.to_string(), file(move || entry::partition(each)))).chain(own)
    })
}

fn configs(image: &Image, secrets: Secrets) -> Node<'_> {
    directory(move || {
        image.configs().iter().map(move |(resource, configs)| {
            let kind = resource.resource_type;
            (
                names::resource(resource),
                files(configs, move |name, value| text(secrets.config(kind, name, value.as_str()))),
            )
        })
    })
}

fn quotas(image: &Image) -> Node<'_> {
    directory(|| {
        let entities = image.quotas().iter();
        entities
            .map(|(entity, quotas)| (names::entity(entity), files(quotas, |_, quota| entry::quota(*quota))))
    })
}

fn scram(image: &Image, secrets: Secrets) -> Node<'_> {
    let users = move |mechanism: i8| {
        let users = image.scram_credentials().iter().filter(move |(user, _)| user.mechanism == mechanism);
        users
            .map(move |(user, credential)| (&user.name, file(move || entry::credential(credential, secrets))))
    };
    directory(move || {
        // Kafka lists its two mechanisms even if they have no users.
        let mechanisms =
            BTreeSet::from_iter(image.scram_credentials().keys().map(|user| user.mechanism).chain([1, 2]));
        mechanisms.into_iter().map(move |each| (word(MECHANISMS, each), directory(move || users(each))))
    })
}

fn file<'a>(content: impl Fn() -> Entry + 'a) -> Node<'a> {
    Node::File(Rc::new(content))
}

fn directory<'a, N: Display, I: IntoIterator<Item = (N, Node<'a>)>>(list: impl Fn() -> I + 'a) -> Node<'a> {
    Node::Directory(Rc::new(move || {
        list().into_iter().map(|(name, node)| (name.to_string(), node)).collect()
    }))
}

fn fixed<'a>(children: Vec<(&'static str, Node<'a>)>) -> Node<'a> {
    directory(move || children.clone())
}

/// A directory with one file for each key.
fn files<'a, K: Ord + Display, V>(
    map: &'a Map<K, V>,
    content: impl Fn(&K, &V) -> Entry + Copy + 'a,
) -> Node<'a> {
    directory(move || map.iter().map(move |(key, value)| (key, file(move || content(key, value)))))
}
