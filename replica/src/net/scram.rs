//! The messages of a SCRAM client (RFC 5802).
//!
//! Kafka does not normalize passwords. The SASL crates do, and would not agree with it on some passwords outside of ASCII.

use crate::error::ControllerFault;
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use kraftlog::scram::{ITERATIONS_MAX, ITERATIONS_MIN, ScramMechanism};
use ring::rand::{SecureRandom, SystemRandom};
use ring::{digest, hmac, pbkdf2};
use std::num::NonZeroU32;
use std::sync::Arc;

pub(super) struct Scram {
    mechanism: ScramMechanism,
    nonce: String,
    /// The first message, without its header.
    bare: String,
}

impl Scram {
    pub(super) fn nonce() -> Result<String, ControllerFault> {
        let mut bytes = [0; 24];
        let failed =
            |_| ControllerFault::Io(Arc::new(std::io::Error::other("this system gives no random numbers")));
        SystemRandom::new().fill(&mut bytes).map_err(failed)?;
        Ok(BASE64.encode(bytes))
    }

    pub(super) fn new(mechanism: ScramMechanism, user: &str, nonce: String) -> Scram {
        let bare = format!("n={},r={nonce}", user.replace('=', "=3D").replace(',', "=2C"));
        Scram { mechanism, nonce, bare }
    }

    pub(super) fn first(&self) -> String {
        format!("n,,{}", self.bare)
    }

    /// The last message of the client, and what the server must answer.
    pub(super) fn prove(
        &self,
        password: &str,
        challenge: &[u8],
    ) -> Result<(String, String), ControllerFault> {
        let challenge = String::from_utf8_lossy(challenge);
        let (nonce, salt, iterations) = self.parse(&challenge).ok_or_else(|| {
            ControllerFault::invalid("its SCRAM challenge has a wrong nonce, salt, or number of iterations")
        })?;
        let (mac, derivation) = if self.mechanism == ScramMechanism::Sha256 {
            (hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256)
        } else {
            (hmac::HMAC_SHA512, pbkdf2::PBKDF2_HMAC_SHA512)
        };
        let sign =
            |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(mac, key), text.as_bytes()).as_ref().to_vec();
        let mut salted = vec![0; mac.digest_algorithm().output_len()];
        pbkdf2::derive(derivation, iterations, &salt, password.as_bytes(), &mut salted);

        let last = format!("c=biws,r={nonce}");
        let messages = format!("{},{challenge},{last}", self.bare);
        let client_key = sign(&salted, "Client Key");
        let signature = sign(digest::digest(mac.digest_algorithm(), &client_key).as_ref(), &messages);
        let proof: Vec<u8> =
            client_key.iter().zip(signature).map(|(key, signature)| key ^ signature).collect();
        let expected = sign(&sign(&salted, "Server Key"), &messages);
        Ok((format!("{last},p={}", BASE64.encode(proof)), format!("v={}", BASE64.encode(expected))))
    }

    fn parse<'a>(&self, challenge: &'a str) -> Option<(&'a str, Vec<u8>, NonZeroU32)> {
        let mut fields = challenge.split(',');
        let mut field = |name: &str| fields.next()?.strip_prefix(name);
        let nonce = field("r=").filter(|nonce| nonce.starts_with(&self.nonce))?;
        let salt = BASE64.decode(field("s=")?).ok()?;
        let iterations: NonZeroU32 = field("i=")?.parse().ok()?;
        (ITERATIONS_MIN..=ITERATIONS_MAX).contains(&iterations.get()).then_some((nonce, salt, iterations))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_messages_are_those_of_rfc_7677_and_a_bad_challenge_gets_no_proof() {
        let scram = Scram::new(ScramMechanism::Sha256, "user", "rOprNGfwEbeRWgbNEkqO".to_owned());
        assert_eq!(scram.first(), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
        let nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        let challenge = format!("r={nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
        let (proof, expected) = scram.prove("pencil", challenge.as_bytes()).unwrap();
        assert_eq!(proof, format!("c=biws,r={nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="));
        assert_eq!(expected, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
        for (good, bad) in [("4096", "1"), ("4096", "4000000000"), ("rOpr", "else"), ("s=W", "s=?")] {
            assert!(scram.prove("pencil", challenge.replace(good, bad).as_bytes()).is_err(), "{bad}");
        }
    }
}
