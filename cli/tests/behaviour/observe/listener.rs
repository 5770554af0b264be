//! TLS and SASL of a Kafka listener, in front of a leader that has neither. `operators/tests/clients/renew` has the real ones.

use kraftlog_codecs::cursor::{Put, Reader};
use openssl::base64::{decode_block, encode_block};
use openssl::hash::{MessageDigest, hash};
use openssl::pkcs5::pbkdf2_hmac;
use openssl::pkey::PKey;
use openssl::sign::Signer;
use openssl::ssl::{Ssl, SslContext, SslMethod, SslMode, SslVerifyMode, SslVersion};
use openssl::x509::X509;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

const HANDSHAKE: i16 = 17;
const VERSIONS: i16 = 18;
const AUTHENTICATE: i16 = 36;
const SALT: &[u8] = b"salt";

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

pub(super) fn clients() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../operators/tests/clients").canonicalize().unwrap()
}

/// The rows of a table of `operators/tests/clients`.
pub(super) fn table(name: &str) -> Vec<Vec<String>> {
    let text = std::fs::read_to_string(clients().join(name)).unwrap();
    text.lines()
        .filter(|line| !line.starts_with('#'))
        .map(|line| line.split('\t').map(str::to_owned).collect())
        .collect()
}

pub(super) fn key_file(name: &str) -> Vec<u8> {
    std::fs::read(clients().join("keys").join(name)).unwrap()
}

pub(super) struct Listener {
    tls: Option<SslContext>,
    mechanisms: Vec<String>,
    leader: String,
    /// As `connections.max.reauth.ms`.
    session: Option<Duration>,
    pub(super) seen: Mutex<Seen>,
}

#[derive(Default)]
pub(super) struct Seen {
    pub(super) connections: Vec<TcpStream>,
    pub(super) logins: usize,
    /// What the clients have sent for them.
    pub(super) messages: Vec<String>,
    /// The accepted token.
    pub(super) token: String,
}

/// The state of SASL on one connection.
#[derive(Default)]
struct Login {
    mechanism: String,
    /// The password, and the first two messages.
    scram: Option<(String, String)>,
    at: Option<Instant>,
}

impl Listener {
    /// `name` is a row of `listeners.tsv`.
    pub(super) fn start(
        name: &str,
        socket: TcpListener,
        leader: &str,
        session: Option<Duration>,
    ) -> Arc<Listener> {
        let row = table("listeners.tsv").into_iter().find(|row| row[0] == name).expect(name);
        let token = String::from_utf8(key_file("token.jwt")).unwrap();
        let listener = Arc::new(Listener {
            tls: (row[2] != "-").then(|| tls(&row[2], &row[3], &row[4], &row[5]).unwrap()),
            mechanisms: row[6].split(',').filter(|name| *name != "-").map(str::to_owned).collect(),
            leader: leader.to_owned(),
            session,
            seen: Mutex::new(Seen { token, ..Seen::default() }),
        });
        let serving = Arc::clone(&listener);
        std::thread::spawn(move || {
            for tcp in socket.incoming().flatten() {
                let listener = Arc::clone(&serving);
                std::thread::spawn(move || listener.serve(&tcp));
            }
        });
        listener
    }

    pub(super) fn disconnect(&self) {
        self.seen.lock().unwrap().connections.drain(..).for_each(|tcp| _ = tcp.shutdown(Shutdown::Both));
    }

    fn serve(&self, mut tcp: &TcpStream) {
        tcp.set_nodelay(true).unwrap();
        if self.session.is_some() {
            self.seen.lock().unwrap().connections.push(tcp.try_clone().unwrap());
        }
        let _ = match &self.tls {
            Some(tls) => Ssl::new(tls).unwrap().accept(tcp).ok().map(|stream| self.answer_all(stream)),
            None => Some(self.answer_all(tcp)),
        };
        if self.tls.is_some() {
            // Java also answers bytes that are not TLS with an alert.
            let _ = tcp.write_all(&[21, 3, 3, 0, 2, 2, 80]);
        }
        // A close with unread bytes would be a reset, which can overtake the alert.
        let _ = tcp.shutdown(Shutdown::Write).and_then(|()| tcp.read_to_end(&mut Vec::new()));
    }

