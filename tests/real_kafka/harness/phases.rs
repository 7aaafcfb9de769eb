//! Runs the built binary against a real cluster for all four stages, and compares the verdicts with a table.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::KAFKA;
use crate::harness::binary;
use crate::harness::binary::Snapshot;
use crate::harness::binary::without_connection;
use crate::harness::by_hand::ByHand;
use crate::harness::cluster::Cluster;
use crate::harness::distribution::Distribution;
use crate::harness::record::{Recordings, min_incident_probes};
use crate::harness::sampling::probe_while;
use crate::harness::verdict::Verdict;

const CONTROLLERS_UNKNOWN: &str = "no broker knows the controllers yet";

pub(crate) const STAGES: [&str; 4] = [
    "quorum-provisioned",
    "brokers-in-migration",
    "brokers-migrated",
    "finalized",
];

/// The series whose Kafka responses and metrics are recorded. It covers every role in every phase.
const FRAMES_OF: &str = "forward";

/// Stages that depend on the brokers.
pub(crate) const LATER: &[&str] = &["brokers-in-migration", "brokers-migrated", "finalized"];
/// Stages that depend on KRaft brokers.
pub(crate) const LAST: &[&str] = &["brokers-migrated", "finalized"];

pub(crate) struct Expected {
    pub(crate) phase: &'static str,
    pub(crate) verdicts: [Verdict; 4],
    pub(crate) why: &'static str,
}

/// Compares each phase of a migration with its row in the table.
pub(crate) struct PhaseTable {
    recordings: Recordings,
    table: &'static [Expected],
    /// Expected verdicts without metrics and log.
    blind: Option<&'static [[Verdict; 4]]>,
    /// The first phase in which a broker knows the controllers. If set, one broker address is tested as well.
    one_address: Option<&'static str>,
    by_hand: Option<ByHand>,
    flags: fn(&Cluster) -> Vec<String>,
    next: usize,
    began: Instant,
    complete: usize,
    wrong: Vec<String>,
}

const ATTEMPTS: usize = 3;
/// Part of the message if nodes disagree about the leader's epoch.
const ELECTION_SEEN: &str = "they tell of different epochs";
/// Time until every node knows the new leader.
const ELECTION: Duration = Duration::from_secs(5);

impl PhaseTable {
    pub(crate) fn along(series: &'static str, table: &'static [Expected], flags: fn(&Cluster) -> Vec<String>) -> Self {
        Self::on(KAFKA, series, table, flags)
    }

    pub(crate) fn on(
        version: &'static str,
        series: &'static str,
        table: &'static [Expected],
        flags: fn(&Cluster) -> Vec<String>,
    ) -> Self {
        let mut head = format!("{:<34}", format!("{version}: {series}"));
        for stage in STAGES {
            let _ = write!(head, " {stage:<20}");
        }
        println!("{head}  seconds");
        Self {
            recordings: Recordings { version, series },
            table,
            blind: None,
            one_address: None,
            by_hand: None,
            flags,
            next: 0,
            began: Instant::now(),
            complete: 0,
            wrong: Vec::new(),
        }
    }

    /// Also judges every phase without metrics, without the log, and without both.
    /// Only the last case has different verdicts, which are given here.
    pub(crate) fn blind(mut self, verdicts: &'static [[Verdict; 4]]) -> Self {
        assert_eq!(verdicts.len(), self.table.len(), "one row per phase");
        self.blind = Some(verdicts);
        self
    }

    /// Also judges every phase with a single broker address.
    /// From this phase on the verdicts must be the same. Earlier, no broker knows the controllers.
    pub(crate) fn by_one_address(mut self, from: &'static str) -> Self {
        assert!(self.table.iter().any(|check| check.phase == from), "unknown phase");
        self.one_address = Some(from);
        self
    }

    /// Also judges every phase in which all nodes run with the commands of `docs/verify.md`.
    pub(crate) fn by_hand(mut self, kafka: &Distribution) -> Self {
        self.by_hand = Some(ByHand::with(kafka));
        self
    }

