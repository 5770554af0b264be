//! The connection to a controller: TCP on tokio, TLS, and SASL.

mod connection;
mod frames;
mod login;
mod scram;

use crate::error::ControllerFault;
use crate::security::ConnectionConfig;
use crate::wire::{Address, Request, Response};
use connection::Connection;

/// Sends requests, one at a time.
pub(crate) trait Network {
    /// Two calls in a row with the same address reach the same process, unless the first one fails.
    fn ask(
        &mut self,
        to: &Address,
        request: &Request,
    ) -> impl Future<Output = Result<Response, ControllerFault>>;
}

/// Keeps one connection.
pub(crate) struct Tcp {
    config: ConnectionConfig,
    open: Option<(Address, Connection)>,
}

impl Tcp {
    pub(crate) fn new(config: ConnectionConfig) -> Tcp {
        Tcp { config, open: None }
    }
}

impl Network for Tcp {
    async fn ask(&mut self, to: &Address, request: &Request) -> Result<Response, ControllerFault> {
        // After an error or a dropped future, the connection is not put back: it may be in the middle of a response.
        let open = self.open.take().filter(|(address, _)| address == to);
        let has_answered = open.is_some();
        let (address, mut connection) = match open {
            Some(open) => open,
            None => (
                to.clone(),
                frames::within(self.config.connect_timeout, login::connect(to, &self.config)).await??,
            ),
        };
        let response =
            connection.ask(request, self.config.request_timeout).await.map_err(|fault| match fault {
                ControllerFault::Closed if has_answered => ControllerFault::Disconnected,
                fault => fault,
            })?;
        self.open = Some((address, connection));
        Ok(response)
    }
}
