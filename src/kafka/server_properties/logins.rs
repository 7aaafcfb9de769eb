//! The TLS settings and the login that a node derives from its file for a listener (`ChannelBuilders.java`).

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::kafka::Error;
use crate::kafka::client_properties::jaas::{self, JAAS, Module};
use crate::kafka::client_properties::keys::{KeySupport, class};
use crate::kafka::client_properties::notes::{PropertiesError, PropertyNotes};
use crate::kafka::client_properties::stores::Unopened;
use crate::kafka::client_properties::{ClientProperties, login, stores};
use crate::kafka::files;
use crate::kafka::security::expiry::Expiry;
use crate::kafka::security::tls::{self, STORE_LIMIT};
use crate::kafka::security::user::{self, Identity, User};
use crate::kafka::security::{Login, Secret, identity_of, own_certificate};
use crate::kafka::server_properties::login_modules::{
    fault_of_keytab, refusal_of_own_user, require_classes, require_principal,
};
use crate::kafka::server_properties::settings::{BROKER_MECHANISM, DEFAULT_MECHANISM, Settings, of_listener};
use crate::kafka::server_properties::{Entry, Obstacle, ServerProperties};

/// Ciphers and protocol versions are left out, because Java supports more of them.
const TLS: [&str; 11] = [
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.type",
    "ssl.keystore.key",
    "ssl.keystore.certificate.chain",
    "ssl.key.password",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.type",
    "ssl.truststore.certificates",
    "ssl.endpoint.identification.algorithm",
];
const TLS_PLUG_INS: [&str; 3] = ["ssl.engine.factory.class", "ssl.provider", "security.providers"];
const SASL: [&str; 8] = [
    "sasl.kerberos.service.name",
    "sasl.login.callback.handler.class",
    "sasl.oauthbearer.token.endpoint.url",
    "sasl.oauthbearer.scope",
    "sasl.oauthbearer.header.urlencode",
    "sasl.oauthbearer.client.credentials.client.id",
    "sasl.oauthbearer.client.credentials.client.secret",
    JAAS,
];
const SASL_PLUG_INS: [&str; 2] = ["sasl.login.class", "sasl.client.callback.handler.class"];
const STORES: [&str; 2] = ["ssl.keystore", "ssl.truststore"];

/// The entries that apply to one use, by their names for a client.
struct Scoped<'a> {
    file: &'a ServerProperties,
    /// The prefixes of the entries, the most specific one first.
    prefixes: Vec<String>,
}

