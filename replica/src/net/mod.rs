//! The connection to a controller: TCP on tokio, TLS, and SASL.

mod connection;
mod dial;
mod frames;
mod login;
pub(crate) mod lookup;
mod renewal;
mod scram;
mod tls_fault;

use crate::error::ControllerFault;
use crate::security::{ConnectionConfig, SettingError};
use crate::wire::{Address, Request, Response};
use connection::Connection;
use dial::Dialer;
use frames::within;
use renewal::Renewal;
use std::time::Duration;
use tokio::time::Instant;

/// For this time after the last answer of a leader, a closed connection is taken as that of a controller that stops. One that stops
/// still accepts connections, and so does a proxy in front of it.
const CHANGE_OF_LEADER: Duration = Duration::from_secs(60);

/// Sends requests, one at a time.
pub(crate) trait Network {
    /// Two calls in a row with the same address reach the same process, unless the first one fails.
    fn ask(
        &mut self,
        to: &Address,
        request: &Request,
    ) -> impl Future<Output = Result<Response, ControllerFault>>;

    /// The next request may reach another process with the same host name.
    fn disconnect(&mut self) {}

    /// True once, if a connection was made only after another address of its host name had not accepted it.
    fn has_passed_address(&mut self) -> bool {
        false
    }

    /// Why the credentials could not be read again. Each failure is returned once.
    fn renewal_failure(&mut self) -> Option<SettingError> {
        None
    }
}

/// Keeps one connection.
pub(crate) struct Tcp {
    connect_timeout: Duration,
    request_timeout: Duration,
    dialer: Dialer,
    renewal: Renewal,
    open: Option<(Address, Connection)>,
    /// When a leader has last answered a Fetch.
    served_at: Option<Instant>,
}

impl Tcp {
    pub(crate) fn new(config: &ConnectionConfig) -> Tcp {
        Tcp {
            connect_timeout: config.connect_timeout,
            request_timeout: config.request_timeout,
            dialer: Dialer::default(),
            renewal: Renewal::new(config),
            open: None,
            served_at: None,
        }
    }

    async fn connect(&mut self, to: &Address) -> Result<Connection, ControllerFault> {
        let (credentials, timeout) = (self.renewal.current().await, self.connect_timeout);
        let connect =
            async { login::open(self.dialer.connect(to).await?, &to.host, &credentials, timeout).await };
        within(timeout, connect).await?
    }

    async fn ask_on(
        &mut self,
        connection: &mut Connection,
        request: &Request,
    ) -> Result<Response, ControllerFault> {
        if connection.next_login.is_some_and(|due| due <= Instant::now()) {
            let credentials = self.renewal.current().await;
            login::authenticate(connection, &credentials, self.connect_timeout).await?;
        }
        connection.ask(request, self.request_timeout).await
    }
}

impl Network for Tcp {
    async fn ask(&mut self, to: &Address, request: &Request) -> Result<Response, ControllerFault> {
        // After an error or a dropped future, the connection is not put back: it may be in the middle of a response.
        let open = self.open.take().filter(|(address, _)| address == to);
        let has_answered = open.is_some();
        let was_served = self.served_at.is_some_and(|at| at.elapsed() < CHANGE_OF_LEADER);
        let explain = |fault| match fault {
            ControllerFault::Closed | ControllerFault::TlsRefused(_) if has_answered => {
                ControllerFault::Disconnected
            }
            ControllerFault::Closed if was_served => ControllerFault::Disconnected,
            fault => fault,
        };
        let (address, mut connection) = match open {
            Some(open) => open,
            None => (to.clone(), self.connect(to).await.map_err(explain)?),
        };
        let response = self.ask_on(&mut connection, request).await.map_err(explain)?;
        if let Response::Fetched(..) = response {
            self.served_at = Some(Instant::now());
        }
        self.open = Some((address, connection));
        Ok(response)
    }

    fn has_passed_address(&mut self) -> bool {
        std::mem::take(&mut self.dialer.has_passed_address)
    }

    fn disconnect(&mut self) {
        self.open = None;
    }

    fn renewal_failure(&mut self) -> Option<SettingError> {
        self.renewal.failure.take()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closed_connections_point_to_the_settings_again_when_no_leader_answers_for_long() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let to: Address = listener.local_addr().unwrap().to_string().parse().unwrap();
        std::thread::spawn(move || listener.incoming().for_each(drop));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let fault_after = |silence| {
            let served_at = Some(Instant::now() - silence);
            let mut tcp = Tcp { served_at, ..Tcp::new(&ConnectionConfig::default()) };
            runtime.block_on(tcp.ask(&to, &Request::DescribeQuorum)).err()
        };
        assert!(matches!(fault_after(Duration::ZERO), Some(ControllerFault::Disconnected)));
        assert!(matches!(fault_after(CHANGE_OF_LEADER), Some(ControllerFault::Closed)));
    }
}
