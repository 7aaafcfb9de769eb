//! The responses of one probe by node id, with the live leader and its metadata log.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::LazyLock;

use crate::facts::accepted::Accepted;
use crate::facts::course::{Direction, Leadership, RollbackStep};
use crate::facts::gauge::Gauges;
use crate::facts::identity::NodeIndex;
use crate::facts::leader::{Leader, LeaderResult, LeaderSearch};
use crate::facts::log::LeaderLog;
use crate::facts::memo::PerNode;
use crate::facts::node::{KnownMode, Life, Standing};
use crate::facts::proposal::Proposal;
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::values::Assigned;
use crate::facts::values::{
    BrokerSetting, ClusterIds, ClusterMatch, Control, MinIsrs, Phase, ZkMigrationState, ZookeeperIdentity,
};
use crate::facts::{Known, SignalResult, api_versions_evidence, not_applicable, unavailable, unknown};
use crate::kafka::releases::Minor;
use crate::kafka::server_properties::settings::{ADVERTISED_LISTENERS, LISTENERS, Listener, items};
use crate::probe::contact::Contact;
use crate::probe::snapshot::{
    ApiVersions, BrokerList, Error, ErrorKind, Expected, Gauge, LeaderEpochs, Node, NodeId, NodeKind, Probe, Role,
    Scrape, Snapshot, Topics,
};
use crate::probe::snapshot::{Configs, Partition};

pub struct ClusterView<'a> {
    pub(crate) probe: &'a Probe,
    pub(crate) declared: &'a Expected,
    /// Only the engine reads these acceptances. Rules ask `statements.rs`.
    pub(crate) accepted: Accepted,
    pub(crate) index: NodeIndex<'a>,
    pub(crate) gauges: Gauges<'a>,
    pub(crate) leader: LeaderResult<'a>,
    /// Empty without a live leader.
    pub(crate) voters: BTreeSet<NodeId>,
    /// Distinct broker lists. Even a thousand brokers return only a few different ones.
    pub(crate) broker_lists: Vec<&'a BrokerList>,
    /// Declared brokers, or else discovered ones.
    pub(crate) expected_brokers: BTreeSet<NodeId>,
    /// Declared and discovered brokers, except the retired ones.
    pub(crate) known_brokers: BTreeSet<NodeId>,
    /// Brokers that have left for good, see `retired.rs`.
    pub(crate) retired_brokers: BTreeSet<NodeId>,
    /// Declared controllers, or else the voters and the controllers with a configured address. Other controllers count
    /// only while the voters are unknown, because replaced controllers stay registered.
    pub(crate) expected_controllers: BTreeSet<NodeId>,
    /// Declared, voting and responding controllers. While the voters are unknown, every probed controller counts.
    pub known_controllers: BTreeSet<NodeId>,
    pub(crate) earlier: Option<Box<ClusterView<'a>>>,
    /// The step that the question proposes. Unlike the other fields, it doesn't come from the snapshot.
    pub(crate) proposal: Proposal,
    pub(crate) once: Once<'a>,
}

/// Values about the whole cluster that checks need for each of thousands of nodes, so they are determined once.
#[derive(Default)]
pub(crate) struct Once<'a> {
    pub(super) modes: PerNode<KnownMode>,
    pub(super) standings: PerNode<Standing>,
    pub(super) lives: PerNode<Life>,
    pub(super) unsettled_brokers: OnceCell<Vec<NodeId>>,
    pub(super) listed_by_any: OnceCell<BTreeSet<NodeId>>,
    pub(super) leadership: OnceCell<Leadership>,
    pub(super) rollback_step: OnceCell<Known<RollbackStep>>,
    pub(super) direction: OnceCell<Direction>,
    pub(super) phase: OnceCell<Phase>,
    pub(super) zookeeper_identity: OnceCell<ZookeeperIdentity>,
    pub(crate) control: OnceCell<Known<Control>>,
    pub(crate) migration_state: OnceCell<SignalResult<ZkMigrationState>>,
    pub(crate) broker_on_zookeeper: OnceCell<SignalResult<bool>>,
    pub(crate) cluster_ids: OnceCell<ClusterIds<'a>>,
    pub(crate) cluster_match: OnceCell<SignalResult<ClusterMatch>>,
    pub(crate) current_epochs: OnceCell<Option<(NodeId, LeaderEpochs)>>,
    pub(crate) listed_by_all: OnceCell<BTreeSet<NodeId>>,
    pub(crate) broker_settings: OnceCell<Vec<BrokerSetting<'a>>>,
    pub(crate) min_isrs: OnceCell<MinIsrs<'a>>,
    pub(crate) assigned: OnceCell<Option<Assigned<'a>>>,
    pub(crate) out_of_sync: OnceCell<BTreeSet<NodeId>>,
    pub(crate) without_replicas: OnceCell<BTreeSet<NodeId>>,
    pub(crate) without_online_holder: OnceCell<Vec<&'a Partition>>,
    pub(crate) may_have_old_metadata: OnceCell<Vec<NodeId>>,
    pub(crate) with_zookeeper_login: OnceCell<Vec<&'a Configs>>,
    pub(crate) obstacle_to_rolling_restart: OnceCell<Option<String>>,
    pub(crate) any_broker_has_joined: OnceCell<bool>,
    pub(crate) oldest_release: OnceCell<Option<Minor>>,
    pub(crate) highest_protocol: OnceCell<Option<Minor>>,
    /// The brokers that respond in their role.
    brokers: OnceCell<BTreeMap<NodeId, (&'a Node, Role)>>,
}

