//! The files of a setup: those of its nodes in each step, its secrets, and the logins of kraft-check.

use std::fmt::Write as _;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use super::setup::{
    Authorizer, Binding, Certificate, Directories, Ids, LoginPlace, Mechanism, Protocol, Secrets, Setup, Store, Style,
    Zookeeper,
};
use super::stores;
use crate::harness::bench::{ACL_AUTHORIZER, FLAG, STANDARD_AUTHORIZER};
use crate::harness::security::clients::Client;
use crate::procedures::replay::{Node, Step};

pub(super) const PASSWORD: &str = "hushhush";
const VARIABLE: &str = "STORE_PASSWORD";
const MODULES: &str = "org.apache.kafka.common.security";

/// Lines of public files that Kafka ignores, or that change nothing about the migration.
const EXTRA_LINES: [(&str, &str); 19] = [
    ("port", "6667"),
    ("host.name", "localhost"),
    ("confluent.support.metrics.enable", "true"),
    ("confluent.license.topic.replication.factor", "3"),
    ("kafka.metrics.reporters", ""),
    ("metric.reporters", "org.apache.kafka.common.metrics.JmxReporter"),
    ("replica.lag.max.messages", "4000"),
    ("log.cleanup.interval.mins", "10"),
    ("zookeeper.sync.time.ms", "2000"),
    ("controller.message.queue.size", "10"),
    ("offsets.commit.required.acks", "-1"),
    ("log.retention.bytes", "-1"),
    ("num.partitions", "3"),
    ("delete.topic.enable", "True"),
    ("broker.rack", "/default-rack"),
    ("sasl.kerberos.service.name", "kafka"),
    ("ssl.secure.random.implementation", "SHA1PRNG"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("compression.type", "producer"),
];

struct File<'a> {
    setup: &'a Setup,
    node: &'a Node<'a>,
    step: Step,
    lines: Vec<(String, String)>,
}

pub(super) fn of_node(setup: &Setup, node: &Node<'_>, step: Step) -> String {
    let mut file = File {
        setup,
        node,
        step,
        lines: Vec::new(),
    };
    file.add_identity();
    file.add_listeners();
    file.add_security();
    file.add_zookeeper();
    file.add_directories();
    file.set("offsets.topic.replication.factor", "2");
    file.set("transaction.state.log.replication.factor", "2");
    for (index, (name, value)) in EXTRA_LINES.into_iter().enumerate() {
        if setup.extra_lines >> index & 1 == 1 {
            file.set(name, value);
        }
    }
    file.text()
}

