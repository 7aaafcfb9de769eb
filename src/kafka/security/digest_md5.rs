//! DIGEST-MD5 (RFC 2831), with which a node logs in at ZooKeeper. It never sends the password.

use md5::{Digest as _, Md5};

use crate::kafka::security::Secret;

/// Every ZooKeeper server has this realm, and uses it as its host name (`SecurityUtils.java`).
const REALM: &str = "zk-sasl-md5";
const URI: &str = "zookeeper/zk-sasl-md5";

pub(super) struct DigestExchange {
    user: String,
    password: Secret,
    realm: &'static str,
    uri: &'static str,
    own_nonce: String,
    /// The last message of a server that knows the password. `None` before its challenge.
    proof: Option<String>,
}

impl DigestExchange {
    /// The nonce must never be reused.
    pub(super) fn new(user: String, password: Secret, own_nonce: String) -> Self {
        Self {
            user,
            password,
            realm: REALM,
            uri: URI,
            own_nonce,
            proof: None,
        }
    }

    /// Returns the response to the challenge, and then `None`. The error says what the server has sent.
    pub(super) fn next(&mut self, message: &[u8]) -> Result<Option<Vec<u8>>, &'static str> {
        let message = String::from_utf8_lossy(message);
        if let Some(proof) = &self.proof {
            return (message == *proof)
                .then_some(None)
                .ok_or("no proof that it knows the password");
        }
        let nonce = message
            .split(',')
            .find_map(|it| it.trim().strip_prefix("nonce=\"")?.strip_suffix('"'));
        let nonce = nonce.ok_or("no challenge")?;
        self.proof = Some(format!("rspauth={}", self.digest(nonce, "")));
        let user = self.user.replace('\\', "\\\\").replace('"', "\\\"");
        let response = format!(
            "charset=utf-8,username=\"{user}\",realm=\"{}\",nonce=\"{nonce}\",nc=00000001,cnonce=\"{}\",\
             digest-uri=\"{}\",response={},qop=auth",
            self.realm,
            self.own_nonce,
            self.uri,
            self.digest(nonce, "AUTHENTICATE"),
        );
        Ok(Some(response.into_bytes()))
    }

    /// Section 2.1.2.1.
    fn digest(&self, nonce: &str, method: &str) -> String {
        let Self { uri, own_nonce, .. } = self;
        let login = [&self.user, self.realm, self.password.expose()].map(as_hashed);
        let secret = Md5::digest(login.join(&b':'));
        let session = hex_digest([&secret[..], format!(":{nonce}:{own_nonce}").as_bytes()].concat());
        let request = hex_digest(format!("{method}:{uri}"));
        hex_digest(format!("{session}:{nonce}:00000001:{own_nonce}:auth:{request}"))
    }
}

/// A text counts as ISO-8859-1 if all its characters fit, and otherwise as UTF-8.
fn as_hashed(text: &str) -> Vec<u8> {
    let narrow: Option<Vec<u8>> = text.chars().map(|it| u8::try_from(it).ok()).collect();
    narrow.unwrap_or_else(|| text.as_bytes().to_vec())
}

fn hex_digest(data: impl AsRef<[u8]>) -> String {
    format!("{:032x}", u128::from_be_bytes(Md5::digest(data).into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exchange_follows_the_example_of_the_rfc() {
        let mut exchange = DigestExchange {
            realm: "elwood.innosoft.com",
            uri: "imap/elwood.innosoft.com",
            ..DigestExchange::new("chris".to_owned(), Secret::new("secret"), "OA6MHXh6VqTrRk".to_owned())
        };
        assert!(exchange.next(b"").is_err());
        let challenge = br#"realm="elwood.innosoft.com",nonce="OA6MG9tEQGm2hh",qop="auth",algorithm=md5-sess"#;
        let response = String::from_utf8(exchange.next(challenge).unwrap().unwrap()).unwrap();
        assert!(response.contains("response=d388dad90d4bbd760a152321f2143af7") && !response.contains("secret"));
        assert!(exchange.next(b"rspauth=0").is_err());
        assert_eq!(exchange.next(b"rspauth=ea40f60335c427b5527b84dbabcdfffd"), Ok(None));
    }
}
