//! Messages with their length before them, with limits for size and time.

use super::tls_fault;
use crate::error::ControllerFault;
use bytes::Bytes;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Each piece of this size must arrive within the timeout. So a slow network can carry a large batch, and memory grows only with the bytes that arrive.
const PIECE_BYTES: usize = 64 << 10;
/// How a TLS server answers to bytes that are not TLS.
const TLS_ALERT: [u8; 2] = [21, 3];

pub(super) trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

/// Sends a request, and reads its response.
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    request: &[u8],
    bytes_max: usize,
    timeout: Duration,
) -> Result<Bytes, ControllerFault> {
    let start = async {
        stream.write_all(&[&(request.len() as u32).to_be_bytes(), request].concat()).await?;
        stream.flush().await?;
        stream.read_u32().await
    };
    let len = within(timeout, start).await?.map_err(fault)?;
    if len.to_be_bytes().starts_with(&TLS_ALERT) {
        return Err(ControllerFault::NeedsTls);
    }
    let bytes = len as usize;
    if bytes > bytes_max {
        return Err(ControllerFault::TooLarge { bytes, bytes_max });
    }
    let mut frame = Vec::new();
    while frame.len() < bytes {
        let read = frame.len();
        frame.resize(bytes.min(read + PIECE_BYTES), 0);
        within(timeout, stream.read_exact(&mut frame[read..])).await?.map_err(fault)?;
    }
    Ok(frame.into())
}

pub(super) async fn within<T>(
    timeout: Duration,
    work: impl Future<Output = T>,
) -> Result<T, ControllerFault> {
    tokio::time::timeout(timeout, work).await.map_err(|_| ControllerFault::Timeout(timeout))
}

pub(super) fn fault(error: io::Error) -> ControllerFault {
    let of_tls = error.get_ref().and_then(|cause| cause.downcast_ref::<openssl::ssl::Error>());
    match (of_tls, error.kind()) {
        (Some(cause), _) => tls_fault::of_protocol(cause).unwrap_or(ControllerFault::Closed),
        (_, ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset | ErrorKind::BrokenPipe) => {
            ControllerFault::Closed
        }
        _ => ControllerFault::Io(Arc::new(error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The peer sends `sent` and then nothing more.
    fn answer_to(sent: &[u8]) -> Result<Bytes, ControllerFault> {
        tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap().block_on(async {
            let (mut ours, mut theirs) = tokio::io::duplex(1 << 20);
            theirs.write_all(sent).await.unwrap();
            exchange(&mut ours, b"request", 200_000, Duration::from_millis(10)).await
        })
    }

    #[test]
    fn a_response_is_read_within_its_limits() {
        let body: Vec<u8> = (0..200_000_u32).map(|at| (at % 251) as u8).collect();
        let frame = [&200_000_u32.to_be_bytes()[..], &body].concat();
        assert_eq!(answer_to(&frame).unwrap(), body);
        assert!(matches!(answer_to(&frame[..100_000]), Err(ControllerFault::Timeout(_))));
        assert!(matches!(answer_to(b""), Err(ControllerFault::Timeout(_))));
        assert!(matches!(answer_to(&200_001_u32.to_be_bytes()), Err(ControllerFault::TooLarge { .. })));
        assert!(matches!(answer_to(&[21, 3, 3, 0, 2, 2, 80]), Err(ControllerFault::NeedsTls)));
    }
}
