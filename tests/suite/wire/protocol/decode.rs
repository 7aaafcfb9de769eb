//! Reads generated, truncated and malformed responses.

use bytes::{BufMut, BytesMut};
use kafka_protocol::messages::{ApiVersionsRequest, DescribeClusterRequest};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::wire::protocol::second_opinion::assert_same_values;
use kraft_check::kafka::ErrorKind;
use kraft_check::kafka::protocol::{ApiRequest, UNSUPPORTED_VERSION, decode, frame_length, read_response};
use support::apis::{CORRELATION_ID, all};
use support::random::config;

proptest! {
    #![proptest_config(config(256))]

    #[test]
    fn responses_match_the_codec(n in vec(any::<u8>(), 0..40)) {
        for api in all() {
            assert_same_values(&api, &api.make(&n));
        }
    }

    #[test]
    fn responses_with_a_wrong_length_are_rejected(n in vec(any::<u8>(), 0..12), extra in 1_usize..9) {
        for api in all() {
            let (whole, name, version) = (api.make(&n), api.name, api.version);
            for end in 0..whole.len() {
                prop_assert!(api.read(&whole.slice(..end)).is_err(), "{name} version {version} cut at {end}");
            }
            let mut longer = BytesMut::from(&whole[..]);
            longer.put_bytes(0, extra);
            prop_assert!(api.read(&longer.freeze()).is_err(), "{name} version {version} with {extra} more bytes");
        }
    }

    #[test]
    fn changed_bytes_never_panic(n in vec(any::<u8>(), 0..12), changes in vec((any::<usize>(), any::<u8>()), 1..6)) {
        for api in all() {
            let mut bytes = BytesMut::from(&api.make(&n)[..]);
            for (at, byte) in &changes {
                let at = 4 + at % (bytes.len() - 4);
                bytes[at] = *byte;
            }
            let _ = api.read(&bytes.freeze());
        }
    }

    #[test]
    fn random_bytes_never_panic(noise in vec(any::<u8>(), 0..200)) {
        for api in all() {
            let _ = api.read(&[&CORRELATION_ID.to_be_bytes()[..], &noise].concat().into());
        }
    }
}

/// KRaft clusters that were upgraded without raising `metadata.version` are healthy.
#[test]
fn requests_that_need_a_higher_metadata_version_are_not_supported_yet() {
    assert_eq!(
        DescribeClusterRequest::error(UNSUPPORTED_VERSION).kind,
        ErrorKind::NotListed
    );
}

/// Without this check, six bytes that announce 2³¹−1 elements would abort the process.
#[test]
fn huge_element_counts_are_rejected() {
    const COUNTS: [&[u8]; 3] = [
        &[0x7f, 0xff, 0xff, 0xff],
        &[0xff, 0xff, 0xff, 0xff, 0x0f],
        &[0xff, 0xff, 0xff, 0xff, 0x07],
    ];
    for api in all() {
        let mut rejected = 0;
        let places = || {
            [0, 1]
                .into_iter()
                .flat_map(|fill| (0..24).map(move |before| (fill, before)))
        };
        for (count, (fill, before)) in COUNTS
            .iter()
            .flat_map(|count| places().map(move |place| (count, place)))
        {
            // Try the count at every offset, because each API has its arrays elsewhere. The bytes before the count
            // are lengths of null or of an empty string.
            let mut bytes = BytesMut::new();
            bytes.put_i32(CORRELATION_ID);
            bytes.put_bytes(fill, before);
            bytes.extend_from_slice(count);
            let error = api.read(&bytes.freeze()).err();
            let announced = |message: &str| ["elements, but only", "field of"].iter().any(|it| message.contains(it));
            rejected += usize::from(error.is_some_and(|error| announced(&error.message)));
        }
        assert!(rejected > 0, "{} version {}", api.name, api.version);
    }
}

#[test]
fn errors_have_a_position() {
    let tagged = |tags: &[u8]| {
        // The correlation id, the error code, an empty array and the throttle time.
        let frame = [&CORRELATION_ID.to_be_bytes()[..], &[0, 0, 1, 0, 0, 0, 0], tags].concat();
        let versions = read_response::<ApiVersionsRequest, _>(&frame, 3, CORRELATION_ID, decode::api_versions);
        versions
            .map(|versions| versions.expect("a supported version").zk_migration_ready)
            .map_err(|it| it.message)
    };
    assert_eq!(tagged(&[1, 3, 1, 1]), Ok(Some(true)));
    assert_eq!(tagged(&[1, 9, 2, 0, 0]), Ok(Some(false)), "unknown fields are skipped");
    for (tags, reason) in [
        (&[1, 3, 2, 1, 1][..], "1 bytes after the end at byte 15"),
        (&[1, 3, 0], "a field of 1 bytes, but only 0 bytes left at byte 14"),
        (&[1, 9, 0x7f], "a field of 127 bytes, but only 0 bytes left at byte 14"),
        (
            &[0xff, 0xff, 0xff, 0xff, 0x1f],
            "a number with more than 32 bits at byte 16",
        ),
        (&[0, 7], "1 bytes after the end at byte 12"),
    ] {
        assert_eq!(
            tagged(tags),
            Err(format!("the response is malformed ({reason})").into())
        );
    }
}

#[test]
fn http_and_tls_responses_are_detected() {
    let kind = |prefix, limit| frame_length(prefix, limit).map_err(|error| error.kind);
    assert_eq!(kind(*b"HTTP", 1 << 20), Err(ErrorKind::WrongTarget));
    assert_eq!(kind([0x15, 3, 3, 0], 1 << 20), Err(ErrorKind::TlsExpected));
    assert_eq!(kind([0, 0, 1, 0], 256), Ok(256));
    assert_eq!(kind([0, 0, 1, 1], 256), Err(ErrorKind::TooLarge));
    assert_eq!(kind([0xff; 4], 256), Err(ErrorKind::Malformed));
}

#[test]
fn responses_to_another_request_are_rejected() {
    let frame = all().remove(0).make(&[1]);
    let error = read_response::<ApiVersionsRequest, _>(&frame, 0, 8, decode::api_versions).expect_err("another id");
    assert_eq!(error.message, "the response has correlation id 7 instead of 8");
}
