//! The program. On a platform without tokio-uring, it only says so.

#[cfg(all(target_os = "linux", target_env = "gnu"))]
use kraftlog_voter::run;

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
fn run() -> Result<(), &'static str> {
    Err("io_uring is not available: tokio-uring needs Linux with glibc")
}

fn main() {
    if let Err(error) = run() {
        eprintln!("error: {error:#}");
        std::process::exit(1);
    }
}
