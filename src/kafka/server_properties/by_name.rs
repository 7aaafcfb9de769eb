//! The entries of a file in their order, with an index. Rules look up names for every line, so a search through all
//! lines would take quadratic time.

use std::collections::BTreeMap;
use std::ops::Deref;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub trait Named {
    fn name(&self) -> &str;
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ByName<T> {
    items: Vec<T>,
    positions: BTreeMap<String, usize>,
}

impl<T> ByName<T> {
    /// The last item with this name.
    pub fn named(&self, name: &str) -> Option<&T> {
        self.items.get(*self.positions.get(name)?)
    }
}

impl<T> Default for ByName<T> {
    fn default() -> Self {
        Self {
            items: Vec::new(),
            positions: BTreeMap::new(),
        }
    }
}

impl<T> Deref for ByName<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.items
    }
}

impl<T: Named> Extend<T> for ByName<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
        for item in items {
            self.positions.insert(item.name().to_owned(), self.items.len());
            self.items.push(item);
        }
    }
}

impl<T: Named> FromIterator<T> for ByName<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut list = Self::default();
        list.extend(items);
        list
    }
}

impl<T> IntoIterator for ByName<T> {
    type Item = T;
    type IntoIter = std::vec::IntoIter<T>;

    fn into_iter(self) -> Self::IntoIter {
        self.items.into_iter()
    }
}

impl<T: Serialize> Serialize for ByName<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.items.serialize(serializer)
    }
}

impl<'de, T: Named + Deserialize<'de>> Deserialize<'de> for ByName<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Vec::deserialize(deserializer).map(Self::from_iter)
    }
}
