//! Fuzzes the reader of `server.log`. Every quote is short, and lacks the password of the node.

#![no_main]

mod memory;

use kraft_check::kafka::server_log::masking::Secrets;
use kraft_check::kafka::server_log::{CAUSES_MAX, TEXT_MAX, latest_start};
use libfuzzer_sys::fuzz_target;

const PASSWORD: &str = "hushhush";

fuzz_target!(|bytes: &[u8]| {
    let secrets = Secrets::of([("ssl.key.password".to_owned(), PASSWORD.to_owned())]);
    let Ok(start) = latest_start(&String::from_utf8_lossy(bytes), &[2], &secrets) else {
        return;
    };
    assert!(start.error.is_none() || start.previous_error.is_none());
    assert!(start.later_output.is_none_or(|line| !line.contains(PASSWORD)));
    for quote in start.error.iter().chain(&start.context).chain(&start.previous_error) {
        assert!(quote.causes.len() <= CAUSES_MAX);
        for text in quote.causes.iter().chain(&quote.time).chain([&quote.message]) {
            assert!(text.chars().count() <= TEXT_MAX && !text.contains(PASSWORD), "{text:?}");
        }
    }
});
