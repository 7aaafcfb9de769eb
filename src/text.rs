//! Text that goes in or out: files as people save them, words for a shell, and templates of sentences.

pub mod encoding;
pub mod shell;
pub mod template;
