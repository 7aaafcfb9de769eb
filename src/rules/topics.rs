//! Rules about topics as a whole: their ids, their visibility and their `min.insync.replicas`.

pub mod deletion;
pub mod ids;
pub mod min_isr;
pub mod reported;
pub mod visibility;
