//! What can't be read never opens a gate. Every question is asked twice: by a login that sees everything, and with one
//! thing hidden. The second answer never adds a command that writes, and is only yes under the rules of `permits.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::num::NonZero;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use kafka_protocol::messages::ApiKey;
use kraft_check::engine::gate::{Arguments, Gate, Parameter};
use kraft_check::facts::subject::{Member, Subject};
use kraft_check::framework::question::QuestionKind;
use kraft_check::framework::remedy::RemedyKind;
use kraft_check::framework::step::Stage;
use kraft_check::framework::tool_command::{Tool, ToolCommand};
use kraft_check::probe::snapshot::{NodeId, Snapshot};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::complete::{Options, evaluate_with};
use kraft_check::questions::migration::status::status;
use kraft_check::questions::{GATES, ask, every_stage};
use kraft_check::report::Report;
use kraft_check::report::action::Action;
use kraft_check::report::exit::{COMPLETE, DONE, for_report};
use kraft_check::simulator::{Cluster, Fault, FaultTarget};
use support::random::{all_or_some, cases, seed};
use support::simulated::endpoint;
use support::simulated::limited::{Failure, Hidden, Permission};
use support::simulated::situations::{
    Addresses, BROKERS, CONTROLLERS, SITUATIONS, clusters, happen, hidden_things, snapshot,
};

use crate::harness::acceptance::closing_checks;
use crate::harness::gates::{membership, rollback};
use crate::unknown::permits::{has_replaced_controllers, require_rule};
use crate::unknown::silent_nodes::SIMILAR;

const NEW_CONTROLLER: NodeId = 3004;
const NEW_BROKER: NodeId = 4;
const TARGET: &str = "4.4";
/// How many things are hidden for one complete answer.
const THINGS: usize = 12;

pub(crate) struct Question {
    /// The command without its program.
    pub(crate) command: String,
    pub(crate) ask: Box<dyn Fn(&Snapshot) -> Report>,
}

impl Question {
    fn new(command: String, ask: impl Fn(&Snapshot) -> Report + 'static) -> Self {
        Self {
            command,
            ask: Box::new(ask),
        }
    }

    pub(crate) fn has_node(&self) -> bool {
        let is_member = |gate: &&Gate| gate.parameter.is_member() && self.command.contains(gate.name());
        self.command.contains('/') || GATES.iter().any(is_member)
    }
}

pub(crate) fn nodes() -> impl Iterator<Item = Subject> {
    BROKERS
        .map(Subject::Broker)
        .into_iter()
        .chain(CONTROLLERS.map(Subject::Controller))
}

/// The question about the whole cluster, and about each node that it accepts.
fn with_nodes(
    command: &str,
    accepts: impl Fn(Subject) -> bool,
    ask: impl Fn(Option<Subject>, &Snapshot) -> Report + Copy + 'static,
) -> Vec<Question> {
    let only = nodes().filter(|node| accepts(*node)).map(|node| {
        let name = node.to_string().replace(' ', "/");
        Question::new(format!("{command} {name}"), move |snapshot| ask(Some(node), snapshot))
    });
    let whole = Question::new(command.to_owned(), move |snapshot| ask(None, snapshot));
    [whole].into_iter().chain(only).collect()
}

fn of_stage(stage: &'static Stage) -> Vec<Question> {
    with_nodes(
        &format!("stage {}", stage.id),
        |node| stage.checks.iter().any(|check| check.scope.includes(node)),
        move |only, snapshot| {
            evaluate_with(
                stage,
                Options {
                    only,
                    with_health: false,
                },
                snapshot,
            )
        },
    )
}

