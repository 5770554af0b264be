//! Makes a connection of a TCP stream: TLS, the versions, and SASL.

use super::connection::Connection;
use super::frames::fault;
use super::scram::Scram;
use super::tls_fault;
use crate::error::ControllerFault;
use crate::security::{Credentials, Sasl, Tls, watch_choice};
use crate::wire::{Request, Response};
use bytes::Bytes;
use openssl::x509::X509VerifyResult;
use std::pin::Pin;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::Instant;
use tokio_openssl::SslStream;

/// Kafka takes no new login on a connection within a second after the last one.
const LOGIN_PAUSE_MIN: Duration = Duration::from_millis(1100);
const SESSION_MAX: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// The connection has no login yet.
pub(super) async fn open(
    tcp: TcpStream,
    host: &str,
    credentials: &Credentials,
    timeout: Duration,
) -> Result<Connection, ControllerFault> {
    tcp.set_nodelay(true).map_err(fault)?;
    match &credentials.tls {
        Some(tls) => open_with_tls(tcp, host, tls, timeout).await,
        None => Connection::open(Box::new(tcp), timeout).await,
    }
}

/// Logs in, for the first time or again. The connection then knows when the next login is due.
pub(super) async fn authenticate(
    connection: &mut Connection,
    credentials: &Credentials,
    timeout: Duration,
) -> Result<(), ControllerFault> {
    let Some(sasl) = &credentials.sasl else { return Ok(()) };
    let mechanism = sasl.mechanism();
    let Response::Mechanisms(enabled) =
        connection.ask(&Request::SaslHandshake { mechanism }, timeout).await?
    else {
        return Err(ControllerFault::NoSasl);
    };
    if !enabled.iter().any(|name| name == mechanism) {
        return Err(ControllerFault::Mechanism(enabled));
    }
    let began = Instant::now();
    let lifetime = match sasl {
        Sasl::Plain { user, password } => send(connection, format!("\0{user}\0{password}"), timeout).await?.1,
        Sasl::Scram { hash, user, password, is_token } => {
            let scram = Scram::new(*hash, user, Scram::nonce()?, *is_token);
            let (challenge, _) = send(connection, scram.first(), timeout).await?;
            let (proof, expected) = scram.prove(password, &challenge)?;
            let (signature, lifetime) = send(connection, proof, timeout).await?;
            if signature != expected {
                return Err(ControllerFault::invalid(
                    "its SCRAM signature does not prove that it knows this user",
                ));
            }
            lifetime
        }
        Sasl::Bearer { token, extensions } => {
            let extensions =
                String::from_iter(extensions.iter().map(|(name, value)| format!("{name}={value}\x01")));
            match send(connection, format!("n,,\x01auth=Bearer {token}\x01{extensions}\x01"), timeout).await {
                Ok((error, lifetime)) if error.is_empty() => lifetime,
                Ok(_) | Err(ControllerFault::Password) => return Err(ControllerFault::Token),
                Err(fault) => return Err(fault),
            }
        }
    };
    // Kafka's client waits for 85 to 95 % of the time.
    let due = |lifetime: Duration| {
        (began + lifetime.min(SESSION_MAX).mul_f32(0.85)).max(Instant::now() + LOGIN_PAUSE_MIN)
    };
    connection.next_login = lifetime.map(due);
    Ok(())
}

async fn open_with_tls(
    tcp: TcpStream,
    host: &str,
    tls: &Tls,
    timeout: Duration,
) -> Result<Connection, ControllerFault> {
    let failed = |error| tls_fault::of_library(&error);
    let mut ssl = tls.session(host).map_err(|_| ControllerFault::HostName)?;
    let choice = watch_choice(&mut ssl).map_err(failed)?;
    let mut stream = SslStream::new(ssl, tcp).map_err(failed)?;
    let opened = match Pin::new(&mut stream).connect().await {
        // With TLS 1.3, the server refuses a client certificate only after the handshake.
        Ok(()) => Connection::open(Box::new(stream), timeout).await,
        Err(_) if stream.ssl().verify_result() != X509VerifyResult::OK => {
            Err(tls_fault::of_certificate(stream.ssl().verify_result()))
        }
        Err(error) => Err(fault(error.into_io_error().unwrap_or_else(std::io::Error::other))),
    };
    opened.map_err(|fault| tls_fault::with_choice(fault, choice.get()))
}

/// Returns the answer, and the time after which the session ends.
async fn send(
    connection: &mut Connection,
    token: String,
    timeout: Duration,
) -> Result<(Bytes, Option<Duration>), ControllerFault> {
    match connection.ask(&Request::SaslAuthenticate(token.into_bytes()), timeout).await? {
        Response::SaslToken { token, lifetime } => Ok((token, lifetime)),
        _ => Err(ControllerFault::Password),
    }
}
