//! Names of users, nodes and KDCs, such as `kafka/b1.example.com@EXAMPLE.COM`.

use std::fmt;

use crate::kafka::security::binary::Reader;

/// The first part of a KDC's name.
const KDC: &str = "krbtgt";
/// The maximum length of a principal in messages, in characters.
const LENGTH_MAX: usize = 200;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Principal {
    pub names: Vec<String>,
    pub realm: String,
}

impl Principal {
    pub fn new(names: &[&str], realm: &str) -> Self {
        Self {
            names: names.iter().map(|name| (*name).to_owned()).collect(),
            realm: realm.to_owned(),
        }
    }

    /// Reads a principal with `count` names from a file. Each length has `size` bytes.
    pub(crate) fn read(reader: &mut Reader<'_>, count: u32, size: usize) -> Option<Self> {
        let mut text = || Some(String::from_utf8_lossy(reader.data(size)?).into_owned());
        let realm = text()?;
        let names = (0..count).map(|_| text()).collect::<Option<_>>()?;
        Some(Self { names, realm })
    }

    /// Returns `None` without any realm.
    pub fn parse(text: &str, default_realm: Option<&str>) -> Option<Self> {
        let (names, realm) = text.rsplit_once('@').or_else(|| Some((text, default_realm?)))?;
        Some(Self::new(&names.split('/').collect::<Vec<_>>(), realm))
    }

    pub(crate) fn eq_ignore_case(&self, other: &Self) -> bool {
        let parts = |it: &Self| {
            it.names
                .iter()
                .chain([&it.realm])
                .map(|part| part.to_lowercase())
                .collect::<Vec<_>>()
        };
        parts(self) == parts(other)
    }

    /// What `ktutil` adds to the password by default (RFC 4120, section 4).
    pub(crate) fn salt(&self) -> String {
        self.realm.clone() + &self.names.concat()
    }

    /// The KDC of `realm`, for users who have a ticket of the realm `by`.
    pub fn kdc(realm: &str, by: &str) -> Self {
        Self::new(&[KDC, realm], by)
    }

    /// The realm whose KDC this is.
    pub fn kdc_realm(&self) -> Option<&str> {
        match self.names.as_slice() {
            [kdc, realm] if kdc == KDC => Some(realm),
            _ => None,
        }
    }
}

/// Names come from files that can be damaged.
impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = format!("{}@{}", self.names.join("/"), self.realm);
        f.write_str(
            &text
                .chars()
                .filter(|c| !c.is_control())
                .take(LENGTH_MAX)
                .collect::<String>(),
        )
    }
}
