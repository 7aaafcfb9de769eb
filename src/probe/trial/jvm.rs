//! The JAAS file with which a node will start. Like its overrides, it comes from the running process, or else
//! from the service, unless the operator names another one in `KAFKA_OPTS`.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::process::Process;
use super::service::ServiceStart;
use crate::kafka::client_properties::kafka_opts::JvmOptions;
use crate::kafka::client_properties::login::{has_section_of_node, has_zookeeper_section};
use crate::probe::snapshot::trial::Trait;

pub(super) struct NextJvm {
    pub(super) options: JvmOptions,
    /// The JAAS file of the running process.
    file_of_process: Option<PathBuf>,
}

impl NextJvm {
    pub(super) fn of(process: Option<&Process>, service: Option<&ServiceStart>) -> Self {
        let of_process = process.map_or_default(Process::jvm_options);
        let mut of_operator = JvmOptions::from_env();
        // `KAFKA_OPTS` can also name a file that only has the login of kraft-check.
        if !has_section_of_node(&of_operator) {
            of_operator = of_operator.with_jaas_file(None);
        }
        Self {
            file_of_process: of_process.jaas_file(),
            options: service
                .map_or(of_process, |it| it.options.clone())
                .overridden_by(of_operator),
        }
    }

    /// The JAAS file, if the running node uses it and this user may read it.
    pub(super) fn file_of_node(&self) -> Option<&Path> {
        let file = self.file_of_process.as_deref()?;
        let is_denied = fs::File::open(file).is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied);
        (!is_denied && !self.replaces_file()).then_some(file)
    }

    fn replaces_file(&self) -> bool {
        let resolve = |file: PathBuf| fs::canonicalize(&file).unwrap_or(file);
        let running = self.file_of_process.clone().map(resolve);
        running.is_some() && running != self.options.jaas_file().map(resolve)
    }

    pub(super) fn traits(&self) -> impl Iterator<Item = Trait> {
        let traits = [
            self.file_of_node().map(|_| Trait::JaasFileOfNode),
            self.replaces_file().then_some(Trait::OtherJaasFile),
            has_zookeeper_section(&self.options).then_some(Trait::ZookeeperLogin),
        ];
        traits.into_iter().flatten()
    }
}
