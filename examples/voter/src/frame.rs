//! A message on a connection: its length in four bytes, a header, and a body.

use anyhow::{Result, ensure};
use bytes::Bytes;
use kafka_protocol::protocol::{Encodable, HeaderVersion};
use tokio::io::{AsyncReadExt, BufReader};
use tokio::net::TcpStream;

pub(crate) type Connection = BufReader<TcpStream>;

pub(crate) fn connection(stream: TcpStream) -> Result<Connection> {
    stream.set_nodelay(true)?;
    Ok(BufReader::new(stream))
}

/// Returns header and body. The caller limits the time.
pub(crate) async fn read(connection: &mut Connection, bytes_max: u32) -> Result<Bytes> {
    // kafka-protocol panics if a header has less than four bytes.
    let length = connection.read_u32().await?;
    ensure!((4..=bytes_max).contains(&length), "a message has {length} bytes, not 4 to {bytes_max}");

    let mut bytes = vec![0; length as usize];
    connection.read_exact(&mut bytes).await?;
    Ok(bytes.into())
}

pub(crate) fn encode<B>(header: &impl Encodable, body: &B, version: i16) -> Result<Vec<u8>>
where
    B: Encodable + HeaderVersion,
{
    let length = header.compute_size(B::header_version(version))? + body.compute_size(version)?;

    let mut bytes = Vec::with_capacity(4 + length);
    bytes.extend(i32::try_from(length)?.to_be_bytes());
    header.encode(&mut bytes, B::header_version(version))?;
    body.encode(&mut bytes, version)?;
    Ok(bytes)
}
