//! A client of the controllers.

use crate::messages::{Call, Reply};
use crate::tcp::Pool;
use std::io::ErrorKind::ConnectionRefused;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Tries the controllers in turn, and moves the one that answers to index 0. It never repeats a
/// call whose outcome is unknown.
pub(crate) async fn ask_leader(pool: &Pool, controllers: &mut [String], call: &Call) -> Reply {
    loop {
        match ask(pool, &controllers[0], call).await {
            Reply::TryAnother(_) => controllers.rotate_left(1),
            unknown @ Reply::Unknown(_) => {
                controllers.rotate_left(1);
                return unknown;
            }
            reply => return reply,
        }
        sleep(Duration::from_millis(50)).await;
    }
}

pub(crate) async fn ask(pool: &Pool, address: &str, call: &Call) -> Reply {
    match timeout(Duration::from_secs(5), pool.call(address, call)).await {
        Ok(Ok(reply)) => reply,
        Ok(Err(error)) if error.kind() == ConnectionRefused => Reply::TryAnother(error.to_string()),
        failure => Reply::Unknown(format!("no answer from {address}: {failure:?}")),
    }
}
