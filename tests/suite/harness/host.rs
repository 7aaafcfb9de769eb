//! A temporary host with a working folder, a home folder and no environment variables.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

use serde_json::Value;

use crate::harness::binary::{RunOutput, run_in};

pub(crate) struct Host {
    root: PathBuf,
}

impl Host {
    pub(crate) fn new() -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let count = COUNT.fetch_add(1, Ordering::Relaxed);
        let root = std::env::temp_dir().join(format!("kraft-check-host-{}-{count}", std::process::id()));
        for folder in ["work", "home", "xdg"] {
            fs::create_dir_all(root.join(folder)).expect("a folder");
        }
        Self { root }
    }

    /// `config` is the content of `./kraft-check.toml`.
    pub(crate) fn with(config: &str) -> Self {
        let host = Self::new();
        host.write("work/kraft-check.toml", config);
        host
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }

    pub(crate) fn write(&self, name: &str, text: impl AsRef<[u8]>) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
        fs::write(path, text).expect("a written file");
    }

    pub(crate) fn run(&self, variables: &[(&str, &str)], args: &str) -> RunOutput {
        let home = self.path("home").display().to_string();
        let variables: Vec<(&str, &str)> = [("HOME", home.as_str())].iter().chain(variables).copied().collect();
        run_in(
            Path::new(&self.path("work")),
            &variables,
            &args.split_whitespace().collect::<Vec<_>>(),
        )
    }

    pub(crate) fn show(&self, variables: &[(&str, &str)], args: &str) -> Value {
        let ran = self.run(variables, &format!("config {args} -o json"));
        let document = ran.json();
        assert_eq!((ran.code, &document["kind"]), (0, &"config".into()), "{document}");
        document
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        // Leftovers stay in the system's folder for temporary files.
        let _ = fs::remove_dir_all(&self.root);
    }
}

/// Returns the value and the origin of a setting.
pub(crate) fn setting(document: &Value, key: &str) -> (Value, String) {
    let settings = document["settings"].as_array().expect("settings");
    let setting = settings
        .iter()
        .find(|setting| setting["key"] == key)
        .unwrap_or_else(|| panic!("no {key}"));
    (
        setting["value"].clone(),
        setting["origin"].as_str().expect("an origin").to_owned(),
    )
}
