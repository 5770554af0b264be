//! The connection to a controller: TCP on tokio, TLS, and SASL.
//!
//! `dial` opens TCP, and `login` makes a `connection` of it, with the files that `renewal` has read again. `recent` tells a controller that
//! starts or stops from wrong settings, so that a message does not blame these.

mod connection;
mod dial;
mod frames;
mod login;
pub(crate) mod lookup;
mod recent;
mod renewal;
mod scram;
mod tls_fault;

use crate::error::ControllerFault;
use crate::security::{ConnectionConfig, Sasl, SettingError};
use crate::wire::{Address, Api, Request, Response, code};
use connection::Connection;
use dial::Dialer;
use frames::within;
use recent::Recent;
use renewal::Renewal;
use std::time::Duration;
use tokio::time::Instant;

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
    recent: Recent,
}

impl Tcp {
    pub(crate) fn new(config: &ConnectionConfig) -> Tcp {
        Tcp {
            connect_timeout: config.connect_timeout,
            request_timeout: config.request_timeout,
            dialer: Dialer::default(),
            renewal: Renewal::new(config),
            open: None,
            recent: Recent::default(),
        }
    }

    async fn connect(&mut self, to: &Address) -> Result<Connection, ControllerFault> {
        let (credentials, timeout) = (self.renewal.current().await, self.connect_timeout);
        let connect = async {
            let tcp =
                self.dialer.connect(to).await.inspect_err(|_| self.recent.loading(to, Instant::now()))?;
            let mut connection = login::open(tcp, &to.host, &credentials, timeout).await?;
            if connection.is_loading {
                self.recent.loading(to, Instant::now());
            }
            let has_user_in_metadata = matches!(credentials.sasl, Some(Sasl::Scram { .. }));
            match login::authenticate(&mut connection, &credentials, timeout).await {
                Err(ControllerFault::Password)
                    if has_user_in_metadata && self.recent.may_be_loading(to, Instant::now()) =>
                {
                    Err(ControllerFault::Loading)
                }
                result => result.map(|()| connection),
            }
        };
        within(timeout, connect).await?
    }

    async fn ask_on(
        &mut self,
        connection: &mut Connection,
        to: &Address,
        request: &Request,
    ) -> Result<Response, ControllerFault> {
        if connection.next_login.is_some_and(|due| due <= Instant::now()) {
            let credentials = self.renewal.current().await;
            login::authenticate(connection, &credentials, self.connect_timeout).await?;
        }
        let response = connection.ask(request, self.request_timeout).await?;
        match response {
            Response::Fetched(..) => self.recent.served(Instant::now()),
            // Until it has loaded, a controller takes the oldest metadata.version as that of the cluster, and its authorizer fails.
            Response::Error(Api::DescribeCluster, code::UNSUPPORTED_VERSION)
            | Response::Error(_, code::UNKNOWN_SERVER_ERROR)
                if self.recent.may_be_loading(to, Instant::now()) =>
            {
                return Err(ControllerFault::Loading);
            }
            _ => {}
        }
        Ok(response)
    }
}

impl Network for Tcp {
    async fn ask(&mut self, to: &Address, request: &Request) -> Result<Response, ControllerFault> {
        // After an error or a dropped future, the connection is not put back: it may be in the middle of a response.
        let open = self.open.take().filter(|(address, _)| address == to);
        let (has_answered, have_settings_worked) =
            (open.is_some(), self.recent.have_settings_worked(Instant::now()));
        let explain = |fault| match fault {
            ControllerFault::Closed if has_answered || have_settings_worked => ControllerFault::Disconnected,
            ControllerFault::TlsRefused(_) if has_answered => ControllerFault::Disconnected,
            fault => fault,
        };
        let (address, mut connection) = match open {
            Some(open) => open,
            None => (to.clone(), self.connect(to).await.map_err(explain)?),
        };
        let response = self.ask_on(&mut connection, to, request).await.map_err(explain)?;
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
