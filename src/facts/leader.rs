//! Finds the leader of the controller quorum, and reads the state of the voters from its response.
//!
//! A controller that describes the quorum claims to lead, but an isolated former leader does that too. So only a claim
//! in the newest epoch counts, and only if a majority of the voters has fetched within [`FETCH_MAX`]. If no controller
//! claims to lead, a KRaft broker can report the leader, because it forwards `DescribeQuorum`.
//!
//! The search has three results: the live leader, no leader, or an error that says why the leader is unknown. "No
//! leader" needs responses from a majority of the controllers.
//!
//! Timestamps are compared only with each other, because they all come from the leader's clock (KIP-836).

use std::collections::BTreeSet;

use crate::facts::evidence::Evidence;
use crate::facts::gauge::Gauges;
use crate::facts::identity::{NodeIndex, is_login_error};
use crate::facts::values::Millis;
use crate::facts::{SignalResult, generation, measured, response_evidence, unavailable};
use crate::probe::snapshot::log::{MIGRATION, POST_MIGRATION};
use crate::probe::snapshot::{
    ApiVersions, Configs, DiscoveredVia, Endpoint, Error, ErrorKind, Generation, Node, NodeId, NodeKind, Probe,
    QuorumInfo, Replica, Role,
};

/// Maximum time since a live observer last fetched. Observers fetch as often as voters, but a delay isn't critical.
const OBSERVER_FETCH_MAX: Millis = Millis(30_000);

#[derive(Clone, Copy)]
pub(crate) struct Leader<'a> {
    pub(crate) node: &'a Node,
    pub(crate) quorum_info: &'a QuorumInfo,
    /// Current time by the leader's clock, from the leader's own replica state.
    now: i64,
}

/// `None` means that a majority of the controllers responds and none of them leads.
pub(crate) type LeaderResult<'a> = Result<Option<Leader<'a>>, Error>;

pub(crate) struct LeaderSearch<'s, 'a> {
    pub(crate) probe: &'a Probe,
    pub(crate) declared: &'s Option<BTreeSet<NodeId>>,
    pub(crate) index: &'s NodeIndex<'a>,
    pub(crate) gauges: &'s Gauges<'a>,
}

