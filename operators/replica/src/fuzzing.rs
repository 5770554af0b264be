//! What the fuzz targets check in the private decoders. It exists only with `--cfg fuzzing`.

pub use crate::security::fuzzing::{jaas, key_store};

use crate::wire::{Api, Response, decode};

/// The responses that an observer and a revert decode: bytes after a response do not change it, and a host
/// name is safe to print.
pub fn responses(bytes: &[u8]) {
    let Some(id) = bytes.first_chunk().copied().map(i32::from_be_bytes) else { return };
    let (frame, longer) = (bytes.to_vec().into(), [bytes, b"more"].concat().into());
    let sasl = [Api::SaslHandshake, Api::SaslAuthenticate];
    let raft = [Api::Versions, Api::Fetch, Api::FetchSnapshot, Api::DescribeQuorum, Api::DescribeCluster];
    for api in raft.into_iter().chain(sasl).chain(Api::ALTERING) {
        let Ok(response) = decode(api, id, &frame) else { continue };
        if let Response::NotLeader(Some(address)) = &response {
            assert!(address.to_string().bytes().all(|byte| byte.is_ascii_graphic()));
        }
        assert_eq!(decode(api, id, &longer), Ok(response));
    }
}