impl<'a> ClusterView<'a> {
    pub fn new(snapshot: &'a Snapshot, probe: &'a Probe) -> Self {
        Self::accepting(snapshot, probe, Accepted::of(&snapshot.expected))
    }

    fn accepting(snapshot: &'a Snapshot, probe: &'a Probe, accepted: Accepted) -> Self {
        let mut view = Self::with_all_brokers(snapshot, probe, accepted);
        let retired = view.find_retired();
        view.known_brokers.retain(|id| !retired.contains(id));
        view.index.brokers.retain(|id, _| !retired.contains(id));
        view.retired_brokers = retired;
        // The facts so far lack the earlier probe, and count the retired brokers.
        view.once = Once::default();
        view
    }

    fn with_all_brokers(snapshot: &'a Snapshot, probe: &'a Probe, accepted: Accepted) -> Self {
        let declared = &snapshot.expected;
        let index = NodeIndex::new(probe);
        let gauges = Gauges::new(probe, &snapshot.metric_names, &index);
        let leader = LeaderSearch {
            probe,
            declared: &declared.controllers,
            index: &index,
            gauges: &gauges,
        }
        .find();
        let voters = match &leader {
            Ok(Some(leader)) => leader.quorum_info.voter_ids(),
            _ => BTreeSet::new(),
        };
        let broker_lists: Vec<&BrokerList> = probe.broker_lists().collect();
        let listed = broker_lists.iter().flat_map(|list| list.iter()).map(|(id, _)| id);
        // A broker that is down is in no list, but still has its replicas. Only the metadata log distinguishes it from
        // a removed broker.
        let has_log = probe.nodes.iter().any(|node| node.log.result.is_ok());
        let topics = probe
            .nodes
            .iter()
            .flat_map(|node| &node.topics.result)
            .flat_map(|topics| &topics.assigned);
        let mut discovered: BTreeSet<NodeId> = listed.chain(index.brokers.keys()).copied().collect();
        if declared.brokers.is_none() && !has_log {
            discovered.extend(topics.flat_map(BTreeMap::keys));
        }
        // The leader also knows a controller that can't be reached from here and doesn't vote. One that has just been
        // removed and stopped is still an observer, but refuses connections.
        let observes = |id, node: &Node| {
            let is_refused = Contact::of(node) == Contact::Refused;
            !is_refused && matches!(&leader, Ok(Some(leader)) if leader.is_live_observer(id))
        };
        let voters_and = |is_included: fn(&Node) -> bool| -> BTreeSet<NodeId> {
            let is_running = |id, node: &Node| node.responds() || observes(id, node);
            let is_known = |id, node| voters.is_empty() || is_included(node) && is_running(id, node);
            let nodes = index.controllers.iter().filter(|(id, node)| is_known(**id, node));
            nodes.map(|(id, _)| id).chain(&voters).copied().collect()
        };
        let responding = voters_and(|_| true);
        let configured = voters_and(|node| node.found.is_none());
        Self {
            known_brokers: declared.brokers.iter().flatten().chain(&discovered).copied().collect(),
            expected_brokers: declared.brokers.clone().unwrap_or(discovered),
            known_controllers: declared
                .controllers
                .iter()
                .flatten()
                .copied()
                .chain(responding)
                .collect(),
            expected_controllers: declared.controllers.clone().unwrap_or(configured),
            retired_brokers: BTreeSet::new(),
            probe,
            declared,
            accepted,
            index,
            gauges,
            leader,
            voters,
            broker_lists,
            earlier: None,
            proposal: Proposal::default(),
            once: Once::default(),
        }
    }

