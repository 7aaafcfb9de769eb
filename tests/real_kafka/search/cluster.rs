//! A cluster of two brokers with two disks each, and a copy of all its files for each phase of a migration.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use fastrand::Rng;
use serde_json::Value;

use super::damage::{Damage, SETTING};
use super::records::{Records, are_in_sync};
use crate::harness::answers::ids;
use crate::harness::ask;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum, ZOOKEEPER_IDS};
use crate::harness::polling::require;
use crate::harness::properties::edited;

/// The broker that is damaged.
pub(super) const VICTIM: i32 = 1;
const OTHER: i32 = 2;
const BROKERS: [i32; 2] = [VICTIM, OTHER];
const CONTROLLER: i32 = 3001;
const ZOOKEEPER: i32 = ZOOKEEPER_IDS[0];

/// The timers are short, so that Kafka shows at once what it would do later.
const OF_BROKERS: &str = "log.retention.hours=8760\nlog.retention.check.interval.ms=500\nlog.initial.task.delay.ms=0\n\
    log.cleaner.enable=true\nlog.cleaner.backoff.ms=500\nlog.cleaner.dedupe.buffer.size=4000000\n\
    log.flush.offset.checkpoint.interval.ms=500\nreplica.high.watermark.checkpoint.interval.ms=500\n\
    offsets.topic.num.partitions=1\noffsets.topic.replication.factor=2\nreplica.fetch.backoff.ms=100\n";
/// Before Kafka 3.9, a dynamic setting also makes a running broker delete records. It checks so rarely that its start does.
const FREQUENT_CHECKS: &str = "log.retention.check.interval.ms=500\n";
const RARE_CHECKS: &str = "log.retention.check.interval.ms=3600000\n";
/// A node that hasn't joined after this time never does.
const TIME_TO_JOIN: Duration = Duration::from_secs(40);
const TIME_TO_DELETE: Duration = Duration::from_secs(1);
/// Before Kafka 3.8, the first check of the retention has a fixed delay.
const FIRST_CHECK_OF_3_7: Duration = Duration::from_secs(32);
const TIME_TO_READ: Duration = Duration::from_secs(4);
/// The repairs that a person does by hand, each by moving the path in the problem.
const MOVES: [&str; 3] = ["move-file", "copy-replica-again", "fetch-metadata-again"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    Zookeeper,
    /// The metadata migration only waits for [`VICTIM`].
    LastOnZookeeper,
    DualWrite,
    BrokersMigrated,
    Kraft,
}

/// The state of the node when the gate is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Way {
    Running,
    /// The other nodes have kept running.
    Stopped,
    /// It has stopped after the other broker, which has returned.
    LastReplica,
    /// The same, but without a shutdown.
    Killed,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Scene {
    pub(super) phase: Phase,
    pub(super) node: i32,
    /// The gate that writes the next file.
    pub(super) gate: &'static str,
    pub(super) way: Way,
}

const STARTS: [(Phase, i32, &str); 10] = [
    (Phase::Zookeeper, VICTIM, "restart"),
    (Phase::LastOnZookeeper, VICTIM, "brokers-in-migration"),
    (Phase::DualWrite, VICTIM, "restart"),
    (Phase::DualWrite, VICTIM, "brokers-migrated"),
    // With all brokers in migration mode, only a person can tell a stopped controller from a rollback.
    (Phase::BrokersMigrated, CONTROLLER, "restart"),
    (Phase::BrokersMigrated, VICTIM, "rollback"),
    (Phase::Kraft, VICTIM, "restart"),
    (Phase::Kraft, VICTIM, "restart"),
    (Phase::Kraft, VICTIM, "restart"),
    (Phase::Kraft, CONTROLLER, "restart"),
];

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Kept,
    /// The node has exited, or hasn't joined.
    Absent,
    Lost(Vec<String>),
}

