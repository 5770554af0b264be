//! A proxy on 127.0.0.1 for HTTP/1.1 that breaks requests. Each connection has one request.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::Duration;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    None,
    /// Answers with this status, and does not ask the server.
    Status(u16),
    /// The server does the work, and the client gets a 500.
    LostAnswer,
    CutRequest,
    CutAnswer,
    Delay,
    /// Changes the last byte of the answer.
    WrongByte,
    /// Says 200, and does not ask the server.
    Swallow,
}

/// `decide` gets the first line of each request. Returns the address.
pub(super) fn start(server: &str, decide: impl FnMut(&str) -> Fault + Send + 'static) -> String {
    let (listener, server, decide) =
        (TcpListener::bind("127.0.0.1:0").unwrap(), server.to_owned(), Arc::new(Mutex::new(decide)));
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let (server, decide) = (server.clone(), Arc::clone(&decide));
            std::thread::spawn(move || serve(&client, &server, |line| decide.lock().unwrap()(line)));
        }
    });
    address
}

fn serve(mut client: &TcpStream, server: &str, decide: impl FnOnce(&str) -> Fault) -> io::Result<()> {
    let mut reader = BufReader::new(client);
    let head =
        Vec::from_iter(reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()));
    let length =
        head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok()).unwrap_or(0);
    let mut request = (head.join("\r\n") + "\r\nconnection: close\r\n\r\n").into_bytes();
    reader.take(length).read_to_end(&mut request)?;
    let status =
        |code| format!("HTTP/1.1 {code} X\r\netag: \"x\"\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
    let fault = decide(head.first().map_or("", String::as_str));
    match fault {
        Fault::Status(code) => return client.write_all(status(code).as_bytes()),
        Fault::Swallow => return client.write_all(status(200).as_bytes()),
        Fault::CutRequest => return TcpStream::connect(server)?.write_all(&request[..request.len() * 3 / 4]),
        Fault::Delay => std::thread::sleep(Duration::from_millis(700)),
        _ => {}
    }
    let (mut upstream, mut answer) = (TcpStream::connect(server)?, Vec::new());
    upstream.write_all(&request)?;
    upstream.read_to_end(&mut answer)?;
    match fault {
        Fault::LostAnswer => answer = status(500).into(),
        Fault::CutAnswer => answer.truncate(answer.len() * 3 / 4),
        Fault::WrongByte => answer.last_mut().into_iter().for_each(|byte| *byte ^= 1),
        _ => {}
    }
    client.write_all(&answer)
}
