//! Text that goes in or out: files as people save them, words for a shell, and templates of sentences.

pub mod encoding;
pub(crate) mod names;
pub mod shell;
pub mod template;
