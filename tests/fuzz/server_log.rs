//! Fuzzes the reader of `server.log`. Every quote is short, and lacks the password of the node.

#![no_main]

mod memory;

use std::time::Duration;

use kraft_check::kafka::server_log::masking::Secrets;
use kraft_check::kafka::server_log::{CAUSES_MAX, LatestStart, TEXT_MAX, Unusable, lasting_error, latest_start};
use libfuzzer_sys::fuzz_target;

const PASSWORD: &str = "hushhush";

fuzz_target!(|bytes: &[u8]| {
    let secrets = Secrets::of([("ssl.key.password".to_owned(), PASSWORD.to_owned())]);
    let text = String::from_utf8_lossy(bytes);
    let lasting = lasting_error(&text, &[2], &secrets, Duration::ZERO).and_then(|start| start.error);
    let start = match latest_start(&text, &[2], &secrets) {
        Ok(start) => start,
        Err(Unusable::UnknownLayout(context)) => LatestStart {
            context,
            ..LatestStart::default()
        },
        Err(Unusable::OfOtherNode(_)) => return,
    };
    assert!(start.later_output.is_none_or(|line| !line.contains(PASSWORD)));
    let errors = [start.error, start.previous_error, lasting];
    for quote in errors.iter().flatten().chain(&start.context) {
        assert!(quote.causes.len() <= CAUSES_MAX);
        for text in quote.causes.iter().chain(&quote.time).chain([&quote.message]) {
            assert!(text.chars().count() <= TEXT_MAX && !text.contains(PASSWORD), "{text:?}");
        }
    }
});
