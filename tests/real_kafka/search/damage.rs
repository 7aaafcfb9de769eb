//! What can happen to a node, derived from its own disk, file and settings.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::process::Command;

use fastrand::Rng;

use super::cluster::{Cluster, Scene, VICTIM, Way};
use crate::harness::ask::admin::{Owner, changeable_settings, configure};

pub(super) const SETTING: &str = "setting";

#[derive(Debug)]
pub(super) enum Damage {
    /// The path is relative to the data of the node.
    Path {
        path: String,
        edit: Edit,
        is_closed_segment: bool,
    },
    /// The number selects one of the lines of the next file.
    Line { number: usize, is_dropped: bool },
    /// The first of these dynamic settings that the broker accepts.
    Setting(Candidates),
}

pub(super) struct Candidates(Vec<(String, String)>);

impl std::fmt::Debug for Candidates {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?}, …", self.0.first())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Edit {
    Delete,
    Rename,
    MoveToOtherDisk,
    Copy,
    CopyToOtherDisk,
    Empty,
    Halve,
    Zero,
}

/// A running node notices a change of the content at once, so its start wouldn't be the cause of the loss.
const OF_NAMES: [Edit; 5] = [
    Edit::Delete,
    Edit::Rename,
    Edit::MoveToOtherDisk,
    Edit::Copy,
    Edit::CopyToOtherDisk,
];
const OF_CONTENT: [Edit; 3] = [Edit::Empty, Edit::Halve, Edit::Zero];

pub(super) fn choose_kind(random: &mut Rng) -> &'static str {
    match random.u8(..20) {
        ..14 => "disk",
        14..17 => "line",
        _ => SETTING,
    }
}

pub(super) fn choose(kind: &str, cluster: &Cluster, scene: Scene, random: &mut Rng) -> Damage {
    match kind {
        "disk" => choose_path(cluster, scene, random),
        "line" => Damage::Line {
            number: random.usize(..1_000_000),
            is_dropped: random.bool(),
        },
        SETTING => choose_settings(cluster, random),
        other => panic!("KRAFT_CHECK_TEST_DAMAGE is {other}, but must be disk, line or setting"),
    }
}

/// Every file and directory of the node, sorted.
pub(super) fn paths(cluster: &Cluster, node: i32) -> Vec<String> {
    let mut find = Command::new("find");
    find.current_dir(cluster.lab.data(node))
        .args([".", "-mindepth", "1", "-printf", "%P\n"]);
    let output = String::from_utf8(find.output().expect("find runs").stdout).expect("a text");
    let mut paths: Vec<String> = output.lines().map(ToOwned::to_owned).collect();
    paths.retain(|path| ![".tmp", ".deleted"].iter().any(|suffix| path.ends_with(suffix)));
    paths.sort();
    paths
}

/// First chooses the kind of file, because most files are indexes. A kind with more files is a little more likely.
fn choose_path(cluster: &Cluster, scene: Scene, random: &mut Rng) -> Damage {
    let data = cluster.lab.data(scene.node);
    let mut kinds: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for path in paths(cluster, scene.node) {
        let name = path.rsplit('/').next().unwrap_or_default();
        let kind = if data.join(&path).is_dir() {
            ""
        } else {
            name.trim_start_matches(|c: char| c.is_ascii_digit())
        };
        kinds.entry(kind.to_owned()).or_default().push(path);
    }
    let weighted = kinds.values().flat_map(|paths| vec![paths; paths.len().isqrt()]);
    let paths = random.choice(Vec::from_iter(weighted)).expect("a kind");
    let path = random.choice(paths).expect("a path").clone();
    let mut edits = OF_NAMES.to_vec();
    if scene.way != Way::Running && data.join(&path).is_file() {
        edits.extend(OF_CONTENT);
    }
    Damage::of_path(cluster, scene.node, path, random.choice(edits).expect("an edit"))
}

/// A larger number deletes no record on purpose.
fn choose_settings(cluster: &Cluster, random: &mut Rng) -> Damage {
    let mut settings = changeable_settings(cluster.lab.broker(VICTIM), VICTIM).expect("the settings");
    settings.sort();
    random.shuffle(&mut settings);
    let changed = |(name, value): (String, Option<String>)| {
        let value = match value?.as_str() {
            "true" => "false".to_owned(),
            "false" => "true".to_owned(),
            number => number
                .parse::<i64>()
                .ok()
                .filter(|it| *it > 0)?
                .checked_mul(2)?
                .to_string(),
        };
        Some((name, value))
    };
    Damage::Setting(Candidates(settings.into_iter().filter_map(changed).collect()))
}

