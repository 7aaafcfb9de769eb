//! Measures the startup time relative to `/bin/true`.

use std::fmt::Write as _;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use crate::Places;
use crate::spent::{Spent, Summary, program, ratio, run};

const ROUNDS: usize = 401;
const KINDS: usize = 6;

/// Command, cost, and wall and CPU time relative to `/bin/true`, which is the first entry.
pub(crate) struct Startup(Vec<(&'static str, Summary, f64, f64)>);

impl Startup {
    /// Wall time of `--version` relative to `/bin/true`.
    pub(crate) fn ratio_of_version(&self) -> f64 {
        self.0.iter().find(|(what, ..)| what.contains("--version")).expect("the line of --version").2
    }
}

pub(crate) fn measure(places: &Places) -> Startup {
    eprintln!("startup");
    let version: &[&str] = &["--version"];
    // Nothing listens on port 1, so every connection is refused immediately.
    let refused: &[&str] =
        &["stage", "brokers-migrated", "-b", "127.0.0.1:1", "--expect-brokers", "1", "-C", "3001@127.0.0.1:1"];
    let program_path = &*places.program;
    let plain = client_properties(places, "plain.properties", "security.protocol=PLAINTEXT\n");
    let login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=ScramLoginModule \
                 required username=\"probe\" password=\"hushhush\";\n";
    let login = client_properties(places, "login.properties", login);
    let tls = client_properties(places, "tls.properties", "security.protocol=SSL\n");
    let [plain, login, tls] = [&plain, &login, &tls].map(|file| [refused, &["--command-config", file]].concat());
    let commands: [(&'static str, &Path, &[&str], i32); KINDS] = [
        ("`/bin/true`", Path::new("/bin/true"), &[], 0),
        ("`kraft-check --version`", program_path, version, 0),
        ("`kraft-check stage`, connections refused", program_path, refused, 3),
        ("… and client properties for PLAINTEXT", program_path, &plain, 3),
        ("… and client properties for SASL_PLAINTEXT", program_path, &login, 3),
        ("… and client properties for SSL", program_path, &tls, 3),
    ];
    let mut runs: [Vec<Spent>; KINDS] = Default::default();
    for round in 0..ROUNDS {
        for turn in 0..commands.len() {
            // Rotate the order in each round.
            let place = (round + turn) % commands.len();
            let (_, path, words, code) = commands[place];
            let mut command = program(path, &places.scratch);
            command.args(words);
            runs[place].push(run(command, code));
        }
    }
    let line = |((what, ..), own): (&(&'static str, &Path, &[&str], i32), &Vec<Spent>)| {
        (*what, Summary::of(own), ratio(own, &runs[0], |it| it.wall_ms), ratio(own, &runs[0], |it| it.cpu_ms))
    };
    Startup(commands.iter().zip(&runs).map(line).collect())
}

/// Only readable by the owner, because kraft-check warns about other files.
fn client_properties(places: &Places, name: &str, text: &str) -> String {
    let file = places.scratch.join(name);
    fs::write(&file, text).expect("a written file");
    fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).expect("its mode");
    file.to_str().expect("a path in UTF-8").to_owned()
}

pub(crate) fn table(Startup(lines): &Startup) -> String {
    let mut text = "| command | wall ms (quartiles) | wall ratio | CPU ms | CPU ratio | peak MB |\n\
                    |---|---:|---:|---:|---:|---:|\n"
        .to_owned();
    for (what, Summary { wall_ms, wall_quartiles: (low, high), cpu_ms, peak_mb }, wall, cpu) in lines {
        let _ = writeln!(
            text,
            "| {what} | {wall_ms:.2} ({low:.2} to {high:.2}) | {wall:.2} x | {cpu_ms:.2} | {cpu:.2} x | {peak_mb:.1} |"
        );
    }
    text
}