    /// Judges the next phase in the table. Repeats that if an election interferes, which happens on slow machines.
    pub(crate) fn judge(&mut self, phase: &str, cluster: &Cluster) {
        for attempt in 1.. {
            let next = self.next;
            let complete = self.complete;
            let wrong = self.wrong.len();
            let epoch = cluster.epoch();
            self.judge_once(phase, cluster);
            // A KRaft broker may still name the former leader after the new leader responds.
            let elects = cluster.epoch() != epoch || self.wrong[wrong..].iter().any(|it| it.contains(ELECTION_SEEN));
            if self.wrong.len() == wrong || !elects || attempt == ATTEMPTS {
                break;
            }
            println!("  the quorum has elected meanwhile: judged again");
            sleep(ELECTION);
            self.wrong.truncate(wrong);
            (self.next, self.complete) = (next, complete);
        }
        if let Some(by_hand) = self.by_hand.as_ref()
            && cluster.is_running()
        {
            let found = by_hand.judge(cluster);
            let verdicts = self.table[self.next - 1]
                .verdicts
                .map(|verdict| verdict == Verdict::Complete);
            let expected: Vec<_> = STAGES.into_iter().zip(verdicts).collect();
            if found != expected {
                self.wrong.push(format!(
                    "{phase}: docs/verify.md finds {found:?}, expected {expected:?}"
                ));
            }
        }
    }

    fn judge_once(&mut self, phase: &str, cluster: &Cluster) {
        if self.recordings.series == FRAMES_OF {
            self.recordings
                .keep_frames(&format!("{:02} {phase}", self.next + 1), cluster);
        }
        let flags = (self.flags)(cluster);
        let snapshot = self.judge_with(phase, &flags);
        if let Some(blind) = self.blind {
            self.judge_with_less(blind, &flags, &snapshot);
        }
        if let Some(from) = self.one_address {
            self.judge_by_one_address(from, &snapshot, cluster);
        }
    }

    /// Metrics and log report the same state, so either is enough.
    fn judge_with_less(&mut self, blind: &[[Verdict; 4]], flags: &[String], snapshot: &Snapshot) {
        let Expected { verdicts, why, .. } = self.table[self.next - 1];
        let no_pages = snapshot.without_pages();
        let stage = self.live_stage();
        assert_eq!(
            no_pages.replay(stage)["verdict"],
            ask(stage, &without(flags, "--metrics"))["verdict"],
            "a recording without metrics has another verdict than a probe without --metrics"
        );
        self.hold("  without pages", verdicts, why, |stage| no_pages.replay(stage));
        let no_log = snapshot.without_log();
        // While a controller is down, only the log shows whether it has the migration flag.
        let is_whole = verdicts[0] == Verdict::Complete;
        let doubted = |verdict| {
            if verdict == Verdict::Complete && !is_whole {
                Verdict::Unknown
            } else {
                verdict
            }
        };
        self.hold("  without the log", verdicts.map(doubted), why, |stage| {
            no_log.replay(stage)
        });
        let neither = no_log.without_pages();
        self.hold(
            "  without both",
            blind[self.next - 1],
            "neither metrics nor log show the migration state",
            |stage| neither.replay(stage),
        );
    }

    fn judge_by_one_address(&mut self, from: &str, declared: &Snapshot, cluster: &Cluster) {
        let check = &self.table[self.next - 1];
        let knows = self.table[..self.next].iter().any(|check| check.phase == from);
        let snapshot = self.probe(&by_one_address(cluster));
        let (verdicts, why) = if knows {
            (check.verdicts, "one address is enough")
        } else {
            (
                [Verdict::Unknown, Verdict::NotYet, Verdict::NotYet, Verdict::NotYet],
                CONTROLLERS_UNKNOWN,
            )
        };
        self.hold("  by one address", verdicts, why, |stage| {
            let document = snapshot.replay(stage);
            if !knows && Verdict::of(&document) == Verdict::Unknown {
                assert!(
                    document.to_string().contains("-C"),
                    "the report doesn't suggest -C: {document:#}"
                );
            }
            document
        });
        if knows {
            let [stage, declared] =
                [&snapshot, declared].map(|snapshot| snapshot.replay_status()["stage"]["id"].clone());
            if stage != declared {
                self.wrong.push(format!(
                    "{}: status reports {stage} with one address, but {declared} with all flags",
                    check.phase
                ));
            }
        }
    }

    /// Runs a live probe for one stage. Its recording is replayed for the other stages.
    fn probe(&self, flags: &[String]) -> Snapshot {
        let snapshot = Snapshot::new();
        let stage = self.live_stage();
        let document = ask(stage, &[flags, &[snapshot.flag()]].concat());
        let replayed = without_connection(snapshot.replay(stage));
        let live = without_connection(document);
        assert_eq!(replayed, live, "the replay differs from the live report");
        snapshot
    }

