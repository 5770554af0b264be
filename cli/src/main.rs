//! The `kraftlog` binary.
#![forbid(unsafe_code)]

use std::process::ExitCode;

fn main() -> ExitCode {
    // `cargo build-static` sets this feature only for the binary, so the library cannot see it.
    #[cfg(all(feature = "observe", target_feature = "crt-static"))]
    kraftlog_replica::use_only_hosts_file_and_dns();

    kraftlog_cli::run()
}
