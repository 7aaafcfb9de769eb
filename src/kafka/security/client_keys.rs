//! The private keys of a keystore, and which of them a node gets.

use std::sync::Arc;

use rustls::SignatureScheme;
use rustls::client::ResolvesClientCert;
use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use crate::kafka::security::expiry::Expiry;
use crate::kafka::security::stores::chains::{Issuers, Name, Names};
use crate::kafka::security::stores::{Contents, der};

/// The keys of a keystore. The list is never empty, and the leaf comes first in each chain.
#[derive(Debug)]
pub(crate) struct ClientKeys(Vec<Arc<CertifiedKey>>);

impl ClientKeys {
    /// Omits unusable keys. If none remains, returns the reason.
    pub(crate) fn of(contents: &Contents) -> Result<Self, &'static str> {
        let mut reason = "contains no private key";
        let mut keys = Vec::new();
        // With several keys, the certificates of one must not make another look acceptable.
        let issuers = (contents.keys.len() > 1).then(|| Issuers::among(contents.others.iter()));
        for (key, chain) in &contents.keys {
            match certified(key, chain, &contents.others) {
                Ok(mut key) => {
                    if let Some((issuers, leaf)) = issuers.as_ref().zip(key.cert.first())
                        && chain.is_empty()
                    {
                        key.cert = issuers.chain(leaf);
                    }
                    keys.push(key);
                }
                Err(error) => reason = error,
            }
        }
        if keys.is_empty() {
            Err(reason)
        } else {
            Ok(Self(keys.into_iter().map(Arc::new).collect()))
        }
    }

    /// When the certificate of the first key expires.
    pub(crate) fn expiry(&self) -> Option<Expiry> {
        Expiry::of(self.0.first()?.cert.first())
    }

    pub(crate) fn chains(&self) -> impl Iterator<Item = &[CertificateDer<'static>]> {
        self.0.iter().map(|key| key.cert.as_slice())
    }

    /// Whether the choice of the key decides who logs in.
    pub(crate) fn has_several_users(&self) -> bool {
        let mut subjects = self
            .0
            .iter()
            .filter_map(|key| Some(Names::of(key.cert.first()?)?.subject));
        subjects
            .next()
            .is_some_and(|first| subjects.any(|other| other != first))
    }
}

impl ResolvesClientCert for ClientKeys {
    /// As in Java, takes a key from an authority that the node lists. Without one, takes the first key, so that the
    /// node reports why it rejects the certificate.
    ///
    /// Without schemes, the question is about any node, and only has an answer if all keys have the same user.
    fn resolve(&self, authorities: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        if schemes.is_empty() && self.has_several_users() {
            return None;
        }
        let authorities: Vec<Name> = authorities
            .iter()
            .filter_map(|name| Some(Name::read(name)?.0))
            .collect();
        let is_listed =
            |certificate: &CertificateDer| Names::of(certificate).is_some_and(|it| authorities.contains(&it.issuer));
        let rank = |key: &&Arc<CertifiedKey>| {
            (
                key.key.choose_scheme(schemes).is_none(),
                !key.cert.iter().any(is_listed),
            )
        };
        self.0.iter().min_by_key(rank).cloned()
    }

    fn has_certs(&self) -> bool {
        true
    }
}

/// The certificate is in `others` if the store doesn't assign a chain to the key.
fn certified(
    key: &PrivateKeyDer<'_>,
    chain: &[CertificateDer<'static>],
    others: &[CertificateDer<'static>],
) -> Result<CertifiedKey, &'static str> {
    let completed =
        |certificates| der::with_public_key(key, certificates).find_map(|key| any_supported_type(&key).ok());
    let key = any_supported_type(key)
        .ok()
        .or_else(|| completed(chain))
        .or_else(|| completed(others));
    let key =
        key.ok_or("contains no supported private key (RSA with 2048, 3072 or 4096 bits, P-256, P-384 or Ed25519)")?;
    // A certificate contains its encoded public key. Searching for these bytes also works for X.509 version 1,
    // which rustls can't parse but a peer might accept.
    let public_key = key
        .public_key()
        .map(|public_key| public_key.to_vec())
        .filter(|public_key| !public_key.is_empty());
    let is_leaf = |leaf: &CertificateDer<'_>| {
        public_key
            .as_ref()
            .is_some_and(|public_key| leaf.windows(public_key.len()).any(|window| window == public_key))
    };
    let mut chain = if chain.iter().any(is_leaf) { chain } else { others }.to_vec();
    let leaf = chain
        .iter()
        .position(is_leaf)
        .ok_or("contains a private key, but no matching certificate")?;
    if let Some(up_to_leaf) = chain.get_mut(..=leaf) {
        up_to_leaf.rotate_right(1);
    }
    Ok(CertifiedKey::new(chain, key))
}
