//! The subject of a certificate as Kafka sees it: `X500Principal.getName`, which follows RFC 2253.

use der::asn1::{Any, ObjectIdentifier, SetOfVec};
use der::{Decode, Encode, Tag, Tagged};
use x509_cert::attr::AttributeTypeAndValue;

use crate::kafka::security::stores::chains::Names;

/// Java writes every other attribute, such as an email address, as its OID with the encoded value.
const KEYWORDS: [(&str, ObjectIdentifier); 9] = [
    ("CN", ObjectIdentifier::new_unwrap("2.5.4.3")),
    ("C", ObjectIdentifier::new_unwrap("2.5.4.6")),
    ("L", ObjectIdentifier::new_unwrap("2.5.4.7")),
    ("ST", ObjectIdentifier::new_unwrap("2.5.4.8")),
    ("STREET", ObjectIdentifier::new_unwrap("2.5.4.9")),
    ("O", ObjectIdentifier::new_unwrap("2.5.4.10")),
    ("OU", ObjectIdentifier::new_unwrap("2.5.4.11")),
    ("UID", ObjectIdentifier::new_unwrap("0.9.2342.19200300.100.1.1")),
    ("DC", ObjectIdentifier::new_unwrap("0.9.2342.19200300.100.1.25")),
];

/// `None` if the text depends on the version of Java, or if the certificate can't be read.
pub fn subject(certificate: &[u8]) -> Option<String> {
    let parts = Vec::<SetOfVec<AttributeTypeAndValue>>::from_der(Names::of(certificate)?.encoded_subject).ok()?;
    let mut texts = Vec::new();
    for part in parts.iter().rev() {
        let attributes: Option<Vec<String>> = part.iter().map(attribute).collect();
        texts.push(attributes?.join("+"));
    }
    Some(texts.join(","))
}

fn attribute(AttributeTypeAndValue { oid, value }: &AttributeTypeAndValue) -> Option<String> {
    let Some((keyword, _)) = KEYWORDS.iter().find(|(_, known)| known == oid) else {
        let digits: Vec<String> = value.to_der().ok()?.iter().map(|byte| format!("{byte:02x}")).collect();
        return Some(format!("{oid}=#{}", digits.concat()));
    };
    Some(format!("{keyword}={}", escaped(text(value)?)))
}

fn text(value: &Any) -> Option<&str> {
    let text = str::from_utf8(value.value()).ok()?;
    let is_ascii_type = matches!(value.tag(), Tag::PrintableString | Tag::Ia5String | Tag::TeletexString);
    let is_readable = value.tag() == Tag::Utf8String || is_ascii_type && text.is_ascii();
    (is_readable && !text.contains(char::is_control)).then_some(text)
}

fn escaped(text: &str) -> String {
    let inner = text.len() - text.trim_start_matches(' ').len()..text.trim_end_matches(' ').len();
    let mut escaped = String::new();
    for (index, c) in text.char_indices() {
        if ",=+<>#;\"\\".contains(c) || !inner.contains(&index) {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}
