//! The targets of events, spans, and metrics. Filters of programs name them, so they begin with `kraftlog::`, and not with the name of this crate.

pub(crate) const CRATE: &str = "kraftlog_core";
pub(crate) const ROOT: &str = "kraftlog";

/// The target for the current module, such as `kraftlog::lane::bulk_lane`.
macro_rules! target {
    () => {{
        use $crate::values::target::{CRATE, ROOT, as_text, with_root};

        const BYTES: [u8; module_path!().len() - CRATE.len() + ROOT.len()] = with_root(module_path!());
        const { as_text(&BYTES) }
    }};
}
pub(crate) use target;

pub(crate) const fn with_root<const LEN: usize>(module_path: &str) -> [u8; LEN] {
    let mut bytes = [0; LEN];
    let (root, modules) = bytes.split_at_mut(ROOT.len());

    root.copy_from_slice(ROOT.as_bytes());
    modules.copy_from_slice(module_path.as_bytes().split_at(CRATE.len()).1);
    bytes
}

pub(crate) const fn as_text(bytes: &[u8]) -> &str {
    match str::from_utf8(bytes) {
        Ok(text) => text,
        Err(_) => panic!("the path of a module is text"),
    }
}
