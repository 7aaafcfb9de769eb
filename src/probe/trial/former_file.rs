//! A copy of the file with which a node has started, such as a backup of Ansible. It shows the values that Kafka hides.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::process::Process;
use crate::kafka::files::is_same_file;
use crate::kafka::model::ReportedSetting;
use crate::kafka::server_properties::ServerProperties;
use crate::kafka::server_properties::settings::{ALLOW_EVERYONE, BROKER_ID, NODE_ID, SUPER_USERS, Settings, items};

/// The file in `--former-properties`.
#[derive(Debug, Clone)]
pub struct FormerFile {
    pub path: PathBuf,
    pub content: ServerProperties,
}

impl FormerFile {
    /// Returns the lines with which `process` has started. The error says why the copy doesn't prove them. `reported` are
    /// the settings of that process.
    pub(super) fn prove(
        &self,
        next: Option<&Path>,
        process: Option<&Process>,
        reported: &[ReportedSetting],
    ) -> Result<ServerProperties, String> {
        let process = process.ok_or("this host shows no running node")?;
        if next.is_some_and(|next| is_same_file(next, &self.path)) {
            return Err("it is the next file itself".to_owned());
        }
        if !process.has_started_after(&self.path) {
            return Err("it was written after the start of the node, and only cp -p keeps that time".to_owned());
        }
        let started = self.content.clone().started_with(&process.overrides(), BTreeMap::new());
        match first_difference(&started.settings(|_| true), reported) {
            Some(name) => Err(format!("the node has started with another {name}")),
            None => Ok(started),
        }
    }
}

fn first_difference<'a>(lines: &Settings, reported: &'a [ReportedSetting]) -> Option<&'a str> {
    let differs = |setting: &&ReportedSetting| match lines.line(&setting.name) {
        // Kafka reports an id under both names.
        None => setting.is_in_file && ![BROKER_ID, NODE_ID].contains(&setting.name.as_str()),
        Some(line) => match (line.value.as_deref(), setting.in_file.as_deref()) {
            (Some(own), Some(used)) => items(own) != items(used) && !own.contains("${"),
            (own, _) => !setting.is_in_file && own != Some(""),
        },
    };
    // Kafka only lists these two if the file has them.
    let is_unlisted =
        |name: &&str| lines.has(name) && !reported.is_empty() && reported.iter().all(|it| it.name != *name);
    let different = reported.iter().find(differs).map(|setting| setting.name.as_str());
    different.or_else(|| [SUPER_USERS, ALLOW_EVERYONE].into_iter().find(is_unlisted))
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::time::{Duration, SystemTime};

    use super::*;

    #[test]
    fn copy_counts_only_if_it_is_older_than_the_start_and_agrees_with_the_node() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("server.properties~");
        let process = Process::with_pid(std::process::id());
        let reported = [
            ("num.io.threads", Some("8")),
            ("super.users", None),
            ("node.id", Some("1")),
        ];
        let reported = reported.map(|(name, value)| ReportedSetting {
            name: name.to_owned(),
            is_in_file: true,
            in_file: value.map(ToOwned::to_owned),
            ..ReportedSetting::default()
        });
        let refusal = |text: &str, written: SystemTime, next: Option<&Path>| {
            fs::write(&path, text).unwrap();
            File::open(&path).unwrap().set_modified(written).unwrap();
            let content = ServerProperties::parse(text.into()).unwrap();
            let former = FormerFile {
                path: path.clone(),
                content,
            };
            former
                .prove(next, process.as_ref(), &reported)
                .err()
                .unwrap_or_default()
        };
        let (before, after) = (SystemTime::UNIX_EPOCH, SystemTime::now() + Duration::from_mins(1));
        let same = "num.io.threads = 8\nsuper.users=User:a\nbroker.id=1";
        assert_eq!(refusal(same, before, None), "");
        assert!(refusal(same, after, None).contains("written after"));
        assert!(refusal(same, before, Some(&path)).contains("next file itself"));
        assert!(refusal(&same.replace('8', "9"), before, None).ends_with("num.io.threads"));
        assert!(refusal("num.io.threads=8", before, None).ends_with("super.users"));
        assert!(refusal(&format!("{same}\n{ALLOW_EVERYONE}=true"), before, None).ends_with(ALLOW_EVERYONE));
    }
}
