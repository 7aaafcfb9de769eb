//! Three brokers and three controllers with a producer. `ssh`, `sudo` and `systemctl` are scripts that ask the test.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::AtomicBool;
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use crate::KAFKA;
use crate::harness::distribution::Distribution;
use crate::harness::lab::Lab;
use crate::harness::writer::Writer;
use crate::harness::{ask, binary};
use crate::sidecar::EndOnDrop;

use serde_json::Value;

use support::programs::cache_folder;
use support::project;

pub(super) const BROKERS: [i32; 3] = [1, 2, 3];
pub(super) const CONTROLLERS: [i32; 3] = [3001, 3002, 3003];
const PATIENCE: Duration = Duration::from_mins(10);

const PROGRAMS: [(&str, &str); 3] = [
    (
        "ssh",
        r#"[ "$1" = 127.0.0.1 ] && shift || exit
exec sh -c "$(echo "$*" | sed "s,/usr/share/kraft-check/,,; s,/etc/kafka/[a-z]*,$SITE/${NODE#*/}/server,")""#,
    ),
    ("sudo", r#"exec "$@""#),
    (
        "systemctl",
        r#"cd "$SITE/${NODE#*/}" && touch restart && while [ -e restart ]; do sleep 0.1; done"#,
    ),
];

pub(super) struct Site {
    pub(super) lab: Lab,
    pub(super) voters: String,
    restarts: Vec<i32>,
}

impl Site {
    /// No write may fail, and no record may be lost.
    pub(super) fn with_producer(work: impl FnOnce(&mut Self)) {
        let mut site = Self::start();
        let writer = Writer::new(BTreeMap::from(BROKERS.map(|id| (id, site.lab.broker(id)))));
        let has_ended = AtomicBool::new(false);
        let written = scope(|scope| {
            let end = EndOnDrop(&has_ended);
            let load = scope.spawn(|| writer.write_until(&has_ended));
            work(&mut site);
            site.lab.until("health", 0);
            drop(end);
            load.join().expect("no panic")
        });
        let records: usize = written.acknowledged.values().map(Vec::len).sum();
        println!("{records} records, slowest write {:.1?}", written.slowest);
        assert!(records > 100);
        assert_eq!((writer.take_failures(), writer.count_lost(&written)), (Vec::new(), 0));
    }

    fn start() -> Self {
        let mut lab = Lab::on_zookeeper(&Distribution::fetch(KAFKA), 1, &BROKERS, "");
        lab.create_topics(&[(
            "orders".to_owned(),
            vec![vec![1, 2, 3], vec![2, 3, 1], vec![3, 1, 2]],
            Some(2),
        )]);
        for id in CONTROLLERS {
            let address = lab.ports.take_local();
            lab.add_host(id, None, Some(address), "");
        }
        let voters = CONTROLLERS.map(|id| format!("{id}@{}", lab.controller(id))).join(",");
        let mut site = Self {
            lab,
            voters,
            restarts: Vec::new(),
        };
        site.install();
        for id in [3002, 3001, 3003] {
            let lines = site.path("lines");
            // A busy machine must not move the leader.
            let patient = "controller.quorum.fetch.timeout.ms=8000";
            fs::write(&lines, format!("log.dirs={}\n{patient}\n", site.lab.data(id).display())).expect("a file");
            let files = format!(
                "--server-properties {} -o properties={}",
                lines.display(),
                site.lab.file(id).display()
            );
            let answer = site.until(&format!("gate quorum-provisioned {id} {files}"), 0);
            site.lab.run_commands(id, &answer["next_actions"][0]);
            site.lab.start(id);
        }
        site.until("stage quorum-provisioned", 0);
        site
    }

    fn install(&self) {
        fs::create_dir_all(self.path("ansible_collections/kraft_check")).expect("a folder");
        symlink(
            project("packaging/ansible"),
            self.path("ansible_collections/kraft_check/migration"),
        )
        .expect("a link");
        for name in ["roll.yml", "template.yml", "server.properties.j2"] {
            fs::copy(project("docs/recipes").join(name), self.path(name)).expect("a recipe");
        }
        for (name, script) in PROGRAMS {
            fs::write(self.path(name), format!("#!/bin/sh\n{script}\n")).expect("a script");
            fs::set_permissions(self.path(name), fs::Permissions::from_mode(0o755)).expect("a program");
        }
        let config = format!(
            "[clusters.production]\nbootstrap-server = {:?}\nbootstrap-controller = {:?}\nexpect-brokers = '1-3'",
            BROKERS.map(|id| self.lab.broker(id).to_string()),
            self.voters,
        );
        fs::write(self.path("config.toml"), config).expect("a file");
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.lab.folder().join(name)
    }

    pub(super) fn ask(&self, question: &str) -> Value {
        self.lab.ask(&self.with_nodes(question))
    }

    pub(super) fn until(&self, question: &str, code: i32) -> Value {
        self.lab.until(&self.with_nodes(question), code)
    }

    fn with_nodes(&self, question: &str) -> String {
        format!("{question} --expect-brokers 1-3 -C {}", self.voters)
    }

    /// A loop in the order of the ids would stall.
    pub(super) fn put_leader_in_the_middle(&mut self) {
        for _ in 0..20 {
            let answer = self.until("health", 0);
            let leader = answer["nodes"]
                .as_array()
                .expect("nodes")
                .iter()
                .find(|it| it["role"] == "leader");
            let Some(other) = [3001, 3003]
                .into_iter()
                .find(|id| leader.expect("a leader")["node"] == name(*id))
            else {
                return;
            };
            self.lab.stop(&[other]);
            self.lab.start(other);
        }
        panic!("controller 3002 never leads");
    }

    /// Returns the exit code, and the nodes that have restarted since the last call.
    pub(super) fn run(&mut self, script: &str) -> (i32, Vec<i32>) {
        let mut shell = self.spawn(script);
        self.serve_until(|_| shell.try_wait().expect("a status").is_some());
        println!("$ {script}\n{}", self.output());
        (
            shell.wait().expect("a status").code().expect("no signal"),
            std::mem::take(&mut self.restarts),
        )
    }

    /// Kills the script with all its commands while the second node restarts, and runs it again.
    pub(super) fn run_with_kill(&mut self, script: &str) -> (i32, Vec<i32>) {
        let mut shell = self.spawn(script);
        self.serve_until(|site| {
            assert!(shell.try_wait().expect("a status").is_none(), "{}", site.output());
            site.restarts.len() == 1 && !site.requests().is_empty()
        });
        let killed = Command::new("sh")
            .args(["-c", &format!("kill -KILL -{}", shell.id())])
            .status();
        assert!(killed.expect("sh starts").success() && !shell.wait().expect("a status").success());
        self.run(script)
    }

    pub(super) fn output(&self) -> String {
        fs::read_to_string(self.path("output")).expect("the output")
    }

    fn spawn(&self, script: &str) -> Child {
        let own = [
            self.path(""),
            binary::folder(),
            project("docs/recipes"),
            cache_folder().join("python/bin"),
        ];
        let path = std::env::var_os("PATH").expect("PATH");
        let output = File::create(self.path("output")).expect("a file");
        Command::new("sh")
            .args(["-c", script])
            .current_dir(self.path(""))
            .env(
                "PATH",
                std::env::join_paths(own.into_iter().chain(std::env::split_paths(&path))).expect("a list"),
            )
            .envs(["SITE", "ANSIBLE_COLLECTIONS_PATH"].map(|name| (name, self.lab.folder())))
            .env("KRAFT_CHECK_CONFIG", self.path("config.toml"))
            .env("LC_ALL", "C.UTF-8")
            .stdin(Stdio::null())
            .stderr(output.try_clone().expect("a descriptor"))
            .stdout(output)
            .process_group(0)
            .spawn()
            .expect("sh starts")
    }

    fn requests(&self) -> Vec<i32> {
        BROKERS
            .into_iter()
            .chain(CONTROLLERS)
            .filter(|id| self.path(&format!("{id}/restart")).exists())
            .collect()
    }

    fn serve_until(&mut self, mut is_over: impl FnMut(&Self) -> bool) {
        let began = Instant::now();
        loop {
            let request = self.requests().first().copied();
            if is_over(self) {
                return;
            }
            assert!(
                began.elapsed() < PATIENCE,
                "after {:?}: {}",
                self.restarts,
                self.output()
            );
            if let Some(id) = request {
                self.restart(id);
            }
            sleep(Duration::from_millis(50));
        }
    }

    fn restart(&mut self, id: i32) {
        for other in BROKERS
            .into_iter()
            .chain(CONTROLLERS)
            .filter(|other| self.lab.is_running(*other))
        {
            let (broker, controller) = self.lab.listeners(other);
            assert!(
                ask::api_versions(broker.or(controller).expect("an address")).is_ok(),
                "{other} and {id} are down"
            );
        }
        self.lab.stop(&[id]);
        assert_eq!(self.requests(), [id], "two nodes restart together");
        self.lab.start(id);
        self.restarts.push(id);
        fs::remove_file(self.path(&format!("{id}/restart"))).expect("the request");
    }
}

pub(super) fn name(id: i32) -> String {
    format!("{}/{id}", if BROKERS.contains(&id) { "broker" } else { "controller" })
}
