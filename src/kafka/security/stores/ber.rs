//! Converts BER to DER. Bouncy Castle and NSS write stores in BER, of which the crate `der` reads only a part.

use crate::kafka::security::stores::der::{self, OCTET_STRING};

const CONSTRUCTED: u8 = 0x20;
const INDEFINITE_LENGTH: u8 = 0x80;
const END_OF_CONTENTS: [u8; 2] = [0, 0];
/// The parameters of a cipher are at level 10.
const DEPTH_MAX: u8 = 24;

/// Returns the first value with definite, minimal lengths, and each octet string in one piece.
pub(crate) fn to_der(bytes: &[u8]) -> Option<Vec<u8>> {
    let (tag, content, _) = value(bytes, DEPTH_MAX)?;
    Some(der::write(tag, &[&content]))
}

/// Returns the tag, the content in DER, and the remaining bytes.
fn value(bytes: &[u8], depth: u8) -> Option<(u8, Vec<u8>, &[u8])> {
    let (&[tag, length], after_header) = bytes.split_first_chunk()?;
    let definite = if length == INDEFINITE_LENGTH {
        None
    } else {
        Some(der::read(bytes, tag)?)
    };
    if tag & CONSTRUCTED == 0 {
        return definite.map(|(content, after)| (tag, content.to_vec(), after));
    }
    let is_string = tag == CONSTRUCTED | OCTET_STRING;
    let mut rest = definite.map_or(after_header, |(content, _)| content);
    let mut content = Vec::new();
    let after = loop {
        let end = match definite {
            Some((_, after)) => rest.is_empty().then_some(after),
            None => rest.strip_prefix(&END_OF_CONTENTS),
        };
        if let Some(after) = end {
            break after;
        }
        let (part_tag, part, after_part) = value(rest, depth.checked_sub(1)?)?;
        content.extend(if is_string {
            part
        } else {
            der::write(part_tag, &[&part])
        });
        rest = after_part;
    };
    Some((if is_string { OCTET_STRING } else { tag }, content, after))
}

#[cfg(test)]
mod tests {
    use super::to_der;

    #[test]
    fn every_encoding_of_a_value_gives_the_same_der() {
        let der = b"\x30\x05\x04\x03abc";
        for ber in [
            &der[..],
            b"\x30\x05\x04\x03abc\n",
            b"\x30\x83\0\0\x06\x04\x81\x03abc",
            b"\x30\x80\x04\x03abc\0\0",
            b"\x30\x09\x24\x07\x04\x01a\x04\x02bc",
            b"\x30\x80\x24\x80\x24\x80\x04\x01a\0\0\x04\x02bc\0\0\0\0",
        ] {
            assert_eq!(to_der(ber).as_deref(), Some(&der[..]), "{ber:?}");
        }
    }

    #[test]
    fn incomplete_and_endless_values_are_rejected() {
        let deep = [b"\x30\x80".repeat(100_000), vec![0; 200_000]].concat();
        for ber in [&b"\x30\x80\x04\x01a"[..], b"\x04\x80a\0\0", b"\x30\x03\x04\x02a", &deep] {
            assert_eq!(to_der(ber), None);
        }
    }
}
