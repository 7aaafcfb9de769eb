//! Which brokers may restart at the same time (`--at-once N`).
//!
//! The unfinished nodes form a line: those that are restarting, and then the others by rack and id. A broker has its
//! turn if it is among the first N, and shares no partition with one before it. Of two brokers with a common partition,
//! the later one therefore waits until the earlier one has finished, however late that one acts on its answer. Filling
//! a round with brokers from further back would need a lock.

use std::collections::{BTreeSet, HashMap};

use crate::facts::brokers::zookeeper_controller;
use crate::facts::roles::roles;
use crate::framework::step::{Progress, Queue};
use crate::rules::prelude::*;
use crate::rules::restarts::interruptions::WITHOUT_PLACEMENT;
use crate::rules::restarts::process::rack;
use crate::rules::restarts::turn::NOTHING_DUE;
use crate::rules::topics::reported::out_of_sync;
use crate::rules::topics::reported::reported_topics;
use crate::rules::topics::visibility::ALL_TOPICS_SHOWN;

pub(crate) struct Line<'a> {
    pub(crate) places: Vec<Place<'a>>,
    at_once: usize,
    /// Until one broker has finished, each broker restarts alone, because a wrong file is the most frequent failure.
    any_broker_has_finished: bool,
}

#[derive(Clone, Copy)]
pub(crate) struct Place<'a> {
    pub(crate) node: Subject,
    pub(crate) rack: Option<&'a str>,
    /// Whether the node is stopping, down, starting, or not in sync yet.
    pub(crate) is_restarting: bool,
    /// True for a KRaft controller, and for the broker that is the controller in ZooKeeper mode.
    pub(crate) restarts_alone: bool,
}

impl<'a> Line<'a> {
    pub(crate) fn new(view: &ClusterView<'a>, queue: &Queue, at_once: usize) -> Known<Self> {
        // No broker is the controller once brokers move to KRaft, even if one still is when the plan is made.
        let controller = if view.proposal.mode == Some(Mode::KraftBroker) {
            None
        } else {
            zookeeper_controller(view)
        };
        let out_of_sync = out_of_sync(view);
        let mut line = Self {
            places: Vec::new(),
            at_once,
            any_broker_has_finished: false,
        };
        for &(node, progress) in queue {
            let broker = if let Subject::Broker(id) = node { Some(id) } else { None };
            let is_restarting = progress == Progress::Restarting || broker.is_some_and(|id| out_of_sync.contains(&id));
            if progress == Progress::Taken && !is_restarting {
                line.any_broker_has_finished |= broker.is_some();
                continue;
            }
            let running = broker.filter(|id| !is_restarting && view.broker(*id).is_ok());
            line.places.push(Place {
                node,
                rack: running.map(|id| rack(view, id)).transpose()?.flatten(),
                is_restarting,
                restarts_alone: broker.is_none_or(|id| roles(view, id).is_combined() || Some(id) == controller),
            });
        }
        // The sort is stable, so the controllers keep their order, and the brokers of a rack stay sorted by id.
        line.places.sort_by_key(|place| {
            (
                !place.is_restarting,
                matches!(place.node, Subject::Broker(_)),
                place.restarts_alone,
                place.rack,
            )
        });
        Ok(line)
    }

    /// Why this node must wait. The partitions are only needed if its place in the line doesn't decide.
    pub(super) fn obstacle(&self, view: &ClusterView<'_>, node: Subject) -> Known<Option<String>> {
        let position = self.places.iter().take_while(|place| place.node != node).count();
        let Some(places @ [before @ .., own]) = self.places.get(..=position) else {
            return Ok(Some(NOTHING_DUE.to_owned()));
        };
        let reason = match before {
            _ if own.is_restarting => format!("{node} {}", own.state()),
            [] => return Ok(None),
            [first, ..] if own.restarts_alone || first.restarts_alone => format!("{} {}", first.node, first.state()),
            [first, ..] if !self.any_broker_has_finished => {
                format!("{} {}, and the first broker restarts alone", first.node, first.state())
            }
            _ if position >= self.window().len() => format!("{position} other nodes come first"),
            _ => {
                let neighbours = Neighbours::of_places(view, places)?;
                let restarting: Vec<Subject> = before.iter().filter(|it| it.is_restarting).map(|it| it.node).collect();
                if let Some([one, other]) = neighbours.among(&restarting) {
                    return Ok(Some(format!(
                        "{one} and {other} share partitions, and neither is in sync"
                    )));
                }
                let Some(other) = before.iter().find(|other| neighbours.are(node, other.node)) else {
                    return Ok(None);
                };
                format!("it shares partitions with {}, which {}", other.node, other.state())
            }
        };
        Ok(Some(reason))
    }