pub(super) struct Cluster {
    pub(super) lab: Lab,
    release: &'static str,
    phase: Phase,
    records: Records,
    /// The records in the copy of each phase.
    saved: BTreeMap<Phase, Records>,
}

impl Cluster {
    pub(super) fn prepare(release: &'static str) -> Self {
        let kafka = Distribution::fetch(release);
        let (mut lab, phase) = if kafka.is_four() {
            let lab = Lab::plan_kraft(&kafka, &BROKERS, &[CONTROLLER], Quorum::Static, |_| String::new());
            name_disks(&lab, CONTROLLER, "");
            (lab, Phase::Kraft)
        } else {
            (Lab::plan_zookeeper(&kafka, 1, &BROKERS, ""), Phase::Zookeeper)
        };
        for id in BROKERS {
            name_disks(&lab, id, OF_BROKERS);
        }
        lab.boot();
        lab.await_brokers();
        let mut cluster = Self {
            records: Records::create(&lab),
            saved: BTreeMap::new(),
            lab,
            release,
            phase,
        };
        cluster.save(phase);
        if phase == Phase::Zookeeper {
            cluster.migrate();
        }
        cluster
    }

    fn migrate(&mut self) {
        self.boot();
        self.add_controller();
        let steps = [
            (Phase::LastOnZookeeper, "brokers-in-migration", &[OTHER][..]),
            (Phase::DualWrite, "brokers-in-migration", &[VICTIM]),
            (Phase::BrokersMigrated, "brokers-migrated", &BROKERS),
            (Phase::Kraft, "finalized", &[CONTROLLER]),
        ];
        for (phase, gate, nodes) in steps {
            self.phase = self.phase.max(Phase::LastOnZookeeper);
            self.boot();
            for id in nodes.iter().copied() {
                let file = self.next_file(gate, id);
                self.restart(id, &file);
                self.await_sync(&BROKERS);
            }
            if phase != Phase::LastOnZookeeper {
                self.lab.until(&format!("stage {gate} {}", self.flags()), 0);
            }
            self.save(phase);
        }
    }

    fn add_controller(&mut self) {
        let address = self.lab.ports.take_local();
        let cluster_id = ask::metadata(self.lab.broker(VICTIM)).expect("metadata").cluster_id;
        let file = format!(
            "process.roles=controller\nnode.id={CONTROLLER}\nlisteners=CONTROLLER://{address}\n\
             controller.quorum.voters={CONTROLLER}@{address}\ncontroller.listener.names=CONTROLLER\n\
             listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n\
             inter.broker.listener.name=PLAINTEXT\nauto.leader.rebalance.enable=false\nbroker.session.timeout.ms=6000\n\
             zookeeper.connect={}\nzookeeper.metadata.migration.enable=true\n",
            self.lab.zookeeper().server
        );
        self.lab.add_host(CONTROLLER, None, Some(address), &file);
        name_disks(&self.lab, CONTROLLER, "");
        self.lab
            .format(&cluster_id.expect("an id"), &[(CONTROLLER, Vec::new())]);
    }

    /// In the copy, [`VICTIM`] has the last in-sync replicas, with records that the other broker lacks.
    fn save(&mut self, phase: Phase) {
        self.phase = phase;
        self.leave_victim_alone();
        self.lab.stop(&[VICTIM]);
        for id in [CONTROLLER, ZOOKEEPER] {
            if self.lab.is_running(id) {
                self.lab.stop(&[id]);
            }
        }
        self.shell(&format!("mkdir {phase:?} && cp -a [0-9]* {phase:?}"));
        self.saved.insert(phase, self.records.clone());
    }

    fn leave_victim_alone(&mut self) {
        self.await_sync(&BROKERS);
        self.lab.stop(&[OTHER]);
        self.await_sync(&[VICTIM]);
        self.records.write(&self.lab, 0);
    }

    fn shell(&self, script: &str) {
        let status = Command::new("sh")
            .current_dir(self.lab.folder())
            .args(["-ec", script])
            .status();
        assert!(status.is_ok_and(|it| it.success()), "{script}");
    }

