//! The commands, output and tables in README.md and docs/ are correct.

use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;
use std::{env, fs, thread};

use kraft_check::report::exit;
use serde_json::Value;

use crate::harness::binary::{RunOutput, run_command, run_in};
use crate::harness::host::Host;
use crate::reviewed::transcripts::without_times;
use crate::simulator::rehearsed::HeldRehearsal;

/// A comment with this command, right before a block, selects the simulated cluster for the block.
const REHEARSE: &str = "kraft-check rehearse --hold ";
const DEFAULT_CLUSTER: &str = "broker-3-on-kraft --brokers 3";
/// How answers about a simulated cluster begin.
const SIMULATED: &str = "simulated: ";
/// The cluster id in all documents.
const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";

fn read(name: &str) -> String {
    fs::read_to_string(format!("{}/{name}", env!("CARGO_MANIFEST_DIR")))
        .unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// The text between `from` and the next `to`.
fn between<'a>(text: &'a str, from: &str, to: &str) -> &'a str {
    text.split(from)
        .nth(1)
        .and_then(|rest| rest.split(to).next())
        .unwrap_or_else(|| panic!("no {from}"))
}

/// A console block or the first column of a table: commands, each with its output if the document contains it.
struct Block {
    document: String,
    commands: Vec<(String, String)>,
}

/// Returns the console blocks of all documents by simulated cluster.
fn blocks() -> BTreeMap<String, Vec<Block>> {
    let docs = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/docs")).expect("a folder");
    let docs = docs
        .map(|entry| entry.expect("a file").path())
        .filter(|path| path.extension() == Some("md".as_ref()));
    let docs = docs.map(|path| format!("docs/{}", path.file_name().expect("a name").display()));
    let mut blocks: BTreeMap<String, Vec<Block>> = BTreeMap::new();
    for document in docs.chain(["README.md".to_owned()]) {
        let text = read(&document);
        // Text and blocks alternate.
        let parts: Vec<&str> = text.split("```").collect();
        for pair in parts.as_chunks::<2>().0 {
            let Some(block) = pair[1].strip_prefix("console\n") else {
                continue;
            };
            let cluster = pair[0]
                .trim_end()
                .rsplit_once(REHEARSE)
                .and_then(|(_, args)| args.strip_suffix(" -->"));
            let lines = format!("\n{block}").replace("\\\n", " ");
            let commands = lines.split("\n$ ").skip(1).map(|entry| {
                let (command, output) = entry.split_once('\n').unwrap_or((entry, ""));
                (command.to_owned(), output.trim_end().to_owned())
            });
            let block = Block {
                document: document.clone(),
                commands: commands.collect(),
            };
            blocks
                .entry(cluster.unwrap_or(DEFAULT_CLUSTER).to_owned())
                .or_default()
                .push(block);
        }
        let cells = text
            .lines()
            .filter_map(|line| line.strip_prefix("| `kraft-check ")?.split('`').next());
        let commands = cells
            .map(|args| (format!("kraft-check {args}"), String::new()))
            .collect();
        blocks
            .entry(DEFAULT_CLUSTER.to_owned())
            .or_default()
            .push(Block { document, commands });
    }
    blocks
}

/// A simulated cluster, and the values of the names in the documents.
struct Simulation {
    held: HeldRehearsal,
    values: Vec<(String, String)>,
}

impl Simulation {
    fn start(cluster: &str) -> Self {
        let (phase, flags) = cluster.split_once(' ').unwrap_or((cluster, ""));
        let held = HeldRehearsal::at(phase, flags);
        let report = held.ask("stage finalized");
        let text = |value: &Value| value.as_str().expect("text").to_owned();
        let nodes = report["nodes"].as_array().expect("nodes").iter().map(|node| {
            let name = text(&node["node"])
                .replace("broker/", "b")
                .replace("controller/300", "c");
            let port = if name.starts_with('b') { 9092 } else { 9093 };
            (format!("{name}:{port}"), text(&node["endpoint"]))
        });
        let values = nodes
            .chain([(CLUSTER_ID.to_owned(), text(&report["cluster"]["id"]))])
            .collect();
        let config = fs::read_to_string(held.host.path("work/kraft-check.toml")).expect("a config file");
        held.host.write(
            "named.toml",
            format!("[clusters.production]\n{config}\n[clusters.staging]\n{config}"),
        );
        held.host.write("work/client.properties", "client.id=kraft-check\n");
        Self { held, values }
    }

