//! Checks the promises with Kafka's protocol and the files on the disks. Nothing here uses the code of kraft-check.
//! A referee waits long for the promised state, so that a busy machine causes no fault.

mod clients;
mod impact;
mod records;
mod settings;

use std::collections::BTreeSet;
use std::time::Duration;

use self::clients::{Clients, Partition};
use super::content::Content;
use super::deployment::{Deployment, PATIENCE};
use super::disturbances::Disturbance;
use super::history::{Fault, History};
use crate::harness::ask;
use crate::harness::polling::within;

/// Longer than any election of a leader.
pub(super) const OUTAGE: Duration = Duration::from_secs(40);

pub(super) struct Referees {
    content: Content,
    clients: Clients,
    /// Each lost setting is a fault only once.
    lost_settings: BTreeSet<String>,
}

/// What worked before a question or a step.
pub(super) struct Baseline {
    partitions: BTreeSet<Partition>,
    /// Empty if the quorum has no leader.
    voters: Vec<i32>,
}

impl Referees {
    /// Returns when the cluster has all its content.
    pub(super) fn new(content: Content, deployment: &Deployment) -> Self {
        let mut clients = Clients::new(&content);
        let all = clients.all();
        clients
            .await_writes(deployment, all, 2 * PATIENCE)
            .unwrap_or_else(|error| panic!("in the new cluster, {error}"));
        let missing = settings::missing(deployment, &content, &BTreeSet::new());
        assert!(missing.is_empty(), "in the new cluster, {missing:?}");
        Self {
            content,
            clients,
            lost_settings: BTreeSet::new(),
        }
    }

    pub(super) fn content(&self) -> &Content {
        &self.content
    }

    /// Writes once to every partition, and commits for every consumer group.
    pub(super) fn write(&mut self, deployment: &Deployment) -> Baseline {
        let partitions = self.clients.write(deployment, &self.clients.all());
        let mut controllers = deployment.controllers().into_iter().filter(|id| deployment.is_up(*id));
        let quorum = controllers.find_map(|id| ask::quorum(deployment.lab.controller(id)).ok());
        let voters: Vec<i32> = quorum
            .iter()
            .flat_map(|it| &it.current_voters)
            .map(|it| it.replica_id.0)
            .collect();
        Baseline {
            partitions,
            voters: if deployment.has_majority(&voters) {
                voters
            } else {
                Vec::new()
            },
        }
    }

    pub(super) fn forget_records_without_copy(&mut self, deployment: &Deployment) {
        records::forget_without_copy(&mut self.clients.acknowledged, deployment);
    }

    /// What worked before and doesn't work now, apart from the `excused` topics.
    pub(super) fn find_harm(
        &mut self,
        deployment: &Deployment,
        before: Baseline,
        excused: &BTreeSet<String>,
        limit: Duration,
    ) -> Option<(Fault, String)> {
        // The restart of the only controller is unavoidable.
        if before.voters.len() > 1 && !deployment.has_majority(&before.voters) {
            return Some((
                Fault::QuorumLost,
                format!("no majority of the voters {:?} is running", before.voters),
            ));
        }
        let mut promised = before.partitions;
        promised.retain(|(topic, _)| !excused.contains(topic));
        self.clients
            .await_writes(deployment, promised, limit)
            .err()
            .map(|error| (Fault::UnnamedInterruption, error))
    }

    /// Whether the stop takes an in-sync replica from a partition that then lacks at least two replicas.
    pub(super) fn takes_second_copy(&self, deployment: &Deployment, stopping: &[i32], moving: Option<&str>) -> bool {
        let partitions = self.clients.all();
        let topics: BTreeSet<&str> = partitions
            .iter()
            .map(|(topic, _)| topic.as_str())
            .chain(moving)
            .collect();
        let brokers = deployment.live_brokers().into_values();
        brokers
            .flat_map(|broker| ask::metadata_of(broker, topics.iter().copied()))
            .any(|metadata| {
                ask::partitions(&metadata).any(|partition| {
                    let in_sync = ask::ids(&partition.isr_nodes)
                        .into_iter()
                        .filter(|id| deployment.is_up(*id));
                    let (taken, left): (Vec<i32>, Vec<i32>) = in_sync.partition(|id| stopping.contains(id));
                    !taken.is_empty() && left.len() + 2 <= partition.replica_nodes.len()
                })
            })
    }

    /// For an answer that calls the whole cluster healthy.
    pub(super) fn check_health(&mut self, deployment: &Deployment) -> Result<(), String> {
        let mut down = deployment.nodes();
        // A broker without replicas may vanish.
        down.retain(|id| !deployment.is_up(*id) && !deployment.vanished.contains(id));
        // The cluster needs no controller until a broker knows one.
        if deployment
            .brokers()
            .into_iter()
            .all(|id| deployment.is_before_migration(id))
        {
            down.retain(|id| deployment.brokers().contains(id));
        }
        if !down.is_empty() {
            Err(format!("the nodes {down:?} are down"))
        } else if let Some(line) = deployment
            .wrong_line
            .as_ref()
            .filter(|line| line.isolates_broker(deployment))
        {
            Err(format!("broker {} can't connect to the controllers", line.node))
        } else if let Some(line) = deployment
            .wrong_line
            .as_ref()
            .filter(|line| line.disables_acls(deployment))
        {
            Err(format!("controller {} ignores the ACLs", line.node))
        } else if deployment.lacks_zookeeper() {
            Err("ZooKeeper has no majority".to_owned())
        } else {
            self.clients.await_writes(deployment, self.clients.all(), OUTAGE)
        }
    }

    /// For a disturbance that settles. `status` has the words of that command.
    pub(super) fn check_impact(
        &mut self,
        deployment: &Deployment,
        status: &[String],
        trouble: &[Disturbance],
        history: &mut History,
    ) {
        let unseen = impact::unseen_topics(&self.content, deployment, trouble);
        let mut comparison = None;
        let result = within(OUTAGE, || {
            let settled = impact::compare_when_settled(&mut self.clients, deployment, status, history);
            comparison.insert(settled).verdict(&unseen)
        });
        history.note_impact(
            deployment.phase(),
            trouble,
            &comparison.expect("an attempt").to_string(),
        );
        if let Err(error) = result {
            history.fault(Fault::WrongImpact, &error);
        }
    }

    /// For the end of a step, when all nodes are running.
    pub(super) fn check_content(&mut self, deployment: &Deployment, history: &mut History) {
        let acknowledged = &mut self.clients.acknowledged;
        if let Err(error) = within(OUTAGE / 2, || records::compare(acknowledged, deployment)) {
            history.fault(Fault::RecordsLost, &error);
            acknowledged.clear();
        }
        for setting in settings::missing(deployment, &self.content, &self.lost_settings) {
            history.fault(Fault::SettingLost, &setting);
            self.lost_settings.insert(setting);
        }
    }
}
