//! Opens TCP to a host that may have several addresses.

use super::frames::fault;
use crate::error::ControllerFault;
use crate::wire::Address;
use futures_util::future::{Either, select};
use futures_util::stream::{FuturesUnordered, StreamExt};
use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;
use tokio::net::{TcpStream, lookup_host};

/// An address that drops packets delays the next one by this time (RFC 8305).
const HEAD_START: Duration = Duration::from_millis(250);
/// A faulty controller could name another leader each time.
const NAMES_MAX: usize = 256;

/// Each connection to a name begins after the address of the last one. So a host that accepts and is of no use does not hide the others.
#[derive(Default)]
pub(super) struct Dialer {
    last: HashMap<String, SocketAddr>,
    /// An address has not accepted, and a later one has. Only those of one IP version count: a host often listens on just one.
    pub(super) has_passed_address: bool,
}

impl Dialer {
    pub(super) async fn connect(&mut self, to: &Address) -> Result<TcpStream, ControllerFault> {
        let found = lookup_host((to.host.as_str(), to.port)).await.map_err(fault)?;
        self.connect_to_one(to.to_string(), found.collect(), TcpStream::connect).await.map_err(fault)
    }

    async fn connect_to_one<S, F: Future<Output = io::Result<S>>>(
        &mut self,
        name: String,
        mut addresses: Vec<SocketAddr>,
        connect: impl Fn(SocketAddr) -> F,
    ) -> io::Result<S> {
        // DNS may give them in another order each time.
        addresses.sort();
        let next = addresses.partition_point(|address| Some(address) <= self.last.get(&name));
        addresses.rotate_left(next);
        let (mut waiting, mut running) = (addresses.iter().copied(), FuturesUnordered::new());
        let mut failure = None;
        loop {
            running.extend(waiting.next().map(|address| {
                let attempt = connect(address);
                async move { (address, attempt.await) }
            }));
            match select(running.next(), pin!(tokio::time::sleep(HEAD_START))).await {
                Either::Left((Some((address, Ok(stream))), _)) => {
                    let mut passed = addresses.iter().take_while(|other| **other != address);
                    self.has_passed_address |= passed.any(|other| other.is_ipv4() == address.is_ipv4());
                    if self.last.len() == NAMES_MAX {
                        self.last.clear();
                    }
                    self.last.insert(name, address);
                    return Ok(stream);
                }
                Either::Left((Some((_, Err(error))), _)) => {
                    // Prefer "connection refused". Another address may be of an IP version that this machine lacks.
                    if failure.is_none() || error.kind() == io::ErrorKind::ConnectionRefused {
                        failure = Some(error);
                    }
                }
                Either::Left((None, _)) => {
                    return Err(failure.unwrap_or_else(|| io::Error::other("the host has no address")));
                }
                Either::Right(_) => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Port 1 drops packets, and port 2 refuses.
    async fn connect(to: SocketAddr) -> io::Result<u16> {
        match to.port() {
            1 => std::future::pending().await,
            2 => Err(io::ErrorKind::ConnectionRefused.into()),
            port => Ok(port),
        }
    }

    #[test]
    fn dead_addresses_of_a_name_are_passed_and_the_others_take_turns() {
        tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap().block_on(async {
            let (mut dialer, mut reached) = (Dialer::default(), Vec::new());
            let addresses = |ports: &[u16]| {
                Vec::from_iter(ports.iter().map(|port| SocketAddr::from(([127, 0, 0, 1], *port))))
            };
            for ports in [[1, 2, 3, 4], [1, 2, 3, 4], [4, 3, 2, 1]] {
                let port = dialer.connect_to_one("all".into(), addresses(&ports), connect).await.unwrap();
                reached.push((port, std::mem::take(&mut dialer.has_passed_address)));
            }
            assert_eq!(reached, [(3, true), (4, false), (3, true)]);
            for _ in 0..2 {
                let both = ["127.0.0.1:3", "[::1]:2"].map(|text| text.parse().unwrap()).to_vec();
                assert_eq!(dialer.connect_to_one("localhost".into(), both, connect).await.unwrap(), 3);
            }
            assert!(!dialer.has_passed_address);
            let refused = dialer.connect_to_one("one".into(), addresses(&[2]), connect).await;
            assert_eq!(refused.unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
        });
    }
}
