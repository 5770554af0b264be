//! Macros that make one test for each back end from a function.

/// Makes five tests of each function: one for each `Way` and one on a simulated machine, each in a module of that name.
///
/// `#[not_on_sim = "reason"]` is for what a simulated machine cannot have; such a function gets four tests.
macro_rules! on_every_backend {
    ($($(#[not_on_sim = $reason:literal])? fn $name:ident($place:ident: &Place) $body:block)*) => {
        $(fn $name($place: &$crate::support::Place) $body)*

        mod portable {
            $(#[test]
            fn $name() {
                $crate::support::run_on($crate::support::Way::Portable, super::$name);
            })*
        }

        mod uring {
            $(#[test]
            fn $name() {
                $crate::support::run_on($crate::support::Way::Uring, super::$name);
            })*
        }

        mod task_helper {
            $(#[test]
            fn $name() {
                $crate::support::run_on($crate::support::Way::TaskHelper, super::$name);
            })*
        }

        mod task_uring {
            $(#[test]
            fn $name() {
                $crate::support::run_on($crate::support::Way::TaskUring, super::$name);
            })*
        }

        mod sim {
            $(on_sim!($name $(, $reason)?);)*
        }
    };
}

macro_rules! on_sim {
    ($name:ident) => {
        #[test]
        fn $name() {
            $crate::support::run_on_sim(super::$name);
        }
    };
    ($name:ident, $reason_against:literal) => {};
}

/// Makes two tests of each function, for the two ways with a task.
macro_rules! in_both_tasks {
    ($($(#[doc = $doc:literal])* fn $name:ident($way:ident: Way) $body:block)*) => {
        $($(#[doc = $doc])* fn $name($way: Way) $body)*

        mod on_tokio {
            $(#[test]
            fn $name() {
                if super::Way::TaskHelper.is_available() {
                    super::$name(super::Way::TaskHelper);
                }
            })*
        }

        mod on_tokio_uring {
            $(#[test]
            fn $name() {
                if super::Way::TaskUring.is_available() {
                    super::$name(super::Way::TaskUring);
                }
            })*
        }
    };
}
