//! `krb5.conf`: the realms, their KDCs, and the realm of each host.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use crate::kafka::Endpoint;
use crate::kafka::files::read_limited;
use crate::text::encoding::without_mark;

/// The maximum depth of braces, and of files that include each other. Real files have three levels.
const DEPTH_MAX: usize = 16;
const PORT: u16 = 88;
/// The names whose case decides whether a KDC is found.
const NAMES: [&str; 2] = ["kdc", "default_realm"];

/// Where the configuration comes from.
#[derive(Debug, Clone, Default)]
pub struct ConfSource {
    /// Earlier files have precedence. Missing files are skipped, because DNS can name the KDCs.
    pub files: Vec<PathBuf>,
    /// `java.security.krb5.realm` and `java.security.krb5.kdc`, which have precedence over the files.
    pub realm_and_kdcs: Option<(String, String)>,
}

/// The number of a section or of a block in braces. The file itself is 0.
type Block = usize;

#[derive(Debug, Default)]
pub struct Krb5Conf {
    /// The number of each block, by its parent and its name.
    blocks: BTreeMap<(Block, String), Block>,
    values: BTreeMap<(Block, String), Vec<String>>,
    /// The first file that was read.
    file: Option<PathBuf>,
    included: BTreeSet<PathBuf>,
    /// The first thing that was skipped, with advice. It only matters if a login fails.
    flaw: Option<String>,
}

/// Reads another file.
type Include<'a> = dyn FnMut(&mut Krb5Conf, &Path) -> Result<(), String> + 'a;

impl Krb5Conf {
    pub fn read(source: &ConfSource) -> Result<Self, String> {
        let mut conf = Self::default();
        if let Some((realm, kdcs)) = &source.realm_and_kdcs {
            let defaults = conf.block(0, "libdefaults");
            let realms = conf.block(0, "realms");
            let block = conf.block(realms, realm);
            conf.values
                .insert((defaults, "default_realm".to_owned()), vec![realm.clone()]);
            conf.values.insert((block, "kdc".to_owned()), vec![kdcs.clone()]);
        }
        for file in source.files.iter().filter(|file| file.exists()) {
            conf.file.get_or_insert_with(|| file.clone());
            conf.include(file, DEPTH_MAX)?;
        }
        match (&conf.file, source.files.first()) {
            (None, Some(file)) if conf.values.is_empty() => {
                conf.note(|| {
                    format!(
                        "{} doesn't exist, so correct the path or create the file",
                        file.display()
                    )
                });
            }
            (Some(file), _) if conf.values.is_empty() => {
                let flaw = format!("{} has no settings, so add the realm", file.display());
                conf.note(|| flaw);
            }
            _ => {}
        }
        Ok(conf)
    }

    fn include(&mut self, path: &Path, depth: usize) -> Result<(), String> {
        let describe = |reason: &str| format!("can't read {} ({reason})", path.display());
        if !self
            .included
            .insert(fs::canonicalize(path).unwrap_or_else(|_| path.to_owned()))
        {
            return Ok(());
        }
        let depth = depth
            .checked_sub(1)
            .ok_or_else(|| describe(&format!("more than {DEPTH_MAX} levels of includes")))?;
        let bytes = read_limited(path).map_err(|reason| describe(&reason))?;
        match without_mark(&bytes) {
            Ok(bytes) => self.add(path, &String::from_utf8_lossy(bytes), &mut |conf, path| {
                conf.include(path, depth)
            }),
            Err(reason) => {
                self.note(|| format!("{} was skipped, because {reason}", path.display()));
                Ok(())
            }
        }
    }