impl ServerProperties {
    fn scoped(&self, prefixes: impl Into<Vec<String>>) -> Scoped<'_> {
        Scoped {
            file: self,
            prefixes: prefixes.into(),
        }
    }

    fn of_listener(&self, listener: &str) -> Scoped<'_> {
        self.scoped([of_listener(listener, ""), String::new()])
    }

    fn of_mechanism(&self, listener: &str, mechanism: &str) -> Scoped<'_> {
        let own = of_listener(listener, &format!("{}.", mechanism.to_ascii_lowercase()));
        self.scoped([own, of_listener(listener, ""), String::new()])
    }

    /// What the node uses to connect to this listener of another node.
    pub(crate) fn client_tls(&self, listener: &str) -> Result<Arc<rustls::ClientConfig>, Obstacle> {
        self.of_listener(listener).tls()
    }

    /// Why other nodes with the same settings would reject the certificate of this listener. `None` also if its stores
    /// can't be opened, which [`Self::open_listener`] reports.
    pub(crate) fn certificate_error(&self, listener: &str, host: Option<&str>) -> Option<Error> {
        let properties = self.of_listener(listener).tls_properties().ok()?;
        let settings = stores::settings(&properties, &mut PropertyNotes::default()).ok()?;
        own_certificate::verify(&settings, host).err()
    }

    /// What the node uses to log in at this listener of another node.
    pub(crate) fn client_login(&self, listener: &str, mechanism: &str) -> Result<Arc<Login>, Obstacle> {
        self.of_mechanism(listener, mechanism).login(listener, mechanism)
    }

    /// The modules of the line, or else of the JAAS file. Empty if neither can be read.
    pub(super) fn login_modules(&self, listener: &str, mechanism: &str) -> Vec<Module> {
        let modules = self.of_mechanism(listener, mechanism).modules(listener);
        modules.map_or_default(|(modules, _)| modules)
    }

    /// The subjects in the truststore of this listener, by the fingerprints of their keys. `None` if it can't be read.
    pub(crate) fn authorities(&self, listener: &str) -> Option<BTreeMap<String, String>> {
        let properties = self.of_listener(listener).properties(&TLS, None).ok()?;
        tls::authorities(&stores::truststore(&properties).ok()??)
    }

    /// Whether the JAAS file has a section for this listener.
    pub(crate) fn is_in_jaas_file(&self, listener: &str) -> bool {
        login::server_section(&self.jvm, listener).is_some()
    }

    /// What the node presents at this listener of another node.
    pub(crate) fn identity(&self, settings: &Settings, listener: &str, mechanism: &str) -> Identity {
        let identity = match settings.protocol(listener) {
            Some("PLAINTEXT") => Some(Identity::Anonymous),
            Some("SSL") => self.client_tls(listener).ok().map(|tls| identity_of(&tls)),
            Some(_) => self
                .client_login(listener, mechanism)
                .ok()
                .map(|login| login.identity()),
            None => None,
        };
        identity.unwrap_or(Identity::Hidden)
    }

    /// Who a login is to a node with this file.
    pub(crate) fn user(&self, identity: Identity, listener: &str) -> User {
        let scoped = self.of_listener(listener);
        identity.user(|name| match scoped.entry(name) {
            Some(entry) => self.resolve(entry).ok(),
            None => user::default(name),
        })
    }

    /// Why Java refuses the JAAS file. A KRaft node only reads it for a login without a line.
    pub(crate) fn jaas_error(&self, settings: &Settings) -> Option<String> {
        let is_read = settings.mode().uses_zookeeper() || !settings.logins_without_line(settings.mode()).is_empty();
        is_read.then(|| login::syntax_error(&self.jvm)).flatten()
    }

    /// Kafka doesn't fall back to the settings without the prefix.
    pub(crate) fn zookeeper_tls(&self) -> Result<Arc<rustls::ClientConfig>, Obstacle> {
        let scoped = self.scoped(["zookeeper.".to_owned()]);
        if scoped.entry("ssl.truststore.location").is_none() {
            return Err(Obstacle::NotTried("only the JVM knows the truststore".to_owned()));
        }
        scoped.require_access()?;
        Ok(stores::open_for_zookeeper(&scoped.properties(&TLS, None)?)?)
    }

    /// What the node uses to log in at ZooKeeper. `None` unless that is a password, or Kerberos with the default options.
    pub(crate) fn zookeeper_login(&self) -> Option<Arc<Login>> {
        let modules = login::zookeeper_section(&self.jvm)?;
        if modules.iter().any(Module::has_references) || self.jvm.changes_zookeeper_login() {
            return None;
        }
        // ZooKeeper takes the password from any module that has these two options.
        if let [module] = modules.as_slice()
            && let Some((user, password)) = module.option("username").zip(module.option("password"))
        {
            return Some(Arc::new(Login::plain(user.to_owned(), Secret::new(password))));
        }
        let mut properties = ClientProperties::of_server(self.jvm.clone());
        properties.insert(
            "sasl.kerberos.service.name",
            "zookeeper".to_owned(),
            "the service".to_owned(),
        );
        let login = login::of_node(&properties, modules).ok()?;
        Some(Arc::new(login.for_node()))
    }

    pub(crate) fn zookeeper_keytabs(&self) -> Vec<PathBuf> {
        keytabs(&login::zookeeper_section(&self.jvm).unwrap_or_default())
    }

    /// The stores and keytabs that the node reads for this listener.
    pub(crate) fn files_of_listener(&self, settings: &Settings, listener: &str) -> Vec<PathBuf> {
        let mut files = if settings.uses_tls(listener) {
            self.of_listener(listener).stores()
        } else {
            Vec::new()
        };
        if settings.uses_sasl(listener)
            && let Ok((modules, _)) = self.of_mechanism(listener, DEFAULT_MECHANISM).modules(listener)
        {
            files.extend(keytabs(&modules));
        }
        files
    }

    pub(crate) fn zookeeper_stores(&self) -> Vec<PathBuf> {
        self.scoped(["zookeeper.".to_owned()]).stores()
    }

    /// Opens what the listener needs at the start. Returns when its certificate expires.
    pub fn open_listener(&self, settings: &Settings, listener: &str) -> Result<Option<Expiry>, Obstacle> {
        let protocol = settings.protocol(listener).unwrap_or_default();
        let expiry = if protocol.ends_with("SSL") {
            self.of_listener(listener).open_keystore(listener)?
        } else {
            None
        };
        if protocol.starts_with("SASL") {
            for mechanism in settings.enabled_mechanisms(listener) {
                self.of_mechanism(listener, mechanism)
                    .open_login(settings, listener, mechanism)?;
            }
        }
        Ok(expiry)
    }
}

