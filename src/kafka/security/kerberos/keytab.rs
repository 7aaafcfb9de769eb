//! Keytabs: files with the keys of users.

use crate::kafka::security::binary::Reader;
use crate::kafka::security::kerberos::crypto::Key;
use crate::kafka::security::kerberos::principal::Principal;

const VERSION: [u8; 2] = [5, 2];

pub struct Entry {
    pub principal: Principal,
    /// Increases with each new password.
    pub version: u32,
    /// `None` if the encryption type isn't supported.
    pub key: Option<Key>,
}

pub fn read(bytes: &[u8]) -> Result<Vec<Entry>, &'static str> {
    let mut reader = Reader(bytes.strip_prefix(&VERSION).ok_or("not a keytab")?);
    let mut entries = Vec::new();
    while let Some(length) = reader.number(4).map(u32::cast_signed).filter(|length| *length != 0) {
        let bytes = usize::try_from(length.unsigned_abs())
            .ok()
            .and_then(|length| reader.take(length));
        // A negative length marks a deleted entry.
        if length > 0 {
            entries.push(bytes.and_then(entry).ok_or("the file is damaged")?);
        }
    }
    Ok(entries)
}

fn entry(bytes: &[u8]) -> Option<Entry> {
    let mut reader = Reader(bytes);
    let names = reader.number(2)?;
    let principal = Principal::read(&mut reader, names, 2)?;
    let _type_and_time = reader.take(8)?;
    let short_version = reader.number(1)?;
    let kind = i32::try_from(reader.number(2)?).ok()?;
    let key = Key::new(kind, reader.data(2)?);
    let version = reader
        .number(4)
        .filter(|version| *version != 0)
        .unwrap_or(short_version);
    Some(Entry {
        principal,
        version,
        key,
    })
}
