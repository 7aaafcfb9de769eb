//! The same change gets the same answer, however one asks.
//!
//! A case is a phase, a node with its next file, a difference between the sides, and the nodes that are down. Only the
//! simulator decides whether the start does lasting harm. Each way to ask probes with the plan of its own command.

use std::sync::Arc;

use kraft_check::cli::values::Selector;
use kraft_check::commands::Goal;
use kraft_check::engine::addendum::Addendum;
use kraft_check::engine::gate::{Arguments, Gate, Parameter};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Depth, Expected, NodeId, Snapshot, recording};
use kraft_check::probe::{ContentPlan, Plan};
use kraft_check::questions::migration::gates::{BROKERS_IN_MIGRATION, BROKERS_MIGRATED, FINALIZED};
use kraft_check::questions::migration::starts::content_for_start;
use kraft_check::questions::migration::status::status_with_file;
use kraft_check::questions::upgrade::gates::UPGRADE;
use kraft_check::questions::{ask, content_for_gate, restart, rollback};
use kraft_check::render::{Format, Style, render};
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::Fault::{
    AclInZookeeper, LongRetentionInZookeeper, ShortRetentionInKraft, ShortRetentionInZookeeper, TopicIdLost,
};
use kraft_check::simulator::{Cluster, Fault, MigrationState, Mode, SharedCluster, Version};
use support::random::{cases, seed};
use support::simulated::hosts::{Start, on_host_with, subject};
use support::simulated::situations::{BROKERS, CONTROLLERS, clusters, happen};
use support::simulated::{Fate, Simulated, cluster, health_plan, two_probes};

use crate::harness::acceptance::closing_checks;
use crate::harness::worded::Worded;
use crate::verdicts::restart::step_by_start::in_phase;

const GATES: [&Gate; 6] = [
    &restart::GATE,
    &rollback::gate::GATE,
    &BROKERS_IN_MIGRATION,
    &BROKERS_MIGRATED,
    &FINALIZED,
    &UPGRADE,
];

const DIFFERENCES: [Fault; 5] = [
    LongRetentionInZookeeper,
    ShortRetentionInZookeeper,
    ShortRetentionInKraft,
    AclInZookeeper,
    TopicIdLost,
];

/// The checks that only a difference between the sides may close.
const OF_SIDES: [&str; 6] = [
    "same-access",
    "same-retention",
    "zookeeper-has-content",
    "access-compared",
    "retention-compared",
    "snapshot-has-data",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Down {
    Nobody,
    Node,
    AllOfItsKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Harm {
    Content,
    Finalization,
}

#[derive(Clone, Copy)]
struct Case<'a> {
    phase: &'a str,
    before: &'a Cluster,
    id: NodeId,
    start: Start,
    difference: Option<Fault>,
    down: Down,
}

impl Case<'_> {
    fn name(&self) -> String {
        let Self {
            phase,
            id,
            start,
            difference,
            down,
            ..
        } = self;
        format!("{phase}: node {id} as {start:?}, with {difference:?}, down: {down:?}")
    }

    fn has_two_sides(&self) -> bool {
        let quorum = &self.before.quorum;
        quorum.state() == Some(MigrationState::Migration) && quorum.active().is_some_and(|leader| leader.flag)
    }

    fn harm(&self) -> Option<Harm> {
        let has = |faults: &[Fault]| self.difference.is_some_and(|fault| faults.contains(&fault));
        let kraft_is_weaker = has(&[LongRetentionInZookeeper, ShortRetentionInKraft, AclInZookeeper]);
        // After a rollback, a topic without an id gets a new one, which its replicas don't have.
        let zookeeper_is_weaker = has(&[
            ShortRetentionInZookeeper,
            ShortRetentionInKraft,
            AclInZookeeper,
            TopicIdLost,
        ]);
        let brokers = &self.before.brokers;
        let state = self.before.quorum.state();
        let is_harmful = match self.start {
            Start::Controller { has_flag: false } if state == Some(MigrationState::Migration) => {
                // The stop of the leader can elect a controller without the flag, which finalizes before this start.
                let is_unfinished = self.cluster().quorum.state() == state;
                let has_flag = self.before.quorum.controllers[&self.id].flag;
                return (has_flag && is_unfinished).then_some(Harm::Finalization);
            }
            Start::Controller { .. } => {
                let causes_election = self.down == Down::Nobody && self.before.quorum.active_id() == Some(self.id);
                let is_used = brokers.values().any(|broker| broker.mode == Mode::Migration);
                self.has_two_sides() && causes_election && is_used && kraft_is_weaker
            }
            Start::Broker(Mode::Migration) if state == Some(MigrationState::PreMigration) => {
                let is_last = brokers
                    .iter()
                    .all(|(id, it)| (*id == self.id) == (it.mode == Mode::Zookeeper));
                is_last && self.down != Down::AllOfItsKind && has(&[TopicIdLost])
            }
            Start::Broker(next) => match (brokers[&self.id].mode, next) {
                (Mode::Migration, Mode::Kraft) => self.has_two_sides() && kraft_is_weaker,
                (Mode::Kraft, Mode::Migration | Mode::Zookeeper) => self.has_two_sides() && zookeeper_is_weaker,
                _ => false,
            },
        };
        is_harmful.then_some(Harm::Content)
    }

    fn cluster(&self) -> Cluster {
        let differing = happen(&Vec::from_iter(self.difference.map(|fault| (1, fault))), self.before);
        let stopped: Vec<NodeId> = match self.down {
            Down::Nobody => Vec::new(),
            Down::Node => vec![self.id],
            Down::AllOfItsKind if BROKERS.contains(&self.id) => BROKERS.into(),
            Down::AllOfItsKind => CONTROLLERS.into(),
        };
        happen(
            &Vec::from_iter(stopped.into_iter().map(|id| (id, Fault::Down))),
            &differing,
        )
    }

    /// Whether the gate allows this very start. Any other gate judges its own step.
    fn is_about_start(&self, gate: &Gate) -> bool {
        match gate.name() {
            "restart" | "upgrade" => true,
            "brokers-migrated" => self.start == Start::Broker(Mode::Kraft),
            "brokers-in-migration" => self.start == Start::Broker(Mode::Migration),
            "rollback" => {
                let is_due = || self.before.brokers[&self.id].mode == Mode::Kraft || self.down != Down::Nobody;
                self.start == Start::Broker(Mode::Migration) && is_due()
            }
            _ => false,
        }
    }
}