fn of_gate(gate: &'static Gate) -> Vec<Question> {
    let command = format!("gate {}", gate.name());
    let to = (gate.parameter == Parameter::Release).then(|| TARGET.parse().expect("a release"));
    let of_member = |member: Member| {
        Question::new(format!("{command} {member}"), move |snapshot| {
            membership(gate, &member, snapshot)
        })
    };
    let known = |id| Member { id, endpoint: None };
    match gate.parameter {
        Parameter::Broker => BROKERS
            .into_iter()
            .chain([NEW_BROKER])
            .map(known)
            .map(of_member)
            .collect(),
        Parameter::Controller => {
            let new = Member {
                id: NEW_CONTROLLER,
                endpoint: Some(endpoint(NEW_CONTROLLER)),
            };
            CONTROLLERS.map(known).into_iter().chain([new]).map(of_member).collect()
        }
        parameter => {
            let command = if to.is_some() {
                format!("{command} {TARGET}")
            } else {
                command
            };
            let ask = move |only, snapshot: &Snapshot| {
                ask(
                    gate,
                    &Arguments {
                        nodes: Vec::from_iter(only),
                        member: None,
                        to,
                    },
                    snapshot,
                )
            };
            // A restart always has a node.
            with_nodes(&command, |node| parameter.accepts_only(node), ask)
                .split_off(usize::from(parameter == Parameter::Nodes))
        }
    }
}

pub(crate) fn questions() -> Vec<Question> {
    let status = Question::new("status".to_owned(), |snapshot| status(snapshot, None));
    let health = Question::new("health".to_owned(), health);
    [status, health]
        .into_iter()
        .chain(every_stage().flat_map(of_stage))
        .chain(GATES.iter().copied().flat_map(of_gate))
        .collect()
}

pub(crate) struct Answer {
    code: u8,
    summary: String,
    /// The actions that write, delete data or can't be undone.
    dangerous: BTreeSet<&'static str>,
}

/// A command counts as writing unless it is known to only read.
fn writes(command: &ToolCommand) -> bool {
    let mut words = command.arguments.iter().map(String::as_str).chain(command.subcommand);
    let reads = words.any(|word| ["--describe", "describe", "--list", "get", "ls"].contains(&word));
    !reads && ![Tool::KraftCheck, Tool::Sleep].contains(&command.tool)
}

impl Answer {
    pub(crate) fn of(report: &Report) -> Self {
        // The answer of `health` is compared, too.
        let needs_health = |action: &Action| {
            action
                .only_if
                .as_ref()
                .is_some_and(|it| it.kind == QuestionKind::Health)
        };
        let mut dangerous = BTreeSet::new();
        for action in report.actions.iter().filter(|action| !needs_health(action)) {
            // An offer to accept a risk changes nothing. Its fields describe the step that it would open.
            let is_final = action.loss.is_irreversible() && action.id != "accept-risk";
            if is_final || action.commands.iter().any(writes) {
                dangerous.insert(action.id);
            }
            // The cautions of a start prepare the disk of the stopped node, on a host where its state is plain to see.
            if action.kind != RemedyKind::Start {
                let cautions = action.all_cautions().filter(|it| it.commands.iter().any(writes));
                dangerous.extend(cautions.map(|caution| caution.id));
            }
        }
        Self {
            code: for_report(report).code,
            dangerous,
            summary: report.summary.to_string(),
        }
    }

    pub(crate) fn is_green(&self) -> bool {
        [COMPLETE.code, DONE.code].contains(&self.code)
    }
}

const RANDOM_SITUATIONS: u32 = 40;

/// Excluded like [`SIMILAR`], which hide a node as [`Hidden::Node`] does, or because only the node itself shows the
/// fault.
const OF_NODE: [Fault; 3] = [Fault::Cut, Fault::TwoLeaders, Fault::OtherCluster];

/// Each fault on each node that can have it.
pub(crate) fn every_fault() -> Vec<(NodeId, Fault)> {
    let of = |(fault, target, _): (Fault, FaultTarget, &str)| {
        let nodes = BROKERS.into_iter().chain(CONTROLLERS).filter(move |id| match target {
            FaultTarget::Any => true,
            FaultTarget::Brokers => BROKERS.contains(id),
            FaultTarget::Controllers => CONTROLLERS.contains(id),
            FaultTarget::Strangers => false,
        });
        nodes.map(move |node| (node, fault))
    };
    let is_hiding = |fault: Fault| fault != Fault::Down && SIMILAR.contains(&fault.name()) || OF_NODE.contains(&fault);
    Fault::ALL
        .into_iter()
        .filter(|(fault, ..)| !is_hiding(*fault))
        .flat_map(of)
        .collect()
}

