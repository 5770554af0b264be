//! The hashes with which object_store signs requests. Its own ones would add a second library in C.

use hmac::{Hmac, KeyInit, Mac};
use object_store::client::{
    CryptoProvider, DigestAlgorithm, DigestContext, HmacContext, Signer, SigningAlgorithm,
};
use object_store::{Error, Result};
use sha2::{Digest, Sha256};

#[derive(Debug)]
pub(super) struct Crypto;

/// The state, and then the result.
struct Context<T>(T, [u8; 32]);

impl CryptoProvider for Crypto {
    fn digest(&self, algorithm: DigestAlgorithm) -> Result<Box<dyn DigestContext>> {
        require_sha256(algorithm)?;
        Ok(Box::new(Context(Sha256::new(), [0; 32])))
    }

    fn hmac(&self, algorithm: DigestAlgorithm, secret: &[u8]) -> Result<Box<dyn HmacContext>> {
        require_sha256(algorithm)?;
        Ok(Box::new(Context(
            Hmac::<Sha256>::new_from_slice(secret).expect("HMAC takes a key of any length"),
            [0; 32],
        )))
    }

    fn sign(&self, algorithm: SigningAlgorithm, _pem: &[u8]) -> Result<Box<dyn Signer>> {
        Err(Error::NotSupported { source: format!("{algorithm:?}").into() })
    }
}

fn require_sha256(algorithm: DigestAlgorithm) -> Result<()> {
    let unsupported = || Error::NotSupported { source: format!("{algorithm:?}").into() };
    (algorithm == DigestAlgorithm::Sha256).then_some(()).ok_or_else(unsupported)
}

impl DigestContext for Context<Sha256> {
    fn update(&mut self, data: &[u8]) {
        Digest::update(&mut self.0, data);
    }

    fn finish(&mut self) -> Result<&[u8]> {
        self.1 = self.0.clone().finalize().into();
        Ok(&self.1)
    }
}

impl HmacContext for Context<Hmac<Sha256>> {
    fn update(&mut self, data: &[u8]) {
        Mac::update(&mut self.0, data);
    }

    fn finish(&mut self) -> Result<&[u8]> {
        self.1 = self.0.clone().finalize().into_bytes().into();
        Ok(&self.1)
    }
}
