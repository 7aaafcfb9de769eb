//! TLS and credentials for metrics endpoints.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::cli::config::client::trust::TRUSTSTORES;
use crate::kafka::client_properties::config_providers::Scope;
use crate::kafka::client_properties::notes::{PropertiesResult, PropertyNotes, PropertyWarning};
use crate::kafka::client_properties::{ClientProperties, Overrides, stores};
use crate::kafka::security::Secret;
use crate::probe::security::{Hosts, MetricsSecurity};

const BASIC: &str = "basic.auth.user.info";
const BEARER: &str = "bearer.auth.token";
/// Hosts that receive the credentials in addition to those in the configured addresses and URLs.
const HOSTS: &str = "auth.hosts";

/// Ignores properties that only apply to Kafka listeners. Also returns whether the file has a truststore.
pub(crate) fn security(
    file: Option<(&Path, Scope)>,
    notices: &mut PropertyNotes,
) -> PropertiesResult<(MetricsSecurity, bool)> {
    if file.is_none() {
        return Ok((MetricsSecurity::default(), false));
    }
    let properties = ClientProperties::read(file, &Overrides::default(), notices)?;
    // Only Kafka's tools read such files as ISO-8859-1, and none of them reads this one.
    let properties = properties.as_utf8("").unwrap_or(properties);
    let authorization = match (properties.get(BASIC), properties.get(BEARER)) {
        (Some(_), Some(_)) => {
            return Err(properties.refuse(BASIC, "can't be combined with bearer.auth.token"));
        }
        (Some(user), None) => {
            if !user.contains(':') || user.contains(char::is_control) {
                return Err(properties.refuse(BASIC, "use USER:PASSWORD"));
            }
            Some(Secret::new(format!("Basic {}", STANDARD.encode(user))))
        }
        (None, Some(token)) => {
            if !token.chars().all(|c| c.is_ascii_graphic()) {
                return Err(properties.refuse(
                    BEARER,
                    "a token can only have printable ASCII characters without spaces",
                ));
            }
            Some(Secret::new(format!("Bearer {token}")))
        }
        (None, None) => None,
    };
    let tls = properties.has_any("ssl.") || properties.text("ssl.endpoint.identification.algorithm").is_some();
    if authorization.is_none() && !tls {
        let message = format!("the file sets neither {BASIC} nor {BEARER} nor ssl.*, so it has no effect");
        properties.warn(PropertyWarning::PropertyNotHeeded, &message, notices);
    }
    let hosts = Hosts(
        properties
            .list(HOSTS)
            .unwrap_or_default()
            .iter()
            .map(|host| host.to_ascii_lowercase())
            .collect(),
    );
    let tls = if tls {
        Some(stores::tls(&properties, notices)?)
    } else {
        None
    };
    let has_truststore = TRUSTSTORES.iter().any(|key| properties.get(key).is_some());
    Ok((
        MetricsSecurity {
            tls,
            authorization,
            hosts,
        },
        has_truststore,
    ))
}
