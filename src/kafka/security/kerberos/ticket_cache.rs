//! Ticket caches of the type FILE, as `kinit` writes them.

use std::time::{Duration, SystemTime};

use crate::kafka::security::binary::Reader;
use crate::kafka::security::kerberos::crypto::Key;
use crate::kafka::security::kerberos::messages::Ticket;
use crate::kafka::security::kerberos::principal::Principal;

const VERSION_3: u32 = 0x0503;
const VERSION_4: u32 = 0x0504;

/// Omits tickets with unsupported keys, and the settings that `kinit` stores as tickets.
pub fn read(bytes: &[u8]) -> Result<Vec<Ticket>, &'static str> {
    let mut reader = Reader(bytes);
    let version = reader
        .number(2)
        .filter(|version| [VERSION_3, VERSION_4].contains(version));
    let version = version.ok_or("not a ticket cache")?;
    let mut tickets = Vec::new();
    let mut read = || {
        if version == VERSION_4 {
            let _header = reader.data(2)?;
        }
        let _owner = principal(&mut reader)?;
        while !reader.0.is_empty() {
            add_ticket(&mut tickets, &mut reader, version)?;
        }
        Some(())
    };
    read().ok_or("the file is damaged")?;
    Ok(tickets)
}

/// Returns `None` if the file is damaged.
fn add_ticket(tickets: &mut Vec<Ticket>, reader: &mut Reader<'_>, version: u32) -> Option<()> {
    let client = principal(reader)?;
    let server = principal(reader)?;
    let kind = i32::try_from(reader.number(2)?).ok()?;
    if version == VERSION_3 {
        let _repeated_kind = reader.take(2)?;
    }
    let key = reader.data(4)?;
    let _login_and_start = reader.take(8)?;
    let ends = SystemTime::UNIX_EPOCH + Duration::from_secs(reader.number(4)?.into());
    let _renewal_and_flags = reader.take(9)?;
    for _addresses_and_authorization in 0..2 {
        for _ in 0..reader.number(4)? {
            let _kind = reader.take(2)?;
            reader.data(4)?;
        }
    }
    let encoded = reader.data(4)?.to_owned();
    let _second_ticket = reader.data(4)?;
    tickets.extend(Key::new(kind, key).map(|key| Ticket {
        client,
        server,
        key,
        ends,
        encoded,
    }));
    Some(())
}

fn principal(reader: &mut Reader<'_>) -> Option<Principal> {
    let _kind = reader.take(4)?;
    let names = reader.number(4)?;
    Principal::read(reader, names, 4)
}
