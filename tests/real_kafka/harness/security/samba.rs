//! The KDC of an Active Directory for the realm AD.TEST, from the packages of `tests/install.sh release`. Needs root.

use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use crate::harness::distribution::need;
use crate::harness::jvm::{Jvm, mortal};
use crate::harness::polling::eventually;

/// With the three kinds of characters that Active Directory requires.
pub(crate) const PASSWORD: &str = "Hush-1-hushhush";
const PATIENCE: Duration = Duration::from_mins(1);

/// A node logs in with its own principal, and needs AES.
const SERVICE_ACCOUNT: &str = "dn: CN=svc-kafka,CN=Users,DC=ad,DC=test\nchangetype: modify\n\
    replace: msDS-SupportedEncryptionTypes\nmsDS-SupportedEncryptionTypes: 24\n-\n\
    replace: userPrincipalName\nuserPrincipalName: kafka/localhost@AD.TEST\n";

pub(crate) struct Samba {
    folder: PathBuf,
    _process: Jvm,
}

impl Samba {
    /// Creates the user and `kafka/localhost`, with a keytab for each. Only the KDC runs, without DNS, LDAP or SMB.
    pub(crate) fn start(folder: &Path, [kdc, kpasswd]: [SocketAddr; 2], user: &str) -> Self {
        need(&["samba", "samba-tool", "ldbmodify"], "sh tests/install.sh release");
        fs::create_dir_all(folder.join("run")).expect("a folder for Samba");
        fs::write(folder.join("account.ldif"), SERVICE_ACCOUNT).expect("a written file");
        let path = folder.display();
        let options = [
            "interfaces=127.0.0.1".to_owned(),
            "bind interfaces only=yes".to_owned(),
            "server services=kdc".to_owned(),
            "vfs objects=dfs_samba4 acl_xattr xattr_tdb".to_owned(),
            format!("krb5 port={}", kdc.port()),
            format!("kpasswd port={}", kpasswd.port()),
            format!("pid directory={path}/run"),
            format!("log file={path}/log"),
        ];
        let provision = format!(
            "samba-tool domain provision -s /dev/null --targetdir={path} --realm=AD.TEST --domain=AD --server-role=dc \
             --dns-backend=NONE --host-name=dc1 --host-ip=127.0.0.1 --adminpass={PASSWORD}"
        );
        run_offline(folder, &provision, &options.map(|option| format!("--option={option}")));
        let tool = |words: &str| run_offline(folder, &format!("samba-tool {words} -s etc/smb.conf"), &[]);
        tool(&format!("user create {user} {PASSWORD}"));
        tool(&format!("user create svc-kafka {PASSWORD}"));
        tool("spn add kafka/localhost svc-kafka");
        run_offline(folder, "ldbmodify -H private/sam.ldb account.ldif", &[]);
        // The salt of the keys depends on the principal.
        tool(&format!("user setpassword svc-kafka --newpassword={PASSWORD}-2"));
        tool("domain exportkeytab kafka.keytab --principal=kafka/localhost");
        tool(&format!("domain exportkeytab {user}.keytab --principal={user}"));
        let mut samba = mortal("samba");
        samba
            .args(["-i", "-M", "single", "--debug-stdout", "-s"])
            .arg(folder.join("etc/smb.conf"));
        let mut process = Jvm::start(samba, &folder.join("samba.log"));
        eventually(PATIENCE, || {
            assert!(process.ended().is_none(), "Samba has exited: {path}/samba.log");
            TcpStream::connect(kdc).map_err(|error| format!("Samba doesn't listen ({error}): {path}/samba.log"))
        });
        Self {
            folder: folder.to_owned(),
            _process: process,
        }
    }

    pub(crate) fn keytab(&self, user: &str) -> PathBuf {
        self.folder.join(format!("{user}.keytab"))
    }
}

/// Without a network, Samba's tools can't ask DNS.
fn run_offline(folder: &Path, words: &str, more: &[String]) {
    let output = Command::new("unshare")
        .arg("--net")
        .args(words.split(' '))
        .args(more)
        .current_dir(folder)
        .output();
    let output = output.expect("unshare starts");
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr).replace(PASSWORD, "***")
    );
}
