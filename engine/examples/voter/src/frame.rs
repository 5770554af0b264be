//! A message on a connection: its length in four bytes, a header, and a body.

use anyhow::{Result, ensure};
use bytes::{Buf, Bytes};
use kafka_protocol::protocol::buf::{ByteBuf, NotEnoughBytesError};
use kafka_protocol::protocol::{Encodable, HeaderVersion};
use std::ops::Range;
use tokio::io::{AsyncReadExt, BufReader};
use tokio::net::TcpStream;

pub(crate) type Connection = BufReader<TcpStream>;

/// Header and body. For an array, kafka-protocol reserves up to one element for each remaining byte. So this shows it at most 16 KiB at a
/// time, except when it takes a field such as the records.
pub(crate) struct Message(Bytes);

pub(crate) fn connection(stream: TcpStream) -> Result<Connection> {
    stream.set_nodelay(true)?;
    Ok(BufReader::new(stream))
}

/// The caller limits the time.
pub(crate) async fn read(connection: &mut Connection, bytes_max: u32) -> Result<Message> {
    // kafka-protocol panics if a header has less than four bytes.
    let length = connection.read_u32().await?;
    ensure!((4..=bytes_max).contains(&length), "a message has {length} bytes, not 4 to {bytes_max}");

    let mut bytes = vec![0; length as usize];
    connection.read_exact(&mut bytes).await?;
    Ok(Message(bytes.into()))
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

impl Buf for Message {
    fn remaining(&self) -> usize {
        self.0.len().min(16 << 10)
    }
    fn chunk(&self) -> &[u8] {
        &self.0[..self.remaining()]
    }
    fn advance(&mut self, count: usize) {
        self.0.advance(count);
    }
}

impl ByteBuf for Message {
    fn peek_bytes(&mut self, range: Range<usize>) -> Bytes {
        self.0.peek_bytes(range)
    }
    fn get_bytes(&mut self, size: usize) -> Bytes {
        self.0.get_bytes(size)
    }
    fn try_get_bytes(&mut self, size: usize) -> Result<Bytes, NotEnoughBytesError> {
        self.0.try_get_bytes(size)
    }
}