/// A node on its host, with its next file.
pub(super) struct Host {
    cluster: Cluster,
    id: NodeId,
    pub(super) file: String,
}

impl Host {
    pub(super) fn new(cluster: Cluster, id: NodeId, start: Start) -> Self {
        let file = start.file(&cluster, id);
        Self { cluster, id, file }
    }

    pub(super) fn arguments(&self, gate: &Gate) -> Arguments {
        Arguments {
            nodes: vec![subject(self.id)],
            member: None,
            to: (gate.parameter == Parameter::Release).then(|| "3.9".parse().expect("a release")),
        }
    }

    /// Probes again if the first snapshot shows that the question needs more, as the commands do.
    async fn observe(&self, plan: Plan, missing: impl Fn(&Snapshot) -> ContentPlan) -> Snapshot {
        let probe = async |plan: &Plan| {
            let network = Simulated::new(SharedCluster::new(self.cluster.clone()), Box::new(|| Fate::Calm));
            let expected = Expected {
                brokers: Some(BROKERS.into()),
                ..Expected::default()
            };
            let snapshot = two_probes(&Arc::new(ConnectionPool::new(network)), plan, &expected).await;
            on_host_with(snapshot, self.id, &self.file, &self.cluster)
        };
        let first = probe(&plan).await;
        match missing(&first) {
            content if content > plan.content => probe(&Plan { content, ..plan }).await,
            _ => first,
        }
    }

    pub(super) async fn snapshot_of(&self, gate: &'static Gate) -> Snapshot {
        let selector = Selector::Node(subject(self.id));
        let goal = Goal::of_gate(gate, Arguments::default())
            .only(&[selector])
            .expect("a goal");
        let plan = Plan {
            depth: gate.depth,
            content: goal.content(),
            ..goal.plan(&plan())
        };
        let arguments = self.arguments(gate);
        self.observe(plan, |first| content_for_gate(gate, &arguments, first))
            .await
    }

    async fn ask(&self, gate: &'static Gate) -> Report {
        ask(gate, &self.arguments(gate), &self.snapshot_of(gate).await)
    }

    async fn status(&self) -> Report {
        let node = subject(self.id);
        let plan = Plan {
            all_settings: true,
            topic_ids: true,
            ..plan()
        };
        let snapshot = self.observe(plan, |first| content_for_start(node, first)).await;
        status_with_file(&snapshot, Some(node), None, Addendum::default())
    }
}

fn plan() -> Plan {
    Plan {
        depth: Depth::Health,
        ..health_plan(&BROKERS.into(), &CONTROLLERS.into(), false)
    }
}

fn permits(report: &Report) -> bool {
    let lines = render(report, Format::Lines, Style::default(), &[]);
    report.verdict == Verdict::Complete || lines.lines().any(|line| line == "start allowed")
}

