//! Opens a connection: TCP, then TLS, the versions, and SASL.

use super::connection::Connection;
use super::frames::{Stream, fault};
use super::scram::Scram;
use crate::error::ControllerFault;
use crate::security::{ConnectionConfig, Sasl};
use crate::wire::{Address, Request, Response};
use bytes::Bytes;
use rustls::pki_types::ServerName;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

pub(super) async fn connect(to: &Address, config: &ConnectionConfig) -> Result<Connection, ControllerFault> {
    let tcp = TcpStream::connect((to.host.as_str(), to.port)).await.map_err(fault)?;
    tcp.set_nodelay(true).map_err(fault)?;
    let stream: Box<dyn Stream> = match &config.tls {
        Some(tls) => {
            let name = ServerName::try_from(to.host.clone()).map_err(|_| ControllerFault::HostName)?;
            Box::new(TlsConnector::from(Arc::clone(tls)).connect(name, tcp).await.map_err(fault)?)
        }
        None => Box::new(tcp),
    };
    let mut connection = Connection::open(stream, config.connect_timeout).await?;
    if let Some(sasl) = &config.sasl {
        authenticate(&mut connection, sasl, config.connect_timeout).await?;
    }
    Ok(connection)
}

async fn authenticate(
    connection: &mut Connection,
    sasl: &Sasl,
    timeout: Duration,
) -> Result<(), ControllerFault> {
    let mechanism = sasl.mechanism();
    let Response::Mechanisms(enabled) =
        connection.ask(&Request::SaslHandshake { mechanism }, timeout).await?
    else {
        return Err(ControllerFault::NoSasl);
    };
    if !enabled.iter().any(|name| name == mechanism) {
        return Err(ControllerFault::Mechanism(enabled));
    }
    let Some(hash) = sasl.scram else {
        return send(connection, format!("\0{}\0{}", sasl.user, sasl.password), timeout).await.map(drop);
    };
    let scram = Scram::new(hash, &sasl.user, Scram::nonce()?);
    let challenge = send(connection, scram.first(), timeout).await?;
    let (proof, expected) = scram.prove(&sasl.password, &challenge)?;
    if send(connection, proof, timeout).await? != expected {
        return Err(ControllerFault::invalid("its SCRAM signature does not prove that it knows this user"));
    }
    Ok(())
}

async fn send(
    connection: &mut Connection,
    token: String,
    timeout: Duration,
) -> Result<Bytes, ControllerFault> {
    match connection.ask(&Request::SaslAuthenticate(token.into_bytes()), timeout).await? {
        Response::SaslToken(token) => Ok(token),
        _ => Err(ControllerFault::Password),
    }
}
