//! Rules about certificates, SASL mechanisms, ACLs and passwords.

pub mod authorizer;
pub mod certificates;
pub mod mechanisms;
pub mod passwords;
pub(crate) mod rights;
pub mod sasl;
pub(crate) mod templates;