/// The ways to ask whose answer is wrong.
async fn wrong_answers(case: Case<'_>) -> Vec<String> {
    let host = Host::new(case.cluster(), case.id, case.start);
    let harm = case.harm();
    let mut wrong = Vec::new();
    // This snapshot has no content.
    let of_other_question = host.observe(plan(), |_| ContentPlan::Never).await;
    for gate in GATES
        .into_iter()
        .filter(|gate| gate.parameter.accepts_only(subject(case.id)))
    {
        let snapshot = host.snapshot_of(gate).await;
        let answer = ask(gate, &host.arguments(gate), &snapshot);
        let mut complain =
            |fault: &str, report: &Report| wrong.push(format!("{} {fault}: {}", gate.id, report.summary));
        let is_forbidden = harm == Some(Harm::Content) || harm.is_some() && gate.id != FINALIZED.id;
        if is_forbidden && permits(&answer) {
            complain("permits the harm", &answer);
        }
        let refusal = closing_checks(&answer).into_iter().find(|id| OF_SIDES.contains(id));
        if let Some(check) = refusal
            && harm.is_none()
            && case.is_about_start(gate)
            && !answer.verdict.is_yes()
        {
            complain(&format!("refuses a harmless start by {check}"), &answer);
        }
        let mut saved = recording::read(&recording::write(&snapshot)).expect("a recording");
        saved.expected.clone_from(&snapshot.expected);
        let replay = ask(gate, &host.arguments(gate), &saved);
        if replay.verdict != answer.verdict {
            complain("changes in its replay", &replay);
        }
        // Only a difference that was read closes the restart of a controller.
        if is_forbidden && matches!(case.start, Start::Broker(_)) {
            let replay = ask(gate, &host.arguments(gate), &of_other_question);
            if permits(&replay) {
                complain("permits the harm without the content", &replay);
            }
        }
    }
    if case.down != Down::Nobody {
        let status = host.status().await;
        let mut starts = status
            .actions
            .iter()
            .filter(|it| it.id == "start-node" && it.nodes.contains(&subject(case.id)));
        let is_wrong = match harm {
            Some(_) => starts.any(|start| !start.text().contains("old file")),
            None => starts.any(|start| OF_SIDES.iter().any(|id| start.text().contains(id))),
        };
        wrong.extend(is_wrong.then(|| {
            format!(
                "status advises {:?}",
                Vec::from_iter(status.actions.iter().map(Worded::text))
            )
        }));
    }
    wrong
}

fn all_cases(phases: &[(String, Cluster)]) -> Vec<Case<'_>> {
    let mut cases = Vec::new();
    for (phase, before) in phases {
        let leader = before.quorum.active_id();
        let follower = leader.and_then(|leader| CONTROLLERS.into_iter().find(|id| *id != leader));
        for id in [1, 3].into_iter().chain(leader).chain(follower) {
            for start in Start::all(id) {
                for difference in DIFFERENCES.map(Some).into_iter().chain([None]) {
                    let case = |down| Case {
                        phase,
                        before,
                        id,
                        start,
                        difference,
                        down,
                    };
                    cases.extend([Down::Nobody, Down::Node, Down::AllOfItsKind].map(case));
                }
            }
        }
    }
    cases
}