    fn start_if_stopped(&mut self, ids: &[i32]) {
        let is_needed = |id: &&i32| match **id {
            ZOOKEEPER => self.phase < Phase::Kraft,
            CONTROLLER => self.phase > Phase::Zookeeper,
            _ => true,
        };
        for id in Vec::from_iter(ids.iter().filter(is_needed)) {
            if !self.lab.is_running(*id) {
                self.lab.start(*id);
            }
        }
    }

    fn boot(&mut self) {
        self.start_if_stopped(&[ZOOKEEPER, CONTROLLER, VICTIM, OTHER]);
        self.await_sync(&BROKERS);
    }

    fn await_sync(&self, brokers: &[i32]) {
        let reason = || format!("the replicas of {brokers:?} aren't in sync");
        self.lab.eventually(|| require(are_in_sync(&self.lab, brokers), reason));
    }

    pub(super) fn choose_scene(&self, kind: &str, random: &mut Rng) -> Scene {
        let is_possible = |(phase, node, _): &(Phase, i32, &str)| {
            self.saved.contains_key(phase) && (kind != SETTING || *node == VICTIM)
        };
        let starts = Vec::from_iter(STARTS.into_iter().filter(is_possible));
        let (phase, node, gate) = random.choice(starts).expect("a start");
        let ways: &[Way] = match (node, gate) {
            _ if kind == SETTING => &[Way::Running],
            (VICTIM, "restart") => &[
                Way::Running,
                Way::Stopped,
                Way::LastReplica,
                Way::LastReplica,
                Way::Killed,
            ],
            _ => &[Way::Running, Way::Stopped],
        };
        let way = *random.choice(ways).expect("a way");
        Scene { phase, node, gate, way }
    }

    /// Restores the copy, and returns when the gate is open for the undamaged node.
    pub(super) fn enter(&mut self, scene: Scene) {
        for id in self.lab.ids() {
            self.lab.kill(id);
        }
        println!("{scene:?}");
        let phase = scene.phase;
        self.shell(&format!(
            "for id in $(ls {phase:?}); do rm -r $id; cp -a {phase:?}/$id .; done"
        ));
        (self.phase, self.records) = (phase, self.saved[&phase].clone());
        if scene.way == Way::Running && scene.node == VICTIM {
            let file = self.file(VICTIM).replace(FREQUENT_CHECKS, RARE_CHECKS);
            fs::write(self.lab.file(VICTIM), file).expect("a file");
        }
        if scene.way != Way::LastReplica {
            self.boot();
        }
        let file = match scene.gate {
            "restart" => self.file(scene.node),
            gate => self.next_file(gate, scene.node),
        };
        fs::write(self.lab.folder().join("undamaged.properties"), &file).expect("a file");
        match scene.way {
            Way::Running | Way::LastReplica => {}
            Way::Stopped => self.lab.stop(&[scene.node]),
            Way::Killed => {
                self.leave_victim_alone();
                // The broker writes its checkpoints meanwhile.
                sleep(Duration::from_secs(1));
                self.lab.kill(VICTIM);
            }
        }
        if matches!(scene.way, Way::LastReplica | Way::Killed) {
            self.start_if_stopped(&[ZOOKEEPER, CONTROLLER, OTHER]);
        }
        if scene.node == VICTIM && scene.way != Way::Running {
            self.await_absence_of_victim();
        }
        self.lab.eventually(|| {
            let answer = self.ask(scene, &file);
            require(answer["exit_code"] == 0, || {
                format!("{scene:?} without damage: {answer:#}")
            })
        });
    }

    fn await_absence_of_victim(&self) {
        self.lab.eventually(|| {
            let metadata = ask::metadata(self.lab.broker(OTHER)).map_err(|error| error.to_string())?;
            let is_led = ask::partitions(&metadata).any(|it| it.leader_id.0 == VICTIM);
            require(!metadata.topics.is_empty() && !is_led, || {
                format!("broker {VICTIM} still leads: {metadata:?}")
            })
        });
    }

