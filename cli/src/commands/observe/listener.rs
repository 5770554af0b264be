//! Serves `/metrics` and `/ready`. Its clients cannot take the file handles or the memory that the copy needs.

use super::health::Health;
use hyper::header::CONTENT_TYPE;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use kraftlog_io::Rt;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, watch};

const CONNECTIONS_MAX: usize = 16;
const CONNECTION_TIME_MAX: Duration = Duration::from_secs(5);
const REQUEST_BYTES_MAX: usize = 16 << 10;
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

pub(crate) async fn serve(listener: TcpListener, health: watch::Receiver<Health>, clock: Arc<dyn Rt>) {
    let permits = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    while let Ok(permit) = Arc::clone(&permits).acquire_owned().await {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_PAUSE).await;
            continue;
        };
        let health = health.clone();
        let clock = Arc::clone(&clock);
        let service = service_fn(move |request: Request<_>| {
            std::future::ready(answer(request.uri().path(), &health.borrow(), clock.monotonic()))
        });
        let connection = http1::Builder::new()
            .keep_alive(false)
            .max_buf_size(REQUEST_BYTES_MAX)
            .serve_connection(TokioIo::new(stream), service);
        tokio::spawn(async move {
            let _ = tokio::time::timeout(CONNECTION_TIME_MAX, connection).await;
            drop(permit);
        });
    }
}

fn answer(path: &str, health: &Health, now: Duration) -> hyper::http::Result<Response<String>> {
    let text = |status, text: &str| {
        Response::builder().status(status).header(CONTENT_TYPE, "text/plain").body(text.to_owned())
    };
    match path {
        "/metrics" => Response::builder()
            .header(CONTENT_TYPE, "application/openmetrics-text; version=1.0.0; charset=utf-8")
            .body(health.metrics(now)),
        "/ready" if health.is_ready(now) => text(StatusCode::OK, "ready\n"),
        "/ready" => text(StatusCode::SERVICE_UNAVAILABLE, "the copy is not current\n"),
        _ => text(StatusCode::NOT_FOUND, "ask for /metrics or /ready\n"),
    }
}
