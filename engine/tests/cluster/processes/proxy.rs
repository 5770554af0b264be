//! The link over which one node sends its requests to another one.

use std::pin::pin;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

#[derive(Debug, Clone, Copy)]
pub(super) enum Link {
    Open,
    /// It closes each connection.
    Cut,
    /// Nothing passes, and nobody gets an error. The bytes arrive late, when the link is open again.
    Silent,
}

pub(super) struct Proxy {
    pub(super) address: String,
    pub(super) link: watch::Sender<Link>,
}

impl Proxy {
    pub(super) async fn start(target: String) -> Proxy {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let (link, watched) = watch::channel(Link::Open);

        tokio::spawn(async move {
            loop {
                let (client, _) = listener.accept().await.unwrap();
                tokio::spawn(forward(client, target.clone(), watched.clone()));
            }
        });
        Proxy { address, link }
    }
}

async fn forward(mut client: TcpStream, target: String, mut link: watch::Receiver<Link>) {
    let mut copy = pin!(async {
        let mut server = TcpStream::connect(target).await?;
        server.set_nodelay(true)?;
        client.set_nodelay(true)?;
        copy_bidirectional(&mut client, &mut server).await
    });

    loop {
        let state = *link.borrow_and_update();
        if let Link::Cut = state {
            return;
        }
        tokio::select! {
            _ = &mut copy, if matches!(state, Link::Open) => return,
            changed = link.changed() => if changed.is_err() { return },
        }
    }
}
