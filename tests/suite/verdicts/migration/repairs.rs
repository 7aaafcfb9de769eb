//! A printed repair works at once: the same gate accepts the repaired file, or only asks for a person's values.

use std::collections::BTreeMap;

use kraft_check::facts::subject::Subject::{self, Broker, Controller};
use kraft_check::framework::config_change::ConfigChange;
use kraft_check::probe::snapshot::Snapshot;
use kraft_check::report::{Report, Verdict};

use super::gates::snapshot;
use super::refusals::{FLAG, OF_BROKER, QUORUM};
use crate::harness::gates::ask_for;
use crate::harness::next_file::with_file;

type Lines = BTreeMap<String, String>;

/// Lines that people add to a file, or leave in it.
const WRONG_LINES: [(&str, &str); 14] = [
    ("process.roles", "broker"),
    ("process.roles", "broker,controller"),
    ("zookeeper.metadata.migration.enable", "true"),
    ("zookeeper.metadata.migration.enable", "false"),
    ("controller.listener.names", "QUORUM"),
    ("controller.quorum.voters", "3001@c1:9093"),
    ("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT"),
    ("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL"),
    ("inter.broker.listener.name", "CONTROLLER"),
    ("inter.broker.protocol.version", "3.3"),
    ("control.plane.listener.name", "PLAINTEXT"),
    ("authorizer.class.name", "kafka.security.authorizer.AclAuthorizer"),
    ("node.id", "7"),
    ("num.io.threads", "0"),
];

/// A step whose file works.
struct Case {
    snapshot: Snapshot,
    gate: &'static str,
    node: Subject,
    running: String,
    next: Lines,
}

fn lines(text: &str) -> Lines {
    let pairs = text.lines().filter_map(|line| line.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

async fn cases() -> [Case; 3] {
    let in_migration = format!("{OF_BROKER}{QUORUM}{FLAG}");
    let on_kraft = format!("process.roles=broker\n{QUORUM}{OF_BROKER}")
        .replace("broker.id", "node.id")
        .replace("zookeeper.connect", "#");
    let finalized =
        format!("process.roles=controller\nnode.id=3001\nlog.dirs=/data\nlisteners=CONTROLLER://c1:9093\n{QUORUM}");
    let case = async |phase, gate, node, running, next: &str| Case {
        snapshot: snapshot(phase).await,
        gate,
        node,
        running,
        next: lines(&next.replace("#=", "#")),
    };
    let migrating = format!("{finalized}{FLAG}zookeeper.connect=zk:2181");
    [
        case(
            "quorum-up",
            "brokers-in-migration",
            Broker(1),
            OF_BROKER.to_owned(),
            &in_migration,
        )
        .await,
        case(
            "metadata-copied",
            "brokers-migrated",
            Broker(1),
            in_migration,
            &on_kraft,
        )
        .await,
        case(
            "broker-3-on-kraft",
            "finalized",
            Controller(3001),
            migrating,
            &finalized,
        )
        .await,
    ]
}

impl Case {
    fn ask(&self, file: &Lines) -> Report {
        let text = file
            .iter()
            .map(|(name, value)| format!("{name}={value}"))
            .collect::<Vec<_>>()
            .join("\n");
        let id = self.node.id().expect("a node");
        let mut snapshot = with_file(&self.snapshot, id, Some(&self.running), &text);
        snapshot.expected.any_order = true;
        ask_for(self.gate, &[self.node], None, &snapshot)
    }

    /// Each damage removes a line, or sets one.
    fn damages(&self) -> Vec<(&str, Option<&str>)> {
        let removed = self.next.keys().map(|name| (name.as_str(), None));
        removed
            .chain(WRONG_LINES.map(|(name, value)| (name, Some(value))))
            .collect()
    }

    /// A person takes an unknown value from the file that works. Returns whether that was necessary.
    fn apply(&self, change: &ConfigChange, file: &mut Lines) -> bool {
        for (old, new) in &change.rename {
            let value = file.remove(*old).expect("a line");
            file.insert((*new).to_owned(), value);
        }
        file.retain(|name, _| !change.remove.contains(&name.as_str()));
        for (name, value) in change.set.iter() {
            // The map must also fit a wrong name, which Kafka accepts on a broker.
            let of_person = self
                .next
                .get(name)
                .map(|it| it.replace(":PLAINTEXT,", ":PLAINTEXT,QUORUM:PLAINTEXT,"));
            match value.clone().or(of_person) {
                Some(value) => file.insert(name.clone(), value),
                None => file.remove(name),
            };
        }
        change.set.values().any(Option::is_none)
    }

    /// Returns what is wrong with the repairs. After a value from a person, a further repair can follow.
    fn repair(&self, mut file: Lines) -> Result<(), String> {
        let mut seen = Vec::new();
        let mut may_follow = true;
        loop {
            let report = self.ask(&file);
            let changes = report.actions.iter().filter_map(|action| action.config.as_ref());
            let changes: Vec<_> = changes.filter(|it| !it.is_empty()).collect();
            if report.verdict != Verdict::Blocked || changes.is_empty() {
                return Ok(());
            }
            if !may_follow || seen.contains(&file) {
                return Err(report.summary.to_string());
            }
            seen.push(file.clone());
            may_follow = false;
            for change in changes {
                may_follow |= self.apply(change, &mut file);
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn one_repair_is_enough_for_two_damages() {
    let mut faults = Vec::new();
    let mut blocked = 0;
    for case in cases().await {
        let intact = case.ask(&case.next);
        assert_eq!(intact.verdict, Verdict::Complete, "{}", intact.summary);
        let damages = case.damages();
        for (index, first) in damages.iter().enumerate() {
            for second in damages[index..].iter().step_by(3) {
                let mut file = case.next.clone();
                for (name, value) in [*first, *second] {
                    file.remove(name);
                    file.extend(value.map(|value| (name.to_owned(), value.to_owned())));
                }
                blocked += usize::from(case.ask(&file).verdict == Verdict::Blocked);
                let fault = case.repair(file).err();
                faults.extend(fault.map(|it| format!("{}, {first:?} and {second:?}: {it}", case.gate)));
            }
        }
    }
    assert!(faults.is_empty(), "{}: {faults:#?}", faults.len());
    assert!(blocked > 150, "{blocked}");
}
