//! Macros by which the crate `kraftlog` follows the features of this one. Each keeps its items only if its feature is on.

#[cfg(feature = "loader")]
#[doc(hidden)]
#[macro_export]
macro_rules! with_loader {
    ($($item:item)*) => { $($item)* };
}

#[cfg(not(feature = "loader"))]
#[doc(hidden)]
#[macro_export]
macro_rules! with_loader {
    ($($item:item)*) => {};
}

#[cfg(feature = "image")]
#[doc(hidden)]
#[macro_export]
macro_rules! with_image {
    ($($item:item)*) => { $($item)* };
}

#[cfg(not(feature = "image"))]
#[doc(hidden)]
#[macro_export]
macro_rules! with_image {
    ($($item:item)*) => {};
}
