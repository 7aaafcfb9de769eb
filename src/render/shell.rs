//! Commands that can be pasted into a shell.

pub(crate) use crate::kafka::shell::{command, quote};