impl Damage {
    pub(super) fn of_path(cluster: &Cluster, node: i32, path: String, edit: Edit) -> Self {
        let is_segment = |it: &str| Path::new(it).extension().is_some_and(|it| it == "log");
        let is_later = |other: &String| *other > path && Path::new(other).parent() == Path::new(&path).parent();
        let has_successor = paths(cluster, node).iter().any(|it| is_segment(it) && is_later(it));
        Self::Path {
            is_closed_segment: is_segment(&path) && has_successor,
            path,
            edit,
        }
    }

    pub(super) fn is_inside_segment(&self) -> bool {
        matches!(
            self,
            Self::Path {
                is_closed_segment: true,
                edit: Edit::Halve | Edit::Zero,
                ..
            }
        )
    }

    pub(super) fn apply_to_node(&self, cluster: &Cluster, node: i32) {
        match self {
            Self::Path { path, edit, .. } => edit.apply(&cluster.lab.data(node), path),
            Self::Setting(Candidates(candidates)) => {
                let broker = cluster.lab.broker(VICTIM);
                let is_accepted = |(name, value): &&(String, String)| {
                    configure(broker, &Owner::Broker(VICTIM), name, Some(value)).is_ok()
                };
                println!("SETTING\t{:?}", candidates.iter().find(is_accepted));
            }
            Self::Line { .. } => {}
        }
    }

    pub(super) fn apply_to_file(&self, file: &str) -> String {
        let mut lines: Vec<String> = file.lines().map(ToOwned::to_owned).collect();
        if let Self::Line { number, is_dropped } = self {
            let line = lines.remove(number % lines.len());
            let changed = (!is_dropped).then(|| changed_line(&line));
            println!("LINE\t{line} becomes {changed:?}");
            lines.extend(changed);
        }
        lines.join("\n") + "\n"
    }
}

fn changed_line(line: &str) -> String {
    let (name, value) = line.split_once('=').unwrap_or((line, ""));
    match value {
        "true" => format!("{name}=false"),
        "false" => format!("{name}=true"),
        "1" => format!("{name}=9"),
        _ if value.parse::<i64>().is_ok() => format!("{name}=1"),
        _ => format!(
            "{name}={}",
            value
                .rsplit_once(',')
                .map_or(format!("{value}x"), |(first, _)| first.to_owned())
        ),
    }
}

impl Edit {
    /// Each path begins with the name of its disk. A node with one disk has no use for the other one.
    fn apply(self, data: &Path, path: &str) {
        let other = if path.starts_with('a') { "b" } else { "a" };
        let on_other_disk = format!("{other}{}", &path[1..]);
        let beside = format!("{path}.bak");
        let file = data.join(path);
        let size = fs::metadata(&file).map_or(0, |it| it.len());
        let resize = |size| File::options().write(true).open(&file)?.set_len(size);
        let shell = |script: &str, to: &str| {
            let script = format!(r#"mkdir -p "$(dirname "$2")" && {script}"#);
            let status = Command::new("sh")
                .current_dir(data)
                .args(["-c", &script, "sh", path, to])
                .status();
            assert!(status.is_ok_and(|it| it.success()), "{self:?} {path}");
        };
        match self {
            Self::Delete => shell(r#"rm -r "$1""#, path),
            Self::Rename => shell(r#"mv -T "$1" "$2""#, &beside),
            Self::MoveToOtherDisk => shell(r#"cp -aT "$1" "$2" && rm -r "$1""#, &on_other_disk),
            Self::Copy => shell(r#"cp -aT "$1" "$2""#, &beside),
            Self::CopyToOtherDisk => shell(r#"cp -aT "$1" "$2""#, &on_other_disk),
            Self::Empty => resize(0).expect("a file"),
            Self::Halve => resize(size / 2).expect("a file"),
            Self::Zero => resize(0).and_then(|()| resize(size)).expect("a file"),
        }
    }
}
