//! The mechanism of a login, and its credentials.

use super::java::{JavaProperties, file_of_url};
use super::keys::{Keys, SettingError};
use super::login_module::LoginModules;
use super::plugins;
use kraftlog_core::internal::{ScramMechanism, read_text};

const PLAIN: &str = "PLAIN";
const BEARER: &str = "OAUTHBEARER";
const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
const SUPPORTED: &str = "set it to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, or OAUTHBEARER";

/// It has no `Debug`, because it contains a secret.
#[derive(Clone)]
pub(crate) enum Sasl {
    Plain {
        user: String,
        password: String,
    },
    /// A delegation token has its id and its HMAC as user and password.
    Scram {
        hash: ScramMechanism,
        user: String,
        password: String,
        is_token: bool,
    },
    Bearer {
        token: String,
        extensions: Vec<(String, String)>,
    },
}

impl Sasl {
    pub(super) fn read(
        keys: &Keys<'_>,
        mechanism_key: &str,
        java: &JavaProperties,
    ) -> Result<Sasl, SettingError> {
        let mechanism = keys.get(mechanism_key)?;
        let scram = [ScramMechanism::Sha256, ScramMechanism::Sha512]
            .into_iter()
            .find(|hash| Some(hash.name()) == mechanism);
        let refuse = |why: &str| Err(keys.error(mechanism_key, format!("{SUPPORTED}; {why}")));
        let sasl = match (mechanism, scram) {
            (_, Some(hash)) => {
                let modules = LoginModules::find(keys, hash.name(), java)?;
                let is_token =
                    modules.option("tokenauth")?.is_some_and(|value| value.eq_ignore_ascii_case("true"));
                modules.user_and_password().map(|(user, password)| Sasl::Scram {
                    hash,
                    user,
                    password,
                    is_token,
                })
            }
            (Some(PLAIN), _) => {
                let both = LoginModules::find(keys, PLAIN, java)?.user_and_password();
                both.map(|(user, password)| Sasl::Plain { user, password })
            }
            (Some(BEARER), _) => bearer(keys, java),
            (Some("GSSAPI"), _) => refuse("Kerberos (GSSAPI) is not supported"),
            (None, _) => refuse("Kafka's default, Kerberos (GSSAPI), is not supported"),
            (Some(_), _) => refuse("other mechanisms are not supported"),
        }?;

        plugins::check_sasl(keys, sasl.mechanism(), matches!(sasl, Sasl::Bearer { .. }))?;
        Ok(sasl)
    }

    pub(crate) fn mechanism(&self) -> &'static str {
        match self {
            Sasl::Plain { .. } => PLAIN,
            Sasl::Scram { hash, .. } => hash.name(),
            Sasl::Bearer { .. } => BEARER,
        }
    }
}

fn bearer(keys: &Keys<'_>, java: &JavaProperties) -> Result<Sasl, SettingError> {
    let path = keys.get(TOKEN_URL)?.and_then(file_of_url).ok_or_else(|| {
        keys.error(
            TOKEN_URL,
            "only a token in a file is supported, no token server and no unsecured login; let another program write the token, and set this to file:///PATH",
        )
    })?;
    let token = read_text(&path).map_err(|cause| keys.error(TOKEN_URL, cause))?.trim().to_owned();
    if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(
            keys.error(TOKEN_URL, format!("{} must contain one token and nothing else", path.display()))
        );
    }
    let modules = LoginModules::find(keys, BEARER, java)?;
    let extensions =
        modules.with_prefix("extension_")?.into_iter().map(|(name, value)| (name.to_owned(), value));
    Ok(Sasl::Bearer { token, extensions: extensions.collect() })
}