    fn answer_all(&self, mut client: impl Read + Write) -> Result<()> {
        let (mut leader, mut login) = (TcpStream::connect(&self.leader)?, Login::default());
        loop {
            let request = read_frame(&mut client)?;
            let r = &mut Reader::new(&request);
            let (key, _version, id, client_id_len) = (r.i16()?, r.i16()?, r.i32()?, r.u16()?);
            r.take(client_id_len.into())?;
            let mut out = id.to_be_bytes().to_vec();
            let has_session =
                login.at.is_some_and(|at| self.session.is_none_or(|session| at.elapsed() < session));
            match key {
                VERSIONS => put_versions(&mut out),
                HANDSHAKE => self.handshake(r, &mut login, &mut out)?,
                AUTHENTICATE => self.authenticate(r, &mut login, &mut out)?,
                _ if !has_session && !self.mechanisms.is_empty() => return Ok(()),
                _ => out = write_frame(&mut leader, &request).and_then(|()| read_frame(&mut leader))?,
            }
            write_frame(&mut client, &out)?;
        }
    }

    fn handshake(&self, r: &mut Reader<'_>, login: &mut Login, out: &mut Vec<u8>) -> Result<()> {
        (login.mechanism, login.scram) = (String::from_utf8(r.rest()[2..].to_vec())?, None);
        let is_too_soon = login.at.is_some_and(|at| at.elapsed() < Duration::from_secs(1));
        out.put_i16(match self.mechanisms.contains(&login.mechanism) {
            _ if self.mechanisms.is_empty() || is_too_soon => 34,
            true => 0,
            false => 33,
        });
        out.put_i32(self.mechanisms.len().try_into()?);
        for name in &self.mechanisms {
            out.put_u16(name.len().try_into()?);
            out.put(name.as_bytes());
        }
        Ok(())
    }

    fn authenticate(&self, r: &mut Reader<'_>, login: &mut Login, out: &mut Vec<u8>) -> Result<()> {
        r.take(1)?;
        let message = std::str::from_utf8(r.bytes()?)?;
        let mut seen = self.seen.lock().unwrap();
        seen.messages.push(message.to_owned());
        let answer = match &*login.mechanism {
            "PLAIN" => table("users.tsv")
                .iter()
                .any(|user| format!("\0{}\0{}", user[0], user[1]) == message)
                .then(String::new),
            "OAUTHBEARER" => {
                let is_valid = message.starts_with(&format!("n,,\x01auth=Bearer {}\x01", seen.token));
                Some(
                    if is_valid && message.ends_with("\x01\x01") {
                        ""
                    } else {
                        r#"{"status":"invalid_token"}"#
                    }
                    .to_owned(),
                )
            }
            _ => login.scram(message),
        };
        if answer.as_ref().is_some_and(|answer| answer.is_empty() || answer.starts_with("v=")) {
            (login.at, seen.logins) = (Some(Instant::now()), seen.logins + 1);
        }
        out.put(&[0, 0, if answer.is_some() { 0 } else { 58 }, 0]); // tags, error, message
        out.put_bytes(answer.unwrap_or_default().as_bytes())?;
        out.put_i64(self.session.unwrap_or_default().as_millis().try_into()?);
        out.put_u8(0);
        Ok(())
    }
}

