//! Fuzzes batches of the metadata log. Records must survive being written and read again.
//! A wrong CRC is corrected first. Otherwise the fuzzer would never get past the CRC check.

#![no_main]

mod memory;

use std::path::PathBuf;
use std::slice::from_ref;
use std::{env, fs};

use kraft_check::kafka::protocol::{
    Batch, BrokerRegistrationChange, FETCH_MAX, Record, RecordEndpoint, RegisterBroker, RegisterController, batch_size,
    encode_batch,
};
use libfuzzer_sys::{Corpus, fuzz_target};

/// Position of the CRC, and of the first byte that it covers.
const CRC_AT: usize = 17;
const CRC_FROM: usize = 21;
/// The newest `metadata.version` of 3.x.
const LEVEL: i16 = 21;

fuzz_target!(init: { write_seeds(); read_long_logs() }, |bytes: &[u8]| -> Corpus {
    let mut bytes = bytes.to_vec();
    let read = read_all(&mut bytes);
    if read == 0 && bytes.len() > 12 { Corpus::Reject } else { Corpus::Keep }
});

fn read_all(bytes: &mut [u8]) -> usize {
    let mut left = bytes;
    let mut whole = 0;
    while let Ok(Some(size)) = batch_size(left) {
        let Some((one, rest)) = left.split_at_mut_checked(size) else {
            break;
        };
        let crc = crc32c::crc32c(&one[CRC_FROM..]);
        one[CRC_AT..CRC_FROM].copy_from_slice(&crc.to_be_bytes());
        whole += usize::from(read(one));
        left = rest;
    }
    whole
}

fn read(bytes: &[u8]) -> bool {
    let Ok(own) = Batch::read(bytes) else { return false };
    assert!(own.count as usize <= bytes.len() / 7);
    let mut kept = Vec::new();
    for raw in own.records() {
        let Ok(raw) = raw else { return true };
        assert!((own.base_offset..=own.last_offset).contains(&raw.offset));
        match Record::read(&own, &raw) {
            // Only the record type is kept, and control records number their types differently.
            Ok(Record::Other(_)) => {}
            Ok(record) => kept.push(record),
            Err(malformed) => assert!(malformed.at <= bytes.len()),
        }
    }
    for record in kept {
        let written = encode_batch(
            own.base_offset,
            own.leader_epoch,
            own.max_timestamp,
            from_ref(&record),
            LEVEL,
        );
        let again = Batch::read(&written).expect("what is written can be read");
        let raw = again.records().next().expect("one record").expect("a record");
        assert_eq!(Record::read(&again, &raw), Ok(record));
    }
    true
}

fn records() -> [Vec<Record>; 4] {
    let place = RecordEndpoint {
        name: "PLAINTEXT".to_owned(),
        host: "h".to_owned(),
        port: 9092,
        security_protocol: 0,
    };
    let features = || vec![("metadata.version".to_owned(), 1, LEVEL)];
    let broker = RegisterBroker {
        id: 1,
        epoch: 7,
        is_migrating_zk_broker: true,
        endpoints: vec![place.clone()],
        features: features(),
        fenced: true,
        log_dirs: vec![[7; 16]],
        ..RegisterBroker::default()
    };
    let change = BrokerRegistrationChange {
        id: 1,
        epoch: 7,
        fenced: Some(false),
        in_controlled_shutdown: Some(true),
        log_dirs: vec![[7; 16]],
    };
    let controller = RegisterController {
        id: 3001,
        endpoints: vec![place],
        features: features(),
        ..RegisterController::default()
    };
    let name = "metadata.version".to_owned();
    [
        vec![
            Record::BeginTransaction,
            Record::FeatureLevel { name, level: LEVEL },
            Record::ZkMigrationState(2),
        ],
        vec![
            Record::RegisterBroker(broker),
            Record::BrokerRegistrationChange(change),
            Record::NoOp,
        ],
        vec![
            Record::RegisterController(controller),
            Record::UnregisterBroker { id: 1, epoch: 7 },
            Record::FenceBroker { id: 1, epoch: 7 },
            Record::UnfenceBroker { id: 1, epoch: 7 },
            Record::Other(3),
            Record::EndTransaction,
            Record::AbortTransaction,
        ],
        vec![
            Record::LeaderChange { leader: 3001 },
            Record::SnapshotHeader { last_contained: 5 },
            Record::KraftVersion(1),
            Record::Voters(vec![3001, 3002]),
            Record::SnapshotFooter,
        ],
    ]
}

