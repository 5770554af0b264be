//! The options that both kinds of store have.

/// Defines the public options of one kind of store: the shared fields, and then its own.
macro_rules! store_options {
    (
        $(#[$docs:meta])*
        pub struct $name:ident for $kind:path { $($(#[$field_docs:meta])* pub $field:ident: $type:ty,)* }
    ) => {
        $(#[$docs])*
        #[derive(Debug, Clone)]
        #[non_exhaustive]
        pub struct $name {
            /// The size of a segment file, 8 MiB by default. A purge returns space in whole segments. A larger
            /// append gets a segment of its own.
            pub segment_bytes_max: u64,
            /// Appends wait while this many bytes are queued for the disk. The default is 64 MiB.
            pub queue_bytes_max: usize,
            /// Memory for the end of the log, which is then read without I/O. The default is 4 MiB.
            pub tail_cache_bytes_max: usize,
            /// How space for the active segment is allocated.
            pub preallocation: $crate::values::config::Preallocation,
            /// Whether to use io_uring. The variable `KRAFTLOG_IO` overrides it.
            pub backend: kraftlog_io::BackendChoice,
            $($(#[$field_docs])* pub $field: $type,)*
        }

        impl Default for $name {
            fn default() -> $name {
                let defaults = $crate::values::config::LogConfig::for_store($kind);
                $name {
                    segment_bytes_max: defaults.segment_bytes_max,
                    queue_bytes_max: defaults.queue_bytes_max,
                    tail_cache_bytes_max: defaults.tail_cache_bytes_max,
                    preallocation: defaults.preallocation,
                    backend: kraftlog_io::BackendChoice::Auto,
                    $($field: Default::default(),)*
                }
            }
        }

        impl $name {
            /// The configuration of the log for the shared fields.
            pub(super) fn config(&self) -> $crate::values::config::LogConfig {
                $crate::values::config::LogConfig {
                    segment_bytes_max: self.segment_bytes_max,
                    queue_bytes_max: self.queue_bytes_max,
                    tail_cache_bytes_max: self.tail_cache_bytes_max,
                    preallocation: self.preallocation,
                    ..$crate::values::config::LogConfig::for_store($kind)
                }
            }
        }
    };
}

pub(crate) use store_options;