    fn check(&self, Block { document, commands }: &Block) {
        for (command, output) in commands {
            let real = self
                .values
                .iter()
                .fold(command.clone(), |text, (name, value)| text.replace(name, value));
            let real = real.replace(
                "protocol-fixtures",
                concat!(env!("CARGO_MANIFEST_DIR"), "/protocol-fixtures"),
            );
            // Also removes comments.
            let args = shlex::split(&real).expect("a command");
            let args = args
                .iter()
                .map(String::as_str)
                .take_while(|arg| !["&&", "|", ">", "<"].contains(arg));
            match args.collect::<Vec<_>>().as_slice() {
                ["kraft-check", args @ ..] if matches!(args, ["rehearse", .., "status"]) => {
                    let found = run_in(&self.held.host.path("work"), &[], args).stdout;
                    let is_real = output.is_empty() || without_random(output) == without_random(&found);
                    assert!(is_real && !found.is_empty(), "{document}: {command} returns:\n{found}");
                }
                ["kraft-check", "rehearse", "--hold", phase, flags @ ..] => {
                    HeldRehearsal::at(phase, &flags.join(" "));
                }
                ["kraft-check", args @ ..] => {
                    let ran = self.run(args);
                    assert!(![64, 70, 78].contains(&ran.code), "{document}: {command}: {ran:?}");
                    let found = self
                        .values
                        .iter()
                        .fold(ran.stdout, |text, (name, value)| text.replace(value, name));
                    // Most documents describe a real cluster.
                    let found = if output.contains(SIMULATED) {
                        found
                    } else {
                        found.replace(SIMULATED, "")
                    };
                    let is_real = output.is_empty() || is_excerpt(&without_times(output), &without_times(&found));
                    assert!(is_real, "{document}: {command} returns:\n{found}");
                }
                _ => {}
            }
        }
    }

    fn run(&self, args: &[&str]) -> RunOutput {
        let config = self.held.host.path("named.toml").display().to_string();
        // Many clusters run at the same time, so a node can be slow.
        let variables = [
            ("KRAFT_CHECK_REQUEST_TIMEOUT", "5s"),
            ("KRAFT_CHECK_CONFIG", config.as_str()),
        ];
        let is_named = ["--cluster", "--all"].iter().any(|flag| args.contains(flag));
        run_in(
            &self.held.host.path("work"),
            if is_named { &variables } else { &variables[..1] },
            args,
        )
    }
}

#[test]
fn examples_work_on_a_simulated_cluster() {
    thread::scope(|scope| {
        for (cluster, blocks) in blocks() {
            scope.spawn(move || {
                let simulation = Simulation::start(&cluster);
                // Most commands wait for a second probe.
                thread::scope(|scope| {
                    for block in &blocks {
                        scope.spawn(|| simulation.check(block));
                    }
                });
            });
        }
    });
}

/// Without the ports and the id of a simulated cluster.
fn without_random(text: &str) -> String {
    let words = text.split_whitespace().map(|word| {
        let random = ["(127.0.0.1:", "simulated-"]
            .into_iter()
            .find(|start| word.starts_with(start));
        random.unwrap_or(word)
    });
    words.collect::<Vec<_>>().join(" ")
}

/// Whether `excerpt` is the text, except for lines that are replaced by a line with `...`.
fn is_excerpt(excerpt: &str, text: &str) -> bool {
    let Some((start, mut excerpt)) = excerpt.split_once("\n...\n") else {
        return excerpt == text;
    };
    let Some(mut rest) = text.strip_prefix(start) else {
        return false;
    };
    while let Some((part, after)) = excerpt.split_once("\n...\n") {
        let Some((_, end)) = rest.split_once(part) else {
            return false;
        };
        (excerpt, rest) = (after, end);
    }
    rest.ends_with(excerpt)
}

#[test]
fn readme_command_runs_the_tests_like_ci() {
    assert!(read("README.md").contains("```sh\nsh tests/run.sh\n```\n"));
    assert!(read(".ci/run").ends_with("\nsh tests/run.sh full\n"));
}

#[test]
fn readme_commands_report_missing_rust_in_one_sentence() {
    assert_eq!(between(&read("README.md"), "```sh\n", "\n```"), "sh quickstart.sh");
    let host = Host::new();
    let programs = host.path("work");
    for program in ["sh", "dirname"] {
        let found = env::split_paths(&path())
            .map(|folder| folder.join(program))
            .find(|file| file.exists());
        symlink(found.expect("a standard program"), programs.join(program)).expect("a link");
    }
    for script in ["quickstart.sh", "tests/run.sh", "tests/install.sh"] {
        let mut shell = Command::new(programs.join("sh"));
        shell
            .arg(script)
            .current_dir(env!("CARGO_MANIFEST_DIR"))
            .env("PATH", &programs);
        let ran = run_command(shell);
        assert_eq!((ran.code, ran.stderr.lines().count()), (1, 1), "{script}: {ran:?}");
        assert!(
            ran.error()
                .starts_with("Rust is missing: install it from https://rustup.rs"),
            "{script}: {ran:?}"
        );
    }
}