    /// The last probe of the snapshot, with the one before it as `earlier`.
    pub fn latest(snapshot: &'a Snapshot) -> Self {
        Self::latest_accepting(snapshot, Accepted::of(&snapshot.expected))
    }

    /// Like [`Self::latest`], with other acceptances than those of the question.
    pub(crate) fn latest_accepting(snapshot: &'a Snapshot, accepted: Accepted) -> Self {
        static NOTHING: LazyLock<Probe> = LazyLock::new(Probe::default);
        let (last, earlier) = snapshot.probes.split_last().unwrap_or((&*NOTHING, &[]));
        let earlier = earlier
            .last()
            .map(|probe| Box::new(Self::accepting(snapshot, probe, accepted.clone())));
        Self {
            earlier,
            ..Self::accepting(snapshot, last, accepted)
        }
    }

    pub(crate) fn has_controllers(&self) -> bool {
        self.declared.controllers.is_some() || self.probe.nodes_of(NodeKind::Controller).next().is_some()
    }

    /// Configured controllers that don't respond, don't vote and weren't declared. They were probably replaced.
    pub(crate) fn replaced_controllers(&self) -> impl Iterator<Item = (NodeId, &'a Node, &'a Error)> {
        let controllers = self
            .index
            .controllers
            .iter()
            .filter(|(id, _)| !self.known_controllers.contains(id));
        let configured = controllers.filter(|(_, node)| node.found.is_none());
        configured.filter_map(|(id, node)| Some((*id, *node, node.api_versions.result.as_ref().err()?)))
    }

    /// The subject is `None` if the node id of the endpoint is unknown.
    pub fn nodes(&self) -> impl Iterator<Item = (Option<Subject>, &'a Node)> {
        let NodeIndex {
            brokers,
            controllers,
            unidentified,
        } = &self.index;
        let brokers = brokers
            .iter()
            .flat_map(|(id, nodes)| nodes.iter().map(|node| (Some(Subject::Broker(*id)), *node)));
        let controllers = controllers
            .iter()
            .map(|(id, node)| (Some(Subject::Controller(*id)), *node));
        brokers
            .chain(controllers)
            .chain(unidentified.iter().map(|(node, _)| (None, *node)))
    }

