//! PEM, PKCS12, JKS, and JCEKS: a key that is accepted belongs to its certificate, and no message has a control character.
#![no_main]

#[allow(unused_imports, reason = "the observer uses more of it")]
#[path = "../../replica/src/security/store/mod.rs"]
mod store;

use libfuzzer_sys::fuzz_target;
use store::{Budget, StoreError};

/// Those of most files in `tests/clients/keys`.
const STORE_PASSWORD: &str = "store-secret";
const KEY_PASSWORD: &str = "key-secret";

fn check(error: StoreError) {
    assert!(!error.to_string().contains(char::is_control));
}

fuzz_target!(|bytes: &[u8]| {
    // Without a password, no checksum hides the entries from the fuzzer.
    for password in [None, Some(STORE_PASSWORD)] {
        let budget = &mut Budget::new(40_000);
        let Ok(store) = store::read(bytes, password, budget).map_err(check) else { continue };
        assert!(
            store.keys.iter().filter_map(|key| key.chain.first()).all(|first| store.trusted.contains(first))
        );
        for key in store.keys {
            if let Ok(own) = key.unlock(password.unwrap_or(KEY_PASSWORD), budget).map_err(check) {
                assert!(own.chain[0].public_key().unwrap().public_eq(&own.key));
            }
        }
    }
});