impl File<'_> {
    fn set(&mut self, name: impl Into<String>, value: impl std::fmt::Display) {
        self.lines.push((name.into(), value.to_string()));
    }

    fn is_kraft(&self) -> bool {
        !self.node.is_broker() || self.step == Step::BrokersMigrated
    }

    fn uses_quorum(&self) -> bool {
        self.step != Step::Zookeeper
    }

    fn uses_zookeeper(&self) -> bool {
        self.step < Step::BrokersMigrated
    }

    fn add_identity(&mut self) {
        let (setup, id) = (self.setup, self.node.id);
        if self.is_kraft() {
            self.set(
                "process.roles",
                if self.node.is_broker() { "broker" } else { "controller" },
            );
            self.set("node.id", id);
        }
        let is_generated = setup.ids == Ids::Generated && self.step == Step::Zookeeper;
        if self.node.is_broker() && (!self.is_kraft() || setup.keeps_old_lines) {
            self.set("broker.id", if is_generated { -1 } else { id });
            match setup.ids {
                Ids::Generated if !is_generated => self.set("broker.id.generation.enable", false),
                Ids::AboveThousand => self.set("reserved.broker.max.id", 10_000),
                _ => {}
            }
        }
        if !self.uses_quorum() {
            return;
        }
        self.set("controller.listener.names", self.controller_listeners().join(","));
        if setup.has_dynamic_quorum {
            let address = format!("{}:{}", setup.host(), self.node.first_controller().port());
            self.set("controller.quorum.bootstrap.servers", address);
        } else {
            self.set(
                "controller.quorum.voters",
                self.node.voters().replace("127.0.0.1", setup.host()),
            );
        }
        if self.step == Step::BrokersInMigration {
            self.set("inter.broker.protocol.version", &setup.kafka[..3]);
        }
    }

    fn controller_listeners(&self) -> Vec<&'static str> {
        let has_tools = !self.node.is_broker() && self.setup.has_listener_for_tools();
        ["CONTROLLER"].into_iter().chain(has_tools.then_some("TOOLS")).collect()
    }

    /// `None` for a controller that leaves it to Kafka's default.
    fn between_brokers(&self) -> Option<&'static str> {
        let setup = self.setup;
        match (
            setup.controllers_use_plain_listener && !self.node.is_broker(),
            setup.names_listeners,
        ) {
            (true, _) => None,
            (false, true) => Some("REPLICATION"),
            (false, false) => Some(setup.between_brokers.name()),
        }
    }

    fn add_listeners(&mut self) {
        let (setup, ports) = (self.setup, self.node.ports);
        let of_clients = if setup.names_listeners { "CLIENT" } else { "PLAINTEXT" };
        let own: Vec<(&str, SocketAddr)> = if self.node.is_broker() {
            let internal = self.between_brokers().filter(|name| *name != of_clients);
            [(of_clients, ports.client)]
                .into_iter()
                .chain(internal.map(|name| (name, ports.internal)))
                .collect()
        } else {
            self.controller_listeners()
                .into_iter()
                .zip([ports.controller, ports.client])
                .collect()
        };
        let list = |host: &str| {
            let entries = own
                .iter()
                .map(|(name, address)| format!("{name}://{host}:{}", address.port()));
            entries.collect::<Vec<_>>().join(",")
        };
        // Kafka 3.9.0 and the controllers of a dynamic quorum refuse 0.0.0.0.
        self.set(
            "listeners",
            match setup.binding {
                Binding::Wildcard if self.node.is_broker() => list("0.0.0.0"),
                Binding::Wildcard | Binding::NoHost => list(""),
                Binding::Address | Binding::Name => list(setup.host()),
            },
        );
        if self.node.is_broker() && setup.binding != Binding::Address {
            self.set("advertised.listeners", list(setup.host()));
        }
        let mut map = vec![format!("{of_clients}:PLAINTEXT")];
        if let Some(name) = self.between_brokers() {
            map.extend((name != of_clients).then(|| format!("{name}:{}", setup.between_brokers.name())));
            let setting = if setup.names_listeners {
                "inter.broker.listener.name"
            } else {
                "security.inter.broker.protocol"
            };
            self.set(setting, name);
        }
        if self.uses_quorum() {
            map.push(format!("CONTROLLER:{}", setup.at_controllers.name()));
            map.extend(
                self.controller_listeners()
                    .get(1)
                    .map(|name| format!("{name}:PLAINTEXT")),
            );
        }
        if self.uses_quorum() || setup.names_listeners {
            self.set("listener.security.protocol.map", map.join(","));
        }
    }

    fn add_security(&mut self) {
        let setup = self.setup;
        let mut used = Vec::from_iter(self.between_brokers().map(|name| (name, setup.between_brokers)));
        used.extend(self.uses_quorum().then_some(("CONTROLLER", setup.at_controllers)));
        for (listener, protocol) in &used {
            let prefix = format!("listener.name.{}.", listener.to_lowercase());
            if protocol.has_tls() && setup.has_tls_per_listener {
                self.add_tls(&prefix);
            }
            if protocol.has_sasl() {
                self.add_login(listener, &prefix);
            }
        }
        if setup.has_tls() && !setup.has_tls_per_listener {
            self.add_tls("");
        }
        if setup.has_tls() && setup.secrets != Secrets::InLine {
            let class = match setup.secrets {
                Secrets::File => "File",
                Secrets::Directory => "Directory",
                _ => "EnvVar",
            };
            self.set("config.providers", "secrets");
            self.set(
                "config.providers.secrets.class",
                format!("org.apache.kafka.common.config.provider.{class}ConfigProvider"),
            );
        }
        if setup.has_principal_rules {
            self.set("ssl.principal.mapping.rules", "RULE:^CN=(.*)$/CN=$1/,DEFAULT");
        }
        self.add_authorizer();
    }

    fn add_tls(&mut self, prefix: &str) {
        let (setup, folder) = (self.setup, self.node.folder());
        let password = match setup.secrets {
            Secrets::InLine => PASSWORD.to_owned(),
            Secrets::File => format!("${{secrets:{}/secrets.properties:store}}", folder.display()),
            Secrets::Directory => format!("${{secrets:{}:store}}", folder.display()),
            Secrets::Variable => format!("${{secrets:{VARIABLE}}}"),
        };
        let mut lines = stores::lines(setup.store, &stores::of_nodes(folder), &password);
        if setup.requires_client_certificate {
            lines.push(("client.auth", "required".to_owned()));
        }
        if setup.certificate == Certificate::OnlyCbcCiphers {
            lines.extend(["protocol", "enabled.protocols"].map(|name| (name, "TLSv1.2".to_owned())));
            lines.push(("cipher.suites", "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA384".to_owned()));
        }
        for (name, value) in lines {
            self.set(format!("{prefix}ssl.{name}"), value);
        }
    }

    fn add_login(&mut self, listener: &str, prefix: &str) {
        let is_of_controllers = listener == "CONTROLLER";
        let mechanism = if is_of_controllers {
            at_controllers(self.setup)
        } else {
            self.setup.mechanism
        };
        let (name, mut module) = login(mechanism);
        if self.setup.has_further_users && mechanism == Mechanism::Plain {
            module = module.replace(';', &format!(" user_admin=\"{PASSWORD}\" user_shop=\"{PASSWORD}\";"));
        }
        let role = if is_of_controllers {
            "controller"
        } else {
            "inter.broker"
        };
        self.set(format!("sasl.mechanism.{role}.protocol"), name);
        self.set(format!("{prefix}sasl.enabled.mechanisms"), name);
        if self.setup.login_place == LoginPlace::Line {
            self.set(format!("{prefix}{}.sasl.jaas.config", name.to_lowercase()), module);
        }
    }

    fn add_authorizer(&mut self) {
        let authorizer = self.setup.authorizer;
        if authorizer == Authorizer::None || authorizer == Authorizer::New && !self.is_kraft() {
            return;
        }
        self.set(
            "authorizer.class.name",
            if self.is_kraft() {
                STANDARD_AUTHORIZER
            } else {
                ACL_AUTHORIZER
            },
        );
        if authorizer != Authorizer::WithSuperUsers {
            self.set("allow.everyone.if.no.acl.found", true);
        }
        // Until the controllers have loaded their ACLs, they only accept super users.
        let of_admin = if self.setup.has_further_users {
            ";User:admin"
        } else {
            ""
        };
        self.set(
            "super.users",
            format!("User:ANONYMOUS;User:node;User:CN=localhost{of_admin}"),
        );
    }

    fn add_zookeeper(&mut self) {
        let setup = self.setup;
        if self.uses_zookeeper() && self.uses_quorum() {
            self.set(FLAG, true);
        }
        if !(self.uses_zookeeper() || self.node.is_broker() && setup.keeps_old_lines) {
            return;
        }
        let chroot = if setup.zookeeper == Zookeeper::Chroot {
            "/clusters/kafka"
        } else {
            ""
        };
        self.set("zookeeper.connect", format!("{}{chroot}", self.node.zookeeper()));
        self.set("zookeeper.connection.timeout.ms", 60_000);
        match setup.zookeeper {
            Zookeeper::Login => self.set("zookeeper.set.acl", true),
            Zookeeper::Tls => {
                self.set(
                    "zookeeper.clientCnxnSocket",
                    "org.apache.zookeeper.ClientCnxnSocketNetty",
                );
                self.lines.extend(zookeeper_tls(self.node.folder()));
            }
            Zookeeper::Open | Zookeeper::Chroot => {}
        }
    }

    fn add_directories(&mut self) {
        let data = self.node.data().display().to_string();
        let (name, value) = match self.setup.directories {
            Directories::Singular => ("log.dir", data),
            Directories::TrailingSlash => ("log.dirs", format!("{data}/")),
            Directories::Link if self.node.is_broker() => ("log.dirs", data.replace("/data", "/link")),
            Directories::Relative if self.node.is_broker() => ("log.dirs", "./data".to_owned()),
            Directories::Two if self.node.is_broker() => ("log.dirs", format!("{data}/a,{data}/b")),
            _ => ("log.dirs", data),
        };
        self.set(name, value);
    }

    fn text(&self) -> String {
        let mut text = "# Managed by the platform team.\n".to_owned();
        if self.setup.style == Style::Repeated {
            text.push_str("listeners=PLAINTEXT://:9092\nnum.io.threads=8\nnum.io.threads=4\n");
        }
        for (name, value) in &self.lines {
            let _ = match self.setup.style {
                Style::Plain | Style::Repeated => writeln!(text, "{name}={value}"),
                Style::Windows => write!(text, "{name}={value}\r\n"),
                Style::BlanksAroundEquals => writeln!(text, "  {name} = {value}"),
                Style::ContinuedLists => writeln!(text, "{name}={}", value.replace(',', ",\\\n    ")),
            };
        }
        text
    }
}

