//! The security settings in `server.properties`. All other settings are in `crate::harness::properties`.

use std::fmt::Write as _;

use super::certificates::{Certificates, Form, STORE};
use super::{ExtraListeners, USERS, password};
use crate::harness::node::{BrokerMode, ControllerMode, Node};

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const OAUTHBEARER: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";

/// For connections to ZooKeeper brokers, from other brokers and from controllers during the migration.
const CALLS_BROKERS: &str = "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512\n";

/// The principal is the user name or the CN of the certificate. The test harness is `User:ANONYMOUS`.
const RIGHTS: &str = "\
super.users=User:admin;User:broker;User:controller;User:ANONYMOUS
ssl.principal.mapping.rules=RULE:^CN=([^,]+)$/$1/,DEFAULT
";

/// Brokers and other controllers use the first listener.
pub(crate) const CONTROLLER_LISTENERS: &str = "CONTROLLER,CONTROLLER_MTLS,HARNESS";

pub(crate) fn broker(node: &Node, doors: ExtraListeners, mode: BrokerMode, certificates: &Certificates) -> String {
    let listeners = format!(
        "SASL_SSL://{},MTLS://{},LOGIN://{},EXPIRED://{},ELSEWHERE://{},HARNESS://{}",
        node.address, node.second_listener, doors.login, doors.expired, doors.elsewhere, doors.harness
    );
    let mut lines = format!(
        "listeners={listeners}\n\
         advertised.listeners={listeners}\n\
         listener.security.protocol.map=SASL_SSL:SASL_SSL,MTLS:SSL,LOGIN:SASL_PLAINTEXT,EXPIRED:SSL,ELSEWHERE:SSL,\
         HARNESS:PLAINTEXT,CONTROLLER:SASL_SSL\n\
         inter.broker.listener.name=SASL_SSL\n\
         listener.name.mtls.ssl.client.auth=required\n\
         sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256,PLAIN,OAUTHBEARER\n\
         delegation.token.secret.key=hushhush\n\
         listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config={SCRAM};\n\
         listener.name.sasl_ssl.plain.sasl.jaas.config={};\n\
         listener.name.sasl_ssl.oauthbearer.sasl.jaas.config={OAUTHBEARER} unsecuredLoginStringClaim_sub=\"broker\";\n\
         listener.name.login.sasl.enabled.mechanisms=PLAIN\n\
         listener.name.login.plain.sasl.jaas.config={};\n",
        plain_users(),
        plain_users(),
    );
    lines += RIGHTS;
    lines += CALLS_BROKERS;
    lines += &login_at_brokers();
    lines += &stores(node.id, certificates);
    lines += &store_of("expired", certificates);
    lines += &store_of("elsewhere", certificates);
    lines += authorizer(!mode.is_on_zookeeper());
    if mode != BrokerMode::Zookeeper {
        lines += &login_at_controllers("broker");
    }
    lines
}

pub(crate) fn controller(
    node: &Node,
    doors: ExtraListeners,
    mode: ControllerMode,
    certificates: &Certificates,
) -> String {
    let mut lines = format!(
        "listeners=CONTROLLER://{},CONTROLLER_MTLS://{},HARNESS://{}\n\
         listener.security.protocol.map=CONTROLLER:SASL_SSL,CONTROLLER_MTLS:SSL,HARNESS:PLAINTEXT,SASL_SSL:SASL_SSL\n\
         inter.broker.listener.name=SASL_SSL\n\
         listener.name.controller_mtls.ssl.client.auth=required\n\
         listener.name.controller.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512\n\
         listener.name.controller.scram-sha-512.sasl.jaas.config={SCRAM};\n",
        node.address, node.second_listener, doors.harness
    );
    lines += RIGHTS;
    lines += &login_at_controllers("controller");
    lines += &stores(node.id, certificates);
    lines += authorizer(true);
    if mode != ControllerMode::Finalized {
        // Kafka also requires the mechanism in the global setting, although no listener of this node uses it.
        lines += CALLS_BROKERS;
        lines += "sasl.enabled.mechanisms=SCRAM-SHA-512\n";
        lines += &login_at_brokers();
    }
    lines
}

/// Controllers need this user from the start. The other SCRAM users arrive with the metadata migration.
pub(crate) fn first_scram_user() -> String {
    format!(
        "SCRAM-SHA-512=[name=admin,iterations=4096,password={}]",
        password("admin")
    )
}

/// Nodes with consecutive ids use different store formats.
fn stores(id: i32, certificates: &Certificates) -> String {
    let form = Form::ALL[usize::try_from(id).expect("a positive id") % Form::ALL.len()];
    let mut lines = String::new();
    for (which, file) in [
        ("keystore", certificates.keys("node", form)),
        ("truststore", certificates.trust(form)),
    ] {
        let _ = write!(
            lines,
            "ssl.{which}.type={}\nssl.{which}.location={}\n",
            form.word(),
            file.display()
        );
        // Kafka rejects a store password for PEM.
        if form != Form::Pem {
            let _ = writeln!(lines, "ssl.{which}.password={STORE}");
        }
    }
    lines
}

/// For a listener with a separate certificate.
fn store_of(owner: &str, certificates: &Certificates) -> String {
    let file = certificates.keys(owner, Form::Pkcs12);
    format!(
        "listener.name.{owner}.ssl.keystore.type=PKCS12\n\
         listener.name.{owner}.ssl.keystore.location={}\n\
         listener.name.{owner}.ssl.keystore.password={STORE}\n",
        file.display()
    )
}

fn authorizer(on_kraft: bool) -> &'static str {
    if on_kraft {
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
    } else {
        "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n"
    }
}

/// Uses PLAIN, because SCRAM credentials are in the log, which only a running quorum can read.
fn login_at_controllers(user: &str) -> String {
    format!(
        "sasl.mechanism.controller.protocol=PLAIN\n\
         listener.name.controller.plain.sasl.jaas.config={};\n",
        as_user(&plain_users(), user)
    )
}

fn login_at_brokers() -> String {
    format!(
        "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config={};\n",
        as_user(SCRAM, "broker")
    )
}

fn as_user(module: &str, user: &str) -> String {
    format!("{module} username=\"{user}\" password=\"{}\"", password(user))
}

fn plain_users() -> String {
    USERS.iter().fold(PLAIN.to_owned(), |mut module, user| {
        let _ = write!(module, " user_{user}=\"{}\"", password(user));
        module
    })
}
