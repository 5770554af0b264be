//! Stands between object_store and its HTTP client. It gives large uploads more time, limits the answers that are kept in memory, and
//! takes foreign keys out of listings: object_store refuses a complete page for one key such as `prod//notes.txt`.

use super::xml;
use futures_util::TryStreamExt;
use futures_util::future::BoxFuture;
use jiff::SignedDuration;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpResponseBody,
    HttpService, ReqwestConnector,
};
use object_store::path::Path;
use object_store::{ClientConfigKey, ClientOptions};
use quick_xml::escape::unescape;
use std::io;
use std::sync::OnceLock;

/// The client counts the time in which it sends a request as silence of the server. So a larger request gets `PATIENCE` times as long.
const SMALL_REQUEST_BYTES_MAX: usize = 1 << 20;
const PATIENCE: u32 = 10;
/// A page of a listing has 1,000 keys of at most 1 KiB, and an escape has six bytes.
const ANSWER_BYTES_MAX: usize = 16 << 20;

#[derive(Debug)]
pub(super) struct Connector;

#[derive(Debug)]
struct Service {
    options: ClientOptions,
    client: HttpClient,
    /// Made at the first large request, because each client loads the certificates of the system.
    patient_client: OnceLock<HttpClient>,
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let client = ReqwestConnector::default().connect(options)?;
        Ok(HttpClient::new(Service { options: options.clone(), client, patient_client: OnceLock::new() }))
    }
}

impl HttpService for Service {
    /// The trait is declared with the macro `async_trait`, which makes this signature.
    fn call<'a, 'future>(
        &'a self,
        request: HttpRequest,
    ) -> BoxFuture<'future, Result<HttpResponse, HttpError>>
    where
        'a: 'future,
        Self: 'future,
    {
        Box::pin(self.send(request))
    }
}

impl Service {
    async fn send(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let is_listing =
            request.uri().query().is_some_and(|query| query.split('&').any(|one| one == "list-type=2"));
        let is_download = request.method() == "GET" && !is_listing;
        let is_large = request.body().content_length() > SMALL_REQUEST_BYTES_MAX;

        let client = if is_large { self.patient_client()? } else { &self.client };
        let response = client.execute(request).await?;
        let is_success = response.status().is_success();
        if is_download && is_success {
            return Ok(response);
        }

        let (head, body) = response.into_parts();
        let text = limited_text(body).await?;
        let text = if is_listing && is_success { without_foreign_keys(&text) } else { text };
        Ok(HttpResponse::from_parts(head, text.into()))
    }

    fn patient_client(&self) -> Result<&HttpClient, HttpError> {
        if let Some(client) = self.patient_client.get() {
            return Ok(client);
        }

        let mut options = self.options.clone();
        let silence = options.get_config_value(&ClientConfigKey::ReadTimeout);
        if let Some(silence) = silence.and_then(|text| text.parse::<SignedDuration>().ok()) {
            options = options.with_read_timeout(silence.unsigned_abs().saturating_mul(PATIENCE));
        }

        let client = ReqwestConnector::default().connect(&options);
        let client = client.map_err(|error| HttpError::new(HttpErrorKind::Unknown, error))?;
        Ok(self.patient_client.get_or_init(|| client))
    }
}

async fn limited_text(body: HttpResponseBody) -> Result<String, HttpError> {
    let mut chunks = body.bytes_stream();
    let mut bytes = Vec::new();

    while let Some(chunk) = chunks.try_next().await? {
        if bytes.len() + chunk.len() > ANSWER_BYTES_MAX {
            let cause = io::Error::other(format!("the answer has more than {ANSWER_BYTES_MAX} bytes"));
            return Err(HttpError::new(HttpErrorKind::Decode, cause));
        }
        bytes.extend_from_slice(&chunk);
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// All else stays, also the token for the next page, and an entry that is not complete.
fn without_foreign_keys(page: &str) -> String {
    let mut kept = String::with_capacity(page.len());

    for piece in page.split_inclusive("</Contents>") {
        let (before, entry) = piece.split_at(piece.find("<Contents>").unwrap_or(piece.len()));
        let key = xml::element(entry, "Contents").and_then(|content| xml::element(content, "Key"));

        kept.push_str(before);
        if key.is_none_or(|key| unescape(key).is_ok_and(|key| may_be_ours(&key))) {
            kept.push_str(entry);
        }
    }
    kept
}

/// A slash or a space at the end would be dropped, and the rest could be taken for a backup.
fn may_be_ours(key: &str) -> bool {
    key.trim_end() == key && Path::parse(key).is_ok_and(|path| path.as_ref() == key)
}
