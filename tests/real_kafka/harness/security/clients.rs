//! Builds `client.properties` files for a secured cluster.

use std::fmt::Write as _;
use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use super::certificates::{Certificates, Form, KEY, STORE};
use super::password;

const JAAS: &str = "org.apache.kafka.common.security";

#[derive(Clone)]
pub(crate) struct Client(String);

impl Client {
    pub(crate) fn of(protocol: &str) -> Self {
        Self(format!("security.protocol={protocol}\n"))
    }

    pub(crate) fn adding(self, lines: &str) -> Self {
        Self(self.0 + lines)
    }

    /// Trusts the CA of the cluster.
    pub(crate) fn trusting(mut self, certificates: &Certificates, form: Form) -> Self {
        self.store("truststore", &certificates.trust(form), form);
        if form != Form::Pem {
            let _ = writeln!(self.0, "ssl.truststore.password={STORE}");
        }
        self
    }

    /// Trusts a single certificate instead of a CA.
    pub(crate) fn trusting_only(mut self, certificates: &Certificates, owner: &str) -> Self {
        self.store("truststore", &certificates.alone(owner), Form::Pem);
        self
    }

    /// Trusts a CA that issued no certificate of the cluster.
    pub(crate) fn trusting_foreign_ca(mut self, certificates: &Certificates) -> Self {
        self.store("truststore", &certificates.foreign_trust(), Form::Pem);
        self
    }

    /// Adds a client certificate. The key in the PEM store of `probe` is encrypted.
    pub(crate) fn showing(mut self, certificates: &Certificates, owner: &str, form: Form) -> Self {
        self.store("keystore", &certificates.keys(owner, form), form);
        if form != Form::Pem {
            let _ = writeln!(self.0, "ssl.keystore.password={STORE}");
        }
        let key = if form == Form::Pem { KEY } else { STORE };
        if form != Form::Pem || owner == "probe" {
            let _ = writeln!(self.0, "ssl.key.password={key}");
        }
        self
    }

    /// Disables hostname verification.
    pub(crate) fn without_hostname_verification(mut self) -> Self {
        self.0 += "ssl.endpoint.identification.algorithm=\n";
        self
    }

    pub(crate) fn login(mut self, mechanism: &str, user: &str, password: &str) -> Self {
        let module = if mechanism == "PLAIN" {
            "plain.PlainLoginModule"
        } else {
            "scram.ScramLoginModule"
        };
        // Split into two lines, as in Kafka's documentation.
        let _ = writeln!(
            self.0,
            "sasl.mechanism={mechanism}\nsasl.jaas.config={JAAS}.{module} required \\\n  username=\"{user}\" password=\"{password}\";"
        );
        self
    }

    pub(crate) fn by_password(self, mechanism: &str, user: &str) -> Self {
        self.login(mechanism, user, &password(user))
    }

    /// Uses an unsigned OAUTHBEARER token.
    pub(crate) fn by_unsecured_token(mut self, user: &str) -> Self {
        let _ = writeln!(
            self.0,
            "sasl.mechanism=OAUTHBEARER\nsasl.jaas.config={JAAS}.oauthbearer.OAuthBearerLoginModule required \
             unsecuredLoginStringClaim_sub=\"{user}\";"
        );
        self
    }

    pub(crate) fn by_delegation_token(mut self, (id, hmac): &(String, String)) -> Self {
        let _ = writeln!(
            self.0,
            "sasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config={JAAS}.scram.ScramLoginModule required username=\"{id}\" \
             password=\"{hmac}\" tokenauth=\"true\";"
        );
        self
    }

    pub(crate) fn write_file(&self, folder: &Path, name: &str) -> PathBuf {
        let file = folder.join(format!("{name}.properties"));
        // kraft-check warns if other users can read a file with a password.
        let written = OpenOptions::new()
            .create(true)
            .write(true)
            .truncate(true)
            .mode(0o600)
            .open(&file);
        let written = written.and_then(|mut open| open.write_all(self.0.as_bytes()));
        written.unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        file
    }

    fn store(&mut self, which: &str, file: &Path, form: Form) {
        let _ = writeln!(
            self.0,
            "ssl.{which}.type={}\nssl.{which}.location={}",
            form.word(),
            file.display()
        );
    }
}