    /// Changes with every phase, so that live probes cover every stage.
    fn live_stage(&self) -> &'static str {
        STAGES[self.next % STAGES.len()]
    }

    pub(crate) fn hold_log(&self, cluster: &mut Cluster, kafka: &Distribution) {
        self.recordings.hold_log(cluster, kafka);
    }

    /// Judges the next phase with these flags.
    pub(crate) fn judge_with(&mut self, phase: &str, flags: &[String]) -> Snapshot {
        let expected = &self.table[self.next];
        assert_eq!(expected.phase, phase, "the phases are out of order");
        self.next += 1;
        let snapshot = self.probe(flags);
        let complete = self.hold(phase, expected.verdicts, expected.why, |stage| snapshot.replay(stage));
        self.complete += complete;
        self.recordings.keep(&snapshot, &format!("{:02} {phase}", self.next));
        snapshot
    }

    /// Collects the wrong verdicts, and returns the number of complete stages.
    fn hold(&mut self, phase: &str, wanted: [Verdict; 4], why: &str, asked: impl Fn(&str) -> Value) -> usize {
        let mut line = format!("{phase:<34}");
        let mut complete = 0;
        for (stage, wanted) in STAGES.into_iter().zip(wanted) {
            let document = asked(stage);
            let found = Verdict::of(&document);
            complete += usize::from(found == Verdict::Complete);
            let mark = if found == wanted { "" } else { " !" };
            let _ = write!(line, " {:<20}", format!("{}{mark}", found.word()));
            if found != wanted {
                let wanted = wanted.word();
                self.wrong.push(format!(
                    "{phase}, {stage}: {}, expected {wanted} because {why}\n{document:#}",
                    found.word()
                ));
            }
            if found == Verdict::Unknown && why == CONTROLLERS_UNKNOWN {
                assert_eq!(document["exit_code"], 64, "only -C can help: {document:#}");
            } else {
                assert_eq!(document["exit_code"], found.code(), "{document:#}");
            }
        }
        println!("{line}  {:.1}", self.began.elapsed().as_secs_f64());
        complete
    }

    /// Probes while something happens to the cluster. The stages in `broken` must never be complete.
    pub(crate) fn watch(
        &mut self,
        what: &str,
        cluster: &mut Cluster,
        broken: &[&str],
        happen: impl FnOnce(&mut Cluster),
    ) {
        let flags = (self.flags)(cluster);
        let probes = probe_while(&flags, min_incident_probes(), || happen(cluster));
        for (stage, number) in STAGES.into_iter().zip(0..) {
            let seen: BTreeSet<Verdict> = probes
                .iter()
                .map(|probe| Verdict::of(&probe.documents[number]))
                .collect();
            if broken.contains(&stage) && seen.contains(&Verdict::Complete) {
                let complete = probes
                    .iter()
                    .find(|probe| Verdict::of(&probe.documents[number]) == Verdict::Complete)
                    .expect("one of them");
                self.wrong.push(format!(
                    "while {what}: {stage} is complete\n{:#}",
                    complete.documents[number]
                ));
            }
        }
        let seen = [0, 1, 2, 3].map(|stage| {
            probes
                .iter()
                .map(|probe| Verdict::of(&probe.documents[stage]))
                .collect::<BTreeSet<_>>()
        });
        println!("  {} looks while {what}: {seen:?}", probes.len());
        self.recordings.keep_probes(what, &probes);
    }

    /// Checks the results of all phases.
    /// The expected number of complete verdicts catches a tool that always reports `unknown`.
    pub(crate) fn end(self, complete: usize) {
        assert_eq!(self.next, self.table.len(), "number of judged phases");
        assert!(
            self.wrong.is_empty(),
            "{} wrong verdicts:\n{}",
            self.wrong.len(),
            self.wrong.join("\n")
        );
        assert_eq!(self.complete, complete, "number of complete verdicts");
    }
}

/// The stage that requires the metadata migration.
pub(crate) const MIGRATES_METADATA: &str = "brokers-in-migration";

/// What the metadata migration waits for, as `ID NODE …`, or an empty string if that is unknown.
///
/// The entries use all flags, no metrics, no log, neither of them, and a single broker address.
pub(crate) fn waits(cluster: &Cluster) -> [String; 5] {
    let snapshot = Snapshot::new();
    ask(MIGRATES_METADATA, &[whole(cluster), vec![snapshot.flag()]].concat());
    let replayed = [
        snapshot.replay(MIGRATES_METADATA),
        snapshot.without_pages().replay(MIGRATES_METADATA),
        snapshot.without_log().replay(MIGRATES_METADATA),
        snapshot.without_log().without_pages().replay(MIGRATES_METADATA),
    ];
    let [all, no_pages, no_log, neither] = replayed.map(|document| waits_for(&document));
    [
        all,
        no_pages,
        no_log,
        neither,
        waits_for(&ask(MIGRATES_METADATA, &by_one_address(cluster))),
    ]
}

