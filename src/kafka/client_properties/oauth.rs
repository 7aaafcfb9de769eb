//! Selects the source of OAUTHBEARER tokens: a token endpoint, a file or unsecured claims.

use crate::kafka::client_properties::notes::{PropertiesResult, PropertyNotes, PropertyWarning};
use crate::kafka::client_properties::{ClientProperties, Overrides, stores};
use std::sync::Arc;

use reqwest::Url;
use rustls::ClientConfig;
use serde_json::{Number, Value};

use crate::kafka::client_properties::jaas::{JAAS, Module, required_option};
use crate::kafka::endpoint::is_local;
use crate::kafka::security::{Secret, TokenSource};

const ENDPOINT: &str = "sasl.oauthbearer.token.endpoint.url";
const CLIENT_ID: &str = "sasl.oauthbearer.client.credentials.client.id";
const CLIENT_SECRET: &str = "sasl.oauthbearer.client.credentials.client.secret";
/// The option of the login module that has the URLs of Confluent's metadata service.
const METADATA_SERVICE: &str = "metadataServerUrls";
const URL_ENCODED: &str = "sasl.oauthbearer.header.urlencode";

pub(crate) fn source(
    properties: &ClientProperties,
    module: &Module,
    notes: &mut PropertyNotes,
) -> PropertiesResult<TokenSource> {
    if let Some(urls) = module.option(METADATA_SERVICE) {
        return metadata_service(properties, module, urls, notes);
    }
    let Some(text) = properties.get(ENDPOINT) else {
        return unsecured(properties, module);
    };
    // The error doesn't quote the text, which could contain a password.
    let url = Url::parse(text).map_err(|error| properties.refuse(ENDPOINT, &format!("must be a URL ({error})")))?;
    if !url.username().is_empty() || url.password().is_some() {
        let reason = "must not contain credentials, so set clientId and clientSecret in sasl.jaas.config";
        return Err(properties.refuse(ENDPOINT, reason));
    }
    match url.scheme() {
        "file" => {
            let refuse = |reason: &str| properties.refuse(ENDPOINT, reason);
            let file = url
                .to_file_path()
                .map_err(|()| refuse("must be file:///PATH for a token file on this host"))?;
            properties
                .scope(ENDPOINT)
                .check_file(&file)
                .map_err(|reason| refuse(&reason))?;
            Ok(TokenSource::File(file))
        }
        "http" | "https" => {
            if url.scheme() == "http" && !is_local(url.host_str().unwrap_or_default()) {
                let message = format!("the client secret is sent without encryption, because {ENDPOINT} uses http://");
                properties.warn(PropertyWarning::CredentialsUnencrypted, &message, notes);
            }
            let read_credential = |key: &str, option: &str| match properties.get(key) {
                Some(text) => Ok(text.to_owned()),
                None => required_option(properties, module, option),
            };
            let is_encoded = properties
                .get(URL_ENCODED)
                .is_some_and(|text| text.eq_ignore_ascii_case("true"));
            // RFC 6749 requires this encoding, but Kafka applies it only on request.
            let encode = |text: String| {
                if is_encoded {
                    form_urlencoded::byte_serialize(text.as_bytes()).collect()
                } else {
                    text
                }
            };
            let scope = properties
                .get("sasl.oauthbearer.scope")
                .or_else(|| module.option("scope"));
            Ok(TokenSource::Endpoint {
                url: text.to_owned(),
                client_id: encode(read_credential(CLIENT_ID, "clientId")?),
                client_secret: Secret::new(encode(read_credential(CLIENT_SECRET, "clientSecret")?)),
                scope: scope.filter(|scope| !scope.is_empty()).map(ToOwned::to_owned),
                tls: if url.scheme() == "https" {
                    Some(tls(properties, module, notes)?)
                } else {
                    None
                },
            })
        }
        other => Err(properties.refuse(
            ENDPOINT,
            &format!("must start with https://, http:// or file://, not {other}:"),
        )),
    }
}

/// As in Kafka, the login module's `ssl.*` options apply to the token endpoint, not the listener's properties.
fn tls(
    properties: &ClientProperties,
    module: &Module,
    notes: &mut PropertyNotes,
) -> PropertiesResult<Arc<ClientConfig>> {
    let options = module
        .options("ssl.")
        .map(|(name, value)| (format!("ssl.{name}"), value.to_owned()));
    let name = format!("{}: {JAAS}", properties.name());
    let overrides = Overrides {
        name,
        properties: options.collect(),
        scope: properties.scope(JAAS),
    };
    stores::tls(&ClientProperties::read(None, &overrides, notes)?, notes)
}

/// As in Confluent's client, the `ssl.*` properties of the listener also apply to the metadata service.
fn metadata_service(
    properties: &ClientProperties,
    module: &Module,
    urls: &str,
    notes: &mut PropertyNotes,
) -> PropertiesResult<TokenSource> {
    let mut addresses = Vec::new();
    for url in urls.split(',').map(str::trim) {
        let is_valid = |url: &Url| ["http", "https"].contains(&url.scheme()) && url.username().is_empty();
        let Some(parsed) = Url::parse(url).ok().filter(is_valid) else {
            let reason = format!("{METADATA_SERVICE} must have the form https://HOST:PORT, separated by commas");
            return Err(properties.refuse(JAAS, &reason));
        };
        if parsed.scheme() == "http" && !is_local(parsed.host_str().unwrap_or_default()) {
            let message = format!("the password is sent without encryption, because {METADATA_SERVICE} uses http://");
            properties.warn(PropertyWarning::CredentialsUnencrypted, &message, notes);
        }
        addresses.push(format!("{}/security/1.0/authenticate", url.trim_end_matches('/')));
    }
    Ok(TokenSource::MetadataService {
        user: required_option(properties, module, "username")?,
        password: Secret::new(required_option(properties, module, "password")?),
        tls: if urls.contains("https://") {
            Some(stores::tls(properties, notes)?)
        } else {
            None
        },
        urls: addresses,
    })
}

/// Kafka's unsecured tokens are for test clusters. The login module's options define the claims.
fn unsecured(properties: &ClientProperties, module: &Module) -> PropertiesResult<TokenSource> {
    let mut claims: Vec<(String, Value)> = Vec::new();
    for (claim, text) in module.options("unsecuredLoginStringClaim_") {
        claims.push((claim.to_owned(), Value::String(text.to_owned())));
    }
    for (claim, text) in module.options("unsecuredLoginNumberClaim_") {
        let number: Result<Number, _> = text.trim().parse();
        let reason = || format!("unsecuredLoginNumberClaim_{claim} must be a number");
        claims.push((
            claim.to_owned(),
            Value::Number(number.map_err(|_| properties.refuse(JAAS, &reason()))?),
        ));
    }
    for (claim, text) in module.options("unsecuredLoginListClaim_") {
        // The first character is the separator.
        let mut rest = text.chars();
        let items: Vec<Value> = match rest.next() {
            Some(separator) => rest
                .as_str()
                .split(separator)
                .map(|item| Value::String(item.to_owned()))
                .collect(),
            None => Vec::new(),
        };
        claims.push((claim.to_owned(), Value::Array(items)));
    }
    if claims.is_empty() {
        return Err(properties.refuse(ENDPOINT, "must be an https:// URL, or file:///PATH for a token file"));
    }
    Ok(TokenSource::Unsecured { claims })
}