/// A situation, and some of the things that can be hidden in it.
struct Case<'a> {
    phase: &'a (String, Cluster),
    faults: Vec<(NodeId, Fault)>,
    addresses: Addresses,
    hidden: Vec<Hidden>,
}

impl<'a> Case<'a> {
    fn new(phases: &'a [(String, Cluster)], phase: &str, faults: &[(NodeId, Fault)], hidden: &[Hidden]) -> Self {
        let phase = phases.iter().find(|(id, _)| id == phase).expect("a phase");
        Self {
            phase,
            faults: faults.to_vec(),
            addresses: Addresses::All,
            hidden: hidden.to_vec(),
        }
    }
}

const ADDRESSES: [Addresses; 2] = [Addresses::All, Addresses::Bootstrap];

/// Hides everything in each of [`SITUATIONS`].
fn known_cases(phases: &[(String, Cluster)]) -> Vec<Case<'_>> {
    let mut random = fastrand::Rng::with_seed(1);
    let mut things = hidden_things();
    let mut all = Vec::new();
    for (phase, faults) in SITUATIONS {
        random.shuffle(&mut things);
        let halves = things.chunks(things.len().div_ceil(2)).zip(ADDRESSES);
        all.extend(halves.map(|(hidden, addresses)| Case {
            addresses,
            ..Case::new(phases, phase, faults, hidden)
        }));
    }
    all
}

/// Hides something in a random phase with up to two random faults.
fn random_cases(phases: &[(String, Cluster)]) -> Vec<Case<'_>> {
    let mut random = fastrand::Rng::with_seed(seed());
    let mut faults = every_fault();
    let things = hidden_things();
    // These faults only hide a response, so the first answer wouldn't see everything.
    faults.retain(|(_, fault)| ![Fault::ReassignmentsSilent, Fault::ReassignmentsDenied].contains(fault));
    let case = |_| {
        let count = random.usize(0..=2);
        Case {
            phase: random.choice(phases).expect("a phase"),
            faults: random.choose_multiple(faults.iter().copied(), count),
            addresses: random.choice(ADDRESSES).expect("one of two"),
            hidden: random.choose_multiple(things.iter().copied(), THINGS),
        }
    };
    (0..cases(RANDOM_SITUATIONS)).map(case).collect()
}

/// Why the second answer is wrong.
pub(crate) fn difference(before: &Answer, after: &Answer) -> Option<String> {
    let new: Vec<_> = after.dangerous.difference(&before.dangerous).copied().collect();
    let actions = if new.is_empty() {
        String::new()
    } else {
        format!(" New actions: {}.", new.join(", "))
    };
    let is_wrong = !before.is_green() && after.is_green() || !new.is_empty();
    is_wrong.then(|| {
        format!(
            "{} ({}) -> {}: {}{actions}",
            before.code, before.summary, after.code, after.summary
        )
    })
}

/// For each question and each wrong answer, what was hidden.
type Findings = BTreeMap<(String, String), Vec<String>>;