    /// `path` is only for messages.
    pub fn add(&mut self, path: &Path, text: &str, include: &mut Include<'_>) -> Result<(), String> {
        let describe = |number: usize, flaw: &str| format!("line {number} of {} {flaw}", path.display());
        let unclosed = |number| describe(number, "has a { without a }, so add one");
        // The section and the open braces, each with its line.
        let mut open: Vec<(Block, usize)> = Vec::new();
        let mut last_name = "";
        let lines = text.lines().flat_map(|line| line.split('\r')).map(str::trim).zip(1..);
        for (line, number) in lines.filter(|(line, _)| !line.is_empty() && !line.starts_with(['#', ';'])) {
            let parent = open.last().map(|(block, _)| *block);
            let mut flaw = None;
            if let Some(section) = line.strip_prefix('[') {
                open.get(1).inspect(|(_, number)| self.note(|| unclosed(*number)));
                let name = section.trim_end_matches(['*', ']']);
                flaw = (name == section || name.contains(']')).then_some(INVALID);
                open = vec![(self.block(0, &name.trim().to_ascii_lowercase()), number)];
            } else if let Some(file) = line.strip_prefix("include ") {
                include(self, Path::new(file.trim()))?;
            } else if let Some(directory) = line.strip_prefix("includedir ") {
                files_in(Path::new(directory.trim()))
                    .iter()
                    .try_for_each(|file| include(self, file))?;
            } else if line.starts_with('}') && open.len() > 1 {
                open.pop();
            } else if let Some(parent) = parent
                && line == "{"
            {
                open.push((self.block(parent, std::mem::take(&mut last_name)), number));
            } else if let Some((parent, (name, value))) = parent.zip(line.split_once('=')) {
                last_name = name.trim();
                if value.trim() == "{" {
                    open.push((self.block(parent, last_name), number));
                } else {
                    let value = value.trim().trim_matches('"');
                    flaw = flaw_of(last_name, value);
                    self.values
                        .entry((parent, last_name.to_owned()))
                        .or_default()
                        .push(value.to_owned());
                }
            } else {
                flaw = Some(INVALID);
            }
            flaw.inspect(|flaw| self.note(|| describe(number, flaw)));
            if let Some((_, number)) = open.get(1)
                && open.len() > DEPTH_MAX
            {
                return Err(unclosed(*number));
            }
        }
        open.get(1).inspect(|(_, number)| self.note(|| unclosed(*number)));
        Ok(())
    }

    fn block(&mut self, parent: Block, name: &str) -> Block {
        let next = self.blocks.len() + 1;
        *self.blocks.entry((parent, name.to_owned())).or_insert(next)
    }

    fn note(&mut self, flaw: impl FnOnce() -> String) {
        self.flaw.get_or_insert_with(flaw);
    }

    /// A message about a problem that can come from this file. A flaw in the file replaces the advice.
    pub(crate) fn explain(&self, problem: &str, advice: &str) -> String {
        match &self.flaw {
            Some(flaw) => format!("{problem}, and {flaw}"),
            None => format!("{problem}, so {advice}"),
        }
    }

    pub(crate) fn name(&self) -> std::path::Display<'_> {
        self.file.as_deref().unwrap_or(Path::new("krb5.conf")).display()
    }

    /// A setting in `libdefaults`.
    pub fn setting(&self, name: &str) -> Option<&str> {
        self.get(&["libdefaults"], name).first().map(String::as_str)
    }

    /// Settings are on unless they are turned off.
    pub fn is_off(&self, name: &str) -> bool {
        let values = ["false", "no", "off", "0", "n", "f", "nil"];
        self.setting(name)
            .is_some_and(|value| values.contains(&value.to_ascii_lowercase().as_str()))
    }

    /// As in Java, an invalid port means the default port.
    pub fn kdcs(&self, realm: &str) -> Vec<Endpoint> {
        let kdcs = self
            .get(&["realms", realm], "kdc")
            .iter()
            .flat_map(|value| words(value));
        let addresses = kdcs.filter(|kdc| !is_proxy(kdc)).map(address);
        addresses
            .map(|(host, port)| Endpoint {
                host: host.to_owned(),
                port: port.unwrap_or(PORT),
            })
            .collect()
    }

    /// The realm of a host, or else of its domain or a parent domain.
    pub fn realm_of(&self, host: &str) -> Option<&str> {
        let domains = host
            .match_indices('.')
            .flat_map(|(dot, _)| [host.get(dot..), host.get(dot + 1..)]);
        let mut names = std::iter::once(Some(host)).chain(domains).flatten();
        names
            .find_map(|name| self.get(&["domain_realm"], name).first())
            .map(String::as_str)
    }

    /// The realms that `capaths` names between two others. As in Java, the first of them can have its own entry.
    pub fn realms_between<'a>(&'a self, client: &str, server: &'a str) -> Vec<&'a str> {
        let mut path: Vec<&str> = Vec::new();
        while path.len() < DEPTH_MAX {
            let listed = self
                .get(&["capaths", client], path.first().unwrap_or(&server))
                .iter()
                .flat_map(|it| words(it));
            let is_new = |realm: &&str| ![".", client, server].contains(realm) && !path.contains(realm);
            let earlier: Vec<&str> = listed.filter(is_new).collect();
            if earlier.is_empty() {
                break;
            }
            path.splice(..0, earlier);
        }
        path
    }

    fn get(&self, blocks: &[&str], name: &str) -> &[String] {
        let block = blocks.iter().try_fold(0, |parent, name| {
            self.blocks.get(&(parent, (*name).to_owned())).copied()
        });
        block
            .and_then(|block| self.values.get(&(block, name.to_owned())))
            .map_or_default(Vec::as_slice)
    }
}

