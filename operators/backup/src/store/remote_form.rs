//! Knows the paths that other programs take for a place on another machine. No I/O.

use std::net::Ipv4Addr;

/// With two slashes after it, each is a URL that has lost its colon.
const SCHEMES: [&str; 16] = [
    "s3", "s3a", "s3n", "gs", "gcs", "az", "abfs", "abfss", "http", "https", "ftp", "sftp", "ssh", "nfs",
    "smb", "hdfs",
];
/// As in `261229-14`.
const DATE_AND_HOUR_DIGITS: usize = 8;
const CLOUD_DOMAINS: [&str; 6] = [
    ".amazonaws.com",
    ".amazonaws.com.cn",
    ".amazonaws.eu",
    ".googleapis.com",
    ".core.windows.net",
    ".cloudflarestorage.com",
];

/// True for the forms of scp, rsync, rclone, and NFS, for an ARN, and for a URL with a mistake. Never true after `./` or `../`.
pub(super) fn looks_remote(path: &str) -> bool {
    let (first, rest) = path.split_once('/').unwrap_or((path, ""));
    if matches!(first, "." | "..") {
        return false;
    }

    let first = first.to_ascii_lowercase();
    let is_url =
        path.contains("://") || (rest.starts_with('/') && SCHEMES.contains(&first.trim_end_matches(';')));
    let is_share = path.starts_with(r"\\");
    let is_login = first.contains('@') && !rest.is_empty();
    let is_host =
        CLOUD_DOMAINS.iter().any(|domain| first.ends_with(domain)) || first.parse::<Ipv4Addr>().is_ok();

    is_url || is_share || is_login || (is_host && !rest.is_empty()) || has_colon_of_host(&first)
}

/// True if it may have a password, as in `user:password@host` and in rclone's `:s3,secret_access_key=...:bucket`.
pub(super) fn may_have_secret(path: &str) -> bool {
    let user = path.rsplit_once('@').map_or("", |(user, _)| user);
    path.contains('=') || user.contains(':')
}

/// The colon in a time, as in `backup-2026-12-29T14:30:00.tar.gz`, does not count.
fn has_colon_of_host(name: &str) -> bool {
    let Some((before, after)) = name.split_once(':') else { return false };
    let hour_digits = before.bytes().rev().take_while(u8::is_ascii_digit).count();
    let minute_digits = after.bytes().take_while(u8::is_ascii_digit).count();

    // Without a date, it is more likely a host such as `nas01` or `minio01:80`.
    let has_date = before.bytes().filter(u8::is_ascii_digit).count() >= DATE_AND_HOUR_DIGITS;

    !has_date
        || hour_digits < 2
        || minute_digits != 2
        || before.contains('@')
        || before.parse::<Ipv4Addr>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forms_of_other_programs_look_remote_unless_a_dot_comes_first() {
        for path in [
            "user@host:/srv/kafka",
            "user@host/srv/kafka",
            "host:",
            "host01:backups",
            "nas01:22-backups",
            "minio01:80/bucket",
            "host::module/x",
            "host:x.tar.gz",
            "10.0.0.12:80/bucket",
            "10.0.0.12/bucket",
            "[::1]:/srv",
            "remote:bucket/x",
            "s3//bucket/p",
            "S3;//bucket",
            "https:/host/bucket",
            "/data/s3://bucket",
            "arn:aws:s3:::b/p",
            "bucket.s3.eu-central-1.amazonaws.com/p",
            r"\\server\share",
        ] {
            assert!(looks_remote(path), "{path}");
            assert!(!looks_remote(&format!("./{path}")), "{path}");
        }
    }

    #[test]
    fn usual_local_names_do_not() {
        for path in [
            "-",
            "backups",
            "s3/bucket",
            "backups//prod",
            "/mnt/host:1/x",
            "old/a:b",
            "kafka@prod.tar.gz",
            "backup-2026-12-29T14:30:00+01:00.tar.gz",
        ] {
            assert!(!looks_remote(path), "{path}");
        }
    }
}
