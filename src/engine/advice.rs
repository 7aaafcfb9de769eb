//! Plans what to do about the problems: the order, the pace, the conditions and the commands.

pub(crate) mod acceptance;
pub(crate) mod actions;
pub(crate) mod gate;
pub(crate) mod last_resort;
pub(crate) mod missing_flag;
pub(crate) mod plan;
pub(crate) mod recovery;
pub(crate) mod rounds;
pub(crate) mod soak;
pub mod stage_order;
