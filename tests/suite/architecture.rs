//! Folders only import from folders below them, no imports are circular, and the judgement does no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use kraft_check::probe::snapshot::Waiver;
use kraft_check::questions::every_waiver;

/// From top to bottom, as in docs/developers/architecture.md.
const FOLDERS: &[&str] = &[
    "commands",
    "cli",
    "render",
    "questions",
    "engine",
    "report",
    "rules",
    "framework",
    "facts",
    "simulator",
    "probe",
    "kafka",
    "text",
];
/// The same for the folders of `questions`.
const AREAS: [&str; 5] = ["rollback", "migration", "upgrade", "membership", "health"];
const WITHOUT_IO: [&str; 7] = ["render", "questions", "engine", "report", "rules", "framework", "facts"];
const IO: [&str; 8] = [
    "tokio",
    "std::net::Tcp",
    "std::fs",
    "std::env",
    "std::process",
    "reqwest",
    "::now(",
    "println!",
];

#[test]
fn folders_only_import_from_below() {
    let document = fs::read_to_string(root().join("docs/developers/architecture.md")).expect("a document");
    let documented: Vec<&str> = document
        .lines()
        .filter_map(|line| line.strip_prefix("| `")?.split_once("/` |"))
        .map(|(name, _)| name)
        .collect();
    assert_eq!(documented, FOLDERS);
    for (path, text) in sources("src") {
        let Some(folder) = folder(&path) else { continue };
        let position = FOLDERS
            .iter()
            .position(|name| *name == folder)
            .expect("a documented folder");
        for above in &FOLDERS[..position] {
            assert!(
                !text.contains(&format!("crate::{above}::")),
                "{} imports from {above}",
                path.display()
            );
            assert!(
                !text.contains(&format!("use crate::{above};")),
                "{} imports {above}",
                path.display()
            );
        }
    }
}

/// A submodule may import from its parent. Every other circle is forbidden, also one that passes through a parent.
#[test]
fn no_imports_are_circular() {
    let modules: BTreeMap<String, String> = sources("src")
        .into_iter()
        .filter_map(|(path, text)| Some((module(&path)?, text)))
        .collect();
    let is_inside = |inner: &str, outer: &str| inner.strip_prefix(outer).is_some_and(|rest| rest.starts_with("::"));
    let mut imports: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (name, text) in &modules {
        let paths = imported_paths(&with_absolute_paths(name, text));
        let imported = paths.iter().filter_map(|path| {
            let candidates = modules.keys().filter(|other| *other == path || is_inside(path, other));
            candidates.max_by_key(|other| other.len()).map(String::as_str)
        });
        let is_unrelated = |other: &&str| *other != name && !is_inside(name, other);
        let children = modules
            .keys()
            .map(String::as_str)
            .filter(|other| uses_child(name, text, other));
        imports.insert(name, imported.filter(is_unrelated).chain(children).collect());
    }
    assert!(
        imports["probe"].contains("kafka::connection"),
        "the parser finds the imports of probe"
    );
    assert!(
        imports["probe::trial::host"].contains("probe::trial::user"),
        "the parser resolves `super`"
    );
    assert!(
        imports["rules::server_file"].contains("rules::server_file::control"),
        "the parser finds a submodule that is named without crate::"
    );
    // Modules whose imports have all been removed can't be part of a cycle.
    while let Some(name) = imports
        .iter()
        .find(|(_, imported)| imported.is_empty())
        .map(|(name, _)| *name)
    {
        imports.remove(name);
        for imported in imports.values_mut() {
            imported.remove(name);
        }
    }
    assert!(
        imports.is_empty(),
        "these modules import each other, or import those that do: {imports:#?}"
    );
}

#[test]
fn judgement_and_rendering_do_no_io() {
    for (path, text) in sources("src") {
        if folder(&path).is_some_and(|folder| WITHOUT_IO.contains(&folder.as_str())) {
            for word in IO {
                assert!(!text.contains(word), "{} contains {word}", path.display());
            }
        }
    }
}

#[test]
fn areas_of_questions_only_import_from_below() {
    for (position, area) in AREAS.iter().enumerate() {
        for (path, text) in sources(&format!("src/questions/{area}")) {
            let paths = imported_paths(&with_absolute_paths(&module(&path).unwrap_or_default(), &text));
            for imported in paths
                .iter()
                .filter_map(|path| path.strip_prefix("questions::")?.split("::").next())
            {
                let is_allowed = AREAS[position..].contains(&imported) || imported == "cold_start";
                assert!(is_allowed, "{} imports from {imported}", path.display());
            }
        }
    }
}

