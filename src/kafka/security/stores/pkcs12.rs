//! PKCS#12 (RFC 7292), the default format of `keytool` since Java 9 and the format of `openssl pkcs12 -export`.

use der::asn1::{ContextSpecific, ObjectIdentifier, OctetString};
use der::{Any, Decode, Encode, Reader, Sequence, SliceReader, Tagged};
use pkcs12::cms::content_info::ContentInfo;
use pkcs12::safe_bag::SafeContents;
use pkcs12::{CertBag, Pfx, SafeBag};
use rustls::pki_types::CertificateDer;
use x509_cert::spki::AlgorithmIdentifierOwned;

use crate::kafka::security::Secret;
use crate::kafka::security::stores::chains::Issuers;
use crate::kafka::security::stores::passwords::{Failure, Rounds, decode, plain_key, private_key};
use crate::kafka::security::stores::{
    CONVERT, Contents, ENTRIES_MAX, Store, StoreError, StoreErrorSource, StorePurpose, ber, broken, too_many_rounds,
    unusable,
};

const DATA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.7.1");
const ENCRYPTED_DATA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.7.6");
const FRIENDLY_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.9.20");
const LOCAL_KEY_ID: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.9.21");
/// Java's attribute of a trusted certificate.
const TRUSTED_KEY_USAGE: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.113894.746875.1.1");

/// `EncryptedData` of RFC 5652. The type of the crate `cms` can't read encrypted bytes in pieces.
#[derive(Sequence)]
struct EncryptedData {
    version: u8,
    content: EncryptedContent,
    attributes: Option<Any>,
}

#[derive(Sequence)]
struct EncryptedContent {
    kind: ObjectIdentifier,
    algorithm: AlgorithmIdentifierOwned,
    bytes: Any,
}

/// As in Java, integrity isn't verified without a password.
pub(crate) fn open(store: &Store, purpose: StorePurpose) -> Result<Contents, StoreError> {
    let rounds = Rounds::default();
    let password = store.password.as_ref().map(Secret::expose);
    let pfx: Pfx = decode(&store.bytes).map_err(|failure| match store_error(failure, store) {
        StoreError(_, reason) if ber::to_der(&store.bytes).is_none() => broken(reason),
        error => error,
    })?;
    let content = data(&pfx.auth_safe).map_err(|failure| store_error(failure, store))?;
    let mac = pfx.mac_data.as_ref().zip(password);
    if let Some((mac, password)) = mac {
        rounds
            .verify(mac, &content, password)
            .map_err(|failure| match failure {
                // Conversion doesn't help, because keytool can't read such a store either.
                Failure::Unsupported(name) => unusable(format!(
                    "has an unsupported integrity check ({name}), so export it again with -macalg sha256"
                )),
                failure => store_error(failure, store),
            })?;
    }
    let bags = bags(&content, password.unwrap_or_default(), &rounds).map_err(|failure| match failure {
        Failure::WrongPassword if mac.is_some() => {
            unusable("has a second password for its certificates, so export it again with one password")
        }
        failure => store_error(failure, store),
    })?;
    if bags.len() > ENTRIES_MAX {
        return Err(unusable(format!("has more than {ENTRIES_MAX} entries")));
    }
    contents(&bags, store, purpose, &rounds)
}

