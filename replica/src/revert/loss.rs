//! Which changes of configs can make brokers delete records.

use kraftlog::image::{Change, ConfigValue, effects};

pub(super) fn may_delete_records(name: &str, change: &Change<ConfigValue>) -> bool {
    let [before, after] =
        [&change.before, &change.after].map(|value| value.as_ref().map(ConfigValue::as_str));
    effects::may_delete_records(name, before, after)
}
