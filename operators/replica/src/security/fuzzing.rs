//! The checks of the fuzz targets for client files.

use super::jaas;
use super::store::{self, Budget, StoreError};

/// Those of most files in `operators/tests/clients/keys`.
const STORE_PASSWORD: &str = "store-secret";
const KEY_PASSWORD: &str = "key-secret";

/// The syntax of JAAS: what was read is written with quotes and comments, and read again with the same
/// result.
pub fn jaas(text: &str) {
    // The written text is longer, and must stay below the limit.
    if text.len() > 10_000 {
        return;
    }
    if let Ok(modules) = jaas::modules(text) {
        assert_eq!(jaas::modules(&written(&modules)), Ok(modules));
    }
    if let Ok(sections) = jaas::sections(text) {
        let all =
            sections.iter().map(|(name, modules)| format!("{} {{ {} }};", quoted(name), written(modules)));
        assert_eq!(jaas::sections(&String::from_iter(all)), Ok(sections));
    }
}

/// PEM, PKCS12, JKS, and JCEKS: a key that is accepted belongs to its certificate, and no message has a
/// control character.
pub fn key_store(bytes: &[u8]) {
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
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\""))
}

fn written(modules: &[jaas::Options]) -> String {
    let option = |(key, value): &(String, String)| format!(" {} /* ; */ = {}", quoted(key), quoted(value));
    modules
        .iter()
        .map(|options| format!("M required{}; // }}\n", String::from_iter(options.iter().map(option))))
        .collect()
}

fn check(error: StoreError) {
    assert!(!error.to_string().contains(char::is_control));
}
