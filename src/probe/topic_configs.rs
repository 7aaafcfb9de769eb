//! Reads the settings of topics. A ZooKeeper broker gets them from ZooKeeper, and blocks a request thread without a
//! time limit until ZooKeeper responds (`ZkConfigRepository.scala`). Eight such requests stop all its clients.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use foldhash::HashSet;
use kafka_protocol::messages::DescribeConfigsRequest;
use tokio::time::Instant;

use crate::kafka::connection::Connection;
use crate::kafka::dynamic_settings::UNCLEAN_ELECTIONS;
use crate::kafka::model::topics::ReplicaSet;
use crate::kafka::protocol::{ApiRequest, TOPIC_AUTHORIZATION_FAILED};
use crate::probe::history::REUSE_FACTOR;
use crate::probe::leaderless::leaderless;
use crate::probe::pool::ProbeContext;
use crate::probe::reassignments::has_reassignment;
use crate::probe::snapshot::{Error, ErrorKind, MinIsr, Node, Response, Role, TopicSetting, Topics, Znodes};
use crate::probe::throttles::{FOLLOWER, LEADER, has_rate};
use crate::probe::topics::lists;
use crate::probe::zookeeper::{self, Target, as_zookeeper_error};
use crate::probe::{NodeKey, Nodes, Stopwatch};

/// With the longest names, the response stays below its limit.
const TOPICS_PER_REQUEST: usize = 250;
/// A ZooKeeper broker reads one znode after the other, so a busy one can't return many topics in time. It gets such short
/// requests until it has answered one quickly.
const TOPICS_PER_SHORT_REQUEST: usize = 50;

#[derive(Clone, Copy)]
enum Request {
    MinIsr,
    Settings(&'static [&'static str]),
}

#[derive(Default)]
struct Values {
    min_isr: Vec<MinIsr>,
    settings: Vec<TopicSetting>,
}

/// The only sender of `DescribeConfigs` for topics.
pub(crate) struct TopicConfigs<'a> {
    pub(crate) context: &'a ProbeContext,
    /// ZooKeeper, and what it returned in this probe.
    pub(crate) zookeeper: Option<&'a Target>,
    pub(crate) znodes: &'a Response<Znodes>,
}

