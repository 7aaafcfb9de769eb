//! A ZooKeeper that requires a login or a client certificate. The test harness can always read without either.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use super::certificates::{Certificates, Form, STORE};
use crate::harness::node::{Neighbours, Node};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    Open,
    /// Only a user with a login can write to the znodes of Kafka.
    Login,
    /// Kafka's port requires TLS with a client certificate.
    Certificate,
}

const MODULE: &str = "org.apache.zookeeper.server.auth.DigestLoginModule required";

/// Additional lines in the configuration of the server.
pub(crate) fn server(node: &Node, neighbours: &Neighbours) -> String {
    match (neighbours.zookeeper_access, &neighbours.certificates) {
        (Access::Login, _) => "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n".to_owned(),
        (Access::Certificate, Some(certificates)) => secure_port(node.second_listener, certificates),
        _ => String::new(),
    }
}

/// The lines of the server for a port that requires a client certificate.
pub(crate) fn secure_port(address: SocketAddr, certificates: &Certificates) -> String {
    format!(
        "secureClientPort={}\n\
         secureClientPortAddress={}\n\
         serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n",
        address.port(),
        address.ip(),
    ) + &stores("ssl.keyStore", "ssl.trustStore", certificates)
}

/// Additional lines in the configuration of a broker or controller.
pub(crate) fn client(neighbours: &Neighbours) -> String {
    match (neighbours.zookeeper_access, &neighbours.certificates) {
        (Access::Login, _) => "zookeeper.set.acl=true\n".to_owned(),
        (Access::Certificate, Some(certificates)) => {
            "zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty\n".to_owned() + &tls(certificates)
        }
        _ => String::new(),
    }
}

/// For Kafka and for kraft-check.
pub(crate) fn tls(certificates: &Certificates) -> String {
    "zookeeper.ssl.client.enable=true\n".to_owned()
        + &stores("zookeeper.ssl.keystore", "zookeeper.ssl.truststore", certificates)
}

fn stores(keystore: &str, truststore: &str, certificates: &Certificates) -> String {
    format!(
        "{keystore}.location={}\n{keystore}.password={STORE}\n{truststore}.location={}\n{truststore}.password={STORE}\n",
        certificates.keys("node", Form::Pkcs12).display(),
        certificates.trust(Form::Pkcs12).display(),
    )
}

/// The option of a JVM with the login of the server and of its clients.
pub(crate) fn jaas(folder: &Path) -> String {
    let file = folder.join("zookeeper.jaas");
    let user = "kafka";
    let password = super::password("kafka");
    let text = format!(
        "Server {{ {MODULE} user_{user}=\"{password}\"; }};\n\
         Client {{ {MODULE} username=\"{user}\" password=\"{password}\"; }};\n"
    );
    fs::write(&file, text).expect("a written file");
    format!("-Djava.security.auth.login.config={}", file.display())
}