    /// Returns the next file.
    pub(super) fn damage(&self, scene: Scene, damage: &Damage) -> String {
        if matches!(damage, Damage::Setting(_)) && self.release.starts_with("3.7") {
            sleep(FIRST_CHECK_OF_3_7);
        }
        damage.apply_to_node(self, scene.node);
        let written = (matches!(damage, Damage::Setting(_)) && scene.gate != "restart")
            .then(|| self.try_next_file(scene.gate, scene.node).ok());
        let undamaged = || fs::read_to_string(self.lab.folder().join("undamaged.properties")).expect("a file");
        damage.apply_to_file(&written.flatten().unwrap_or_else(undamaged))
    }

    fn flags(&self) -> String {
        match self.phase {
            Phase::Zookeeper => "--expect-brokers 1,2".to_owned(),
            _ => format!(
                "--expect-brokers 1,2 -C {CONTROLLER}@{}",
                self.lab.controller(CONTROLLER)
            ),
        }
    }

    fn question(&self, gate: &str, node: i32, file: &Path) -> String {
        let options = match gate {
            "restart" => "",
            "finalized" => " --soak 0",
            _ => " --any-order",
        };
        format!(
            "gate {gate} {node} --server-properties {}{options} {}",
            file.display(),
            self.flags()
        )
    }

    pub(super) fn ask(&self, scene: Scene, file: &str) -> Value {
        let path = self.lab.folder().join("tried.properties");
        fs::write(&path, file).expect("a file");
        self.lab.ask(&self.question(scene.gate, scene.node, &path))
    }

    fn file(&self, node: i32) -> String {
        fs::read_to_string(self.lab.file(node)).expect("a file")
    }

    fn next_file(&self, gate: &str, node: i32) -> String {
        self.lab.eventually(|| self.try_next_file(gate, node))
    }

    fn try_next_file(&self, gate: &str, node: i32) -> Result<String, String> {
        let next = self.lab.folder().join("next.properties");
        let question = self.question(gate, node, &self.lab.file(node));
        let answer = self.lab.ask(&format!("{question} -o properties={}", next.display()));
        require(answer["exit_code"] == 0, || format!("{answer:#}"))?;
        Ok(fs::read_to_string(next).expect("the next file"))
    }

    fn restart(&mut self, node: i32, file: &str) {
        self.lab.reap();
        self.lab.stop(&[node]);
        fs::write(self.lab.file(node), file).expect("a file");
        self.lab.start(node);
    }

    pub(super) fn has_lost_records(&self) -> bool {
        !self.missing_records().is_empty()
    }

    fn missing_records(&self) -> Vec<String> {
        let began = Instant::now();
        loop {
            let missing = self.records.missing(&self.lab);
            if missing.is_empty() || began.elapsed() > TIME_TO_READ {
                return missing;
            }
            sleep(Duration::from_millis(200));
        }
    }