impl Scoped<'_> {
    fn entry(&self, name: &str) -> Option<&Entry> {
        // A server ignores a JAAS configuration without the name of its mechanism (`JaasContext.java`).
        let count = if name == JAAS { 1 } else { self.prefixes.len() };
        self.prefixes
            .iter()
            .take(count)
            .find_map(|prefix| self.file.entry(&format!("{prefix}{name}")))
    }

    fn properties(&self, names: &[&str], mechanism: Option<&str>) -> Result<ClientProperties, Obstacle> {
        let mut properties = ClientProperties::of_server(self.file.jvm.clone());
        for (name, entry) in names.iter().filter_map(|name| Some((name, self.entry(name)?))) {
            properties.insert(name, self.file.resolve(entry)?, entry.place());
        }
        if let Some(mechanism) = mechanism {
            properties.insert("sasl.mechanism", mechanism.to_owned(), "the mechanism".to_owned());
        }
        Ok(properties)
    }

    fn refuse_plug_ins(&self, names: &[&str]) -> Result<(), Obstacle> {
        let is_foreign = |name: &str, entry: &Entry| matches!(class(name, &entry.value), KeySupport::Refused(_));
        match names
            .iter()
            .find_map(|name| self.entry(name).filter(|entry| is_foreign(name, entry)))
        {
            Some(entry) => Err(Obstacle::NotTried(format!("{} names a plug-in", entry.place()))),
            None => Ok(()),
        }
    }

    fn stores(&self) -> Vec<PathBuf> {
        let entries = STORES
            .iter()
            .filter_map(|store| self.entry(&format!("{store}.location")));
        entries
            .flat_map(|entry| self.file.resolve(entry))
            .map(PathBuf::from)
            .collect()
    }

    /// Kafka can run as another user, and in another working directory.
    fn require_access(&self) -> Result<(), Obstacle> {
        for entry in STORES
            .iter()
            .filter_map(|store| self.entry(&format!("{store}.location")))
        {
            let path = self.file.resolve(entry)?;
            let reason = match files::open(Path::new(&path)).map_err(|error| error.kind()) {
                Err(io::ErrorKind::PermissionDenied) => "this user can't read the file of",
                Err(_) if Path::new(&path).is_relative() && !path.is_empty() => "the path is relative in",
                Ok(file) if file.metadata().is_ok_and(|it| it.len() > STORE_LIMIT) => {
                    "only Java reads a store as large as that of"
                }
                _ => continue,
            };
            return Err(Obstacle::NotTried(format!("{reason} {}", entry.place())));
        }
        Ok(())
    }

    fn tls_properties(&self) -> Result<ClientProperties, Obstacle> {
        stores::refuse_empty_values(&self.properties(&stores::NEVER_EMPTY, None)?).map_err(Unopened::Fault)?;
        self.refuse_plug_ins(&TLS_PLUG_INS)?;
        for entry in STORES.iter().filter_map(|store| self.entry(&format!("{store}.type"))) {
            if !["JKS", "PKCS12", "PEM", ""].contains(&self.file.resolve(entry)?.to_ascii_uppercase().as_str()) {
                return Err(Obstacle::NotTried(format!(
                    "only Java can open the type in {}",
                    entry.place()
                )));
            }
        }
        self.require_access()?;
        self.properties(&TLS, None)
    }

    fn tls(&self) -> Result<Arc<rustls::ClientConfig>, Obstacle> {
        let properties = self.tls_properties()?;
        stores::open_as_java(&properties)?;
        // The stores have opened, so what remains is a limit of kraft-check, such as a key with the curve P-521.
        stores::tls(&properties, &mut PropertyNotes::default()).map_err(not_tried)
    }

    fn open_keystore(&self, listener: &str) -> Result<Option<Expiry>, Obstacle> {
        let properties = self.tls_properties()?;
        if properties
            .get("ssl.keystore.location")
            .or_else(|| properties.get("ssl.keystore.key"))
            .is_none()
        {
            let name = of_listener(listener, "ssl.keystore.location");
            return Err(Obstacle::Fault(format!("{name} is missing")));
        }
        let expiry = stores::open_as_java(&properties)?;
        stores::require_key_for_any_java(&properties).map_err(not_tried)?;
        Ok(expiry)
    }

    /// The login modules, and where they are.
    fn modules(&self, listener: &str) -> Result<(Vec<Module>, String), Obstacle> {
        if let Some(entry) = self.entry(JAAS) {
            let to_fault = |reason| Obstacle::Fault(format!("{}: {reason}", entry.place()));
            return Ok((
                vec![jaas::line(&self.file.resolve(entry)?).map_err(to_fault)?],
                entry.place(),
            ));
        }
        let prefix = self.prefixes.first().map_or("", String::as_str);
        match login::server_section(&self.file.jvm, listener) {
            Some(modules) if modules.iter().any(Module::has_references) => Err(Obstacle::NotTried(
                "only the JVM can resolve the references in its JAAS file".to_owned(),
            )),
            Some(modules) => Ok((modules, format!("{prefix}{JAAS} is missing, and the JAAS file"))),
            None => Err(Obstacle::NotTried(format!(
                "without {prefix}{JAAS}, the JVM needs a JAAS file"
            ))),
        }
    }

    /// What the node needs to accept logins.
    fn open_login(&self, settings: &Settings, listener: &str, mechanism: &str) -> Result<(), Obstacle> {
        let (modules, place) = self.modules(listener)?;
        require_classes(&modules, &place)?;
        require_principal(&modules, &self.file.jvm, &place)?;
        let is_between_brokers =
            listener == settings.inter_broker_listener() && mechanism == settings.mechanism(BROKER_MECHANISM);
        let fault = match mechanism {
            _ if self.entry("sasl.server.callback.handler.class").is_some() => None,
            "PLAIN" if is_between_brokers => refusal_of_own_user(&modules),
            DEFAULT_MECHANISM => modules.iter().find_map(fault_of_keytab),
            _ => None,
        };
        fault.map_or(Ok(()), |fault| Err(Obstacle::Fault(format!("{place} {fault}"))))
    }

    fn login(&self, listener: &str, mechanism: &str) -> Result<Arc<Login>, Obstacle> {
        let (modules, place) = self.modules(listener)?;
        require_classes(&modules, &place)?;
        require_principal(&modules, &self.file.jvm, &place)?;
        self.refuse_plug_ins(&SASL_PLUG_INS)?;
        if login::lacks_login(&modules, mechanism) {
            return Err(Obstacle::Fault(format!(
                "{place} has no user for a login with {mechanism}"
            )));
        }
        login::of_node(&self.properties(&SASL, Some(mechanism))?, modules)
            .map(|login| Arc::new(login.for_node()))
            .map_err(not_tried)
    }
}

fn keytabs(modules: &[Module]) -> Vec<PathBuf> {
    let names = modules.iter().filter_map(|module| module.option("keyTab"));
    names.map(PathBuf::from).collect()
}

impl From<Unopened> for Obstacle {
    fn from(error: Unopened) -> Self {
        match error {
            Unopened::Fault(PropertiesError(reason)) => Self::Fault(reason),
            Unopened::Limit(error) => not_tried(error),
        }
    }
}

fn not_tried(PropertiesError(reason): PropertiesError) -> Obstacle {
    Obstacle::NotTried(reason)
}
