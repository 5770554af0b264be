//! The file `tcp.rs` of the example.

use crate::tcp::{Pool, serve};
use futures_util::future::join_all;
use std::future::{pending, ready};
use std::io::ErrorKind;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Barrier, Notify};
use tokio::time::timeout;

#[tokio::test]
async fn calls_in_a_row_share_one_connection() {
    let (address, connections) = counting_echo(1).await;
    let pool = Pool::default();

    for number in 0..100u8 {
        assert_eq!(soon(pool.call::<u8>(&address, &number)).await.unwrap(), number);
    }
    assert_eq!(connections.load(SeqCst), 1);
}

#[tokio::test]
async fn calls_run_at_once_and_only_16_of_their_connections_are_kept() {
    let (address, connections) = counting_echo(20).await;
    let pool = Pool::default();

    for expected in [20, 24] {
        let responses = soon(join_all((0..20).map(|_| pool.call::<u8>(&address, &7u8)))).await;
        assert!(responses.iter().all(|response| matches!(response, Ok(7))), "{responses:?}");
        assert_eq!(connections.load(SeqCst), expected);
    }
}

#[tokio::test]
async fn a_dropped_call_closes_its_connection_so_that_no_other_call_gets_its_response() {
    let ((listener, address), pool) = (listen().await, Pool::default());

    let mut first = tokio::select! {
        response = pool.call::<u8>(&address, &1u8) => panic!("{response:?}"),
        (stream, _) = soon(accept_request(&listener)) => stream,
    };
    assert_eq!(soon(first.read(&mut [0])).await.unwrap(), 0);

    let (response, _) =
        soon(async { tokio::join!(pool.call::<u8>(&address, &2u8), echo_once(&listener)) }).await;
    assert_eq!(response.unwrap(), 2);
}

#[tokio::test]
async fn silent_connections_cost_one_call_together() {
    let ((listener, address), pool) = (listen().await, Pool::default());
    let server = async {
        let mut streams = Vec::new();
        for _ in 0..16 {
            streams.push(accept_request(&listener).await.0);
        }
        for stream in &mut streams {
            stream.write_all(&frame(1)).await.unwrap();
        }
        streams
    };
    let calls = join_all((0..16).map(|_| pool.call::<u8>(&address, &1u8)));
    let (_, _silent) = soon(async { tokio::join!(calls, server) }).await;

    timeout(Duration::from_millis(1), pool.call::<u8>(&address, &2u8)).await.unwrap_err();
    let (response, _) =
        soon(async { tokio::join!(pool.call::<u8>(&address, &3u8), echo_once(&listener)) }).await;
    assert_eq!(response.unwrap(), 3);
}

#[tokio::test]
async fn a_dropped_call_leaves_the_connection_that_has_answered_meanwhile() {
    let ((listener, address), pool) = (listen().await, Pool::default());
    let overtake = async {
        let hanging = accept_request(&listener).await;
        (hanging, tokio::join!(pool.call::<u8>(&address, &2u8), echo_once(&listener)).1)
    };
    let (_hanging, mut kept) = tokio::select! {
        response = pool.call::<u8>(&address, &1u8) => panic!("{response:?}"),
        streams = soon(overtake) => streams,
    };

    tokio::select! {
        response = pool.call::<u8>(&address, &3u8) => panic!("{response:?}"),
        request = soon(read_request(&mut kept)) => assert_eq!(request, 3),
    }
}

#[tokio::test]
async fn a_connection_that_the_server_has_closed_is_not_used_again() {
    let ((listener, address), pool) = (listen().await, Pool::default());

    for number in 0..3u8 {
        let call = async { tokio::join!(pool.call::<u8>(&address, &number), echo_once(&listener)) };
        let (response, stream) = soon(call).await;
        assert_eq!(response.unwrap(), number);

        drop(stream);
        // The runtime hears of the close when it next looks at its sockets, as it does for this connection.
        let (other_listener, other_address) = listen().await;
        let _other =
            soon(async { tokio::join!(TcpStream::connect(&other_address), other_listener.accept()) }).await;
    }
}