impl TopicConfigs<'_> {
    /// Reads `min.insync.replicas` of the topics with a replica out of sync. Before a stop, reads it for all topics
    /// that can lose a replica and stay online.
    pub(crate) async fn read_min_isr(&self, nodes: &mut Nodes) {
        let lists = lists(nodes);
        let sets = || lists.iter().flat_map(|list| list.typical_replica_sets());
        let is_degraded = |set: &ReplicaSet<'_>| set.in_sync.len() < set.replicas.len();
        let needed = sets().filter(|set| is_degraded(set) || self.context.plan.interruptions && set.replicas.len() > 1);
        let needed: Vec<&Arc<str>> = needed.map(|set| set.topic).collect();
        let mut topics: HashSet<&Arc<str>> = needed.iter().copied().collect();
        if topics.is_empty() {
            return;
        }
        let history = &self.context.pool.history;
        let began = Instant::now();
        let reusable = history.min_isr().clone().filter(|(until, _)| began < *until);
        let is_reused = reusable.is_some();
        let known = reusable.map_or_default(|(_, mut values)| {
            let degraded: HashSet<&Arc<str>> = sets().filter(is_degraded).map(|set| set.topic).collect();
            values.retain(|it| !degraded.contains(&it.topic) && topics.remove(&it.topic));
            values
        });
        let topics: Vec<Arc<str>> = needed.into_iter().filter(|it| topics.remove(it)).cloned().collect();
        let Some((key, response)) = self.read(nodes, &topics, Request::MinIsr).await else {
            return;
        };
        let mut result = response.result.map(|values| values.min_isr);
        if let Ok(values) = &mut result {
            self.settle_missing_topics(nodes, &key, &topics, values).await;
        }
        let result = result.and_then(|values| any_permitted([known, values].concat()));
        if let (Ok(values), true) = (&result, self.context.plan.interruptions && !is_reused) {
            *history.min_isr() = Some((Instant::now() + began.elapsed() * REUSE_FACTOR, values.clone()));
        }
        if let Some(node) = nodes.get_mut(&key) {
            node.min_isr = Response {
                result,
                at: response.at,
                latency_us: response.latency_us,
                version: response.version,
            };
        }
    }

    /// The broker `asked` hasn't known some of the `topics`, so they have just been created or deleted. Each broker
    /// that has listed such a topic decides for its own list: it has the value, or no longer has the topic.
    async fn settle_missing_topics(
        &self,
        nodes: &mut Nodes,
        asked: &NodeKey,
        topics: &[Arc<str>],
        values: &mut Vec<MinIsr>,
    ) {
        if values.len() == topics.len() {
            return;
        }
        let mut missing: BTreeSet<&Arc<str>> = topics.iter().collect();
        for value in &*values {
            missing.remove(&value.topic);
        }
        for (key, broker) in nodes.iter_mut() {
            let listed = broker.topics.result.iter().flat_map(Topics::typical_replica_sets);
            let mut gone: BTreeSet<Arc<str>> = listed
                .map(|set| set.topic)
                .filter(|it| missing.contains(it))
                .cloned()
                .collect();
            if key != asked && !gone.is_empty() {
                let Ok(registration) = self.proof_of_zookeeper(broker).await else {
                    continue;
                };
                let names = gone.iter().cloned().collect::<Vec<_>>();
                let Ok(found) = self.send(broker, &names, Request::MinIsr, registration).await.result else {
                    continue;
                };
                gone.retain(|topic| found.min_isr.iter().all(|it| it.topic != *topic));
                values.extend(found.min_isr);
            }
            if let (Ok(topics), false) = (&mut broker.topics.result, gone.is_empty()) {
                topics.retain(|topic| !gone.contains(topic));
            }
        }
    }

    /// Reads the throttled replicas of the topics with a replica out of sync, and before a stop of all topics. If no
    /// broker has a throttle rate, no request is sent.
    pub(crate) async fn read_throttled_replicas(&self, nodes: &mut Nodes) {
        if has_reassignment(nodes) || !nodes.values().flat_map(|node| &node.configs.result).any(has_rate) {
            return;
        }
        let history = &self.context.pool.history;
        let are_all = self.context.plan.interruptions;
        let sets = lists(nodes).into_iter().flat_map(Topics::typical_replica_sets);
        let sets = sets.filter(|set| are_all || set.in_sync.len() < set.replicas.len());
        let topics = Vec::from_iter(sets.map(|set| Arc::clone(set.topic)).collect::<BTreeSet<_>>());
        if topics.is_empty() {
            return;
        }
        let stopwatch = Stopwatch::start();
        let began = Instant::now();
        let reusable = history.throttled_replicas().clone().filter(|(until, _)| began < *until);
        let result = if let Some((_, settings)) = reusable {
            Ok(settings)
        } else {
            let result = self
                .settings(nodes, &topics, &[LEADER.replicas, FOLLOWER.replicas])
                .await;
            let until = Instant::now() + began.elapsed() * REUSE_FACTOR;
            *history.throttled_replicas() = match &result {
                Ok(settings) if are_all => Some((until, settings.clone())),
                _ => None,
            };
            result
        };
        if let Some(node) = nodes.values_mut().find(|node| node.topics.result.is_ok()) {
            node.throttled_replicas = stopwatch.finish(0, result);
        }
    }

    /// A cluster in which every partition has a leader gets no request.
    pub(crate) async fn read_unclean_elections(&self, nodes: &mut Nodes) {
        let without_leader = nodes.values().flat_map(leaderless).filter(|it| it.replicas.len() > 1);
        let topics: BTreeSet<&Arc<str>> = without_leader.map(|partition| &partition.topic).collect();
        if topics.is_empty() {
            return;
        }
        let topics: Vec<Arc<str>> = topics.into_iter().cloned().collect();
        let stopwatch = Stopwatch::start();
        let result = self.settings(nodes, &topics, &[UNCLEAN_ELECTIONS]).await;
        if let Some(node) = nodes.values_mut().find(|node| node.topics.result.is_ok()) {
            node.unclean_elections = stopwatch.finish(0, result);
        }
    }

    /// Returns the settings that were changed for single topics.
    pub(crate) async fn settings(
        &self,
        nodes: &Nodes,
        topics: &[Arc<str>],
        names: &'static [&'static str],
    ) -> Result<Vec<TopicSetting>, Error> {
        let response = self.read(nodes, topics, Request::Settings(names)).await;
        let (_, response) = response.ok_or_else(|| Error::new(ErrorKind::NotAsked, "no broker responded"))?;
        Ok(response.result?.settings)
    }

    /// Uses the brokers that have returned their topics, and prefers a KRaft broker, which answers from memory.
    async fn read(&self, nodes: &Nodes, topics: &[Arc<str>], request: Request) -> Option<(NodeKey, Response<Values>)> {
        let mut brokers: Vec<_> = nodes.iter().filter(|(_, node)| node.topics.result.is_ok()).collect();
        brokers.sort_by_key(|(_, node)| node.role() != Some(Role::KraftBroker));
        let mut first_failure = None;
        for (key, broker) in brokers {
            let stopwatch = Stopwatch::start();
            let (response, is_final) = match self.proof_of_zookeeper(broker).await {
                Ok(registration) => {
                    let response = self.send(broker, topics, request, registration).await;
                    // The next broker would time out, too, if the cause is in ZooKeeper.
                    let is_final = response
                        .result
                        .as_ref()
                        .err()
                        .is_none_or(|error| error.kind != ErrorKind::Closed);
                    (stopwatch.answer(response), is_final)
                }
                Err(reason) => (stopwatch.error(withheld(request, &reason)), false),
            };
            if is_final {
                return Some((key.clone(), response));
            }
            first_failure.get_or_insert((key.clone(), response));
        }
        first_failure
    }

    /// Returns the registration of a ZooKeeper broker, read just now. A KRaft broker needs none.
    async fn proof_of_zookeeper(&self, broker: &Node) -> Result<Option<Bytes>, Error> {
        if broker.role() == Some(Role::KraftBroker) {
            return Ok(None);
        }
        let znodes = self.znodes.result.as_ref().map_err(as_zookeeper_error)?;
        let is_own = znodes.has_cluster_of(&broker.metadata);
        let (Some(target), Some(id), true) = (self.zookeeper, broker.own_id(), is_own) else {
            let message = format!("{} isn't the ZooKeeper of this cluster", znodes.server);
            return Err(Error::new(ErrorKind::ZookeeperUnreachable, message));
        };
        let registration = zookeeper::registration(self.context, &znodes.server, target, id).await;
        let Some(registration) = registration.map_err(|error| as_zookeeper_error(&error))? else {
            return Err(Error::new(
                ErrorKind::ZookeeperFailed,
                format!("broker {id} has no session in ZooKeeper"),
            ));
        };
        if self.context.pool.history.timed_out().get(&broker.endpoint) == Some(&registration) {
            return Err(Error::new(ErrorKind::TimedOut, "an earlier request timed out"));
        }
        Ok(Some(registration))
    }

    /// Sends one request after the other, so each response proves again that the broker reaches ZooKeeper.
    async fn send(
        &self,
        broker: &Node,
        topics: &[Arc<str>],
        request: Request,
        registration: Option<Bytes>,
    ) -> Response<Values> {
        let stopwatch = Stopwatch::start();
        let mut pooled = match self.context.connection(broker).await {
            Ok(pooled) => pooled,
            Err(error) => return stopwatch.error(error),
        };
        let mut values = Values::default();
        let mut version = 0;
        let mut is_quick = registration.is_none();
        let mut rest = topics;
        while !rest.is_empty() {
            let size = if is_quick {
                TOPICS_PER_REQUEST
            } else {
                TOPICS_PER_SHORT_REQUEST
            };
            let topics;
            (topics, rest) = rest.split_at(size.min(rest.len()));
            let began = Instant::now();
            match values.add(&mut pooled.connection, topics, request).await {
                Ok(used) => {
                    version = used;
                    is_quick = began.elapsed() < self.context.limits.request_timeout / 10;
                }
                Err(error) => {
                    if let Some(registration) = registration
                        && error.kind == ErrorKind::TimedOut
                    {
                        self.context
                            .pool
                            .history
                            .timed_out()
                            .insert(broker.endpoint.clone(), registration);
                    }
                    return stopwatch.error(error);
                }
            }
        }
        self.context.release(broker, pooled);
        stopwatch.finish(version, Ok(values))
    }
}

impl Values {
    /// Returns the version of the request.
    async fn add(&mut self, connection: &mut Connection, topics: &[Arc<str>], request: Request) -> Result<i16, Error> {
        match request {
            Request::MinIsr => {
                let response = connection.min_isr(topics).await;
                self.min_isr.extend(response.result?);
                Ok(response.version)
            }
            Request::Settings(names) => {
                let response = connection.topic_settings(topics, names).await;
                self.settings.extend(response.result?);
                Ok(response.version)
            }
        }
    }
}

fn any_permitted(values: Vec<MinIsr>) -> Result<Vec<MinIsr>, Error> {
    let is_denied = !values.is_empty() && values.iter().all(|it| it.min_isr.is_none());
    if is_denied {
        Err(DescribeConfigsRequest::error(TOPIC_AUTHORIZATION_FAILED))
    } else {
        Ok(values)
    }
}

fn withheld(request: Request, reason: &Error) -> Error {
    let settings = match request {
        Request::MinIsr => "min.insync.replicas of topics wasn't",
        Request::Settings(_) => "the settings of topics weren't",
    };
    let message = format!(
        "{settings} read, because the broker might not reach ZooKeeper ({})",
        reason.message
    );
    Error::new(reason.kind, message)
}