impl<'a> LeaderSearch<'_, 'a> {
    pub(crate) fn find(&self) -> LeaderResult<'a> {
        match *newest_claims(self.index) {
            [] => match self.reported_by_brokers() {
                Some(leader) => {
                    require_high_watermark(leader.quorum_info)?;
                    Ok(Some(leader))
                }
                None => self.explain_absence(),
            },
            [(id, node, quorum_info)] => self.verify_claim(id, node, quorum_info),
            [(id, _, quorum_info), (second, ..), ..] => {
                let message = format!("controllers {id} and {second} both lead in epoch {}", quorum_info.epoch);
                Err(Error::new(ErrorKind::Ambiguous, message))
            }
        }
    }

    /// Decides whether the only controller that claims the newest epoch is the live leader.
    fn verify_claim(&self, id: NodeId, node: &'a Node, quorum_info: &'a QuorumInfo) -> LeaderResult<'a> {
        if quorum_info.leader != id {
            // A leader reports its own id, so this address belongs to a different controller.
            let message = format!(
                "{} belongs to controller {}, not to controller {id}",
                node.endpoint, quorum_info.leader
            );
            return Err(Error::new(ErrorKind::WrongTarget, message));
        }
        require_high_watermark(quorum_info)?;
        let Some(leader) = Leader::new(node, quorum_info) else {
            let message = "the leader doesn't report when the voters last fetched";
            return Err(Error::new(ErrorKind::NotListed, message));
        };
        if leader.has_majority() {
            return Ok(Some(leader));
        }
        if leader.has_fetch_in_future() {
            return Err(clock_set_back());
        }
        self.explain_absence()
    }

    /// Finds a leader that this host can't reach. Brokers in KRaft mode forward `DescribeQuorum` to the leader.
    fn reported_by_brokers(&self) -> Option<Leader<'a>> {
        let leaders = self
            .index
            .brokers
            .values()
            .flatten()
            .filter_map(|node| Leader::new(node, node.quorum_info()?));
        leaders
            .filter(Leader::has_majority)
            .max_by_key(|leader| leader.quorum_info.epoch)
    }

    /// Decides whether the quorum has no leader, or whether the leader is unknown, and why.
    fn explain_absence(&self) -> LeaderResult<'a> {
        let total = self.controller_count();
        if total == 0 {
            let message = "no controller address is known, so add one with -C";
            return Err(Error::new(ErrorKind::NoAddress, message));
        }
        let controllers = &self.index.controllers;
        if let Some((id, leader)) = controllers
            .iter()
            .find_map(|(id, node)| Some((id, named_leader(node)?)))
            && !controllers.contains_key(&leader)
        {
            let message = format!("controller {id} isn't the leader, so add the other controllers with -C");
            return Err(Error::new(ErrorKind::NoAddress, message));
        }
        let named = controllers
            .values()
            .filter_map(|node| controllers.get(&named_leader(node)?));
        if let Some(error) = named
            .filter_map(|leader| leader.quorum.result.as_ref().err())
            .find(|it| is_login_error(it))
        {
            return Err(error.clone());
        }
        let response_count = self
            .probe
            .nodes_of(NodeKind::Controller)
            .filter(|node| node.quorum.result.is_ok())
            .count();
        if response_count * 2 > total {
            return Ok(None);
        }
        if let Some(error) = self.access_error() {
            return Err(error);
        }
        let message = format!("{response_count} of {total} controllers responded, but a majority is required");
        Err(Error::new(ErrorKind::Unreachable, message))
    }

    /// The size of the quorum while no leader lists the voters. The known ids, the current addresses and the former
    /// addresses can each be incomplete, so the largest number counts.
    fn controller_count(&self) -> usize {
        let declared = self.declared.iter().flatten();
        let ids: BTreeSet<&NodeId> = declared.chain(self.index.controllers.keys()).collect();
        let former = former_addresses(self.probe);
        let current = self.probe.nodes_of(NodeKind::Controller).count() - former;
        ids.len().max(current).max(former)
    }

    /// The error of the first controller that denies access to `DescribeQuorum`.
    fn access_error(&self) -> Option<Error> {
        for (id, node) in &self.index.controllers {
            match &node.quorum.result {
                Err(error) if error.kind == ErrorKind::Denied && !self.is_metadata_migrated(*id) => {
                    let message =
                        "until the metadata has been migrated, this user must be in super.users of the controllers";
                    return Some(Error::new(ErrorKind::SuperUserRequired, message));
                }
                Err(error) if error.kind.is_access_denied() || error.kind == ErrorKind::AuthorizerNotReady => {
                    return Some(error.clone());
                }
                _ => {}
            }
        }
        None
    }

    /// Accepts the log of any controller, leader or not, because the result only explains denied requests.
    fn is_metadata_migrated(&self, id: NodeId) -> bool {
        let controllers = self.probe.nodes_of(NodeKind::Controller);
        // Kafka 3.4 writes the record when the metadata migration starts, not when it's complete.
        let mut logs = controllers
            .filter(|node| generation(node) == Some(Generation::Migrating))
            .flat_map(|node| &node.log.result);
        if logs.any(|log| log.states.last().is_some_and(|last| is_migrated(last.state))) {
            return true;
        }
        if let Ok(state) = self.gauges.state(id) {
            return is_migrated(state.value);
        }
        // The listener of a KRaft broker stays closed until the metadata migration.
        self.index
            .brokers
            .iter()
            .any(|(id, nodes)| !self.is_controller(*id) && responds_as_kraft_broker(nodes))
    }

    fn is_controller(&self, id: NodeId) -> bool {
        self.index.controllers.contains_key(&id) || self.declared.as_ref().is_some_and(|ids| ids.contains(&id))
    }
}

/// A new leader reports -1 until it has committed a record, which isn't the end of its log. Brokers often return that
/// response, because they hold the request during an election (observed on 3.9.2).
fn require_high_watermark(quorum_info: &QuorumInfo) -> Result<(), Error> {
    if quorum_info.high_watermark < 0 {
        let message = "the leader doesn't know its high watermark yet";
        return Err(Error::new(ErrorKind::NotLoaded, message));
    }
    Ok(())
}

fn is_migrated(state: i8) -> bool {
    [MIGRATION, POST_MIGRATION].contains(&state)
}

/// Whether exactly one endpoint of a broker responds, and does so as a KRaft broker.
fn responds_as_kraft_broker(nodes: &[&Node]) -> bool {
    let responses = nodes.iter().flat_map(|node| &node.api_versions.result);
    responses.map(ApiVersions::role).eq([Some(Role::KraftBroker)])
}

/// The leader that a controller names in its response to `Fetch`.
fn named_leader(node: &Node) -> Option<NodeId> {
    node.cluster_check.result.as_ref().ok()?.leader
}