const INVALID: &str = "isn't valid, so correct it";

fn flaw_of(name: &str, value: &str) -> Option<&'static str> {
    let mut kdcs = words(value).filter(|_| name == "kdc");
    if value.starts_with('{') {
        Some("has text after the {, so move it to the next line")
    } else if NAMES
        .iter()
        .any(|known| name != *known && name.eq_ignore_ascii_case(known))
    {
        Some("has a name in upper case, so write it in lower case")
    } else if kdcs.clone().any(is_proxy) {
        Some("names a KDC proxy, which isn't supported, so add a KDC")
    } else {
        kdcs.any(|kdc| address(kdc).1.is_none())
            .then_some("has an invalid port, so correct it")
    }
}

/// The entries of a list, up to a comment.
fn words(value: &str) -> impl Iterator<Item = &str> + Clone {
    let words = value.split([' ', '\t', ',']).filter(|word| !word.is_empty());
    words.take_while(|word| !word.starts_with(['#', ';']))
}

fn is_proxy(kdc: &str) -> bool {
    kdc.contains("://")
}

/// Parses `HOST` or `HOST:PORT`, also after `tcp/` or `udp/`. The port is `None` if it is invalid.
fn address(kdc: &str) -> (&str, Option<u16>) {
    let kdc = kdc.trim_start_matches("tcp/").trim_start_matches("udp/");
    let (host, port) = match kdc.rsplit_once(':') {
        Some((host, port)) if !host.contains(':') || host.ends_with(']') => (host, port.parse().ok()),
        _ => (kdc, Some(PORT)),
    };
    (host.trim_matches(['[', ']']), port)
}