    /// The nodes that can be down at the same time, as far as their places decide.
    fn window(&self) -> &[Place<'a>] {
        let together = self
            .places
            .iter()
            .take(self.at_once)
            .take_while(|place| !place.restarts_alone)
            .count();
        let length = if self.any_broker_has_finished {
            together.max(1)
        } else {
            1
        };
        self.places.get(..length).unwrap_or_default()
    }

    /// The rounds that remain, if the nodes of each round finish together. Nodes that are restarting are listed too.
    pub(crate) fn into_rounds(mut self, view: &ClusterView<'_>) -> Known<Vec<Vec<Place<'a>>>> {
        let neighbours = Neighbours::of_places(view, &self.places)?;
        let mut rounds = Vec::new();
        while !self.places.is_empty() {
            let window = self.window();
            let has_turn = |(position, own): &(usize, &Place<'_>)| {
                !window
                    .iter()
                    .take(*position)
                    .any(|other| neighbours.are(own.node, other.node))
            };
            let round: Vec<Place<'a>> = window
                .iter()
                .enumerate()
                .filter(has_turn)
                .map(|(_, place)| *place)
                .collect();
            self.places
                .retain(|place| round.iter().all(|other| other.node != place.node));
            self.any_broker_has_finished |= round.iter().any(|place| matches!(place.node, Subject::Broker(_)));
            rounds.push(round);
        }
        Ok(rounds)
    }
}

impl Place<'_> {
    fn state(self) -> &'static str {
        if self.is_restarting {
            "is down, starting or catching up"
        } else {
            "comes first"
        }
    }
}

/// The node that starts, and the other stopped brokers if they can all belong to one round. Such brokers can fail
/// together, and would otherwise wait for each other.
pub(crate) fn stopped_round(view: &ClusterView<'_>, starting: Subject) -> BTreeSet<NodeId> {
    let brokers = view.known_brokers.iter().copied().map(Subject::Broker);
    let stopped: Vec<Subject> = brokers
        .filter(|it| *it == starting || view.life(*it).seems_offline())
        .collect();
    let is_combined = |node: &Subject| node.id().is_some_and(|id| roles(view, id).is_combined());
    let is_round = stopped.contains(&starting)
        && view.declared.at_once.is_some_and(|at_once| stopped.len() <= at_once)
        && !stopped.iter().any(is_combined)
        && Neighbours::of(view, stopped.iter().copied()).is_ok_and(|it| it.among(&stopped).is_none());
    let nodes = if is_round { stopped } else { vec![starting] };
    nodes.into_iter().filter_map(Subject::id).collect()
}

/// Which brokers have a partition in common. Racks only set the order, because Kafka doesn't enforce them.
struct Neighbours {
    rows: HashMap<NodeId, usize>,
    /// A square matrix with one row and one column for each broker.
    shares: Vec<bool>,
}

impl Neighbours {
    fn of_places(view: &ClusterView<'_>, places: &[Place<'_>]) -> Known<Self> {
        let brokers = places.iter().filter(|place| !place.restarts_alone);
        Self::of(view, brokers.map(|place| place.node))
    }

    fn of(view: &ClusterView<'_>, brokers: impl Iterator<Item = Subject>) -> Known<Self> {
        let rows: HashMap<NodeId, usize> = brokers.filter_map(Subject::id).zip(0..).collect();
        let mut shares = vec![false; rows.len() * rows.len()];
        if rows.len() < 2 {
            return Ok(Self { rows, shares });
        }
        view.topics()?;
        ALL_TOPICS_SHOWN.read(view, Subject::Cluster)?;
        let mut members = Vec::new();
        let mut previous = None;
        for (_, topics) in reported_topics(view).0 {
            if !topics.has_all_replicas() {
                return unavailable(WITHOUT_PLACEMENT, None);
            }
            if previous.replace(topics) == Some(topics) {
                continue;
            }
            for set in topics.replica_sets() {
                members.clear();
                members.extend(set.replicas.iter().filter_map(|id| rows.get(id).copied()));
                for cell in members
                    .iter()
                    .flat_map(|row| members.iter().map(|column| *row * rows.len() + column))
                {
                    if let Some(cell) = shares.get_mut(cell) {
                        *cell = true;
                    }
                }
            }
        }
        Ok(Self { rows, shares })
    }

    /// The first two of these brokers that have a partition in common.
    fn among(&self, brokers: &[Subject]) -> Option<[Subject; 2]> {
        brokers.iter().enumerate().find_map(|(position, one)| {
            let other = brokers
                .iter()
                .skip(position + 1)
                .find(|other| self.are(*one, **other))?;
            Some([*one, *other])
        })
    }

    fn are(&self, one: Subject, other: Subject) -> bool {
        let row = |node: Subject| self.rows.get(&node.id()?);
        let cell = row(one)
            .zip(row(other))
            .and_then(|(row, column)| self.shares.get(row * self.rows.len() + column));
        cell != Some(&false)
    }
}
