//! What the voter does with the response of another voter.

use crate::support::{NODES, PATIENCE, Quorum, eventually};
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

const FETCH: [u8; 2] = [0, 1];

/// Waits for a Fetch request. Returns its connection and its correlation id.
fn next_fetch(listener: &TcpListener) -> (TcpStream, Vec<u8>) {
    eventually(|| {
        let (mut stream, _) = listener.accept().ok()?;
        stream.set_read_timeout(Some(PATIENCE)).unwrap();

        let mut length = [0; 4];
        stream.read_exact(&mut length).ok()?;
        let mut request = vec![0; u32::from_be_bytes(length) as usize];
        stream.read_exact(&mut request).ok()?;

        request.starts_with(&FETCH).then(|| (stream, request[4..8].to_vec()))
    })
}

#[test]
fn a_huge_count_in_a_large_response_is_refused_before_an_allocation() {
    let Some(mut quorum) = Quorum::format() else { return };
    let listener = TcpListener::bind(quorum.address(1)).unwrap();
    listener.set_nonblocking(true).unwrap();

    // The voter then waits for the response, however slow this machine is.
    quorum.configure(0, "controller.quorum.election.timeout.ms=3600000");
    quorum.start(0, &[]);
    let (mut stream, correlation_id) = next_fetch(&listener);
    let before_kib = quorum.peak_virtual_kib(0);

    // One topic with 2^23 partitions, and a byte for each of them.
    let up_to_partitions =
        [&correlation_id[..], &[0; 11], &[2], &[0; 16], &[0x81, 0x80, 0x80, 0x04]].concat();
    let response = [up_to_partitions, vec![0; 1 << 23]].concat();
    stream.write_all(&(response.len() as u32).to_be_bytes()).unwrap();
    stream.write_all(&response).unwrap();

    // Its next request shows that it has read the response.
    stream.read_exact(&mut [0; 4]).unwrap();
    assert!(quorum.peak_virtual_kib(0) - before_kib < 1024 * 1024);
}

#[test]
fn a_response_can_have_a_large_batch() {
    let Some(mut quorum) = Quorum::format() else { return };
    for node in NODES {
        quorum.start(node, &["--records", "1000", "--lead-seconds", "3600"]);
    }
    quorum.node_that_says("committed 1000 records");
}
