//! Creates a class data archive, which halves the time and CPU cost of every Kafka start.
//! Kafka's own Docker image also has one (KIP-974).

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use crate::harness::distribution::Distribution;
use crate::harness::jvm::Jvm;
use crate::harness::polling::within;
use crate::harness::ports::Ports;
use crate::harness::{ask, jvm};

pub(crate) const FILE: &str = "kafka.jsa";
const PATIENCE: Duration = Duration::from_mins(1);

/// Starts a combined broker and controller. The JVM writes the archive on exit.
pub(crate) fn create(kafka: &Distribution, folder: &Path) -> io::Result<()> {
    let mut ports = Ports::claim();
    let [broker, controller] = [ports.take_local(), ports.take_local()];
    let data = folder.join("data");
    let configuration = folder.join("server.properties");
    let log = folder.join("server.log");
    fs::write(
        &configuration,
        format!(
            "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@{controller}\n\
             listeners=PLAINTEXT://{broker},CONTROLLER://{controller}\ncontroller.listener.names=CONTROLLER\n\
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\nlog.dirs={}\n",
            data.display()
        ),
    )?;
    let run = |options: &[String], words: &[&str]| {
        let mut java = jvm::java(256);
        java.args(options)
            .arg("-cp")
            .arg(kafka.class_path())
            .args(words)
            .arg(&configuration);
        Jvm::start(java, &log)
    };
    let format = [
        "kafka.tools.StorageTool",
        "format",
        "--cluster-id=kraft-check-test-bornA",
        "--config",
    ];
    run(&[], &format).finish(PATIENCE).map_err(io::Error::other)?;
    let server = run(
        &[format!("-XX:ArchiveClassesAtExit={}", folder.join(FILE).display())],
        &["kafka.Kafka"],
    );
    within(PATIENCE, || ask::api_versions(broker))?;
    server.stop();
    fs::remove_dir_all(data)
}
