//! The file with which a node has last started. It shows the values that Kafka hides, and all values of a stopped node.
//!
//! A file only counts if it is older than that start, and agrees with what the node or its registration reports.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::kafka::files::is_same_file;
use crate::kafka::model::ReportedSetting;
use crate::kafka::server_properties::ServerProperties;
use crate::kafka::server_properties::settings::{
    ALLOW_EVERYONE, BROKER_ID, Mode, NODE_ID, SUPER_USERS, Settings, items,
};

/// Seconds and nanoseconds since the epoch.
pub(super) type FileTime = (i64, i64);

/// The file in `--former-properties`.
#[derive(Debug, Clone)]
pub struct FormerFile {
    pub path: PathBuf,
    pub content: ServerProperties,
}

pub(super) struct LastStart {
    /// The node has read its file at this time or later.
    pub(super) at: FileTime,
    pub(super) overrides: Vec<(String, String)>,
    /// Empty for a stopped node.
    pub(super) reported: Vec<ReportedSetting>,
    /// The mode in the registration of a stopped node.
    pub(super) mode: Option<Mode>,
}

impl LastStart {
    /// The error says why the copy proves nothing. `next` is the path of the next file.
    pub(super) fn backup(&self, former: &FormerFile, next: Option<&Path>) -> Result<ServerProperties, String> {
        if next.is_some_and(|next| is_same_file(next, &former.path)) {
            return Err("it is the next file itself".to_owned());
        }
        if !fs::metadata(&former.path).is_ok_and(|it| (it.mtime(), it.mtime_nsec()) <= self.at) {
            return Err("it was written after the start of the node, and only cp -p keeps that time".to_owned());
        }
        self.with_lines_of(former.content.clone())
    }

    /// `None` if the file has been written or replaced since the start.
    pub(super) fn unchanged(&self, path: &Path) -> Option<ServerProperties> {
        let file = (has_changed_since(path, self.at) == Some(false)).then(|| ServerProperties::read(path))?;
        self.with_lines_of(file.ok()?).ok()
    }

    fn with_lines_of(&self, file: ServerProperties) -> Result<ServerProperties, String> {
        let started = file.started_with(&self.overrides, BTreeMap::new());
        let lines = started.settings(|_| true);
        // A combined node has a registration for each role.
        let phase = |mode: Mode| (mode.is_kraft(), mode.has_flag());
        if let Some(mode) = self.mode.filter(|mode| phase(*mode) != phase(lines.mode())) {
            return Err(format!("the node has last run as {mode}"));
        }
        match first_difference(&lines, &self.reported) {
            Some(name) => Err(format!("the node has started with another {name}")),
            None => Ok(started),
        }
    }
}

/// Whether the file or a link to it has been written, replaced, removed or given other rights.
pub(super) fn has_changed_since(path: &Path, time: FileTime) -> Option<bool> {
    let is_newer = |file: io::Result<Metadata>| match file {
        Ok(file) => Some((file.ctime(), file.ctime_nsec()) > time),
        Err(error) => (error.kind() == io::ErrorKind::NotFound).then_some(true),
    };
    Some(is_newer(fs::metadata(path))? || is_newer(fs::symlink_metadata(path))?)
}

/// When a node has created the lock file of this directory. Only a clean stop removes that file.
pub(super) fn locked_at(directory: &str) -> Option<FileTime> {
    let lock = fs::metadata(Path::new(directory).join(".lock")).ok()?;
    Some((lock.mtime(), lock.mtime_nsec()))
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
    use std::fs::File;
    use std::time::{Duration, SystemTime};

    use super::*;

    #[test]
    fn copy_counts_only_if_it_is_older_than_the_start_and_agrees_with_the_node() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("server.properties~");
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
        let start = LastStart {
            at: (1, 0),
            overrides: Vec::new(),
            reported: reported.into(),
            mode: Some(Mode::Zookeeper),
        };
        let refusal = |text: &str, written: SystemTime, next: Option<&Path>| {
            fs::write(&path, text).unwrap();
            File::open(&path).unwrap().set_modified(written).unwrap();
            let content = ServerProperties::parse(text.into()).unwrap();
            let former = FormerFile {
                path: path.clone(),
                content,
            };
            start.backup(&former, next).err().unwrap_or_default()
        };
        let (before, after) = (SystemTime::UNIX_EPOCH, SystemTime::now() + Duration::from_mins(1));
        let same = "num.io.threads = 8\nsuper.users=User:a\nbroker.id=1";
        assert_eq!(refusal(same, before, None), "");
        assert!(refusal(same, after, None).contains("written after"));
        assert!(refusal(same, before, Some(&path)).contains("next file itself"));
        assert!(refusal(&same.replace('8', "9"), before, None).ends_with("num.io.threads"));
        assert!(refusal(&format!("{same}\nprocess.roles=broker"), before, None).ends_with("a ZooKeeper broker"));
        assert!(refusal("num.io.threads=8", before, None).ends_with("super.users"));
        assert!(refusal(&format!("{same}\n{ALLOW_EVERYONE}=true"), before, None).ends_with(ALLOW_EVERYONE));
    }
}
