//! A real KDC, by default for the realm LAB.TEST, from the packages that `tests/install.sh full` unpacks.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use support::programs::cache_folder;

use crate::harness::jvm::{Jvm, mortal};
use crate::harness::polling::{eventually, require};

pub(crate) const MODULE: &str = "com.sun.security.auth.module.Krb5LoginModule required";
const PATIENCE: Duration = Duration::from_secs(10);

pub(crate) struct Kdc {
    realm: &'static str,
    folder: PathBuf,
    _process: Jvm,
}

impl Kdc {
    /// Creates the users with a keytab for each, and a ticket cache for the first one.
    pub(crate) fn start(folder: &Path, address: SocketAddr, users: &[&str]) -> Self {
        Self::of_realm("LAB.TEST", folder, address, users)
    }

    pub(crate) fn of_realm(realm: &'static str, folder: &Path, address: SocketAddr, users: &[&str]) -> Self {
        fs::create_dir_all(folder).expect("a folder for the KDC");
        let modules = libraries().join("krb5/plugins/kdb");
        let krb5_conf = format!(
            "[libdefaults]\n default_realm = {realm}\n dns_lookup_kdc = false\n dns_lookup_realm = false\n rdns = false\n\
             [realms]\n {realm} = {{\n  kdc = {address}\n }}\n[domain_realm]\n localhost = {realm}\n\
             [dbmodules]\n db_module_dir = {}\n",
            modules.display()
        );
        let path = folder.display();
        let kdc_conf = format!(
            "[kdcdefaults]\n kdc_listen = {address}\n kdc_tcp_listen = {address}\n\
             [realms]\n {realm} = {{\n  database_name = {path}/principal\n  key_stash_file = {path}/stash\n  \
             acl_file = {path}/acl\n  default_principal_flags = +preauth\n  reject_bad_transit = false\n }}\n"
        );
        fs::write(folder.join("krb5.conf"), krb5_conf).expect("a written file");
        fs::write(folder.join("kdc.conf"), kdc_conf).expect("a written file");
        run(program("sbin/kdb5_util", folder).args(["create", "-s", "-r", realm, "-P", "hushhush"]));
        for user in users {
            let keytab = keytab(folder, user);
            for query in [
                format!("addprinc -randkey {user}"),
                format!("ktadd -k {} {user}", keytab.display()),
            ] {
                run(program("sbin/kadmin.local", folder).args(["-r", realm, "-q", &query]));
            }
        }
        let mut kdc = program("sbin/krb5kdc", folder);
        kdc.args(["-n", "-r", realm]);
        let process = Jvm::start(kdc, &folder.join("kdc.log"));
        let mut kinit = program("bin/kinit", folder);
        kinit
            .args(["-k", "-t"])
            .arg(keytab(folder, users[0]))
            .arg("-c")
            .arg(folder.join("cache"))
            .arg(users[0]);
        eventually(PATIENCE, || {
            require(kinit.status().expect("kinit starts").success(), || {
                "the KDC doesn't respond".into()
            })
        });
        Self {
            realm,
            folder: folder.to_owned(),
            _process: process,
        }
    }

    pub(crate) fn admin(&self, query: &str) {
        run(program("sbin/kadmin.local", &self.folder).args(["-r", self.realm, "-q", query]));
    }

    pub(crate) fn keytab(&self, user: &str) -> PathBuf {
        keytab(&self.folder, user)
    }

    pub(crate) fn ticket_cache(&self) -> PathBuf {
        self.folder.join("cache")
    }

    /// The option for Kafka and its tools.
    pub(crate) fn jvm_option(&self) -> String {
        format!("-Djava.security.krb5.conf={}", self.folder.join("krb5.conf").display())
    }
}

fn keytab(folder: &Path, user: &str) -> PathBuf {
    folder.join(format!("{}.keytab", user.replace('/', "-")))
}

/// The folder with the libraries, which is named after the architecture.
fn libraries() -> PathBuf {
    let folder = cache_folder().join("krb5/usr/lib");
    let entries = fs::read_dir(&folder).expect("a KDC; install it with: sh tests/install.sh full");
    let mut paths = entries.map(|entry| entry.expect("an entry").path());
    paths
        .find(|path| path.to_string_lossy().ends_with("-linux-gnu"))
        .expect("libraries")
}

pub(crate) fn program(name: &str, folder: &Path) -> Command {
    let path = cache_folder().join("krb5/usr").join(name);
    let mut command = mortal(path.to_str().expect("a plain path"));
    command.env("LD_LIBRARY_PATH", libraries());
    command
        .env("KRB5_CONFIG", folder.join("krb5.conf"))
        .env("KRB5_KDC_PROFILE", folder.join("kdc.conf"));
    command
}

pub(crate) fn run(command: &mut Command) {
    let output = command.output().expect("the program starts");
    assert!(
        output.status.success(),
        "{command:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
}
