//! Listeners, users and permissions of a secured cluster.
//! The harness has a separate PLAINTEXT listener, where it is the superuser `User:ANONYMOUS` and needs no tested login.
//! All other listeners require a login or a certificate. Tests of missing TLS or SASL also use the harness listener.

pub(crate) mod certificates;
pub(crate) mod clients;
pub(crate) mod kdc;
pub(crate) mod properties;
pub(crate) mod samba;
pub(crate) mod zookeeper;

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use crate::harness::distribution::Distribution;
use crate::harness::jvm::Jvm;

/// Part of every secret in these tests, so that leaks can be found.
pub(crate) const TELL_TALE: &str = "hushhush";

/// `admin` is a superuser. Brokers log in to each other and to controllers as `broker`.
/// `probe` has the minimum permissions. The last user has none.
const USERS: [&str; 5] = ["admin", "broker", "controller", "probe", "nobody"];

const LIMIT: Duration = Duration::from_mins(1);

/// Additional listeners. The main listener requires a login over TLS, and the second one a client certificate.
#[derive(Clone, Copy)]
pub(crate) struct ExtraListeners {
    /// PLAINTEXT, only for the test harness.
    pub(crate) harness: SocketAddr,
    /// On brokers, for logins without TLS.
    pub(crate) login: SocketAddr,
    /// On brokers, with an expired certificate.
    pub(crate) expired: SocketAddr,
    /// On brokers, with the certificate of another host.
    pub(crate) elsewhere: SocketAddr,
}

pub(crate) fn password(user: &str) -> String {
    format!("{user}-{TELL_TALE}")
}

/// Creates the SCRAM users in ZooKeeper, which has to happen before the first broker starts.
pub(crate) fn create_users(kafka: &Distribution, zookeeper: SocketAddr, folder: &Path) {
    let log = folder.join("users.log");
    let tools = USERS.map(|user| {
        let mut java = kafka.java(128);
        java.arg("-cp")
            .arg(kafka.class_path())
            .args(["kafka.admin.ConfigCommand", "--alter"]);
        java.args([
            "--zookeeper",
            &zookeeper.to_string(),
            "--entity-type",
            "users",
            "--entity-name",
            user,
        ]);
        let hashed = |mechanism| format!("{mechanism}=[iterations=4096,password={}]", password(user));
        java.args([
            "--add-config",
            &format!("{},{}", hashed("SCRAM-SHA-256"), hashed("SCRAM-SHA-512")),
        ]);
        Jvm::start(java, &log)
    });
    for tool in tools {
        let told = std::fs::read_to_string(&log).unwrap_or_default();
        tool.finish(LIMIT)
            .unwrap_or_else(|error| panic!("can't create the SCRAM users: {error}\n{told}"));
    }
}