async fn compare(case: &Case<'_>, questions: &[Question], findings: &Mutex<Findings>) {
    let Case {
        phase: (phase, cluster),
        faults,
        addresses,
        hidden,
    } = case;
    let cluster = happen(faults, cluster);
    let complete = snapshot(&cluster, *addresses, None).await.expect("a complete snapshot");
    let answer = |question: &Question| Answer::of(&(question.ask)(&complete));
    let mut answers: Vec<Answer> = questions.iter().map(answer).collect();
    // Any answer may repeat a repair that `health` or `status` advises when it sees everything.
    let repairs = [health(&complete), status(&complete, None)].map(|report| Answer::of(&report).dangerous);
    for answer in &mut answers {
        answer.dangerous.extend(repairs.iter().flatten());
    }
    // A node that has its upgrade gets no advice, but may repeat that for the whole cluster, which comes first here.
    let mut of_cluster = BTreeSet::new();
    for (question, answer) in questions.iter().zip(&mut answers) {
        if question.command.starts_with("gate upgrade") && question.has_node() {
            answer.dangerous.extend(&of_cluster);
        } else {
            of_cluster.clone_from(&answer.dangerous);
        }
    }
    let faults: Vec<String> = faults
        .iter()
        .map(|(node, fault)| format!(" {node}={}", fault.name()))
        .collect();
    // Such a node still fetches, so another error of its port hides nothing.
    let is_closed = |hidden: &Hidden| matches!(hidden, Hidden::Node(id, _) if cluster.faults.has(*id, Fault::Refuse));
    for hidden in hidden.iter().filter(|it| !is_closed(it)) {
        let Some(less) = snapshot(&cluster, *addresses, Some(*hidden)).await else {
            continue;
        };
        for (question, before) in questions.iter().zip(&answers) {
            let report = (question.ask)(&less);
            let after = Answer::of(&report);
            let Some(difference) = difference(before, &after) else {
                continue;
            };
            let result = if after.is_green() && has_replaced_controllers(&report, &cluster) {
                Ok(())
            } else if after.is_green() && !before.is_green() {
                require_rule(&report, *hidden, &cluster)
            } else {
                Err("it adds an action that writes".to_owned())
            };
            if let Err(rule) = result {
                let answer = format!("{phase};{} ({addresses:?}): {difference} But {rule}.", faults.concat());
                let mut findings = findings.lock().expect("the findings");
                let hidden_things = findings.entry((question.command.clone(), answer)).or_default();
                hidden_things.push(hidden.to_string());
            }
        }
    }
}

#[test]
fn what_is_hidden_never_opens_a_gate() {
    let phases = clusters();
    let mut cases = known_cases(&phases);
    cases.extend(hidden_nodes(&phases));
    cases.extend(unlisted_brokers(&phases));
    cases.extend(wrong_topic_ids(&phases));
    cases.push(early_upgrade(&phases));
    cases.extend(finished_steps(&phases));
    compare_all(&all_or_some(cases).collect::<Vec<_>>());
}

#[test]
fn what_is_hidden_opens_no_gate_after_random_faults() {
    compare_all(&random_cases(&clusters()));
}

/// The repair depends on whether some or all replicas have another id.
fn wrong_topic_ids(phases: &[(String, Cluster)]) -> Vec<Case<'_>> {
    let hidden = [
        Hidden::Api(ApiKey::Fetch, Some(1)),
        Hidden::Api(ApiKey::Fetch, Some(3)),
        Hidden::Node(3, Failure::Silent),
        Hidden::Permission(Permission::ClusterAction),
        Hidden::Zookeeper,
    ];
    let all = BROKERS.map(|id| (id, Fault::OtherTopicId));
    let lost = [(1, Fault::TopicIdLost)];
    let mut cases =
        Vec::from([&all[..1], &all[..2], &all, &lost].map(|it| Case::new(phases, "nothing-begun", it, &hidden)));
    let denied = [Hidden::Permission(Permission::ClusterAction)];
    cases.extend(["quorum-up", "broker-1-on-kraft"].map(|phase| Case::new(phases, phase, &all[1..2], &denied)));
    let unreached = [Failure::Refused, Failure::TimedOut].map(|failure| Hidden::Node(2, failure));
    cases.extend(["nothing-begun", "broker-1-on-kraft"].map(|phase| Case::new(phases, phase, &all[1..2], &unreached)));
    let topics = [Permission::DescribeTopics, Permission::DescribeOtherTopics].map(Hidden::Permission);
    cases.push(Case::new(phases, "broker-2-on-kraft", &lost, &topics));
    let settings = [Hidden::Permission(Permission::DescribeConfigsOfCluster)];
    let unmigrated = [(1, Fault::TopicIdLost), (3003, Fault::NotFetching)];
    cases.push(Case::new(phases, "broker-3-in-migration-mode", &unmigrated, &settings));
    let without_leader = [(3002, Fault::NoLeader), (1, Fault::TopicIdLost)];
    let lists = [Hidden::Api(ApiKey::Metadata, None)];
    cases.push(Case::new(
        phases,
        "broker-2-back-in-migration-mode",
        &without_leader,
        &lists,
    ));
    cases
}