fn path() -> String {
    env::var("PATH").expect("PATH is set")
}

#[test]
fn script_with_a_simulated_cluster_in_the_background_works() {
    let page = read("docs/rehearsal.md");
    let host = Host::new();
    let folder = Path::new(env!("CARGO_BIN_EXE_kraft-check")).parent().expect("a folder");
    let mut shell = Command::new("sh");
    shell
        .args(["-c", between(&page, "```sh\n", "```")])
        .current_dir(host.path("work"))
        .env_clear();
    shell.env("PATH", format!("{}:{}", folder.display(), path()));
    let ran = run_command(shell);
    assert!(
        ran.code == 0 && ran.stdout.contains("1 of 5 brokers run KRaft"),
        "{ran:?}"
    );
    assert!(
        !host.path("work/kraft-check.toml").exists(),
        "the script stops the cluster"
    );
}

const FOLDERS: [&str; 4] = ["", "docs", "docs/recipes", "packaging/ansible"];

#[test]
fn links_between_documents_work() {
    check_links(
        Path::new(env!("CARGO_MANIFEST_DIR")),
        FOLDERS.into_iter().chain(["docs/developers"]),
    );
}

#[test]
fn links_between_packaged_documents_work() {
    let host = Host::new();
    let root = host.path("package");
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/packaging/documents.sh");
    assert!(
        Command::new("sh")
            .arg(script)
            .arg(&root)
            .status()
            .expect("the script starts")
            .success()
    );
    check_links(&root, FOLDERS);
}

fn check_links<'a>(root: &Path, folders: impl IntoIterator<Item = &'a str>) {
    let list = |folder: &str| {
        fs::read_dir(root.join(folder))
            .expect("a folder")
            .map(|entry| entry.expect("a file").path())
    };
    let files = folders.into_iter().flat_map(list);
    for file in files.filter(|path| path.extension() == Some("md".as_ref())) {
        let text = fs::read_to_string(&file).expect("text");
        let links = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.starts_with("http")) {
            let (name, heading) = link.split_once('#').unwrap_or((link, ""));
            let target = if name.is_empty() {
                file.clone()
            } else {
                file.with_file_name(name)
            };
            assert!(target.exists(), "{}: {link}", file.display());
            let is_heading = |line: &str| line.starts_with('#') && anchor(line) == heading;
            let found = heading.is_empty() || fs::read_to_string(&target).expect("text").lines().any(is_heading);
            assert!(found, "{}: {link}", file.display());
        }
    }
}

/// The anchor of a heading in rendered Markdown.
fn anchor(heading: &str) -> String {
    let text = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    text.chars()
        .filter(|char| char.is_alphanumeric() || "-_".contains(*char))
        .collect()
}

#[test]
fn security_page_lists_every_request() {
    let source = read("src/kafka/protocol.rs");
    let page = read("docs/security.md");
    let requests = source
        .lines()
        .filter_map(|line| line.trim().split_once("Request: \"")?.1.split('"').next());
    assert_eq!(
        requests.clone().count(),
        between(&page, "only these requests", ".").matches('`').count() / 2
    );
    for request in requests {
        assert!(page.contains(&format!("`{request}`")), "{request}");
    }
}

#[test]
fn readme_has_the_rule_for_exit_codes() {
    assert!(read("README.md").replace('\n', " ").contains(exit::RULE));
}

#[test]
fn example_config_file_equals_the_example_flags() {
    let document = read("docs/configuration.md");
    let typed = between(&document, "$ kraft-check stage brokers-migrated \\\n", "```").replace(['\\', '\''], " ");
    let values = |shown: Value| {
        let settings = shown["settings"].as_array().expect("settings").clone();
        settings
            .into_iter()
            .map(|one| (one["key"].clone(), one["value"].clone()))
            .collect::<Vec<_>>()
    };
    let host = Host::with(between(&document, "```toml\n", "```"));
    let configured = host.show(&[], "");
    assert_eq!(configured["cluster"]["name"], "production");
    assert_eq!(values(configured), values(Host::new().show(&[], &typed)));
    assert_eq!(host.show(&[], "--cluster staging")["cluster"]["name"], "staging");
    assert_eq!(
        host.show(&[("KRAFT_CHECK_OUTPUT", "json")], "")["file"],
        "kraft-check.toml"
    );
}
