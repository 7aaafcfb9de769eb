//! Fuzzes recordings. Each one is rejected, or can be judged and survives being written and read again.

#![no_main]

mod evaluated;
mod memory;

use std::str::from_utf8;

use kraft_check::probe::snapshot::recording;
use libfuzzer_sys::{Corpus, fuzz_target};

fuzz_target!(|bytes: &[u8]| -> Corpus {
    // Recordings are read as strings.
    let Ok(text) = from_utf8(bytes) else {
        return Corpus::Reject;
    };
    if let Ok(snapshot) = recording::read(text) {
        let written = recording::write(&snapshot);
        let again = recording::read(&written).expect("what is written can be read");
        assert_eq!(recording::write(&again), written);
        evaluated::judge(&snapshot);
    }
    Corpus::Keep
});
