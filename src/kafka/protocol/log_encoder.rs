//! Encodes records and batches like a controller, for simulated nodes and tests.

use crate::kafka::protocol::records::{
    BrokerRegistrationChange, Record, RecordEndpoint, RegisterBroker, RegisterController,
};

/// `metadata.version` 3.7-IV2, the first with log directories in registrations.
const WITH_LOG_DIRS: i16 = 17;
/// `metadata.version` 3.4-IV0, the first with `IsMigratingZkBroker` in registrations.
const WITH_MIGRATION: i16 = 8;
/// `metadata.version` 3.3-IV3, the first with `InControlledShutdown` in registrations.
const WITH_SHUTDOWN: i16 = 7;
/// Producer id, producer epoch and base sequence, each −1.
const NO_PRODUCER: [u8; 14] = [0xff; 14];
/// Version and type, two bytes each.
type ControlKey = [u8; 4];

/// Encodes one batch. `records` must not be empty, and can't mix control records with others. `metadata_version`
/// determines the versions of registration records (`MetadataVersion.java`). Fields that a version doesn't have are
/// omitted. [`Record::Other`] is written without fields.
pub fn encode_batch(
    base_offset: i64,
    leader_epoch: i32,
    timestamp: i64,
    records: &[Record],
    metadata_version: i16,
) -> Vec<u8> {
    let mut body = Vec::new();
    let mut is_control = false;
    for (delta, record) in (0_i64..).zip(records) {
        let (key, value) = encode_record(record, metadata_version);
        is_control |= key.is_some();
        // Attributes and timestamp delta
        let mut record_bytes = vec![0, 0];
        zigzag(&mut record_bytes, delta);
        match key {
            Some(key) => bytes(&mut record_bytes, &key),
            None => zigzag(&mut record_bytes, -1),
        }
        bytes(&mut record_bytes, &value);
        record_bytes.push(0); // Headers
        bytes(&mut body, &record_bytes);
    }
    let count = i32::try_from(records.len()).unwrap_or(i32::MAX);
    let mut crc_input = Vec::with_capacity(40 + body.len());
    crc_input.extend(if is_control { [0, 0x20] } else { [0, 0] });
    crc_input.extend((count - 1).to_be_bytes());
    crc_input.extend(timestamp.to_be_bytes());
    crc_input.extend(timestamp.to_be_bytes());
    crc_input.extend(NO_PRODUCER);
    crc_input.extend(count.to_be_bytes());
    crc_input.extend(body);
    let length = i32::try_from(9 + crc_input.len()).unwrap_or(i32::MAX);
    let mut batch = Vec::with_capacity(21 + crc_input.len());
    batch.extend(base_offset.to_be_bytes());
    batch.extend(length.to_be_bytes());
    batch.extend(leader_epoch.to_be_bytes());
    batch.push(2); // Magic
    batch.extend(crc32c::crc32c(&crc_input).to_be_bytes());
    batch.extend(crc_input);
    batch
}

/// Returns the key, which only control records have, and the value.
fn encode_record(record: &Record, metadata_version: i16) -> (Option<ControlKey>, Vec<u8>) {
    let encode_control = |kind: u8, rest: &[u8]| (Some([0, 0, 0, kind]), [&[0, 0], rest, &[0]].concat());
    let encode_data = |key: u32, version: u32, rest: &[u8]| {
        let mut value = vec![1];
        varint(&mut value, u64::from(key));
        varint(&mut value, u64::from(version));
        value.extend(rest);
        (None, value)
    };
    let encode_broker =
        |key, id: i32, epoch: i64| encode_data(key, 0, &[&id.to_be_bytes()[..], &epoch.to_be_bytes(), &[0]].concat());
    match record {
        Record::RegisterBroker(registration) => {
            let version = match metadata_version {
                WITH_LOG_DIRS.. => 3,
                WITH_MIGRATION.. => 2,
                WITH_SHUTDOWN.. => 1,
                _ => 0,
            };
            encode_data(0, version, &register_broker(registration, version))
        }
        Record::UnregisterBroker { id, epoch } => encode_broker(1, *id, *epoch),
        Record::FenceBroker { id, epoch } => encode_broker(7, *id, *epoch),
        Record::UnfenceBroker { id, epoch } => encode_broker(8, *id, *epoch),
        Record::FeatureLevel { name, level } => {
            let mut fields = Vec::new();
            text(&mut fields, name);
            fields.extend(level.to_be_bytes());
            fields.push(0);
            encode_data(12, 0, &fields)
        }
        Record::BrokerRegistrationChange(change) => {
            // The lowest version that has the changed fields (`ReplicationControlManager.java`).
            let version = if change.log_dirs.is_empty() {
                u32::from(change.in_controlled_shutdown.is_some())
            } else {
                2
            };
            encode_data(17, version, &registration_change(change))
        }
        Record::NoOp => encode_data(20, 0, &[0]),
        Record::ZkMigrationState(state) => encode_data(21, 0, &[state.cast_unsigned(), 0]),
        Record::BeginTransaction => encode_data(23, 0, &[0]),
        Record::EndTransaction => encode_data(24, 0, &[0]),
        Record::AbortTransaction => encode_data(25, 0, &[0]),
        Record::RegisterController(registration) => encode_data(27, 0, &register_controller(registration)),
        Record::UnregisterController(id) => encode_data(29, 0, &[&id.to_be_bytes()[..], &[0]].concat()),
        Record::Content(key, fields) => encode_data(*key, 0, fields),
        Record::Other(key) => encode_data(*key, 0, &[0]),
        // The lists of voters are empty, because the parser ignores them.
        Record::LeaderChange { leader } => encode_control(2, &[&leader.to_be_bytes()[..], &[1, 1]].concat()),
        Record::SnapshotHeader { last_contained } => encode_control(3, &last_contained.to_be_bytes()),
        Record::SnapshotFooter => encode_control(4, &[]),
        Record::KraftVersion(version) => encode_control(5, &version.to_be_bytes()),
        Record::Voters(ids) => {
            let mut voters = Vec::new();
            // No directory id, no endpoints, and support for the KRaft versions 0 to 1.
            let encode_voter = |id: &i32| [&id.to_be_bytes()[..], &[0; 16], &[1, 0, 0, 0, 1, 0, 0]].concat();
            list(&mut voters, ids, |voters, id| voters.extend(encode_voter(id)));
            encode_control(6, &voters)
        }
    }
}