/// The number of controller addresses in the brokers' settings, if none of them responds, or else 0. Controllers that
/// respond elsewhere are then the same ones with new addresses, and not further voters.
pub(crate) fn former_addresses(probe: &Probe) -> usize {
    let brokers = probe.nodes_of(NodeKind::Broker).flat_map(|node| &node.configs.result);
    let listed: BTreeSet<Endpoint> = brokers
        .flat_map(Configs::controllers)
        .map(|(_, endpoint)| endpoint)
        .collect();
    let probed = || {
        probe
            .nodes_of(NodeKind::Controller)
            .filter(|node| listed.contains(&node.endpoint))
    };
    let is_former = |node: &Node| node.found == Some(DiscoveredVia::Configuration) && !node.responds();
    if probed().all(is_former) { probed().count() } else { 0 }
}

/// Controllers that claim to lead in the newest reported epoch.
pub(crate) fn newest_claims<'a>(index: &NodeIndex<'a>) -> Vec<(NodeId, &'a Node, &'a QuorumInfo)> {
    let claims = || {
        index
            .controllers
            .iter()
            .filter_map(|(id, node)| Some((*id, *node, node.quorum_info()?)))
    };
    let epoch = claims().map(|(.., quorum_info)| quorum_info.epoch).max();
    claims()
        .filter(|(.., quorum_info)| Some(quorum_info.epoch) == epoch)
        .collect()
}

impl<'a> Leader<'a> {
    /// `None` if the leader doesn't report times. Brokers forward the request, so `node` can be a broker.
    pub(crate) fn new(node: &'a Node, quorum_info: &'a QuorumInfo) -> Option<Self> {
        let own_replica = quorum_info.voter(quorum_info.leader)?;
        Some(Self {
            node,
            quorum_info,
            now: own_replica.last_caught_up.max(own_replica.last_fetch)?,
        })
    }

    /// Whether a majority of the voters, including the leader, has fetched within [`FETCH_MAX`].
    pub(crate) fn has_majority(&self) -> bool {
        let voters = &self.quorum_info.voters;
        voters.iter().filter(|voter| self.fetched_recently(voter)).count() * 2 > voters.len()
    }

    /// Whether a voter's last fetch is later than the leader's current time, because the clock was set back.
    fn has_fetch_in_future(&self) -> bool {
        let voters = &self.quorum_info.voters;
        voters.iter().any(|voter| voter.last_fetch > Some(self.now))
    }

    pub(crate) fn id(&self) -> NodeId {
        self.quorum_info.leader
    }

    /// The time since the controller last fetched or was last caught up, whichever is longer.
    pub(crate) fn lag(&self, id: NodeId) -> SignalResult<Millis> {
        if id == self.id() {
            return measured(Millis(0), self.evidence("LeaderId"));
        }
        let evidence = self.evidence("LastCaughtUpTimestamp");
        let replica = match self.quorum_info.voter(id) {
            Some(voter) if !self.has_new_disk(id) => Some(voter),
            // A voter with a new disk fetches as an observer. `voter-has-disk` reports the new disk.
            _ => self.observer(id),
        };
        let times = replica.and_then(|replica| replica.last_fetch.zip(replica.last_caught_up));
        let Some((last_fetch, last_caught_up)) = times else {
            let message = "the controller hasn't caught up with this leader yet";
            return unavailable(Error::new(ErrorKind::NotLoaded, message), evidence);
        };
        match (self.ago(last_fetch), self.ago(last_caught_up)) {
            (Some(fetched), Some(caught_up)) => measured(fetched.max(caught_up), evidence),
            _ => unavailable(clock_set_back(), evidence),
        }
    }

    /// Whether the node has fetched after the earlier response of the same leader.
    pub(crate) fn has_heard_since(&self, earlier: &Leader<'_>, id: NodeId) -> bool {
        /// The leader holds a fetch for this long, so the fetch can outlive its sender.
        const FETCH_WAIT_MS: i64 = 500;
        let last_fetch = self
            .quorum_info
            .voter(id)
            .or_else(|| self.observer(id))
            .and_then(|replica| replica.last_fetch);
        is_same(earlier, self) && last_fetch > Some(earlier.now.saturating_add(FETCH_WAIT_MS))
    }

    /// Whether the observer has fetched since the earlier response. A new leader only lists the observers that have
    /// fetched from it, so any of its fetches counts.
    pub(crate) fn has_new_observer_fetch(&self, earlier: &Leader<'_>, id: NodeId) -> bool {
        let last_fetch = self.observer(id).and_then(|observer| observer.last_fetch);
        last_fetch.is_some_and(|last_fetch| !is_same(earlier, self) || last_fetch > earlier.now)
    }

