//! Text that goes in or out: files as people save them, words for a shell, times, and templates of sentences.

pub mod encoding;
pub(crate) mod names;
pub mod shell;
pub mod template;
pub(crate) mod time;