    pub(crate) fn brokers(&self) -> impl Iterator<Item = &'a Node> {
        self.probe.nodes_of(NodeKind::Broker)
    }

    pub(crate) fn unidentified_brokers(&self) -> impl Iterator<Item = &'a Node> {
        self.index
            .unidentified
            .iter()
            .map(|(node, _)| *node)
            .filter(|node| node.node_kind == NodeKind::Broker)
    }

    /// Broker addresses without a known id that list no brokers. Each might be an additional broker that is down or
    /// just started. An address that lists brokers, such as a load balancer, belongs to one of them. The error is
    /// `None` if the list was empty. Returns nothing if the brokers were declared.
    pub(crate) fn unidentified_silent_brokers(&self) -> impl Iterator<Item = (&'a Node, Option<&'a Error>)> {
        let brokers = self.unidentified_brokers().filter(|_| self.declared.brokers.is_none());
        brokers.filter_map(|node| match (&node.api_versions.result, &node.metadata.result) {
            (Err(error), _) | (Ok(_), Err(error)) => Some((node, Some(error))),
            (Ok(_), Ok(metadata)) => metadata.brokers.is_empty().then_some((node, None)),
        })
    }

    /// Whether the brokers list this id, or assign replicas to it. A broker that is down is in no list.
    pub(crate) fn knows_broker(&self, id: NodeId) -> bool {
        self.known_brokers.contains(&id) || self.assignments().any(|assigned| assigned.contains_key(&id))
    }

    pub(crate) fn brokers_with_replicas(&self) -> impl Iterator<Item = NodeId> {
        self.assignments().flat_map(BTreeMap::keys).copied()
    }

    fn assignments(&self) -> impl Iterator<Item = &BTreeMap<NodeId, Vec<Arc<str>>>> {
        self.brokers()
            .flat_map(|node| &node.topics.result)
            .flat_map(|topics| &topics.assigned)
    }

    pub(crate) fn contact(&self, node: Subject) -> Contact {
        self.node(node)
            .map_or_else(|failure| Contact::after(failure.error.kind), |_| Contact::Responds)
    }

    /// The nodes of this kind that respond, including addresses whose node id is unknown.
    pub(crate) fn responding(&self, kind: NodeKind) -> impl Iterator<Item = &'a Node> {
        self.probe.nodes_of(kind).filter(|node| node.responds())
    }

    pub(crate) fn any_responds(&self, kind: NodeKind) -> bool {
        self.responding(kind).next().is_some()
    }

    pub(crate) fn any_response(&self) -> bool {
        let node = self.probe.nodes.iter().any(Node::responds);
        node || self.probe.scrapes.iter().any(|scrape| scrape.metrics.result.is_ok())
    }

    pub(crate) fn live_leader(&self) -> Known<&Leader<'a>> {
        match &self.leader {
            Ok(Some(leader)) => Ok(leader),
            Ok(None) => unknown(ErrorKind::NotLoaded, "no responding controller is the leader", None),
            Err(error) => unavailable(error.clone(), None),
        }
    }

    /// Whether only brokers report the leader.
    pub(crate) fn is_leader_hidden(&self) -> bool {
        self.live_leader()
            .is_ok_and(|leader| leader.node.node_kind == NodeKind::Broker)
    }

    /// The metadata log of the live leader.
    pub(crate) fn log(&self) -> Known<LeaderLog<'a>> {
        let leader = self.live_leader()?;
        if self.is_leader_hidden() {
            let message = format!("controller {} leads, but this host can't reach it", leader.id());
            return unknown(ErrorKind::Unreachable, message, None);
        }
        LeaderLog::new(leader)
    }

    /// Unknown if the metadata log can't be read.
    pub(crate) fn log_shows(&self, test: impl FnOnce(LeaderLog<'a>) -> bool) -> Truth {
        Truth::of(self.log(), test)
    }

    /// Reads the gauge from the live leader, because some gauges are stale on the other controllers.
    pub(crate) fn leader_gauge(&self, gauge: Gauge) -> SignalResult<u64> {
        self.gauges.count(self.live_leader()?.id(), gauge)
    }

    pub(crate) fn broker(&self, id: NodeId) -> Known<(&'a Node, Role)> {
        let find_all = || {
            self.index
                .brokers
                .keys()
                .filter_map(|id| Some((*id, self.find_broker(*id).ok()?)))
                .collect()
        };
        self.once
            .brokers
            .get_or_init(find_all)
            .get(&id)
            .map_or_else(|| self.find_broker(id), |broker| Ok(*broker))
    }

    fn find_broker(&self, id: NodeId) -> Known<(&'a Node, Role)> {
        let nodes = self.index.brokers.get(&id).map_or_default(Vec::as_slice);
        // After a port change, a broker can be listed at two endpoints. The one that responds is current.
        let mut responding = nodes.iter().filter(|node| node.responds());
        let Some(node) = responding.next().or(nodes.first()) else {
            return unavailable(self.unlisted(), None);
        };
        if let Some(other) = responding.find(|other| !are_listeners_of_one_broker(node, other)) {
            let message = format!("{} and {} both respond as this broker", node.endpoint, other.endpoint);
            return unknown(ErrorKind::Ambiguous, message, api_versions_evidence(node, "ApiKeys"));
        }
        if let Some(error) = node.misdirection() {
            return unavailable(error.clone(), api_versions_evidence(node, "ApiKeys"));
        }
        match role(node)? {
            Role::Controller => wrong_role(node, Role::Controller),
            role => Ok((node, role)),
        }
    }

    pub(crate) fn has_broker_list(&self) -> bool {
        self.broker_lists.iter().any(|list| !list.is_empty())
    }

    /// Reports an access error if there is one, because it explains the missing broker list.
    fn unlisted(&self) -> Error {
        if self.has_broker_list() {
            return Error::new(ErrorKind::NoAddress, "no responding broker lists this broker");
        }
        if !self.broker_lists.is_empty() {
            return Error::new(
                ErrorKind::NoAddress,
                "the brokers have no metadata, so add its address to -b",
            );
        }
        for node in self.brokers() {
            let error = node
                .api_versions
                .result
                .as_ref()
                .err()
                .or(node.metadata.result.as_ref().err());
            if let Some(error) = error.filter(|error| error.kind.is_access_denied()) {
                let message = format!("{} doesn't return the broker list ({})", node.endpoint, error.message);
                return Error::new(error.kind, message);
            }
        }
        Error::new(
            ErrorKind::NoAddress,
            "the address is unknown, because no broker responded",
        )
    }

    pub(crate) fn controller(&self, id: NodeId) -> Known<&'a Node> {
        let Some(node) = self.index.controllers.get(&id) else {
            return unknown(
                ErrorKind::NoAddress,
                format!("the address is unknown, so add -C {id}@HOST:PORT"),
                None,
            );
        };
        match role(node)? {
            Role::Controller => Ok(node),
            role => wrong_role(node, role),
        }
    }

    pub(crate) fn node(&self, subject: Subject) -> Known<&'a Node> {
        match subject {
            Subject::Broker(id) => Ok(self.broker(id)?.0),
            Subject::Controller(id) => self.controller(id),
            Subject::Quorum | Subject::Cluster => not_applicable(subject),
        }
    }

    /// The topics, and the first broker that has returned them. A broker that is starting can return an empty list, so
    /// any other list comes first.
    pub(crate) fn topics(&self) -> Known<(&'a Node, &'a Topics)> {
        let response = self
            .brokers()
            .filter_map(|node| Some((node, node.topics.result.as_ref().ok()?)))
            .min_by_key(|(_, list)| list.topics == 0);
        response.map_or_else(
            || unknown(ErrorKind::NotAsked, "no broker has returned its topics", None),
            Ok,
        )
    }

    pub(crate) fn scrape_owner(&self, scrape: &Scrape) -> Option<Subject> {
        let id = self.index.scrape_owner(scrape)?;
        let is_broker = self.known_brokers.contains(&id) && !self.known_controllers.contains(&id);
        Some(if is_broker {
            Subject::Broker(id)
        } else {
            Subject::Controller(id)
        })
    }
}