    /// Whether this voter has never fetched from the leader, or not within [`FETCH_MAX`].
    pub(super) fn has_lost(&self, id: NodeId) -> bool {
        let is_old = |last_fetch| self.ago(last_fetch).is_some_and(|ago| ago > FETCH_MAX);
        id != self.id()
            && self
                .quorum_info
                .voter(id)
                .is_some_and(|voter| voter.last_fetch.is_none_or(is_old))
    }

    /// Voters that aren't caught up, with their lag in records.
    pub(crate) fn lagging(&self) -> Vec<(NodeId, u64)> {
        self.record_lags().filter(|(id, _)| !self.is_caught_up(*id)).collect()
    }

    /// Lag of each voter, in records.
    pub(crate) fn record_lags(&self) -> impl Iterator<Item = (NodeId, u64)> {
        let end = self.quorum_info.voter(self.id()).map_or(0, |own| own.log_end_offset);
        let lag = move |voter: &Replica| u64::try_from(end.saturating_sub(voter.log_end_offset)).unwrap_or(0);
        self.quorum_info.voters.iter().map(move |voter| (voter.id, lag(voter)))
    }

    pub(crate) fn is_caught_up(&self, id: NodeId) -> bool {
        self.lag(id).is_ok_and(|lag| lag.value <= FETCH_MAX)
    }

    pub(crate) fn fetched_recently(&self, voter: &Replica) -> bool {
        self.fetched_within(voter.id, FETCH_MAX)
    }

    pub(crate) fn fetched_within(&self, id: NodeId, max: Millis) -> bool {
        let last_fetch = self.quorum_info.voter(id).and_then(|voter| voter.last_fetch);
        id == self.id()
            || last_fetch
                .and_then(|last_fetch| self.ago(last_fetch))
                .is_some_and(|ago| ago <= max)
    }

    /// The observer with this id that has fetched last. A removed controller stays an observer for five minutes, and
    /// its successor can have the same id.
    fn observer(&self, id: NodeId) -> Option<&Replica> {
        let observers = self.quorum_info.observers.iter().filter(|observer| observer.id == id);
        observers.max_by_key(|observer| observer.last_fetch)
    }

    /// Whether the voter's process fetches as an observer, because its new directory isn't the one that votes.
    pub(crate) fn has_new_disk(&self, id: NodeId) -> bool {
        self.has_lost(id) && self.is_live_observer(id)
    }

    pub(crate) fn is_live_observer(&self, id: NodeId) -> bool {
        self.observed_within(id, OBSERVER_FETCH_MAX)
    }

    pub(crate) fn observed_within(&self, id: NodeId, max: Millis) -> bool {
        self.observer(id)
            .and_then(|observer| observer.last_fetch)
            .is_some_and(|last_fetch| self.ago(last_fetch).is_none_or(|ago| ago <= max))
    }

    /// Whether this broker has the metadata of this leader.
    pub(crate) fn is_followed_by(&self, broker: NodeId) -> bool {
        self.is_live_observer(broker) || self.quorum_info.voter(broker).is_some()
    }

    /// The age of a timestamp by the leader's clock. `None` if the timestamp is in the future.
    fn ago(&self, timestamp: i64) -> Option<Millis> {
        u64::try_from(self.now.saturating_sub(timestamp)).ok().map(Millis)
    }

    pub(crate) fn evidence(&self, field: &'static str) -> Evidence {
        quorum_evidence(self.node, field)
    }
}

/// Kafka keeps the later time of a voter until the leader's clock has caught up.
fn clock_set_back() -> Error {
    Error::new(
        ErrorKind::NotConfirmed,
        "the leader's clock was set back, so its times can't be compared yet",
    )
}

pub(crate) fn quorum_evidence(node: &Node, field: &'static str) -> Evidence {
    response_evidence(node, &node.quorum, "DescribeQuorum", field)
}

/// Maximum time since a live voter last fetched and was last caught up, by the leader's clock. Offsets aren't compared:
/// an idle quorum writes a record every 500 ms, so a healthy follower always lags slightly.
pub const FETCH_MAX: Millis = Millis(10_000);

/// Whether both responses come from the same leader in the same epoch.
pub(crate) fn is_same(previous: &Leader<'_>, current: &Leader<'_>) -> bool {
    (previous.id(), previous.quorum_info.epoch) == (current.id(), current.quorum_info.epoch)
}