/// A write that is sent twice can take effect twice.
#[tokio::test]
async fn a_kept_connection_that_breaks_costs_one_failure_and_its_request_is_not_repeated() {
    let ((listener, address), pool) = (listen().await, Pool::default());
    let server = async {
        let mut first = echo_once(&listener).await;
        assert_eq!(read_request(&mut first).await, 2);
        drop(first);

        let (mut second, request) = accept_request(&listener).await;
        assert_eq!(request, 3);
        second.write_all(&frame(request)).await.unwrap();
    };
    let client = async {
        assert_eq!(pool.call::<u8>(&address, &1u8).await.unwrap(), 1);
        assert_eq!(pool.call::<u8>(&address, &2u8).await.unwrap_err().kind(), ErrorKind::UnexpectedEof);
        assert_eq!(pool.call::<u8>(&address, &3u8).await.unwrap(), 3);
    };
    soon(async { tokio::join!(server, client) }).await;
}

/// On other systems, such a port ignores a connection.
#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_port_without_a_server_refuses() {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let address = socket.local_addr().unwrap().to_string();

    let error = soon(Pool::default().call::<u8>(&address, &1u8)).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionRefused);
}

#[tokio::test]
async fn a_response_above_the_limit_is_refused_by_its_length_alone() {
    let ((listener, address), pool) = (listen().await, Pool::default());
    let server = async {
        let (mut stream, _) = accept_request(&listener).await;
        stream.write_u32((9 << 20) + 1).await.unwrap();
        stream
    };

    let (response, _stream) = soon(async { tokio::join!(pool.call::<u8>(&address, &1u8), server) }).await;
    assert_eq!(response.unwrap_err().to_string(), "a message has 9437185 bytes, but the limit is 9437184");
}

#[tokio::test]
async fn a_request_that_is_too_long_or_damaged_closes_only_its_connection() {
    let (listener, address) = listen().await;
    tokio::spawn(serve(listener, |request: bool| ready(request)));

    for bytes in [&((64u32 << 10) + 1).to_be_bytes()[..], &[0xff; 4], &[0; 4], &frame(2)] {
        let mut stream = TcpStream::connect(&address).await.unwrap();
        stream.write_all(bytes).await.unwrap();
        assert_eq!(soon(stream.read(&mut [0])).await.unwrap(), 0, "{bytes:?}");
    }
    assert!(soon(Pool::default().call::<bool>(&address, &true)).await.unwrap());
}

#[tokio::test]
async fn the_largest_fetch_fits_and_does_not_wait_for_a_request_that_hangs() {
    let ((listener, address), pool) = (listen().await, Pool::default());
    let arrived = Arc::new(Notify::new());
    let notify = Arc::clone(&arrived);
    tokio::spawn(serve(listener, move |bytes: usize| {
        notify.notify_one();
        async move { if bytes == 0 { pending().await } else { "x".repeat(bytes) } }
    }));

    let large = async {
        arrived.notified().await;
        pool.call::<String>(&address, &(8usize << 20)).await.unwrap()
    };
    tokio::select! {
        response = pool.call::<String>(&address, &0usize) => panic!("{response:?}"),
        response = soon(large) => assert_eq!(response.len(), 8 << 20),
    }
}

async fn soon<T>(future: impl Future<Output = T>) -> T {
    timeout(Duration::from_secs(60), future).await.expect("it hangs")
}

async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (listener, address)
}

/// A server that counts its connections, and answers when it has `at_once` requests.
async fn counting_echo(at_once: usize) -> (String, Arc<AtomicUsize>) {
    let (listener, address) = listen().await;
    let (connections, barrier) = (Arc::new(AtomicUsize::new(0)), Arc::new(Barrier::new(at_once)));

    let counter = Arc::clone(&connections);
    tokio::spawn(async move {
        loop {
            let ((mut stream, _), barrier) = (listener.accept().await.unwrap(), Arc::clone(&barrier));
            counter.fetch_add(1, SeqCst);
            tokio::spawn(async move {
                let mut request = frame(0);
                while stream.read_exact(&mut request).await.is_ok() {
                    barrier.wait().await;
                    stream.write_all(&request).await.unwrap();
                }
            });
        }
    });
    (address, connections)
}

/// Answers the first request of the next connection.
async fn echo_once(listener: &TcpListener) -> TcpStream {
    let (mut stream, request) = accept_request(listener).await;
    stream.write_all(&frame(request)).await.unwrap();
    stream
}

async fn accept_request(listener: &TcpListener) -> (TcpStream, u8) {
    let (mut stream, _) = listener.accept().await.unwrap();
    let request = read_request(&mut stream).await;
    (stream, request)
}

async fn read_request(stream: &mut TcpStream) -> u8 {
    assert_eq!(stream.read_u32().await.unwrap(), 1);
    stream.read_u8().await.unwrap()
}

fn frame(message: u8) -> [u8; 5] {
    [0, 0, 0, 1, message]
}