fn role(node: &Node) -> Known<Role> {
    let error = match node.api_versions.result.as_ref().map(ApiVersions::role) {
        Ok(Some(role)) => return Ok(role),
        Ok(None) => Error::new(
            ErrorKind::WrongTarget,
            "the node doesn't list the APIs of a Kafka broker or controller",
        ),
        Err(error) => error.clone(),
    };
    unavailable(error, api_versions_evidence(node, "ApiKeys"))
}

fn wrong_role<T>(node: &Node, role: Role) -> Known<T> {
    let expected = match node.node_kind {
        NodeKind::Broker => "a broker",
        NodeKind::Controller => "a controller",
    };
    let message = format!("{} is the address of {role}, not of {expected}", node.endpoint);
    let error = Error::new(ErrorKind::WrongTarget, message);
    unavailable(error, api_versions_evidence(node, "ApiKeys"))
}

pub(crate) fn earlier<'v, 'a>(view: &'v ClusterView<'a>) -> Known<&'v ClusterView<'a>> {
    match &view.earlier {
        Some(earlier) => Ok(earlier),
        None => unknown(ErrorKind::NotConfirmed, "the second probe didn't run", None),
    }
}

/// A fenced broker is probed at a listener of its registration, which can be another one than that in `Metadata`.
fn are_listeners_of_one_broker(one: &Node, other: &Node) -> bool {
    let Ok(configs) = &one.configs.result else { return false };
    let entries = configs.value(ADVERTISED_LISTENERS).or_else(|| configs.value(LISTENERS));
    let listeners: Vec<Listener> = items(entries.unwrap_or_default())
        .into_iter()
        .filter_map(Listener::parse)
        .collect();
    let position = |node: &Node| {
        let is_at =
            |it: &Listener| it.port == node.endpoint.port && (it.host.is_empty() || it.host == node.endpoint.host);
        listeners.iter().position(is_at)
    };
    matches!((position(one), position(other)), (Some(first), Some(second)) if first != second)
}