/// Reads responses of the maximum size, which inputs of the fuzzer never reach.
fn read_long_logs() {
    let one = encode_batch(0, 1, 1, &[Record::NoOp], LEVEL);
    let mut short = one.repeat(FETCH_MAX / one.len());
    assert_eq!(read_all(&mut short), FETCH_MAX / one.len());
    drop(short);
    for records in records() {
        let template = encode_batch(0, 1, 1, &records[..1], LEVEL);
        let own = Batch::read(&template).expect("a batch");
        let value = own
            .records()
            .next()
            .expect("one record")
            .expect("a record")
            .value
            .expect("a value");
        let bytes = long(value, own.is_control);
        let own = Batch::read(&bytes).expect("a batch");
        let read = own
            .records()
            .filter(|raw| Record::read(&own, raw.as_ref().expect("a record")).is_ok())
            .count();
        assert_eq!(
            read,
            if own.is_control { 0 } else { own.count as usize },
            "a control record needs a key"
        );
    }
}

/// A batch of the maximum size, filled with copies of this value.
fn long(value: &[u8], is_control: bool) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(FETCH_MAX);
    bytes.resize(61, 0);
    let mut count = 0_u32;
    while bytes.len() + value.len() + 20 < FETCH_MAX {
        let delta = zigzag(count.into());
        let size = 1 + 1 + delta.len() + 1 + zigzag(value.len() as u64).len() + value.len() + 1;
        bytes.extend(zigzag(size as u64));
        bytes.extend([0, 0]); // Attributes, timestamp
        bytes.extend(delta);
        bytes.push(1); // No key
        bytes.extend(zigzag(value.len() as u64));
        bytes.extend(value);
        bytes.push(0); // Headers
        count += 1;
    }
    let length = u32::try_from(bytes.len() - 12).expect("8 MiB");
    bytes[8..12].copy_from_slice(&length.to_be_bytes());
    bytes[16] = 2;
    bytes[22] = if is_control { 0x20 } else { 0 };
    bytes[23..27].copy_from_slice(&(count - 1).to_be_bytes());
    bytes[57..61].copy_from_slice(&count.to_be_bytes());
    let crc = crc32c::crc32c(&bytes[CRC_FROM..]);
    bytes[CRC_AT..CRC_FROM].copy_from_slice(&crc.to_be_bytes());
    bytes
}

/// Encodes a non-negative number as a zigzag varint.
fn zigzag(value: u64) -> Vec<u8> {
    let mut left = value << 1;
    let mut bytes = Vec::new();
    while left > 0x7f {
        bytes.push(u8::try_from(left & 0x7f | 0x80).expect("a byte"));
        left >>= 7;
    }
    bytes.push(u8::try_from(left).expect("a byte"));
    bytes
}

/// Writes seeds that cover every record type.
fn write_seeds() {
    let Some(folder) = env::var_os("FUZZ_SEEDS").map(PathBuf::from) else {
        return;
    };
    let all: Vec<Vec<u8>> = records()
        .iter()
        .map(|records| encode_batch(5, 1, 1_700_000_000_000, records, LEVEL))
        .collect();
    for (seed, number) in all.iter().chain([&all.concat()]).zip(0..) {
        fs::write(folder.join(format!("made-{number}")), seed).expect("a seed");
    }
}
