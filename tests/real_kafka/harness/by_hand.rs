//! Runs the commands of `docs/verify.md` with Kafka's own tools.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::process::Command;

use support::verify_page::VerifyPage;

use crate::harness::cluster::Cluster;
use crate::harness::distribution::Distribution;

/// The scripts in Kafka's `bin` folder that the page uses, which Maven's packages lack, and the class that each starts.
const SCRIPTS: [(&str, &str); 3] = [
    ("kafka-broker-api-versions.sh", "kafka.admin.BrokerApiVersionsCommand"),
    ("kafka-configs.sh", "kafka.admin.ConfigCommand"),
    ("kafka-jmx.sh", "org.apache.kafka.tools.JmxTool"),
];

pub(crate) struct ByHand {
    page: VerifyPage,
    kafka: Distribution,
}

impl ByHand {
    pub(crate) fn with(kafka: &Distribution) -> Self {
        Self {
            page: VerifyPage::read(),
            kafka: kafka.clone(),
        }
    }

    /// Whether each stage is complete, according to the page.
    pub(crate) fn judge(&self, cluster: &Cluster) -> Vec<(&str, bool)> {
        let values: Vec<_> = self
            .page
            .fields
            .iter()
            .map(|field| self.values(field, cluster))
            .collect();
        println!("  by hand: {values:?}");
        self.page.evaluate(&values)
    }

    fn values(&self, field: &str, cluster: &Cluster) -> Vec<String> {
        let run = |placeholder: &str, address: String| {
            let command = self.page.command(field);
            assert!(command.contains(placeholder), "{command}");
            run(&command.replace(placeholder, &address), &self.kafka, cluster.folder())
        };
        let controllers = cluster.controller_ids();
        let (values, nodes): (Vec<String>, _) = match field {
            "LeaderAndIsr" => {
                let output = run("b1:9092", cluster.any_broker().to_string());
                let versions = output.lines().filter_map(|line| line.split_once("LeaderAndIsr(4): "));
                let mode = |supported: &str| {
                    if supported == "UNSUPPORTED," {
                        "unsupported"
                    } else {
                        "supported"
                    }
                };
                (
                    versions.map(|(_, supported)| mode(supported).to_owned()).collect(),
                    cluster.broker_ids(),
                )
            }
            "ZkMigrationState" => {
                let state = |id| {
                    let output = run("c1:9999", cluster.second_endpoint(id).to_string());
                    output.trim_end().rsplit(',').next().expect("a state").to_owned()
                };
                (controllers.clone().map(state).collect(), controllers)
            }
            "ZkMigrationReady" if ["3.5", "3.6"].contains(&self.kafka.minor()) => {
                let flag = |id| {
                    let file = fs::read_to_string(cluster.configuration(id)).expect("a properties file");
                    file.contains("\nzookeeper.metadata.migration.enable=true\n")
                        .to_string()
                };
                (controllers.clone().map(flag).collect(), controllers)
            }
            "ZkMigrationReady" => {
                let output = run("c1:9093", cluster.endpoint(*controllers.start()).to_string());
                let settings = output.lines().filter_map(|line| line.split_once("migration.enable="));
                let flag = |setting: &str| setting.split(' ').next().expect("a value").to_owned();
                (settings.map(|(_, setting)| flag(setting)).collect(), controllers)
            }
            _ => panic!("{field} is new"),
        };
        assert_eq!(values.len(), nodes.count(), "{field}: {values:?}");
        values
    }
}

/// Runs a command that kraft-check or its documentation prints.
pub(crate) fn run(command: &str, kafka: &Distribution, folder: &Path) -> String {
    let bin = folder.join("bin");
    if !bin.exists() {
        fs::create_dir(&bin).expect("a folder for the scripts");
        for (name, class) in SCRIPTS {
            let mut java = kafka.java(128);
            java.arg("-cp").arg(kafka.class_path()).arg(class);
            let words = [java.get_program()]
                .into_iter()
                .chain(java.get_args())
                .map(|word| word.to_str().expect("text"));
            let words = shlex::try_join(words).expect("a command without NUL");
            let script = OpenOptions::new()
                .create_new(true)
                .write(true)
                .mode(0o755)
                .open(bin.join(name));
            writeln!(script.expect("a new script"), "#!/bin/sh\nexec {words} \"$@\"").expect("a written script");
        }
    }
    let path = format!("{}:{}", bin.display(), std::env::var("PATH").expect("a PATH"));
    let output = Command::new("sh")
        .args(["-c", command])
        .env("PATH", path)
        .output()
        .expect("sh starts");
    assert!(
        output.status.success(),
        "{command}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).expect("text")
}
