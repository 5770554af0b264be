//! A small S3 in memory, on 127.0.0.1, whose answers a test can replace. It has one bucket, and checks no signature.

use crate::observe::quorum::listen;
use crate::support::{Place, binary};
use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

const PAGE_KEYS: usize = 1000;

#[derive(Default)]
pub(super) struct State {
    /// The keys are as they stand in a listing, so with the escapes of XML.
    pub(super) objects: BTreeMap<String, Vec<u8>>,
    /// The head of each request.
    pub(super) requests: Vec<String>,
    /// A request that begins with this text gets this status and this body.
    pub(super) staged: Option<(&'static str, u16, String)>,
    /// The time until a request with more than 1 MiB gets its answer.
    pub(super) large_delay: Duration,
}

pub(super) struct StagedS3 {
    pub(super) url: String,
    state: Arc<Mutex<State>>,
}

impl StagedS3 {
    pub(super) fn start() -> StagedS3 {
        let (listener, address) = listen();
        let state = Arc::<Mutex<State>>::default();

        let shared = Arc::clone(&state);
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let state = Arc::clone(&shared);
                std::thread::spawn(move || serve(&client, &state));
            }
        });
        StagedS3 { url: format!("http://{address}"), state }
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub(super) fn refuse(&self, start: &'static str, status: u16, code: &str, message: &str) {
        let body = format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>");
        self.state().staged = Some((start, status, body));
    }

    /// The words of `line` are the arguments. Every address in its settings is this server.
    pub(super) fn command(&self, place: &Place, line: &str) -> Command {
        let mut command = Command::new(binary());
        command.args(line.split(' ')).current_dir(place.path("")).env_clear().env("TMPDIR", place.path(""));
        command.env("AWS_ACCESS_KEY_ID", "test").env("AWS_SECRET_ACCESS_KEY", "test-secret");
        command.env("AWS_ENDPOINT_URL", &self.url).env("AWS_METADATA_ENDPOINT", &self.url);
        command.env("AWS_ENDPOINT_URL_STS", self.url.replace("http", "https"));
        command
    }
}

fn serve(mut client: &TcpStream, state: &Mutex<State>) -> io::Result<()> {
    let mut reader = BufReader::new(client);
    let head =
        Vec::from_iter(reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()));
    let length =
        head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok()).unwrap_or(0);
    let mut content = vec![0; length];
    reader.read_exact(&mut content)?;

    if length > 1 << 20 {
        let delay = state.lock().unwrap().large_delay;
        std::thread::sleep(delay);
    }
    let (status, body) = state.lock().unwrap().answer(&head.join("\n"), content);

    let length = body.len();
    write!(
        client,
        "HTTP/1.1 {status} X\r\netag: \"x\"\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n"
    )?;
    client.write_all(&body)
}

impl State {
    fn answer(&mut self, head: &str, content: Vec<u8>) -> (u16, Vec<u8>) {
        self.requests.push(head.to_owned());
        if let Some((_, status, body)) = self.staged.as_ref().filter(|(start, ..)| head.starts_with(start)) {
            return (*status, body.clone().into());
        }

        let target = head.split(' ').nth(1).unwrap_or_default();
        let key = target.trim_start_matches("/bucket/");
        if let Some((_, query)) = target.split_once('?') {
            (200, self.page(query).into())
        } else if head.starts_with("PUT") {
            self.objects.insert(key.to_owned(), content);
            (200, Vec::new())
        } else if head.starts_with("DELETE") {
            self.objects.remove(key);
            (204, Vec::new())
        } else {
            self.objects.get(key).map_or((404, Vec::new()), |bytes| (200, bytes.clone()))
        }
    }

    fn page(&self, query: &str) -> String {
        let value = |name| {
            query.split('&').find_map(|pair| pair.strip_prefix(name)).unwrap_or("").replace("%2F", "/")
        };
        let (prefix, after) = (value("prefix="), value("start-after="));
        let first = value("continuation-token=").parse().unwrap_or(0);
        let mut keys =
            self.objects.keys().filter(|key| key.starts_with(&prefix) && **key > after).skip(first);

        let rest = "<Size>1</Size><LastModified>2020-01-01T00:00:00Z</LastModified>";
        let entries =
            keys.by_ref().take(PAGE_KEYS).map(|key| format!("<Contents><Key>{key}</Key>{rest}</Contents>"));
        let mut page = String::from_iter(entries);
        if keys.next().is_some() {
            page += &format!("<NextContinuationToken>{}</NextContinuationToken>", first + PAGE_KEYS);
        }
        format!("<ListBucketResult>{page}</ListBucketResult>")
    }
}
