#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod checksums;
mod config;
mod copy;
mod directory;
mod driver;
mod earlier;
mod error;
#[cfg(test)]
mod golden;
mod images;
mod net;
mod observer;
#[cfg(test)]
mod oracle;
mod protocol;
mod security;
#[cfg(test)]
mod simulation;
mod status;
mod wire;

pub use config::ObserverConfig;
pub use error::{ControllerFault, Evidence, ObserveError};
pub use observer::Observer;
pub use security::{ConnectionConfig, SettingError};
pub use status::{Ended, Notice, Status, Transfer};
pub use wire::{Address, AddressError};