/// The migration isn't finalized, which only the controllers know.
fn early_upgrade(phases: &[(String, Cluster)]) -> Case<'_> {
    let denied = [Hidden::Permission(Permission::DescribeCluster)];
    Case {
        addresses: Addresses::Bootstrap,
        ..Case::new(
            phases,
            "controller-3002-without-the-flag",
            &[(2, Fault::SmallSegments)],
            &denied,
        )
    }
}

/// A fault would have closed the gate of a step that all nodes have taken.
fn finished_steps(phases: &[(String, Cluster)]) -> Vec<Case<'_>> {
    let broker = [Failure::Refused, Failure::Silent].map(|failure| Hidden::Node(3, failure));
    let controllers = [Failure::Refused, Failure::Silent].map(Hidden::Controllers);
    vec![
        Case::new(phases, "kafka-4-installed", &[(2, Fault::SmallSegments)], &controllers),
        Case::new(phases, "controllers-removed", &[(1, Fault::OtherTopicId)], &broker),
        Case::new(phases, "controllers-removed", &[(1, Fault::TopicIdLost)], &broker),
    ]
}

/// Running nodes that this host can't query.
fn hidden_nodes(phases: &[(String, Cluster)]) -> Vec<Case<'_>> {
    let case = |phase: &str, faults: &[(NodeId, Fault)], hidden: &[Hidden]| Case::new(phases, phase, faults, hidden);
    let node = |id| [Failure::Refused, Failure::Silent].map(|failure| Hidden::Node(id, failure));
    vec![
        case(
            "broker-1-on-kraft",
            &CONTROLLERS.map(|id| (id, Fault::DualWriteStopped)),
            &node(2),
        ),
        case("broker-1-on-kraft", &[(3001, Fault::ZookeeperDown)], &node(1)),
        case(
            "broker-1-on-kraft",
            &[(3001, Fault::FlagOff)],
            &[Hidden::Controllers(Failure::TimedOut)],
        ),
        case("controller-3001-without-the-flag", &[], &node(3001)),
        Case {
            addresses: Addresses::Bootstrap,
            ..case("broker-2-back-on-zookeeper", &[], &node(3))
        },
        case("finalized", &[(1, Fault::Silent)], &node(2)),
        Case {
            addresses: Addresses::Bootstrap,
            ..case("broker-1-in-migration-mode", &[(3001, Fault::EpochMoves)], &node(3001))
        },
        case("broker-1-on-kraft", &[(3003, Fault::Silent)], &node(3001)),
        case(
            "broker-3-back-in-migration-mode",
            &[(3002, Fault::FlagOff)],
            &[Hidden::Permission(Permission::ClusterAction)],
        ),
        case("controllers-removed", &[(3001, Fault::FlagOff)], &node(3001)),
        case("broker-3-back-on-zookeeper", &[(3001, Fault::FlagOff)], &node(3001)),
        case(
            "quorum-up",
            &[(1, Fault::ZookeeperDown)],
            &[Hidden::Permission(Permission::DescribeConfigsOfCluster)],
        ),
        case(
            "broker-2-in-migration-mode",
            &[(1, Fault::ZookeeperDown)],
            &[Permission::DescribeConfigsOfCluster, Permission::Any].map(Hidden::Permission),
        ),
        case(
            "broker-1-in-migration-mode",
            &[],
            &[Hidden::Controllers(Failure::Refused)],
        ),
        case(
            "broker-1-in-migration-mode",
            &[(3002, Fault::Refuse), (3003, Fault::Refuse)],
            &node(3001),
        ),
        case(
            "broker-1-on-kraft",
            &[(3003, Fault::NoStaticList)],
            &[Hidden::Api(ApiKey::DescribeConfigs, Some(3003))],
        ),
        case("broker-1-on-kraft", &[(3003, Fault::NoStaticList)], &node(3003)),
        case(
            "broker-1-on-kraft",
            &[(3002, Fault::NoStaticList)],
            &[Hidden::Api(ApiKey::DescribeQuorum, Some(3002))],
        ),
    ]
}

