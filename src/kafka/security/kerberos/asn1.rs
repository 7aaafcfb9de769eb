//! The part of ASN.1 that Kerberos messages use, in DER.

use std::collections::BTreeMap;
use std::time::SystemTime;

use der::asn1::GeneralizedTime;
use der::{Decode, Encode};

use crate::kafka::security::stores::der::{INTEGER, OCTET_STRING, SEQUENCE, read, write};

const BIT_STRING: u8 = 0x03;
const GENERAL_STRING: u8 = 0x1b;
/// Constructed tags. Their low bits are the number of the field or message.
const CONTEXT: u8 = 0xa0;
const APPLICATION: u8 = 0x60;

/// The fields of a sequence by their numbers.
pub struct Fields<'a>(BTreeMap<u8, &'a [u8]>);

impl<'a> Fields<'a> {
    pub fn of_sequence(bytes: &'a [u8]) -> Option<Self> {
        let field = |element: &'a [u8]| {
            let tag = *element.first()?;
            Some((tag ^ CONTEXT, read(element, tag)?.0))
        };
        Some(Self(elements(bytes)?.into_iter().map(field).collect::<Option<_>>()?))
    }

    /// Returns `None` for another type of message.
    pub fn of_message(bytes: &'a [u8], kind: u8) -> Option<Self> {
        Self::of_sequence(read(bytes, APPLICATION | kind)?.0)
    }

    pub fn get(&self, number: u8) -> Option<&'a [u8]> {
        self.0.get(&number).copied()
    }

    /// Reads a number of 32 bits, with or without a sign.
    pub fn number(&self, number: u8) -> Option<i32> {
        let (bytes, _) = read(self.get(number)?, INTEGER)?;
        let sign = if *bytes.first()? < 0x80 { 0 } else { -1 };
        (bytes.len() <= 5).then(|| bytes.iter().fold(sign, |value, byte| value << 8 | i32::from(*byte)))
    }

    pub fn bytes(&self, number: u8) -> Option<&'a [u8]> {
        Some(read(self.get(number)?, OCTET_STRING)?.0)
    }

    pub fn text(&self, number: u8) -> Option<String> {
        string(self.get(number)?)
    }

    pub fn texts(&self, number: u8) -> Option<Vec<String>> {
        elements(self.get(number)?)?.into_iter().map(string).collect()
    }

    pub fn time(&self, number: u8) -> Option<SystemTime> {
        Some(GeneralizedTime::from_der(self.get(number)?).ok()?.into())
    }
}

fn string(bytes: &[u8]) -> Option<String> {
    Some(String::from_utf8_lossy(read(bytes, GENERAL_STRING)?.0).into_owned())
}

/// The values in a sequence, with their tags.
pub fn elements(bytes: &[u8]) -> Option<Vec<&[u8]>> {
    let (mut rest, _) = read(bytes, SEQUENCE)?;
    let mut elements = Vec::new();
    while let Some(tag) = rest.first() {
        let (_, after) = read(rest, *tag)?;
        elements.push(rest.get(..rest.len() - after.len())?);
        rest = after;
    }
    Some(elements)
}

pub fn message(kind: u8, fields: &[Vec<u8>]) -> Vec<u8> {
    write(APPLICATION | kind, &[&sequence(fields)])
}

pub fn sequence(elements: &[Vec<u8>]) -> Vec<u8> {
    write(SEQUENCE, &[&elements.concat()])
}

pub fn field(number: u8, value: &[u8]) -> Vec<u8> {
    write(CONTEXT | number, &[value])
}

pub fn text(text: &str) -> Vec<u8> {
    write(GENERAL_STRING, &[text.as_bytes()])
}

pub fn bytes(bytes: &[u8]) -> Vec<u8> {
    write(OCTET_STRING, &[bytes])
}

pub fn integer(number: impl Into<i64>) -> Vec<u8> {
    let bytes = number.into().to_be_bytes();
    let is_redundant = |pair: &&[u8]| matches!(pair, [0, 0..=0x7f] | [0xff, 0x80..=0xff]);
    let start = bytes.windows(2).take_while(is_redundant).count();
    write(INTEGER, &[bytes.get(start..).unwrap_or_default()])
}

pub fn flags(flags: u32) -> Vec<u8> {
    const UNUSED_BITS: u8 = 0;
    write(BIT_STRING, &[&[UNUSED_BITS], &flags.to_be_bytes()])
}

/// Empty before 1970 and after the year 9999, which every server refuses.
pub fn time(time: SystemTime) -> Vec<u8> {
    let encoded = GeneralizedTime::from_system_time(time).and_then(|time| time.to_der());
    encoded.unwrap_or_default()
}