/// The code of the rules above `facts/`, without white space. `doctor` and `clients` report the errors of single
/// connections.
fn rules() -> Vec<(PathBuf, String)> {
    let is_rule = |path: &Path| {
        let is_exempt = path.ends_with("doctor.rs") || path.ends_with("upgrade/clients.rs") || module(path).is_none();
        !is_exempt && folder(path).is_some_and(|folder| WITHOUT_IO[1..6].contains(&folder.as_str()))
    };
    let rules = sources("src").into_iter().filter(|(path, _)| is_rule(path));
    rules
        .map(|(path, text)| (path, text.split_whitespace().collect()))
        .collect()
}

fn assert_no_rule_contains(patterns: &[&str]) {
    let mut found = Vec::new();
    for (path, code) in rules() {
        let ends_word = |rest: &str| !rest.starts_with(|next: char| next.is_ascii_lowercase() || next == '_');
        let contained = patterns.iter().filter(|it| {
            code.split(**it)
                .skip(1)
                .any(|rest| it.ends_with('=') || ends_word(rest))
        });
        found.extend(contained.map(|pattern| format!("{}: {pattern}", path.display())));
    }
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn only_facts_decide_about_nodes_and_the_leader() {
    assert_no_rule_contains(&[
        ".fenced",
        ".migrating",
        ".in_controlled_shutdown",
        "api_versions.result",
        "view.leader",
        "Role::ZookeeperBroker",
        "Role::KraftBroker",
    ]);
    assert_no_rule_contains(&[
        "ErrorKind::Refused",
        "ErrorKind::TimedOut",
        "ErrorKind::ConnectTimedOut",
        "ErrorKind::Closed",
        "ErrorKind::UnknownHost",
        "ErrorKind::DnsFailed",
    ]);
}

#[test]
fn only_facts_and_the_engine_read_acceptances() {
    assert_no_rule_contains(&["declared.accepted"]);
    for (path, code) in rules() {
        let is_engine = folder(&path).is_some_and(|folder| folder == "engine");
        let reads = code.contains("view.accepted") || code.contains("view().accepted");
        assert!(is_engine || !reads, "{} reads --accept", path.display());
    }
}

#[test]
fn no_rule_finds_an_action_by_its_id() {
    assert_no_rule_contains(&[
        "action.id==",
        "action.id!=",
        "&action.id",
        "matchaction.id",
        "check.remedy.id",
        "caution.id==",
        "message.replace",
    ]);
}

/// The engine gets its checks from lists, and from `rules/purposes.rs`.
#[test]
fn engine_names_no_check_and_no_gate() {
    let mut checks = BTreeSet::new();
    // The engine can't import the checks in `questions/` anyway.
    for (_, text) in sources("src/rules") {
        let declarations = text.lines().filter_map(|line| line.split_once(": Check ="));
        checks.extend(declarations.filter_map(|(before, _)| Some(before.rsplit(' ').next()?.to_owned())));
    }
    assert!(checks.contains("MAY_RESTART"), "the parser finds the checks");
    for (path, text) in sources("src/engine") {
        let mut words = text.split(|char: char| !char.is_alphanumeric() && char != '_');
        assert_eq!(words.find(|word| checks.contains(*word)), None, "{}", path.display());
        assert!(
            !text.contains("Gate(\"") && !text.contains("gate(\""),
            "{} names a gate",
            path.display()
        );
    }
}

#[test]
fn every_requirement_in_a_text_has_its_check() {
    let checks: BTreeSet<&str> = kraft_check::questions::every_check()
        .iter()
        .map(|check| check.id)
        .collect();
    let mut named = BTreeSet::new();
    let rules = rules();
    for (_, text) in &rules {
        named.extend(
            text.split("Bearing::Requirement(\"")
                .skip(1)
                .filter_map(|rest| rest.split('"').next()),
        );
        let of_cautions = text
            .split("Caution::requirement(")
            .skip(1)
            .filter_map(|rest| rest.split(',').nth(1));
        named.extend(of_cautions.map(|check| check.trim().trim_matches('"')));
    }
    assert!(named.len() > 10, "{named:?}");
    assert_eq!(&named - &checks, BTreeSet::new());
}

#[test]
fn every_acceptance_that_the_code_names_exists() {
    let known: BTreeSet<&str> = every_waiver().map(Waiver::id).collect();
    let sources = [sources("src"), sources("tests/suite")].concat();
    let calls = sources
        .iter()
        .flat_map(|(_, text)| text.split(concat!("Waiver:", ":Id(")).skip(1));
    let arguments = calls.filter_map(|rest| Some(rest.split_once(')')?.0).filter(|it| it.trim().starts_with('"')));
    let named: BTreeSet<&str> = arguments.flat_map(|it| it.split('"').skip(1).step_by(2)).collect();
    assert!(named.len() > 10, "{named:?}");
    assert_eq!(&named - &known, BTreeSet::new());
}

/// `Truth` makes a rule choose between "proven" and "possible".
#[test]
fn no_rule_turns_an_unknown_signal_into_false() {
    assert_no_rule_contains(&["log().is_ok_and"]);
    for (path, code) in rules() {
        for call in code.split(".read(").skip(1).chain(code.split(".holds(").skip(1)) {
            let after_arguments =
                call.split_once(").").map_or(
                    "",
                    |(arguments, rest)| if arguments.contains([';', '{']) { "" } else { rest },
                );
            assert!(!after_arguments.starts_with("is_ok_and"), "{}", path.display());
        }
    }
}

/// A re-export would hide an import from the other tests. The prelude hides none, because it has nothing of `rules/`.
#[test]
fn each_name_of_the_judgement_has_one_path() {
    for (path, text) in sources("src") {
        if path.ends_with("rules/prelude.rs") {
            assert!(!text.contains("crate::rules::") && !text.contains("super::"));
        } else if folder(&path).is_some_and(|folder| WITHOUT_IO[1..].contains(&folder.as_str())) {
            assert!(
                !text.contains("pub use ") && !text.contains("pub(crate) use "),
                "{}",
                path.display()
            );
        }
    }
}

/// Returns `probe` for `src/probe/pool.rs` and `src/probe.rs`, and `None` for `src/main.rs` and `src/lib.rs`.
fn folder(path: &Path) -> Option<String> {
    let inside = path.strip_prefix(root().join("src")).expect("a source file");
    let first = inside
        .components()
        .next()?
        .as_os_str()
        .to_str()?
        .trim_end_matches(".rs");
    (!["main", "lib"].contains(&first)).then(|| first.to_owned())
}

/// Returns `probe::pool` for `src/probe/pool.rs`, and `None` for tests, `src/main.rs` and `src/lib.rs`.
fn module(path: &Path) -> Option<String> {
    let inside = path
        .strip_prefix(root().join("src"))
        .expect("a source file")
        .with_extension("");
    let name = inside.to_str().expect("a plain name").replace('/', "::");
    (folder(path).is_some() && !name.contains("::tests")).then_some(name)
}

/// Whether the text has a path such as `control::remove_rebutted`, which needs no import.
fn uses_child(module: &str, text: &str, other: &str) -> bool {
    let Some((_, child)) = other.rsplit_once("::").filter(|(parent, _)| *parent == module) else {
        return false;
    };
    let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
    let mut paths = code.flat_map(|line| line.split(|char: char| !char.is_alphanumeric() && !"_:".contains(char)));
    paths.any(|path| {
        path.trim_start_matches("self::")
            .split_once("::")
            .is_some_and(|(first, _)| first == child)
    })
}

/// Rewrites `use super::`. An indented one belongs to a module of tests, and means the file itself.
fn with_absolute_paths(module: &str, text: &str) -> String {
    let (parent, _) = module.rsplit_once("::").unwrap_or_default();
    assert!(
        !text.contains("super::super::"),
        "{module}: write this path with crate::"
    );
    text.replace("\nuse super::", &format!("\nuse crate::{parent}::"))
}

/// The paths after each `crate::`, without it. A group such as `probe::{Address, pool}` has a path for each member.
fn imported_paths(text: &str) -> BTreeSet<String> {
    let code: String = text
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
        .collect();
    let mut paths = BTreeSet::new();
    for rest in code.split("crate::").skip(1) {
        let end = rest
            .find(|char: char| !char.is_alphanumeric() && !"_:".contains(char))
            .unwrap_or(rest.len());
        let (path, rest) = rest.split_at(end);
        match rest.strip_prefix('{').and_then(|group| group.split_once('}')) {
            Some((group, _)) => paths.extend(group.split(',').map(|member| {
                let name = member.split_whitespace().next().unwrap_or_default();
                format!("{path}{name}")
            })),
            None => {
                paths.insert(path.to_owned());
            }
        }
    }
    paths
}

fn sources(folder: &str) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    let mut folders = vec![root().join(folder)];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a readable folder") {
            let path = entry.expect("a readable entry").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = fs::read_to_string(&path).expect("a readable file");
                found.push((path, text));
            }
        }
    }
    assert!(!found.is_empty(), "no source below {folder}");
    found
}

fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}
