//! A fact that is decided once for each node.

use std::cell::RefCell;
use std::collections::BTreeMap;

use crate::facts::subject::Subject;

/// An entry is added when a rule asks for it, because a question can name a node that the cluster doesn't know.
pub(crate) struct PerNode<T>(RefCell<BTreeMap<Subject, T>>);

impl<T> Default for PerNode<T> {
    fn default() -> Self {
        Self(RefCell::default())
    }
}

impl<T: Copy> PerNode<T> {
    pub(crate) fn get_or_init(&self, node: Subject, decide: impl FnOnce() -> T) -> T {
        if let Some(fact) = self.0.borrow().get(&node) {
            return *fact;
        }
        let fact = decide();
        self.0.borrow_mut().insert(node, fact);
        fact
    }
}
