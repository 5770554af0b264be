//! The config providers that come with Kafka, with their allow lists.
//!
//! As in Kafka, names, classes, parameters, and results are not trimmed, a result is not resolved again, and a placeholder
//! without a result stays in the value.
//!
//! | class | placeholder, with the provider's name in `config.providers` | result | allow list |
//! | --- | --- | --- | --- |
//! | `EnvVarConfigProvider` | `${NAME:VARIABLE}` | the environment variable | `allowlist.pattern` |
//! | `FileConfigProvider` | `${NAME:FILE:KEY}` | a value of a properties file in UTF-8 | `allowed.paths` |
//! | `DirectoryConfigProvider` | `${NAME:DIR:FILE}` | the whole file, with its line end | `allowed.paths` |
//!
//! A provider's file that exists but cannot be read is an error. So is a missing file of a `FileConfigProvider` without an allow list.

use super::error::{ConfigError, PLACEHOLDERS_MAX, ProviderFault};
use super::file::{FileFault, UnreadableFile, io_error};
use super::placeholder::{Placeholder, placeholders};
use super::provider_files::ProviderFiles;
use kraftlog_codecs::encoding::ForeignEncoding;
use kraftlog_codecs::properties::Properties;
use kraftlog_codecs::quoted::Quoted;
use regex_lite::Regex;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

const PACKAGE: &str = "org.apache.kafka.common.config.provider.";
/// Why a placeholder stays in a value, here and in Kafka.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum Unresolved {
    #[error("it names no provider; write ${{provider:NAME}}")]
    NoProvider,
    #[error("config.providers does not declare its provider")]
    NotDeclared,
    #[error("its provider has a blank beside its name in config.providers; remove the blank")]
    BlankInName,
    #[error("config.providers.{0}.class is not set")]
    NoClass(String),
    #[error("the environment variable {} is not set, or not UTF-8; run this with the environment of the node", Quoted(.0))]
    NoVariable(String),
    #[error("the allowlist.pattern of its provider does not match {}", Quoted(.0))]
    VariableNotAllowed(String),
    #[error("it has no path; write ${{provider:path:key}}")]
    NoPath,
    #[error("{} is outside the allowed.paths of its provider", .0.display())]
    PathNotAllowed(PathBuf),
    #[error("{} does not contain {}", path.display(), Quoted(key))]
    NoKey { path: PathBuf, key: String },
    #[error(transparent)]
    File(UnreadableFile),
}

impl ConfigError {
    /// Returns the key of the provider's own setting, if that is the cause.
    pub(crate) fn provider_key(&self) -> Option<String> {
        let ConfigError::Provider { provider, fault, .. } = self else { return None };
        let setting = match **fault {
            ProviderFault::ForeignClass(_) | ProviderFault::BlankInClass(_) => CLASS,
            ProviderFault::Pattern(_) => PATTERN,
            ProviderFault::AllowedPath(_) => PATHS,
            _ => return None,
        };
        Some(key_of(provider, setting))
    }
}

const CLASS: &str = "class";
const PATTERN: &str = "param.allowlist.pattern";
const PATHS: &str = "param.allowed.paths";

fn key_of(provider: &str, setting: &str) -> String {
    format!("config.providers.{provider}.{setting}")
}

/// A value after its placeholders were replaced.
#[derive(Clone)]
pub(super) struct Resolved {
    pub(super) value: String,
    /// One reason for each placeholder that is still in it.
    pub(super) unresolved: Vec<Unresolved>,
}

/// Resolves the value of `key`, with the providers that `properties` declare.
pub(super) fn resolve(
    properties: &Properties,
    key: &str,
    files: &mut ProviderFiles,
) -> Result<Resolved, ConfigError> {
    let written = properties.get(key).unwrap_or_default();
    let (mut value, mut unresolved, mut copied) = (String::new(), Vec::new(), 0);
    for (index, placeholder) in placeholders(written).enumerate() {
        let fail = |fault| error(key, placeholder.provider.unwrap_or_default(), fault);
        files.count(placeholder.provider.map_or(0, |name| declaration_bytes(properties, name)));
        if index == PLACEHOLDERS_MAX || files.is_over_limit() {
            return Err(fail(ProviderFault::TooLarge));
        }

        match look_up(properties, &placeholder, files) {
            Ok(text) => {
                files.count(text.len());
                value.extend([&written[copied..placeholder.start], &text]);
                copied = placeholder.start + placeholder.text.len();
            }
            Err(NoValue::Stays(reason)) => unresolved.push(reason),
            Err(NoValue::Fails(fault)) => return Err(fail(fault)),
        }
    }
    value.push_str(&written[copied..]);
    Ok(Resolved { value, unresolved })
}

/// Returns the faults in the settings of the declared providers. Kafka creates each of them, even if no value uses it.
pub(super) fn declaration_errors(properties: &Properties) -> impl Iterator<Item = ConfigError> {
    let mut seen = BTreeSet::new();
    let names = declared(properties).filter(move |name| seen.insert(*name));

    names.filter_map(|name| match Provider::new(properties, name) {
        Err(NoValue::Fails(fault)) => Some(error("config.providers", name, fault)),
        _ => None,
    })
}

fn error(key: &str, provider: &str, fault: ProviderFault) -> ConfigError {
    ConfigError::Provider { key: key.to_owned(), provider: provider.to_owned(), fault: Box::new(fault) }
}

enum NoValue {
    Stays(Unresolved),
    Fails(ProviderFault),
}

fn unreadable(UnreadableFile { path, fault }: UnreadableFile) -> NoValue {
    NoValue::Fails(ProviderFault::File { path, fault })
}

fn declared(properties: &Properties) -> impl Iterator<Item = &str> {
    properties.get("config.providers").into_iter().flat_map(|names| names.split(','))
}

