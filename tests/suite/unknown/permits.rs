//! The rules for an answer that is yes only while something is hidden. They depend on what the answer permits:
//!
//! | the answer permits | rule |
//! |---|---|
//! | to stop a node, to delete or to finalize | the hidden node must really be out of service |
//! | to start a node | the answer must state that it assumes this node to be stopped |
//! | nothing, because it only reports | its claim must be true in the simulator |
//!
//! A stop needs the state of the silent node, which the cluster can confirm. It can't confirm what is on a disk, so a
//! plain restart must say that it hasn't seen the topic ids there. No record is lost if one of them is wrong.

use kraft_check::facts::subject::Subject;
use kraft_check::framework::question::{Operand, QuestionKind};
use kraft_check::probe::snapshot::NodeId;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Fault, Mode};
use support::simulated::limited::{Hidden, Permission};

use crate::harness::health_truth::{Watched, healthy};
use crate::harness::truth::{conditions, keeps_up};

/// Returns the rule that the answer breaks.
pub(super) fn require_rule(yes: &Report, hidden: Hidden, cluster: &Cluster) -> Result<(), String> {
    match yes.question.kind {
        QuestionKind::Gate(name) if yes.verdict != Verdict::Done => {
            if only_starts(name, yes)
                || matches!(hidden, Hidden::Node(id, _) if is_out_of_service(id, cluster))
                || name == "restart" && states_unseen_disk(yes, hidden, cluster)
            {
                Ok(())
            } else {
                Err("it permits more than a start".to_owned())
            }
        }
        _ => match claims(yes, cluster).into_iter().find(|(_, is_true)| !is_true) {
            Some((claim, _)) => Err(format!("it isn't true that {claim}")),
            None => Ok(()),
        },
    }
}

/// The last step of a rollback needs the KRaft controllers out of service. ZooKeeper confirms that once a broker is the
/// controller.
pub(super) fn has_replaced_controllers(report: &Report, cluster: &Cluster) -> bool {
    report.question.kind == QuestionKind::Gate("rollback")
        && assumed_stopped(report).any(|node| matches!(node, Subject::Controller(_)))
        && cluster.zookeeper_controller.is_some()
}

fn states_unseen_disk(yes: &Report, hidden: Hidden, cluster: &Cluster) -> bool {
    let Some(id) = node_of(yes).filter(|id| cluster.faults.has(*id, Fault::OtherTopicId)) else {
        return false;
    };
    match hidden {
        Hidden::Permission(Permission::ClusterAction) => yes.warnings.iter().any(|it| it.id == "topic-ids-not-checked"),
        Hidden::Node(silent, _) => silent == id && yes.assumptions.iter().any(|it| it.id == "assumed-hanging"),
        _ => false,
    }
}

fn assumed_stopped(report: &Report) -> impl Iterator<Item = &Subject> {
    let stopped = report.assumptions.iter().filter(|it| it.id == "assumed-stopped");
    stopped.flat_map(|it| &it.nodes)
}

fn node_of(report: &Report) -> Option<NodeId> {
    match report.question.nodes.first()? {
        Operand::Node(node) => node.id(),
        Operand::Member(member) => Some(member.id),
        Operand::Placeholder(_) => None,
    }
}

fn only_starts(gate: &str, yes: &Report) -> bool {
    let mut nodes = assumed_stopped(yes);
    match gate {
        "quorum-provisioned" => nodes.any(|node| matches!(node, Subject::Controller(_))),
        "restart" | "rollback" => nodes.any(|node| node.id() == node_of(yes)),
        _ => false,
    }
}

fn is_out_of_service(id: NodeId, cluster: &Cluster) -> bool {
    let is_foreign = cluster.faults.has(id, Fault::OtherCluster) || cluster.faults.has(id, Fault::TwoLeaders);
    if is_foreign {
        return true;
    }
    if !cluster.brokers.contains_key(&id) {
        return !keeps_up(cluster, id);
    }
    let is_fenced = cluster.quorum.registrations().get(&id).is_some_and(|it| it.fenced);
    !cluster.is_listening(id) || is_fenced
}

/// What the answer says, and whether that is true.
fn claims(yes: &Report, cluster: &Cluster) -> Vec<(String, bool)> {
    match (yes.question.kind, node_of(yes)) {
        (QuestionKind::Status | QuestionKind::Health, _) => {
            let watched = Watched {
                declared: false,
                quorum: false,
                scrapes: false,
            };
            healthy(cluster, watched)
        }
        (QuestionKind::Gate("remove-broker"), Some(id)) => {
            vec![(format!("broker {id} is gone"), !cluster.brokers.contains_key(&id))]
        }
        (QuestionKind::Gate("rollback"), node) => {
            let brokers = cluster
                .brokers
                .iter()
                .filter(|(id, _)| node.is_none_or(|it| it == **id));
            brokers
                .map(|(id, broker)| (format!("broker {id} uses ZooKeeper"), broker.mode != Mode::Kraft))
                .collect()
        }
        (QuestionKind::Gate("upgrade"), node) => {
            let nodes = cluster.brokers.keys().chain(cluster.quorum.controllers.keys());
            let has_release = |id: NodeId| cluster.kafka_4 && !cluster.faults.has(id, Fault::OtherRelease);
            nodes
                .filter(|id| node.is_none_or(|it| it == **id))
                .map(|id| (format!("node {id} runs Kafka 4"), has_release(*id)))
                .collect()
        }
        (QuestionKind::Gate("finalize-upgrade"), _) => {
            vec![(
                "metadata.version can't be raised".to_owned(),
                cluster.has_highest_level(),
            )]
        }
        (QuestionKind::Gate(stage @ ("brokers-in-migration" | "brokers-migrated")), None) => {
            of_nodes(stage, "broker ", cluster)
        }
        (QuestionKind::Stage(stage) | QuestionKind::Gate(stage), None) => conditions(stage, cluster, false),
        (QuestionKind::Stage(stage) | QuestionKind::Gate(stage), Some(id)) => {
            let of_broker = of_nodes(stage, &format!("broker {id} "), cluster);
            [of_broker, of_nodes(stage, &format!("controller {id} "), cluster)].concat()
        }
        (QuestionKind::Plan, _) => unreachable!("no test hides anything from a plan"),
    }
}

/// The conditions of the stage whose names begin like this.
fn of_nodes(stage: &str, prefix: &str, cluster: &Cluster) -> Vec<(String, bool)> {
    let mut all = conditions(stage, cluster, false);
    all.retain(|(name, _)| name.starts_with(prefix));
    all
}