impl Login {
    fn scram(&mut self, message: &str) -> Option<String> {
        let Some((password, earlier)) = self.scram.take() else {
            let bare = message.strip_prefix("n,,")?;
            let (user, nonce) = bare.strip_prefix("n=")?.split_once(",r=")?;
            let nonce = nonce.trim_end_matches(",tokenauth=true");
            let challenge = format!("r={nonce}server,s={},i=4096", encode_block(SALT));
            let password = table("users.tsv").into_iter().find(|row| row[0] == user)?.pop()?;
            self.scram = Some((password, format!("{bare},{challenge}")));
            return Some(challenge);
        };
        let digest =
            if self.mechanism.ends_with("256") { MessageDigest::sha256() } else { MessageDigest::sha512() };
        let hmac = |key: &[u8], text: &str| {
            Signer::new(digest, &PKey::hmac(key).unwrap())
                .unwrap()
                .sign_oneshot_to_vec(text.as_bytes())
                .unwrap()
        };
        let mut salted = vec![0; digest.size()];
        pbkdf2_hmac(password.as_bytes(), SALT, 4096, digest, &mut salted).unwrap();
        let (last, proof) = message.split_once(",p=")?;
        let (all, client_key) = (format!("{earlier},{last}"), hmac(&salted, "Client Key"));
        let signature = hmac(&hash(digest, &client_key).unwrap(), &all);
        let is_proved = decode_block(proof).ok()?.iter().zip(signature).map(|(a, b)| a ^ b).eq(client_key);
        is_proved.then(|| format!("v={}", encode_block(&hmac(&hmac(&salted, "Server Key"), &all))))
    }
}

fn tls(key: &str, client_auth: &str, trusted: &str, versions: &str) -> Result<SslContext> {
    let (mut tls, own) = (SslContext::builder(SslMethod::tls_server())?, key_file(key));
    tls.set_security_level(0);
    tls.set_mode(SslMode::NO_AUTO_CHAIN);
    let mut chain = X509::stack_from_pem(&own)?;
    tls.set_certificate(&chain.remove(0))?;
    chain.into_iter().try_for_each(|link| tls.add_extra_chain_cert(link))?;
    tls.set_private_key(&*PKey::private_key_from_pem(&own)?)?;
    tls.set_min_proto_version(Some(if versions.contains("1.2") {
        SslVersion::TLS1_2
    } else {
        SslVersion::TLS1_3
    }))?;
    tls.set_max_proto_version(Some(if versions.contains("1.3") {
        SslVersion::TLS1_3
    } else {
        SslVersion::TLS1_2
    }))?;
    if client_auth != "none" {
        for issuer in X509::stack_from_pem(&key_file(trusted))? {
            tls.add_client_ca(&issuer)?;
            tls.cert_store_mut().add_cert(issuer)?;
        }
        let mut mode = SslVerifyMode::PEER;
        mode.set(SslVerifyMode::FAIL_IF_NO_PEER_CERT, client_auth == "required");
        tls.set_verify(mode);
    }
    Ok(tls.build())
}

fn put_versions(out: &mut Vec<u8>) {
    let versions = [(1, 18), (HANDSHAKE, 1), (VERSIONS, 5), (AUTHENTICATE, 2), (55, 2), (59, 1), (60, 2)];
    out.put(&[0, 0, versions.len() as u8 + 1]);
    for (key, version) in versions {
        [key, version, version].into_iter().for_each(|number| out.put_i16(number));
        out.put_u8(0);
    }
    out.put(&[0; 5]);
}

fn read_frame(stream: &mut impl Read) -> Result<Vec<u8>> {
    let mut len = [0; 4];
    stream.read_exact(&mut len)?;
    let mut frame =
        vec![0; Some(u32::from_be_bytes(len) as usize).filter(|len| *len < 100 << 20).ok_or("too large")?];
    stream.read_exact(&mut frame)?;
    Ok(frame)
}

fn write_frame(stream: &mut impl Write, frame: &[u8]) -> Result<()> {
    Ok(stream.write_all(&[&u32::try_from(frame.len())?.to_be_bytes()[..], frame].concat())?)
}