/// The size of the settings of a provider. Each of its placeholders reads them, and an error can have a copy.
fn declaration_bytes(properties: &Properties, name: &str) -> usize {
    let own = [CLASS, PATTERN, PATHS].map(|setting| properties.get(&key_of(name, setting)));
    own.into_iter().chain([properties.get("config.providers")]).flatten().map(str::len).sum()
}

fn look_up(
    properties: &Properties,
    placeholder: &Placeholder<'_>,
    files: &mut ProviderFiles,
) -> Result<String, NoValue> {
    let &Placeholder { provider, path, key, .. } = placeholder;
    let name = provider.ok_or(NoValue::Stays(Unresolved::NoProvider))?;
    if !declared(properties).any(|other| other == name) {
        let has_blank = declared(properties).any(|other| other.trim() == name);
        return Err(NoValue::Stays(if has_blank {
            Unresolved::BlankInName
        } else {
            Unresolved::NotDeclared
        }));
    }
    match Provider::new(properties, name)? {
        Provider::Environment(_) if !path.is_empty() => Err(NoValue::Fails(ProviderFault::PathOfVariable)),
        Provider::Environment(allowed) if !allowed.is_match(key) => {
            Err(NoValue::Stays(Unresolved::VariableNotAllowed(key.to_owned())))
        }
        Provider::Environment(_) => {
            std::env::var(key).map_err(|_| NoValue::Stays(Unresolved::NoVariable(key.to_owned())))
        }
        Provider::File(allowed) => from_file(&allowed.check(path)?, key, files),
        Provider::Directory(allowed) => from_directory(&allowed.check(path)?, key, files),
    }
}

enum Provider {
    Environment(Regex),
    File(AllowedPaths),
    Directory(AllowedPaths),
}

impl Provider {
    fn new(properties: &Properties, name: &str) -> Result<Provider, NoValue> {
        let get = |setting| properties.get(&key_of(name, setting));
        let class = get(CLASS).ok_or_else(|| NoValue::Stays(Unresolved::NoClass(name.to_owned())))?;
        let paths = || AllowedPaths::new(get(PATHS).unwrap_or_default());
        let provider = match class.strip_prefix(PACKAGE) {
            Some("EnvVarConfigProvider") => {
                whole_name(get(PATTERN).unwrap_or(".*")).map(Provider::Environment)
            }
            Some("FileConfigProvider") => paths().map(Provider::File),
            Some("DirectoryConfigProvider") => paths().map(Provider::Directory),
            _ if class.ends_with(char::is_whitespace) => Err(ProviderFault::BlankInClass(class.to_owned())),
            _ => Err(ProviderFault::ForeignClass(class.to_owned())),
        };
        provider.map_err(NoValue::Fails)
    }
}

fn whole_name(pattern: &str) -> Result<Regex, ProviderFault> {
    // First alone, because the group around it would balance `a)(b`.
    Regex::new(pattern)
        .and_then(|_| Regex::new(&format!(r"\A(?:{pattern})\z")))
        .map_err(|error| ProviderFault::Pattern(error.to_string()))
}

/// Paths without links. `None` allows every path.
struct AllowedPaths(Option<Vec<PathBuf>>);

impl AllowedPaths {
    fn new(list: &str) -> Result<AllowedPaths, ProviderFault> {
        let real = |text: &str| {
            let path = Path::new(text);
            path.canonicalize()
                .ok()
                .filter(|_| path.is_absolute())
                .ok_or_else(|| ProviderFault::AllowedPath(text.to_owned()))
        };
        let paths = list.trim_end_matches(',').split_terminator(',').map(real);
        Ok(AllowedPaths((!list.is_empty()).then(|| paths.collect()).transpose()?))
    }

    fn check(&self, path: &str) -> Result<PathBuf, NoValue> {
        if path.is_empty() {
            return Err(NoValue::Stays(Unresolved::NoPath));
        }
        let path = PathBuf::from(path);
        let Some(allowed) = &self.0 else { return Ok(path) };
        match path.canonicalize() {
            Ok(real) if allowed.iter().any(|allowed| real.starts_with(allowed)) => Ok(real),
            Ok(real) => Err(NoValue::Stays(Unresolved::PathNotAllowed(real))),
            Err(error) => Err(NoValue::Stays(Unresolved::File(io_error(&path, &error)))),
        }
    }
}

/// Unlike the configuration itself, this properties file is UTF-8.
fn from_file(path: &Path, key: &str, files: &mut ProviderFiles) -> Result<String, NoValue> {
    let file = files.properties(path).map_err(unreadable)?;
    if let Some(value) = file.values.get(key) {
        return Ok(value.to_owned());
    }

    Err(NoValue::Stays(if file.without_mark.get(key).is_some() {
        Unresolved::File(FileFault::Encoding(ForeignEncoding::ByteOrderMark).at(path))
    } else {
        Unresolved::NoKey { path: path.to_path_buf(), key: key.to_owned() }
    }))
}

/// The key is the name of a file in the directory itself, so it cannot lead out of the allowed paths.
fn from_directory(dir: &Path, key: &str, files: &mut ProviderFiles) -> Result<String, NoValue> {
    if dir.is_dir() {
        dir.read_dir().map_err(|error| unreadable(io_error(dir, &error)))?;
    }
    let path = dir.join(key);
    match (!key.contains('/')).then(|| path.metadata()) {
        Some(Ok(about)) if about.is_file() => Ok(files.text(&path).map_err(unreadable)?.to_string()),
        Some(Err(error)) => Err(NoValue::Stays(Unresolved::File(io_error(&path, &error)))),
        _ => Err(NoValue::Stays(Unresolved::NoKey { path: dir.to_path_buf(), key: key.to_owned() })),
    }
}