fn at_controllers(setup: &Setup) -> Mechanism {
    match setup.mechanism {
        Mechanism::Scram => Mechanism::Plain,
        other => other,
    }
}

/// The name of the mechanism, and its login module.
fn login(mechanism: Mechanism) -> (&'static str, String) {
    let user = format!("username=\"node\" password=\"{PASSWORD}\"");
    match mechanism {
        Mechanism::Plain => (
            "PLAIN",
            format!("{MODULES}.plain.PlainLoginModule required {user} user_node=\"{PASSWORD}\";"),
        ),
        Mechanism::Scram => (
            "SCRAM-SHA-512",
            format!("{MODULES}.scram.ScramLoginModule required {user};"),
        ),
        Mechanism::Oauth => (
            "OAUTHBEARER",
            format!("{MODULES}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"node\";"),
        ),
    }
}

fn zookeeper_tls(folder: &Path) -> Vec<(String, String)> {
    let lines = stores::lines(Store::Pkcs12, &stores::of_zookeeper(folder), PASSWORD);
    let all = lines.into_iter().chain([("client.enable", "true".to_owned())]);
    all.map(|(name, value)| (format!("zookeeper.ssl.{name}"), value))
        .collect()
}

/// The further lines of the ZooKeeper server.
pub(super) fn of_zookeeper(setup: &Setup, address: SocketAddr, folder: &Path) -> String {
    match setup.zookeeper {
        Zookeeper::Open | Zookeeper::Chroot => String::new(),
        Zookeeper::Login => "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider".to_owned(),
        Zookeeper::Tls => {
            let lines = stores::lines(Store::Pkcs12, &stores::of_zookeeper(folder), PASSWORD);
            let lines = lines
                .iter()
                .map(|(name, value)| format!("ssl.{}={value}\n", name.replace("store", "Store")));
            format!(
                "secureClientPort={}\nsecureClientPortAddress=127.0.0.1\n\
                 serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n{}",
                address.port(),
                lines.collect::<Vec<_>>().concat()
            )
        }
    }
}

