//! The Jolokia agent of a node.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use crate::harness::distribution::Distribution;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Jolokia {
    pub(crate) agent: &'static str,
    pub(crate) policy: Option<&'static str>,
}

impl Jolokia {
    pub(crate) fn argument(self, software: &Distribution, folder: &Path, address: SocketAddr) -> String {
        let jar = software.agent(self.agent);
        let policy = self.policy.map_or_else(String::new, |policy| {
            let file = folder.join("jolokia-access.xml");
            fs::write(&file, policy).expect("a written policy");
            format!(",policyLocation=file://{}", file.display())
        });
        format!(
            "-javaagent:{}=host={},port={}{policy}",
            jar.display(),
            address.ip(),
            address.port()
        )
    }
}