async fn assert_right(cases: impl IntoIterator<Item = Case<'_>>) {
    let mut wrong = Vec::new();
    for case in cases {
        let answers = wrong_answers(case).await;
        wrong.extend(answers.into_iter().map(|answer| format!("{}: {answer}", case.name())));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Most cases are harmless, so each half has its own sample.
fn sample(mut all: Vec<Case<'_>>, is_harmful: bool) -> impl Iterator<Item = Case<'_>> {
    all.retain(|case| case.harm().is_some() == is_harmful);
    assert!(all.len() > 100, "only {} cases", all.len());
    fastrand::Rng::with_seed(seed()).shuffle(&mut all);
    all.into_iter().take(cases(2_000) as usize)
}

#[tokio::test(start_paused = true)]
async fn no_way_permits_lasting_harm() {
    assert_right(sample(all_cases(&clusters()), true)).await;
}

#[tokio::test(start_paused = true)]
async fn no_way_refuses_a_harmless_start_for_such_harm() {
    assert_right(sample(all_cases(&clusters()), false)).await;
}

#[tokio::test(start_paused = true)]
async fn each_change_is_closed_by_its_own_check_and_only_by_a_harmful_difference() {
    let (to_kraft, back) = (Start::Broker(Mode::Kraft), Start::Broker(Mode::Migration));
    let as_before = Start::Controller { has_flag: true };
    for (phase, start, down, difference, closing) in [
        (
            "metadata-copied",
            to_kraft,
            Down::Node,
            LongRetentionInZookeeper,
            Some("same-retention"),
        ),
        (
            "metadata-copied",
            to_kraft,
            Down::AllOfItsKind,
            ShortRetentionInKraft,
            Some("same-retention"),
        ),
        (
            "metadata-copied",
            to_kraft,
            Down::Node,
            AclInZookeeper,
            Some("same-access"),
        ),
        ("metadata-copied", to_kraft, Down::Node, ShortRetentionInZookeeper, None),
        ("metadata-copied", back, Down::Node, AclInZookeeper, None),
        (
            "broker-3-on-kraft",
            back,
            Down::Node,
            ShortRetentionInZookeeper,
            Some("same-retention"),
        ),
        (
            "broker-3-on-kraft",
            back,
            Down::Node,
            ShortRetentionInKraft,
            Some("zookeeper-has-content"),
        ),
        (
            "broker-3-on-kraft",
            back,
            Down::Node,
            TopicIdLost,
            Some("zookeeper-has-content"),
        ),
        ("broker-3-on-kraft", back, Down::Node, LongRetentionInZookeeper, None),
        ("broker-1-on-kraft", to_kraft, Down::Node, AclInZookeeper, None),
        (
            "broker-1-on-kraft",
            as_before,
            Down::Nobody,
            LongRetentionInZookeeper,
            Some("same-retention"),
        ),
        (
            "broker-1-on-kraft",
            as_before,
            Down::Nobody,
            AclInZookeeper,
            Some("same-access"),
        ),
        ("broker-3-on-kraft", as_before, Down::Nobody, AclInZookeeper, None),
    ] {
        let before = &in_phase(phase);
        let leader = before.quorum.active_id().expect("a leader");
        let id = if start == as_before { leader } else { 1 };
        let case = Case {
            phase,
            before,
            id,
            start,
            difference: Some(difference),
            down,
        };
        let answer = Host::new(case.cluster(), id, start).ask(&restart::GATE).await;
        let verdict = if closing.is_some() {
            Verdict::Blocked
        } else {
            Verdict::Complete
        };
        let found = (answer.verdict, closing_checks(&answer).first().copied());
        assert_eq!(found, (verdict, closing), "{}: {}", case.name(), answer.summary);
        assert_right([case]).await;
    }
}

fn born_in_kraft() -> Cluster {
    let mut cluster = cluster(Version::V3_9, 3, 3, 1);
    cluster.restart_controllers(false);
    cluster.restart_brokers(Mode::Kraft);
    happen(&[], &cluster)
}

#[tokio::test(start_paused = true)]
async fn a_broker_may_start_after_all_brokers_have_stopped() {
    let mut closed = Vec::new();
    for (phase, before) in clusters()
        .into_iter()
        .chain([("born-in-kraft".to_owned(), born_in_kraft())])
    {
        let stopped = happen(&BROKERS.map(|id| (id, Fault::Down)), &before);
        let mut summaries = Vec::new();
        for id in BROKERS {
            let host = Host::new(stopped.clone(), id, Start::Broker(before.brokers[&id].mode));
            let answer = host.ask(&restart::GATE).await;
            if answer.verdict == Verdict::Complete {
                summaries.clear();
                break;
            }
            summaries.push(format!("{phase}: {} {:?}", answer.summary, closing_checks(&answer)));
        }
        closed.extend(summaries.pop());
    }
    assert!(closed.is_empty(), "{}", closed.join("\n"));
}

#[tokio::test(start_paused = true)]
async fn only_its_disk_keeps_a_controller_without_the_flag_from_starting_after_an_outage() {
    let without_flag = Start::Controller { has_flag: false };
    for stopped in [&CONTROLLERS[..2], &CONTROLLERS] {
        let host = |before: &Cluster| {
            let faults: Vec<_> = stopped.iter().map(|id| (*id, Fault::Down)).collect();
            Host::new(happen(&faults, before), 3001, without_flag)
        };
        for before in [in_phase("finalized"), in_phase("upgrade-finalized"), born_in_kraft()] {
            let answer = host(&before).ask(&restart::GATE).await;
            assert_eq!(answer.verdict, Verdict::Complete, "{stopped:?}: {}", answer.summary);
        }
        let unfinished = host(&in_phase("broker-3-on-kraft"));
        let answer = unfinished.ask(&restart::GATE).await;
        assert!(
            answer.verdict == Verdict::Blocked && answer.summary.to_string().contains("gate finalized"),
            "{}",
            answer.summary
        );
        let answer = unfinished.ask(&FINALIZED).await;
        assert_eq!(
            answer.verdict,
            Verdict::Complete,
            "{stopped:?}: {} {:?}",
            answer.summary,
            closing_checks(&answer)
        );
        let too_early = host(&in_phase("broker-2-on-kraft")).ask(&FINALIZED).await;
        assert!(!too_early.verdict.is_yes(), "{stopped:?}: {}", too_early.summary);
    }
}