fn register_broker(registration: &RegisterBroker, version: u32) -> Vec<u8> {
    let mut fields = registration.id.to_be_bytes().to_vec();
    if version >= 2 {
        fields.push(u8::from(registration.is_migrating_zk_broker));
    }
    fields.extend(registration.incarnation);
    fields.extend(registration.epoch.to_be_bytes());
    endpoints_and_features(&mut fields, &registration.endpoints, &registration.features);
    fields.push(0); // Rack
    fields.push(u8::from(registration.fenced));
    if version >= 1 {
        fields.push(u8::from(registration.in_controlled_shutdown));
    }
    let log_dirs = (version >= 3).then(|| uuids(&registration.log_dirs)).flatten();
    tags(&mut fields, &[(0, log_dirs)]);
    fields
}

fn registration_change(change: &BrokerRegistrationChange) -> Vec<u8> {
    let mut fields = [&change.id.to_be_bytes()[..], &change.epoch.to_be_bytes()].concat();
    let encode_flag = |flag: Option<bool>| flag.map(|flag| vec![if flag { 1 } else { 0xff }]);
    let tagged_fields = [
        (0, encode_flag(change.fenced)),
        (1, encode_flag(change.in_controlled_shutdown)),
        (2, uuids(&change.log_dirs)),
    ];
    tags(&mut fields, &tagged_fields);
    fields
}

fn register_controller(registration: &RegisterController) -> Vec<u8> {
    let mut fields = registration.id.to_be_bytes().to_vec();
    fields.extend(registration.incarnation);
    fields.push(u8::from(registration.zk_migration_ready));
    endpoints_and_features(&mut fields, &registration.endpoints, &registration.features);
    fields.push(0);
    fields
}

fn endpoints_and_features(fields: &mut Vec<u8>, endpoints: &[RecordEndpoint], features: &[(String, i16, i16)]) {
    list(fields, endpoints, |fields, endpoint| {
        text(fields, &endpoint.name);
        text(fields, &endpoint.host);
        fields.extend(endpoint.port.to_be_bytes());
        fields.extend(endpoint.security_protocol.to_be_bytes());
        fields.push(0);
    });
    list(fields, features, |fields, (name, lowest, highest)| {
        text(fields, name);
        fields.extend(lowest.to_be_bytes());
        fields.extend(highest.to_be_bytes());
        fields.push(0);
    });
}

/// Encodes the value of a tagged field. Returns `None` for an empty list, which omits the field.
fn uuids(ids: &[[u8; 16]]) -> Option<Vec<u8>> {
    let mut value = Vec::new();
    list(&mut value, ids, |value, id| value.extend(id));
    (!ids.is_empty()).then_some(value)
}

fn tags(fields: &mut Vec<u8>, tagged_fields: &[(u64, Option<Vec<u8>>)]) {
    let present_fields = || {
        tagged_fields
            .iter()
            .filter_map(|(tag, value)| Some((*tag, value.as_ref()?)))
    };
    varint(fields, present_fields().count() as u64);
    for (tag, value) in present_fields() {
        varint(fields, tag);
        varint(fields, value.len() as u64);
        fields.extend(value);
    }
}

pub(crate) fn list<T>(fields: &mut Vec<u8>, elements: &[T], write: impl Fn(&mut Vec<u8>, &T)) {
    varint(fields, elements.len() as u64 + 1);
    for element in elements {
        write(fields, element);
    }
}

pub fn text(fields: &mut Vec<u8>, text: &str) {
    varint(fields, text.len() as u64 + 1);
    fields.extend(text.as_bytes());
}

/// Writes the length as a zigzag varint, as in record batches.
fn bytes(buffer: &mut Vec<u8>, bytes: &[u8]) {
    zigzag(buffer, i64::try_from(bytes.len()).unwrap_or(i64::MAX));
    buffer.extend(bytes);
}

fn zigzag(buffer: &mut Vec<u8>, value: i64) {
    varint(buffer, ((value << 1) ^ (value >> 63)).cast_unsigned());
}

fn varint(buffer: &mut Vec<u8>, mut value: u64) {
    while value > 0x7f {
        buffer.push(u8::try_from(value & 0x7f).unwrap_or_default() | 0x80);
        value >>= 7;
    }
    buffer.push(u8::try_from(value).unwrap_or_default());
}
