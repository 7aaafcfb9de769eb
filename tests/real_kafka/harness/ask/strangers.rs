//! The referee for access: clients without rights try to read, to delete a topic and to create an ACL.

use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::{
    DeleteTopicsRequest, FetchRequest, SaslAuthenticateRequest, SaslHandshakeRequest, TopicName,
};
use kafka_protocol::protocol::StrBytes;

use super::{ALLOW, DESCRIBE, TOPIC, ask_on, connect, new_acl};

/// It never exists, so a success changes nothing. Kafka checks the permission first.
const ABSENT: &str = "absent";
/// No error, `UNKNOWN_TOPIC_OR_PARTITION`, and `SECURITY_DISABLED`.
const PERMITTED: [i16; 3] = [0, 3, 54];

pub(crate) struct Stranger {
    pub(crate) name: &'static str,
    pub(crate) address: SocketAddr,
    /// With TLS, a PEM file with the key and the certificate.
    pub(crate) keys: Option<PathBuf>,
    /// The user and the password for PLAIN.
    pub(crate) login: Option<(&'static str, &'static str)>,
}

/// Sentences such as "guest may read".
pub(crate) fn rights(strangers: &[Stranger]) -> BTreeSet<String> {
    let of_each = strangers.iter().flat_map(|stranger| {
        let permitted = match &stranger.keys {
            Some(keys) => stranger.attempts(&mut Tls::open(stranger.address, keys)),
            None => connect(stranger.address).and_then(|mut stream| stranger.attempts(&mut stream)),
        };
        let permitted = permitted.into_iter().flatten();
        permitted.map(|right| format!("{} may {right}", stranger.name))
    });
    of_each.collect()
}

impl Stranger {
    fn attempts(&self, stream: &mut (impl Read + Write)) -> io::Result<Vec<&'static str>> {
        if let Some((user, password)) = self.login {
            ask_on(
                stream,
                1,
                &SaslHandshakeRequest::default().with_mechanism("PLAIN".into()),
            )?;
            let token = format!("\0{user}\0{password}");
            ask_on(
                stream,
                1,
                &SaslAuthenticateRequest::default().with_auth_bytes(token.into()),
            )?;
        }
        let name = TopicName(StrBytes::from_static_str(ABSENT));
        let topic = FetchTopic::default()
            .with_topic(name.clone())
            .with_partitions(vec![FetchPartition::default()]);
        let read = ask_on(stream, 10, &FetchRequest::default().with_topics(vec![topic]))?;
        let deletion = DeleteTopicsRequest::default().with_topic_names(vec![name]);
        let deleted = ask_on(stream, 5, &deletion.with_timeout_ms(5_000))?;
        let created = ask_on(stream, 3, &new_acl("User:nobody", TOPIC, "door", DESCRIBE, ALLOW))?;
        let errors = [
            ("read", read.responses[0].partitions[0].error_code),
            ("delete a topic", deleted.responses[0].error_code),
            ("create an ACL", created.results[0].error_code),
        ];
        let permitted = errors.into_iter().filter(|(_, error)| PERMITTED.contains(error));
        Ok(permitted.map(|(right, _)| right).collect())
    }
}

/// OpenSSL also accepts the old certificates of some setups.
struct Tls(Child);

impl Tls {
    fn open(address: SocketAddr, keys: &Path) -> Self {
        let mut client = Command::new("timeout");
        client.args(["20", "openssl", "s_client", "-quiet", "-no_ign_eof", "-nocommands"]);
        client.args(["-cipher", "DEFAULT@SECLEVEL=0", "-connect", &address.to_string()]);
        client.arg("-cert").arg(keys).arg("-key").arg(keys);
        client
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null());
        Self(client.spawn().expect("openssl starts"))
    }
}

impl Read for Tls {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.stdout.as_mut().expect("a pipe").read(buffer)
    }
}

impl Write for Tls {
    fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
        self.0.stdin.as_mut().expect("a pipe").write(buffer)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for Tls {
    fn drop(&mut self) {
        // This closes its input, and so it ends.
        self.0.wait().expect("openssl ends");
    }
}

/// Makes a key and a certificate that it signs itself, with the name of a super user. Returns the file with both.
pub(crate) fn foreign_keys(folder: &Path, user: &str) -> PathBuf {
    let mut parameters = rcgen::CertificateParams::default();
    parameters.distinguished_name.push(rcgen::DnType::CommonName, user);
    let key = rcgen::KeyPair::generate().expect("a key");
    let certificate = parameters.self_signed(&key).expect("a certificate").pem();
    std::fs::write(folder.join("foreign.crt"), &certificate).expect("a file");
    std::fs::write(folder.join("foreign.pem"), key.serialize_pem() + &certificate).expect("a file");
    folder.join("foreign.pem")
}
