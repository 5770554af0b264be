#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod config;
mod copy;
mod directory;
mod driver;
mod error;
#[cfg(test)]
mod golden;
mod images;
mod net;
mod observer;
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
pub use status::{Ended, Notice, Status};
pub use wire::{Address, AddressError};
