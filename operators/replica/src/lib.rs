// The README links these names to source files. In rustdoc, the definitions here come first, and so they apply.
//! [`ConnectionConfig`]: crate::ConnectionConfig
//! [`ObserverConfig`]: crate::ObserverConfig
//! [`Observer`]: crate::Observer
//! [`Notice`]: crate::Notice
//! [`Ended`]: crate::Ended
//! [`ObserveError`]: crate::ObserveError
//!
#![doc = include_str!("../README.md")]
#![deny(unsafe_code)]

// `protocol::retry` decides when an observer stops after a failure. `needs_leaders_snapshot` in `driver`
// decides when it takes the snapshots of the leader.

mod changed;
mod checksums;
mod config;
mod copy;
mod directory;
mod driver;
mod earlier;
mod error;
#[cfg(fuzzing)]
#[doc(hidden)]
pub mod fuzzing;
#[cfg(test)]
mod golden;
mod images;
mod net;
mod observer;
#[cfg(test)]
mod oracle;
mod protocol;
pub mod revert;
mod security;
#[cfg(test)]
mod simulation;
mod status;
mod wire;

pub use changed::ChangeSteps;
pub use config::ObserverConfig;
pub use earlier::EARLIER_STATES;
pub use error::{ControllerFault, Evidence, ObserveError};
pub use net::lookup::use_only_hosts_file_and_dns;
pub use observer::Observer;
pub use security::{ConnectionConfig, JavaProperties, SettingError};
pub use status::{Ended, Notice, Status, Transfer};
pub use wire::{Address, AddressError};
