//! Warns of settings of a store that have no effect.

use super::location::Location;

/// For a bucket, one sentence for each `AWS_` variable that is set but not used, although the user will count on it.
pub fn unused_settings(location: &Location) -> Vec<String> {
    match location {
        #[cfg(feature = "s3")]
        Location::S3 { .. } => super::s3::unused_settings(),
        _ => Vec::new(),
    }
}