/// As in MIT Kerberos, lists only the files whose names consist of letters, digits, `-` and `_`, or end in `.conf`.
fn files_in(directory: &Path) -> Vec<PathBuf> {
    let is_allowed = |path: &PathBuf| {
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
        (is_plain || path.extension().is_some_and(|extension| extension == "conf")) && !name.starts_with('.')
    };
    let entries = fs::read_dir(directory)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    let mut files: Vec<PathBuf> = entries.filter(|path| is_allowed(path) && !path.is_dir()).collect();
    files.sort();
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str) -> Result<Krb5Conf, String> {
        let mut conf = Krb5Conf::default();
        conf.add(Path::new("a.conf"), text, &mut |_, _| Err("no file".to_owned()))
            .map(|()| conf)
    }

    fn kdcs(conf: &Krb5Conf, realm: &str) -> String {
        conf.kdcs(realm)
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join(" ")
    }

    #[test]
    fn finds_the_kdcs_of_a_realm_and_the_realm_of_a_host() {
        let text = "# comment\n[libdefaults]\n default_realm = A.TEST\n dns_lookup_kdc = False\n\
                    [realms]\n A.TEST = {\n  kdc = k1:750\n  kdc = \"k2\"\n }\n B.TEST =\n {\n  kdc = k3\n }*\n\
                    include other.conf\n[domain_realm]\n .a.test = A.TEST\n b1.a.test = B.TEST\n c.test = C.TEST\n";
        let mut conf = Krb5Conf::default();
        let mut include = |conf: &mut Krb5Conf, path: &Path| {
            assert_eq!(path, Path::new("other.conf"));
            conf.add(path, "[realms]\rC.TEST = {\rkdc = k4\r}\r", &mut |_, _| {
                Err("no file".to_owned())
            })
        };
        conf.add(Path::new("a.conf"), text, &mut include).expect("a valid file");
        assert_eq!((conf.setting("default_realm"), &conf.flaw), (Some("A.TEST"), &None));
        assert!(conf.is_off("dns_lookup_kdc") && !conf.is_off("dns_lookup_realm"));
        let kdcs = ["A.TEST", "B.TEST", "C.TEST", "D.TEST"].map(|realm| kdcs(&conf, realm));
        assert_eq!(kdcs, ["k1:750 k2:88", "k3:88", "k4:88", ""]);
        let hosts = ["b2.a.test", "b1.a.test", "b1.c.test", "c.test", "d.test"];
        let realms = hosts.map(|host| conf.realm_of(host).unwrap_or("-"));
        assert_eq!(realms, ["A.TEST", "B.TEST", "C.TEST", "C.TEST", "-"]);
    }

    #[test]
    fn line_can_have_several_kdcs_and_a_comment() {
        let conf =
            parsed("[realms]\nA = {\nkdc = k1:1 k2,[::1]:3,\ttcp/k4:4 # old: k5\nkdc = k6 ;k7\n}\n").expect("a file");
        assert_eq!(
            (kdcs(&conf, "A").as_str(), &conf.flaw),
            ("k1:1 k2:88 [::1]:3 k4:4 k6:88", &None)
        );
    }

    #[test]
    fn first_skipped_line_is_named() {
        for (text, flaw) in [
            ("\n[realms] ; ours\nA = {\nkdc = k1\n}", "line 2 of a.conf isn't valid"),
            (
                "[realms]\nA = { ; note\nkdc = k1\n}",
                "line 2 of a.conf has text after the {",
            ),
            ("[realms]\nA = { kdc = k1 }", "line 2 of a.conf has text after the {"),
            (
                "[realms]\nA = {\nkdc = k1\nB = {\nkdc = k2\n}",
                "line 2 of a.conf has a { without a }",
            ),
            (
                "[realms]\nA = {\n[libdefaults]\n",
                "line 2 of a.conf has a { without a }",
            ),
            (
                "[realms]\nA = {\nKdc = k1\n}",
                "line 3 of a.conf has a name in upper case",
            ),
            (
                "[realms]\nA = {\nkdc = k1:8o\n}",
                "line 3 of a.conf has an invalid port",
            ),
            (
                "[realms]\nA = {\nkdc = https://k1/proxy\n}",
                "line 3 of a.conf names a KDC proxy",
            ),
            ("include\tb.conf\n", "line 1 of a.conf isn't valid"),
            ("default_realm = A\n", "line 1 of a.conf isn't valid"),
        ] {
            let message = parsed(text).expect("a file").explain("no KDC", "add one");
            assert!(message.starts_with(&format!("no KDC, and {flaw}")), "{text}: {message}");
        }
    }

    #[test]
    fn nesting_is_bounded() {
        let error = parsed(&format!("[realms]\n{}", "A = {\nkdc = k1\n".repeat(50_000))).expect_err("too deep");
        assert_eq!(error, "line 2 of a.conf has a { without a }, so add one");
    }

    #[test]
    fn path_between_realms_can_have_several_entries() {
        let conf = parsed("[capaths]\nA = {\nE = C\nE = D\nC = B\nB = .\nX = Y\nY = X\n}\n").expect("a file");
        let paths = ["E", "C", "B", "X", "Z"].map(|realm| conf.realms_between("A", realm).join(" "));
        assert_eq!(paths, ["B C D", "B", "", "Y", ""]);
    }
}