fn contents(bags: &[SafeBag], store: &Store, purpose: StorePurpose, rounds: &Rounds) -> Result<Contents, StoreError> {
    let to_error = |failure| store_error(failure, store);
    let certificates = certificates(bags).map_err(to_error)?;
    let issuers = Issuers::among(certificates.iter().map(|(_, certificate)| certificate));
    let mut contents = Contents::default();
    // Secret keys and revocation lists aren't needed.
    let key_bags = [pkcs12::PKCS_12_KEY_BAG_OID, pkcs12::PKCS_12_PKCS8_KEY_BAG_OID];
    for bag in bags.iter().filter(|bag| key_bags.contains(&bag.bag_id)) {
        let leaf = [LOCAL_KEY_ID, FRIENDLY_NAME].into_iter().find_map(|name| {
            let value = attribute(bag, name)?;
            certificates
                .iter()
                .find(|(other, _)| attribute(other, name) == Some(value))
                .map(|(_, leaf)| leaf)
        });
        if purpose == StorePurpose::Trust {
            contents.own.extend(leaf.cloned());
            continue;
        }
        let bytes = value(bag).map_err(to_error)?;
        let key = if bag.bag_id == pkcs12::PKCS_12_KEY_BAG_OID {
            contents.unencrypted_keys += 1;
            plain_key(&bytes).ok_or_else(|| to_error(Failure::Malformed))?
        } else {
            private_key(&bytes, store.password_of_key(), rounds).map_err(|failure| match failure {
                Failure::WrongPassword => store.wrong_key_password(),
                failure => to_error(failure),
            })?
        };
        contents
            .keys
            .push((key, leaf.map_or_default(|leaf| issuers.chain(leaf))));
    }
    for (bag, certificate) in &certificates {
        let is_trusted = attribute(bag, TRUSTED_KEY_USAGE).is_some();
        if is_trusted {
            &mut contents.trusted
        } else {
            &mut contents.others
        }
        .push(certificate.clone());
    }
    Ok(contents)
}

fn store_error(failure: Failure, store: &Store) -> StoreError {
    match failure {
        Failure::WrongPassword if store.password.is_none() => StoreError(
            StoreErrorSource::Password,
            "required, because the store is encrypted".to_owned(),
        ),
        Failure::WrongPassword => StoreError(
            StoreErrorSource::Password,
            "wrong password, or the store is damaged".to_owned(),
        ),
        Failure::Unsupported(name) => unusable(format!(
            "has unsupported encryption ({name}). If Java can read it, {CONVERT}"
        )),
        Failure::TooManyRounds => too_many_rounds(),
        Failure::Malformed => unusable(format!("isn't a valid PKCS12 store (if Java can read it, {CONVERT})")),
    }
}

fn data(part: &ContentInfo) -> Result<Vec<u8>, Failure> {
    if part.content_type != DATA {
        return Err(Failure::Malformed);
    }
    Ok(part.content.decode_as::<OctetString>()?.as_bytes().to_vec())
}

/// The entries of all parts of the store. Private keys are still encrypted.
fn bags(content: &[u8], password: &str, rounds: &Rounds) -> Result<Vec<SafeBag>, Failure> {
    let mut bags = Vec::new();
    for part in decode::<Vec<ContentInfo>>(content)? {
        bags.extend(if part.content_type == ENCRYPTED_DATA {
            let EncryptedContent { algorithm, bytes, .. } = part.content.decode_as::<EncryptedData>()?.content;
            rounds.decrypt(&algorithm, &joined(&bytes)?, password, |bags| {
                decode::<SafeContents>(bags).ok()
            })?
        } else {
            decode(&data(&part)?)?
        });
    }
    Ok(bags)
}

/// The bytes of an octet string with an implicit tag.
fn joined(string: &Any) -> der::Result<Vec<u8>> {
    if !string.tag().is_constructed() {
        return Ok(string.value().to_vec());
    }
    let mut pieces = SliceReader::new(string.value())?;
    let mut bytes = Vec::new();
    while !pieces.is_finished() {
        bytes.extend(OctetString::decode(&mut pieces)?.as_bytes());
    }
    Ok(bytes)
}

fn certificates(bags: &[SafeBag]) -> Result<Vec<(&SafeBag, CertificateDer<'static>)>, Failure> {
    let mut certificates = Vec::new();
    for bag in bags.iter().filter(|bag| bag.bag_id == pkcs12::PKCS_12_CERT_BAG_OID) {
        let CertBag { cert_id, cert_value } = CertBag::from_der(&value(bag)?)?;
        if cert_id != pkcs12::PKCS_12_X509_CERT_OID {
            return Err(Failure::Malformed);
        }
        certificates.push((bag, cert_value.as_bytes().to_vec().into()));
    }
    Ok(certificates)
}

fn value(bag: &SafeBag) -> Result<Vec<u8>, Failure> {
    Ok(ContextSpecific::<Any>::from_der(&bag.bag_value)?.value.to_der()?)
}

fn attribute(bag: &SafeBag, name: ObjectIdentifier) -> Option<&Any> {
    bag.bag_attributes
        .as_ref()?
        .iter()
        .find(|attribute| attribute.oid == name)?
        .values
        .iter()
        .next()
}
