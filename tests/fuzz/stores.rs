//! Fuzzes truststores and keystores. Each one gives a TLS client or an error of one line.

#![no_main]

mod memory;

use kraft_check::kafka::security::Secret;
use kraft_check::kafka::security::observed::Observations;
use kraft_check::kafka::security::tls::{Store, TlsSettings, client_config};
use libfuzzer_sys::fuzz_target;

const PASSWORD: &str = "hushhush";

/// Maximum length of an error or a warning, in bytes.
const LINE_MAX: usize = 400;

fuzz_target!(|bytes: &[u8]| {
    for password in [None, Some(Secret::new(PASSWORD))] {
        let store = Store {
            bytes: bytes.to_vec(),
            declared: None,
            password: password.clone(),
            key_password: password,
        };
        let settings = TlsSettings {
            truststore: Some(store.clone()),
            keystore: None,
            verifies_hostname: true,
            enabled_protocols: None,
            cipher_suites: None,
            observations: Observations::default(),
        };
        let trusted = client_config(&settings);
        let shown = client_config(&TlsSettings {
            keystore: Some(store),
            ..settings
        });
        for lines in [trusted, shown].map(|made| made.map_or_else(|error| vec![error.why], |(_, warnings)| warnings)) {
            for line in lines {
                let is_line = !line.is_empty() && line.len() <= LINE_MAX && !line.contains(char::is_control);
                assert!(is_line && !line.contains(PASSWORD), "{line:?}");
            }
        }
    }
});
