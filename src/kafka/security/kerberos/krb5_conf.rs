//! `krb5.conf`: the realms, their KDCs, and the realm of each host.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use crate::kafka::files::read_limited;

/// For files that include each other.
const DEPTH_MAX: u8 = 4;

/// Values by section and names, such as `realms`, `EXAMPLE.COM`, `kdc`.
#[derive(Debug, Default)]
pub struct Krb5Conf(BTreeMap<Vec<String>, Vec<String>>);

impl Krb5Conf {
    /// Earlier files have precedence. Missing files are skipped, because DNS can name the KDCs.
    pub fn read(files: &[PathBuf]) -> Result<Self, String> {
        let mut conf = Self::default();
        for file in files.iter().filter(|file| file.exists()) {
            conf.include(file, DEPTH_MAX)?;
        }
        Ok(conf)
    }

    fn include(&mut self, path: &Path, depth: u8) -> Result<(), String> {
        let describe = |reason: &str| format!("can't read {} ({reason})", path.display());
        if depth == 0 {
            return Err(describe("too many files include each other"));
        }
        let bytes = read_limited(path).map_err(|reason| describe(&reason))?;
        self.add(&String::from_utf8_lossy(&bytes), &mut |conf, path| conf.include(path, depth - 1))
    }

    /// `include` reads another file.
    pub fn add(
        &mut self,
        text: &str,
        include: &mut impl FnMut(&mut Self, &Path) -> Result<(), String>,
    ) -> Result<(), String> {
        let mut place: Vec<String> = Vec::new();
        let mut last_name = "";
        for line in text.lines().map(str::trim).filter(|line| !line.starts_with(['#', ';'])) {
            if let Some(section) = line.strip_prefix('[') {
                place = vec![section.trim_end_matches(['*', ']']).to_ascii_lowercase()];
            } else if let Some(file) = line.strip_prefix("include ") {
                include(self, Path::new(file.trim()))?;
            } else if let Some(directory) = line.strip_prefix("includedir ") {
                for file in files_in(Path::new(directory.trim())) {
                    include(self, &file)?;
                }
            } else if line.starts_with('}') {
                place.pop();
            } else if line == "{" {
                place.push(last_name.to_owned());
            } else if let Some((name, value)) = line.split_once('=') {
                last_name = name.trim();
                place.push(last_name.to_owned());
                let value = value.trim();
                if value != "{" {
                    self.0.entry(place.clone()).or_default().push(value.trim_matches('"').to_owned());
                    place.pop();
                }
            }
        }
        Ok(())
    }

    /// A setting in `libdefaults`.
    pub fn setting(&self, name: &str) -> Option<&str> {
        self.get(&["libdefaults", name]).first().map(String::as_str)
    }

    /// Settings are on unless they are turned off.
    pub fn is_off(&self, name: &str) -> bool {
        let values = ["false", "no", "off", "0", "n", "f", "nil"];
        self.setting(name).is_some_and(|value| values.contains(&value.to_ascii_lowercase().as_str()))
    }

    pub fn kdcs(&self, realm: &str) -> &[String] {
        self.get(&["realms", realm, "kdc"])
    }

    /// The realm of a host, or else of its domain or a parent domain.
    pub fn realm_of(&self, host: &str) -> Option<&str> {
        let domains = host.match_indices('.').flat_map(|(dot, _)| [host.get(dot..), host.get(dot + 1..)]);
        let mut names = std::iter::once(Some(host)).chain(domains).flatten();
        names.find_map(|name| self.get(&["domain_realm", name]).first()).map(String::as_str)
    }

    fn get(&self, place: &[&str]) -> &[String] {
        let place: Vec<String> = place.iter().map(|name| (*name).to_owned()).collect();
        self.0.get(&place).map(Vec::as_slice).unwrap_or_default()
    }
}

/// Only names of letters, digits, `-` and `_`, or with the extension `.conf`, as in MIT Kerberos.
fn files_in(directory: &Path) -> Vec<PathBuf> {
    let is_allowed = |path: &PathBuf| {
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
        (is_plain || path.extension().is_some_and(|extension| extension == "conf")) && !name.starts_with('.')
    };
    let entries = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut files: Vec<PathBuf> = entries.filter(is_allowed).collect();
    files.sort_by(Ord::cmp);
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_kdcs_of_a_realm_and_the_realm_of_a_host() {
        let text = "# comment\n[libdefaults]\n default_realm = A.TEST\n dns_lookup_kdc = False\n\
                    [realms]\n A.TEST = {\n  kdc = k1:88\n  kdc = \"k2\"\n }\n B.TEST =\n {\n  kdc = k3\n }*\n\
                    include other.conf\n[domain_realm]\n .a.test = A.TEST\n b1.a.test = B.TEST\n c.test = C.TEST\n";
        let mut conf = Krb5Conf::default();
        let mut include = |conf: &mut Krb5Conf, path: &Path| {
            assert_eq!(path, Path::new("other.conf"));
            conf.add("[realms]\nC.TEST = {\nkdc = k4\n}\n", &mut |_, _| Err("no file".to_owned()))
        };
        conf.add(text, &mut include).expect("a valid file");
        assert_eq!(conf.setting("default_realm"), Some("A.TEST"));
        assert!(conf.is_off("dns_lookup_kdc") && !conf.is_off("dns_lookup_realm"));
        let kdcs = ["A.TEST", "B.TEST", "C.TEST", "D.TEST"].map(|realm| conf.kdcs(realm).join(" "));
        assert_eq!(kdcs, ["k1:88 k2", "k3", "k4", ""]);
        let hosts = ["b2.a.test", "b1.a.test", "b1.c.test", "c.test", "d.test"];
        let realms = hosts.map(|host| conf.realm_of(host).unwrap_or("-"));
        assert_eq!(realms, ["A.TEST", "B.TEST", "C.TEST", "C.TEST", "-"]);
    }
}