pub(crate) fn waits_for(document: &Value) -> String {
    let causes = causes(document);
    let Some(confirmed) = causes.iter().find(|cause| cause["status"] == "shown") else {
        return String::new();
    };
    let nodes = confirmed["nodes"].as_array().expect("nodes");
    let words = std::iter::once(&confirmed["id"]).chain(nodes).filter_map(Value::as_str);
    words.collect::<Vec<_>>().join(" ")
}

/// Why Kafka has not migrated the metadata.
pub(crate) fn causes(document: &Value) -> Vec<Value> {
    let findings = failing_findings(document).filter(|finding| finding["id"] == "metadata-copied");
    findings
        .flat_map(|finding| finding["causes"].as_array().expect("causes").clone())
        .collect()
}

pub(crate) fn whole(cluster: &Cluster) -> Vec<String> {
    let mut flags = brokers(cluster);
    flags.extend(controllers(cluster));
    flags.extend(["--metrics".to_owned(), cluster.scrapes()]);
    flags
}

pub(crate) fn by_one_address(cluster: &Cluster) -> Vec<String> {
    ["-b".to_owned(), cluster.any_broker().to_string()].into()
}

/// Removes a flag and its value.
pub(crate) fn without(flags: &[String], flag: &str) -> Vec<String> {
    let place = flags.iter().position(|it| it == flag).expect("the flag is there");
    [&flags[..place], &flags[place + 2..]].concat()
}

/// All flags, with the broker addresses as `ID@HOST:PORT`.
pub(crate) fn by_id(cluster: &Cluster) -> Vec<String> {
    let mut flags = whole(cluster);
    flags[1] = cluster.brokers_by_id();
    flags
}

/// Lists all brokers, so that one of them can be down.
pub(crate) fn brokers(cluster: &Cluster) -> Vec<String> {
    let ids = format!("{}-{}", cluster.broker_ids().start(), cluster.broker_ids().end());
    [
        "-b".to_owned(),
        cluster.bootstrap_servers(),
        "--expect-brokers".to_owned(),
        ids,
    ]
    .into()
}

pub(crate) fn controllers(cluster: &Cluster) -> Vec<String> {
    ["-C".to_owned(), cluster.controllers()].into()
}

pub(crate) fn ask(stage: &str, flags: &[String]) -> Value {
    run(&["stage", stage], flags)
}

/// Runs kraft-check and checks what every report must fulfil.
pub(crate) fn run(command: &[&str], flags: &[String]) -> Value {
    let began = Instant::now();
    let output = binary::output(
        binary::command()
            .args(command)
            .args(["-o", "json", "--findings"])
            .args(flags),
    );
    assert!(
        began.elapsed() < Duration::from_secs(40),
        "a probe took longer than its 30 s timeout"
    );
    let document: Value = serde_json::from_slice(&output.stdout).expect("one JSON document");
    assert_eq!(
        Some(&document["exit_code"]),
        output.status.code().map(Value::from).as_ref()
    );
    assert!(output.stderr.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
    assert_gives_reasons(command, &document);
    document
}

/// Every verdict except a good one needs a failing finding. `status` has other verdicts, the others have no findings.
pub(crate) fn assert_gives_reasons(command: &[&str], document: &Value) {
    if !["status", "doctor", "clients"].contains(&command[0]) {
        let is_complete = ["complete", "open", "done"]
            .iter()
            .any(|verdict| document["verdict"] == *verdict);
        assert_eq!(failing_findings(document).next().is_none(), is_complete, "{document:#}");
    }
}

pub(crate) fn failing_findings(document: &Value) -> impl Iterator<Item = &Value> {
    let fails = |finding: &&Value| finding["status"] != "pass" && finding["status"] != "skipped";
    document["findings"].as_array().expect("findings").iter().filter(fails)
}

/// The failing findings with this id, as `SUBJECT STATUS`.
pub(crate) fn findings(document: &Value, id: &str) -> Vec<String> {
    let word = |value: &Value| value.as_str().expect("a word").replace('/', " ");
    let line = |finding: &Value| format!("{} {}", word(&finding["subject"]), word(&finding["status"]));
    failing_findings(document)
        .filter(|finding| finding["id"] == id)
        .map(line)
        .collect()
}