pub(super) fn write_secrets(setup: &Setup, folder: &Path) {
    let mut jaas = String::new();
    if setup.has_sasl() && setup.login_place != LoginPlace::Line {
        let mut modules = vec![login(setup.mechanism).1, login(at_controllers(setup)).1];
        modules.dedup();
        let _ = writeln!(jaas, "KafkaServer {{\n{}\n}};", modules.join("\n"));
    }
    if setup.zookeeper == Zookeeper::Login {
        let module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
        let _ = writeln!(jaas, "Server {{ {module} user_kafka=\"{PASSWORD}\"; }};");
        let _ = writeln!(
            jaas,
            "Client {{ {module} username=\"kafka\" password=\"{PASSWORD}\"; }};"
        );
    }
    for (name, text) in [
        ("jaas.conf", jaas),
        ("secrets.properties", format!("store={PASSWORD}")),
        ("store", PASSWORD.to_owned()),
    ] {
        fs::write(folder.join(name), text).expect("a written file");
    }
}

pub(super) fn jaas_option(setup: &Setup, folder: &Path) -> Option<String> {
    let option = format!("-Djava.security.auth.login.config={}/jaas.conf", folder.display());
    setup.has_jaas_file().then_some(option)
}

pub(super) fn variables_of_nodes(setup: &Setup, folder: &Path) -> Vec<(&'static str, String)> {
    let option = jaas_option(setup, folder).filter(|_| setup.login_place == LoginPlace::JaasVariable);
    let variables = option.map(|option| ("JAVA_TOOL_OPTIONS", option));
    variables.into_iter().chain([(VARIABLE, PASSWORD.to_owned())]).collect()
}

pub(super) fn variables_of_operator(setup: &Setup, folder: &Path) -> Vec<(&'static str, String)> {
    let variables = jaas_option(setup, folder).map(|option| ("KAFKA_OPTS", option));
    variables.into_iter().chain([(VARIABLE, PASSWORD.to_owned())]).collect()
}

/// For the plain listener of the brokers, and for the controllers.
pub(super) fn logins_of_kraft_check(setup: &Setup, folder: &Path) -> [Client; 2] {
    let mut at_brokers = Client::of("PLAINTEXT");
    if setup.zookeeper == Zookeeper::Tls {
        for (name, value) in zookeeper_tls(folder) {
            at_brokers = at_brokers.adding(&format!("{name}={value}\n"));
        }
    }
    let protocol = if setup.has_listener_for_tools() {
        Protocol::Plaintext
    } else {
        setup.at_controllers
    };
    let mut client = Client::of(protocol.name());
    if protocol.has_tls() {
        for (name, value) in stores::lines(Store::PemFile, &stores::of_nodes(folder), "") {
            client = client.adding(&format!("ssl.{name}={value}\n"));
        }
    }
    if protocol.has_sasl() {
        let (name, module) = login(at_controllers(setup));
        client = client.adding(&format!("sasl.mechanism={name}\nsasl.jaas.config={module}\n"));
    }
    [at_brokers, client]
}