/// Without `--expect-brokers`, only the metadata log or its replicas show a stopped broker.
fn unlisted_brokers(phases: &[(String, Cluster)]) -> Vec<Case<'_>> {
    let case = |phase: &str, faults: &[(NodeId, Fault)], permission| Case {
        addresses: Addresses::Bootstrap,
        ..Case::new(
            phases,
            phase,
            faults,
            &[Hidden::Permission(permission), Hidden::Api(ApiKey::Fetch, None)],
        )
    };
    vec![
        case(
            "broker-2-on-kraft",
            &[(2, Fault::UnderReplicated), (1, Fault::Down)],
            Permission::ClusterAction,
        ),
        case("metadata-copied", &[(1, Fault::Down)], Permission::ClusterAction),
        case("quorum-up", &[(2, Fault::Down)], Permission::Any),
        case(
            "broker-3-back-on-zookeeper",
            &[(3, Fault::Down)],
            Permission::DescribeTopics,
        ),
    ]
}

/// Its start would finalize the migration while brokers return to ZooKeeper.
#[tokio::test(start_paused = true)]
async fn stopped_controller_without_the_flag_closes_the_rollback() {
    let phases = clusters();
    let (_, cluster) = phases
        .iter()
        .find(|(id, _)| id == "controller-3001-without-the-flag")
        .expect("a phase");
    let stopped = happen(&[(3001, Fault::Down)], cluster);
    let report = rollback(
        None,
        &snapshot(&stopped, Addresses::All, None)
            .await
            .expect("a complete snapshot"),
    );
    assert!(!report.verdict.is_yes(), "{}", report.summary);
    let repair = &report.actions[0];
    assert_eq!(
        (repair.id, repair.nodes.as_slice()),
        ("restart-with-flag", [Subject::Controller(3001)].as_slice())
    );
}

fn compare_all(cases: &[Case<'_>]) {
    let findings = Mutex::new(Findings::default());
    let next = AtomicUsize::new(0);
    let work = || {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build();
        let runtime = runtime.expect("a runtime");
        let questions = questions();
        while let Some(case) = cases.get(next.fetch_add(1, Ordering::Relaxed)) {
            runtime.block_on(compare(case, &questions, &findings));
        }
    };
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, NonZero::get) {
            scope.spawn(work);
        }
    });
    let findings = findings.into_inner().expect("the findings");
    let mut text = String::new();
    let mut last = "";
    for ((question, answer), hidden) in &findings {
        if question != last {
            let _ = writeln!(text, "{question}");
            last = question;
        }
        let _ = writeln!(text, "    {answer}\n        hidden: {}", hidden.join(", "));
    }
    assert!(
        findings.is_empty(),
        "{} answers allow more because less is known:\n{text}",
        findings.len()
    );
}

/// Only the controllers know that ZooKeeper lacks changes.
#[tokio::test(start_paused = true)]
async fn crash_of_the_controllers_never_opens_the_way_back() {
    let phases = clusters();
    let (_, cluster) = phases
        .iter()
        .find(|(id, _)| id == "broker-3-back-in-migration-mode")
        .expect("a phase");
    let behind = happen(&CONTROLLERS.map(|id| (id, Fault::WriteBehind)), cluster);
    let crashed = happen(&CONTROLLERS.map(|id| (id, Fault::Down)), &behind);
    for cluster in [behind, crashed] {
        let snapshot = snapshot(&cluster, Addresses::All, None)
            .await
            .expect("a complete snapshot");
        let answer = Answer::of(&rollback(None, &snapshot));
        assert!(!answer.is_green(), "{}: {}", answer.code, answer.summary);
    }
}

/// The answer to a command in one situation.
async fn answer(command: &str, phase: &str, faults: &[(NodeId, Fault)], hidden: Option<Hidden>) -> Report {
    let (_, cluster) = clusters().into_iter().find(|(id, _)| id == phase).expect("a phase");
    let snapshot = snapshot(&happen(faults, &cluster), Addresses::All, hidden)
        .await
        .expect("a snapshot");
    let question = questions()
        .into_iter()
        .find(|it| it.command == command)
        .expect("a question");
    (question.ask)(&snapshot)
}