    /// In the end, [`VICTIM`] leads every partition, so that the consumer also finds a gap in its replicas.
    pub(super) fn start(&mut self, scene: Scene, damage: &Damage, file: &str) -> Outcome {
        self.restart(scene.node, &file.replace(RARE_CHECKS, FREQUENT_CHECKS));
        if scene.node == CONTROLLER {
            if !self.joins(CONTROLLER, |lab| ask::quorum(lab.controller(CONTROLLER)).is_ok()) {
                return Outcome::Absent;
            }
            // A running broker keeps the metadata that it has.
            self.lab.kill(VICTIM);
            self.lab.start(VICTIM);
        }
        let serves = |lab: &Lab| ask::metadata(lab.broker(VICTIM)).is_ok() && are_in_sync(lab, &BROKERS);
        if !self.joins(VICTIM, serves) {
            let has_failed = scene.node == VICTIM || self.lab.exit_status(CONTROLLER).is_some();
            return if has_failed {
                Outcome::Absent
            } else {
                Outcome::Lost(self.missing_records())
            };
        }
        let may_change_retention = scene.node == VICTIM && !matches!(damage, Damage::Path { .. });
        let is_late = self.release.starts_with("3.7") && may_change_retention;
        sleep(if is_late { FIRST_CHECK_OF_3_7 } else { TIME_TO_DELETE });
        self.lab.reap();
        self.lab.stop(&[OTHER]);
        if !self.joins(VICTIM, |lab| are_in_sync(lab, &[VICTIM])) {
            return Outcome::Absent;
        }
        match self.missing_records() {
            missing if missing.is_empty() => Outcome::Kept,
            _ if self.lab.exit_status(VICTIM).is_some() => Outcome::Absent,
            missing => Outcome::Lost(missing),
        }
    }

    fn joins(&mut self, node: i32, has_joined: impl Fn(&Lab) -> bool) -> bool {
        let began = Instant::now();
        while self.lab.is_running(node) && self.lab.exit_status(node).is_none() && began.elapsed() < TIME_TO_JOIN {
            if has_joined(&self.lab) {
                return true;
            }
            sleep(Duration::from_millis(200));
        }
        false
    }

    /// Whether a program can follow the first action. Otherwise, it asks a person to bring back what was lost.
    pub(super) fn has_repair(&self, answer: &Value) -> bool {
        let action = &answer["next_actions"][0];
        let has_commands = action["commands"].as_array().is_some_and(|it| !it.is_empty());
        let is_unconditional = action["when"].is_null();
        is_unconditional && (has_commands || changes_lines(action) || self.path_to_move(answer).is_some())
    }

    fn path_to_move(&self, answer: &Value) -> Option<String> {
        let cautions = answer["next_actions"][0].get("cautions")?;
        ids(cautions).iter().find(|id| MOVES.contains(id))?;
        let mut words = answer["summary"].as_str()?.split([' ', ':']);
        let path = words.find(|word| Path::new(word).starts_with(self.lab.folder()))?;
        Some(path.to_owned())
    }

    /// Returns the repaired file.
    pub(super) fn repair(&mut self, scene: Scene, answer: &Value, file: &str) -> String {
        let action = &answer["next_actions"][0];
        self.lab.run_commands(scene.node, action);
        if let Some(path) = self.path_to_move(answer) {
            self.lab.stop(&[scene.node]);
            self.shell(&format!("rm -rf moved && mv {path} moved"));
            if scene.node == VICTIM {
                self.await_absence_of_victim();
            }
        }
        if changes_lines(action) {
            edited(file, &action["config"]) + "\n"
        } else {
            file.to_owned()
        }
    }
}

fn changes_lines(action: &Value) -> bool {
    let Some(values) = action["config"]["set"].as_object() else {
        return false;
    };
    let has_lines = !values.is_empty() || action["config"]["remove"][0].is_string();
    has_lines && values.values().all(Value::is_string)
}

/// Keeps one line for each setting. Without `log.dirs`, the node uses `log.dir`, and not a directory of this machine.
fn name_disks(lab: &Lab, id: i32, extra: &str) {
    let data = lab.data(id).display().to_string();
    let disks = if id == CONTROLLER {
        format!("{data}/a")
    } else {
        format!("{data}/a,{data}/b")
    };
    let file = fs::read_to_string(lab.file(id)).expect("a file");
    let file = format!("{file}\n{extra}log.dirs={disks}\nlog.dir={data}/default\n");
    let lines: BTreeMap<&str, &str> = file
        .lines()
        .filter_map(|line| Some((line.split_once('=')?.0, line)))
        .collect();
    fs::write(lab.file(id), Vec::from_iter(lines.into_values()).join("\n") + "\n").expect("a file");
}
