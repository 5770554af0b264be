pub(crate) mod clean_up;
pub(crate) mod cut_copies;
pub(crate) mod derived_files;
pub(crate) mod full_disk;
pub(crate) mod lost_end_hints;
pub(crate) mod partition_dir;
pub(crate) mod steps;
pub(crate) mod unused_snapshots;
