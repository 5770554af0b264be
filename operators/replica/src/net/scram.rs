//! The messages of a SCRAM client (RFC 5802).
//!
//! Kafka does not normalize passwords. The SASL crates do, and would not agree with it on some passwords outside of ASCII.

use crate::error::ControllerFault;
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use kraftlog_core::internal::{ITERATIONS_MAX, ITERATIONS_MIN, ScramMechanism};
use openssl::rand::rand_bytes;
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
        rand_bytes(&mut bytes).map_err(failed)?;
        Ok(BASE64.encode(bytes))
    }

    pub(super) fn new(mechanism: ScramMechanism, user: &str, nonce: String, is_token: bool) -> Scram {
        let extension = if is_token { ",tokenauth=true" } else { "" };
        let bare = format!("n={},r={nonce}{extension}", user.replace('=', "=3D").replace(',', "=2C"));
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
        let last = format!("c=biws,r={nonce}");
        let messages = format!("{},{challenge},{last}", self.bare);
        let (proof, expected) = self.mechanism.sign(password, &salt, iterations, &messages);
        Ok((format!("{last},p={}", BASE64.encode(proof)), format!("v={}", BASE64.encode(expected))))
    }

    fn parse<'a>(&self, challenge: &'a str) -> Option<(&'a str, Vec<u8>, u32)> {
        let mut fields = challenge.split(',');
        let mut field = |name: &str| fields.next()?.strip_prefix(name);
        let nonce = field("r=").filter(|nonce| nonce.starts_with(&self.nonce))?;
        let salt = BASE64.decode(field("s=")?).ok()?;
        let iterations: u32 = field("i=")?.parse().ok()?;
        (ITERATIONS_MIN..=ITERATIONS_MAX).contains(&iterations).then_some((nonce, salt, iterations))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_messages_are_those_of_rfc_7677_and_a_bad_challenge_gets_no_proof() {
        let scram = Scram::new(ScramMechanism::Sha256, "user", "rOprNGfwEbeRWgbNEkqO".to_owned(), false);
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
