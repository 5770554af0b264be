//! Packs consecutive configs of one resource. Most topics of a cluster have the same few configs, so equal sets share one map, and
//! other sets share names and values.

use crate::map::Map;
use crate::new_settings::NewSettings;
use crate::settings::{ConfigValue, Settings};
use foldhash::HashMap;
use kraftlog_codecs::cursor::{Put, Reader};
use kraftlog_codecs::metadata::ConfigRecord;
use std::sync::Arc;

/// The maximum number of values of one kind that are remembered for sharing.
const SHARED_MAX: usize = 1024;

#[derive(Default)]
pub(crate) struct ConfigPacker {
    resource_type: i8,
    resource_name: String,
    /// Name and value of each config of the resource so far, encoded.
    open: Vec<u8>,
    sets: Shared<Settings<ConfigValue>>,
    names: Shared<str>,
    values: Shared<ConfigValue>,
}

/// Values by their bytes.
struct Shared<T: ?Sized>(HashMap<Box<[u8]>, Arc<T>>);

impl ConfigPacker {
    /// Only for a record that has a value: one that removes a config needs the state.
    pub(crate) fn add(&mut self, record: &ConfigRecord<'_>, value: &str, packed: &mut NewSettings) {
        if (record.resource_type, record.resource_name) != (self.resource_type, &self.resource_name) {
            self.close(packed);
            self.resource_type = record.resource_type;
            record.resource_name.clone_into(&mut self.resource_name);
        }
        let written = self.open.put_string(record.name).and_then(|()| self.open.put_string(value));
        written.expect("the strings were decoded from a record");
    }

    /// Moves the configs of the last resource to `packed`.
    pub(crate) fn close(&mut self, packed: &mut NewSettings) {
        if self.open.is_empty() {
            return;
        }
        let configs = self.sets.get_or_insert(&self.open, || {
            let (mut configs, mut open) = (Map::default(), Reader::new(&self.open));
            while let (Ok(name), Ok(value)) = (open.string(), open.string()) {
                let name = self.names.get_or_insert(name.as_bytes(), || name.into());
                let value =
                    self.values.get_or_insert(value.as_bytes(), || Arc::new(ConfigValue(value.into())));
                configs.0.insert(name, value);
            }
            Arc::new(configs)
        });
        packed.push_configs(self.resource_type, &self.resource_name, configs);
        self.open.clear();
    }
}

impl<T: ?Sized> Shared<T> {
    fn get_or_insert(&mut self, bytes: &[u8], create: impl FnOnce() -> Arc<T>) -> Arc<T> {
        if let Some(value) = self.0.get(bytes) {
            return Arc::clone(value);
        }
        if self.0.len() == SHARED_MAX {
            self.0.clear();
        }
        Arc::clone(self.0.entry(bytes.into()).or_insert(create()))
    }
}

impl<T: ?Sized> Default for Shared<T> {
    fn default() -> Self {
        Shared(HashMap::default())
    }
}
