//! Fuzzes Kafka responses. Memory stays bounded.
//! Input: API key and version, one byte each, then the response without its correlation id.

#![no_main]

mod memory;

use std::path::PathBuf;
use std::sync::LazyLock;
use std::{env, fs};

use bytes::{BufMut, BytesMut};
use libfuzzer_sys::{Corpus, fuzz_target};
use support::apis::{Api, CORRELATION_ID, all};

/// By the first two bytes of the input.
static RESPONSES: LazyLock<Vec<([u8; 2], Api)>> = LazyLock::new(|| {
    let byte = |number: i16| u8::try_from(number).expect("a small number");
    all()
        .into_iter()
        .map(|api| ([byte(api.key), byte(api.version)], api))
        .collect()
});

fuzz_target!(init: write_seeds(), |bytes: &[u8]| -> Corpus {
    let Some((head, body)) = bytes.split_first_chunk() else { return Corpus::Reject };
    let Some((_, api)) = RESPONSES.iter().find(|(known, _)| known == head) else { return Corpus::Reject };
    let mut frame = BytesMut::new();
    frame.put_i32(CORRELATION_ID);
    frame.extend_from_slice(body);
    let _ = api.read(&frame.freeze());
    Corpus::Keep
});

/// Writes seeds for every API and version. Recordings of real nodes only cover some versions.
fn write_seeds() {
    let Some(folder) = env::var_os("FUZZ_SEEDS").map(PathBuf::from) else {
        return;
    };
    for (head, api) in RESPONSES.iter() {
        for numbers in [&[][..], &[1], &[1, 2, 3, 4]] {
            let seed = [&head[..], &api.make(numbers)[4..]].concat();
            fs::write(
                folder.join(format!("made-{}-{}-{}", api.name, api.version, numbers.len())),
                seed,
            )
            .expect("a seed");
        }
    }
}