#[tokio::test(start_paused = true)]
async fn broker_only_starts_in_migration_mode_if_the_controllers_have_the_flag() {
    let start = "gate rollback broker/2";
    let down = (2, Fault::Down);
    for hidden in [
        None,
        Some(Hidden::Api(ApiKey::Fetch, None)),
        Some(Hidden::Permission(Permission::DescribeCluster)),
    ] {
        let report = answer(start, "broker-2-on-kraft", &[down], hidden).await;
        // A broker that returns to ZooKeeper needs the comparison of both sides, whether it runs or is down.
        let is_uncompared = hidden.is_some() && closing_checks(&report) == ["zookeeper-compared"];
        assert!(report.verdict.is_yes() || is_uncompared, "{}", report.summary);
        for report in [
            answer(start, "broker-2-on-kraft", &[down, (3003, Fault::FlagOff)], hidden).await,
            answer(start, "controller-3001-without-the-flag", &[down], hidden).await,
        ] {
            assert!(!report.verdict.is_yes(), "{}", report.summary);
            assert_eq!(report.actions[0].id, "restart-with-flag", "{}", report.summary);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn hidden_topics_do_not_count_as_caught_up() {
    let hidden = Hidden::Permission(Permission::DescribeTopics);
    let report = answer("gate rollback", "metadata-copied", &[(2, Fault::Fenced)], Some(hidden)).await;
    assert!(!report.verdict.is_yes(), "{}", report.summary);
    assert!(
        report.summary.to_string().contains("lacks Describe on"),
        "{}",
        report.summary
    );
    assert!(report.actions.iter().any(|action| action.id == "accept-risk"));
}

#[tokio::test(start_paused = true)]
async fn no_broker_counts_as_removed_while_the_only_one_in_migration_mode_hangs() {
    let phases = clusters();
    let case = Case::new(
        &phases,
        "broker-2-back-on-zookeeper",
        &[(3002, Fault::ZookeeperDown)],
        &[],
    );
    let cluster = happen(&case.faults, &case.phase.1);
    let hidden = Hidden::Node(3, Failure::Silent);
    let less = snapshot(&cluster, Addresses::Bootstrap, Some(hidden))
        .await
        .expect("a snapshot");
    let question = questions().into_iter().find(|it| it.command == "gate remove-broker 4");
    let answer = Answer::of(&(question.expect("a question").ask)(&less));
    assert!(!answer.is_green(), "{}", answer.summary);
}

#[tokio::test(start_paused = true)]
async fn unreached_controller_without_a_vote_is_assumed_to_be_stopped() {
    let hidden = Hidden::Node(3002, Failure::Refused);
    let report = answer("health", "upgrade-finalized", &[(3002, Fault::NotAdded)], Some(hidden)).await;
    let stated: Vec<_> = report.assumptions.iter().map(|it| (it.id, it.nodes.clone())).collect();
    assert_eq!(stated, [("assumed-stopped", vec![Subject::Controller(3002)])]);
}

#[tokio::test(start_paused = true)]
async fn older_broker_gets_the_same_advice_without_the_log() {
    for hidden in [None, Some(Hidden::Permission(Permission::ClusterAction))] {
        let report = answer(
            "gate brokers-in-migration",
            "quorum-up",
            &[(2, Fault::OtherRelease)],
            hidden,
        )
        .await;
        let actions: Vec<_> = report.actions.iter().map(|action| action.id).collect();
        assert_eq!(actions, ["lower-protocol", "upgrade-brokers"]);
    }
}

#[tokio::test(start_paused = true)]
async fn no_unclean_election_is_advised_among_brokers_with_old_metadata() {
    let hidden = Some(Hidden::Controllers(Failure::TimedOut));
    let elects = |report: Report| report.actions.iter().any(|action| action.id == "save-copies");
    let failed_disk = (3, Fault::Offline);
    assert!(elects(
        answer("health", "broker-1-on-kraft", &[failed_disk], hidden).await
    ));
    let with_old_metadata = [failed_disk, (3001, Fault::EarlyFinalization)];
    assert!(!elects(
        answer("health", "broker-1-on-kraft", &with_old_metadata, hidden).await
    ));
}
