//! A store in S3. The calls block; each runs its requests on the runtime of the bucket.
//!
//! After a failure that may pass, such as a broken connection or the status 503, an upload or a download gets up to three attempts. Within
//! one attempt, a failed request is repeated up to five times, but not later than 60 seconds after it was first sent. A refusal such as
//! `AccessDenied` is not repeated.
//!
//! The check that a single file does not exist yet can miss one that another writer creates at the same moment.

mod answer;
mod credentials;
mod failure;
mod http;
mod settings;
mod signing;
mod variables;
mod xml;

use super::location::Location;
use super::objects::{Existing, Found, OBJECTS_MAX, Objects, Sink};
use super::options::StoreOptions;
use crate::error::{BackupError, at};
use answer::Secrets;
use credentials::Credentials;
use futures_util::TryStreamExt;
use kraftlog_core::io::Op;
use object_store::aws::AmazonS3;
use object_store::path::Path;
use object_store::{MultipartUpload, ObjectStore, ObjectStoreExt};
use std::io::Read;
use tokio::runtime::Runtime;
use variables::Variables;

/// One part is in memory at a time. S3 takes 10,000 of them.
const PART_BYTES: usize = 8 << 20;

pub(super) struct Bucket {
    location: Location,
    prefix: Path,
    client: AmazonS3,
    secrets: Secrets,
    /// `None` if requests are not signed.
    credentials: Option<Credentials>,
    /// `None` only during the drop.
    runtime: Option<Runtime>,
}

pub(super) fn unused_settings() -> Vec<String> {
    settings::warnings(&Variables::of_process())
}

impl Bucket {
    pub(super) fn open(
        location: &Location,
        bucket: &str,
        prefix: &str,
        options: &StoreOptions,
    ) -> Result<Bucket, BackupError> {
        let why = "a part of its prefix is empty, is a dot, or has a control character";
        let prefix =
            Path::parse(prefix).map_err(|_| BackupError::Location { name: location.to_string(), why })?;
        let variables = Variables::of_process();
        let client = settings::client(location, bucket, options, &variables)?;
        let secrets = variables.secrets();
        let credentials = (!variables.is_true("AWS_SKIP_SIGNATURE")).then(|| Credentials::of(&variables));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(at(Op::Open, location.to_string().as_ref()))?;
        Ok(Bucket {
            location: location.clone(),
            prefix,
            client,
            secrets,
            credentials,
            runtime: Some(runtime),
        })
    }

    /// Gets the credentials first, which the client keeps. Within a request, that failure would look like one of the bucket.
    fn run<T>(&self, work: impl Future<Output = Result<T, BackupError>>) -> Result<T, BackupError> {
        let runtime = self.runtime.as_ref().expect("the bucket has its runtime");

        if let Some(credentials) = self.credentials
            && let Err(error) = runtime.block_on(self.client.credentials().get_credential())
        {
            return Err(failure::of_credentials(
                credentials,
                self.location.to_string(),
                &error,
                &self.secrets,
            ));
        }
        runtime.block_on(work)
    }

    fn path(&self, key: &str) -> Result<Path, BackupError> {
        let why = "its name has a control character";
        Path::parse(format!("{}/{key}", self.prefix))
            .map_err(|_| BackupError::Location { name: self.location.name_of(key), why })
    }

    fn failed(&self, action: &'static str, key: &str) -> impl Fn(object_store::Error) -> BackupError {
        move |error| failure::of(action, self.location.name_of(key), &error, &self.secrets)
    }

    async fn put_parts(
        &self,
        key: &str,
        upload: &mut dyn MultipartUpload,
        mut part: Vec<u8>,
        content: &mut dyn Read,
        sent: &dyn Fn(u64),
    ) -> Result<(), BackupError> {
        while !part.is_empty() {
            let bytes = part.len() as u64;
            upload.put_part(part.into()).await.map_err(self.failed(failure::UPLOAD, key))?;
            sent(bytes);
            part = next_part(key, content)?;
        }
        upload.complete().await.map(drop).map_err(self.failed(failure::UPLOAD, key))
    }
}

impl Objects for Bucket {
    fn list(&self) -> Result<Found, BackupError> {
        self.run(async {
            let (mut objects, mut keys) = (self.client.list(Some(&self.prefix)), Vec::new());
            while let Some(object) = objects.try_next().await.map_err(self.failed("list", ""))? {
                if keys.len() == OBJECTS_MAX {
                    return Err(BackupError::TooManyObjects {
                        name: self.location.to_string(),
                        max: OBJECTS_MAX,
                    });
                }
                let key = object.location.as_ref().strip_prefix(self.prefix.as_ref()).unwrap_or_default();
                keys.push(key.trim_start_matches('/').to_owned());
            }
            Ok(Found { keys, ..Found::default() })
        })
    }

    fn get(&self, key: &str, begin: &dyn Fn(u64), sink: Sink<'_>) -> Result<(), BackupError> {
        self.run(async {
            let object =
                self.client.get(&self.path(key)?).await.map_err(self.failed(failure::DOWNLOAD, key))?;
            begin(object.meta.size);
            let mut chunks = object.into_stream();
            while let Some(chunk) = chunks.try_next().await.map_err(self.failed(failure::DOWNLOAD, key))? {
                sink(&chunk)?;
            }
            Ok(())
        })
    }

    fn put(
        &self,
        key: &str,
        _: Existing,
        content: &mut dyn Read,
        sent: &dyn Fn(u64),
    ) -> Result<(), BackupError> {
        let (path, first) = (self.path(key)?, next_part(key, content)?);
        self.run(async {
            if first.len() < PART_BYTES {
                let bytes = first.len() as u64;
                self.client.put(&path, first.into()).await.map_err(self.failed(failure::UPLOAD, key))?;
                sent(bytes);
                return Ok(());
            }
            let mut upload =
                self.client.put_multipart(&path).await.map_err(self.failed(failure::UPLOAD, key))?;
            let uploaded = self.put_parts(key, &mut *upload, first, content, sent).await;
            if uploaded.is_err() {
                // The parts are invisible. If they stay, a rule of the bucket removes them.
                let _ = upload.abort().await;
            }
            uploaded
        })
    }

    fn sync(&self, _: &str) -> Result<(), BackupError> {
        Ok(())
    }

    fn remove(&self, key: &str) -> Result<(), BackupError> {
        self.run(async {
            match self.client.delete(&self.path(key)?).await {
                Err(object_store::Error::NotFound { .. }) => Ok(()),
                removed => removed.map_err(self.failed("remove", key)),
            }
        })
    }
}

impl Drop for Bucket {
    /// The lookup of a host name may still run, and the caller may be a task of another runtime.
    fn drop(&mut self) {
        self.runtime.take().into_iter().for_each(Runtime::shutdown_background);
    }
}

fn next_part(key: &str, content: &mut dyn Read) -> Result<Vec<u8>, BackupError> {
    let mut part = Vec::new();
    content.take(PART_BYTES as u64).read_to_end(&mut part).map_err(at(Op::Read, key.as_ref()))?;
    Ok(part)
}
