//! Tests the rights of the logins that a gate has, if no former file shows which users the node accepts.
//!
//! A super user of any node can create ACLs for the whole cluster, so it gains nothing at another node.

use std::sync::Arc;

use super::connections::{self, own_address};
use super::{Present, Surroundings, limits};
use crate::kafka::connection::Connection;
use crate::kafka::rights::Privilege;
use crate::kafka::security::user::{ANONYMOUS, Identity};
use crate::kafka::server_properties::ServerProperties;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, ALLOW_EVERYONE, AUTHORIZER, Mode, STANDARD_AUTHORIZER, Settings,
};
use crate::probe::listeners::address;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::trial::{Attempt, Outcome, Peer, Privileges, Trait, Trial};
use crate::probe::snapshot::{Configs, Endpoint, Error, Node, NodeKind, OpenListener};
use crate::probe::strangers;

/// A login, and the running node at which it is tested.
struct Test<'a> {
    node: &'a Node,
    principal: String,
    may_allow_everyone: bool,
}

impl Present {
    /// Trying the host can have used up the time of the earlier requests.
    fn new_context(&self) -> ProbeContext {
        ProbeContext {
            pool: Arc::clone(&self.context.pool),
            plan: self.context.plan.clone(),
            limits: limits(&self.context.plan),
        }
    }

    /// Brokers forward the requests of their clients, so the rights at a controller apply at each of their ports.
    pub async fn test_open_listener(&self, trial: &Trial, around: &Surroundings<'_>) -> Option<OpenListener> {
        let admits_strangers = trial.super_users.contains(ANONYMOUS)
            || trial.unprivileged_user.as_deref() == Some(ANONYMOUS)
            || trial.traits.contains(&Trait::AllowsEveryone);
        let broker = running(NodeKind::Broker, around).filter(|_| admits_strangers && is_of_controller(trial))?;
        strangers::test(&self.new_context(), broker).await
    }

    /// Uses the logins of the node only after [`Self::try_host`] has found its host.
    pub async fn test_privileges(&self, file: &ServerProperties, trial: &mut Trial, around: &Surroundings<'_>) {
        let has_former_file = trial.since_start.is_some() || trial.traits.contains(&Trait::OlderThanStart);
        if has_former_file || !trial.settings.has(AUTHORIZER) {
            return;
        }
        let context = self.new_context();
        let mut found = Privileges::default();
        for kind in [NodeKind::Broker, NodeKind::Controller] {
            let Some(node) = running(kind, around) else { continue };
            let identity = context.security(node).identity();
            if let Some(test) = Test::of(node, identity, None).filter(|it| it.is_needed(trial, &found)) {
                let result = context.with_connection(node, async |it| test.run(it).await).await;
                test.note(result.flatten(), trial, &mut found);
            }
        }
        for kind in [NodeKind::Broker, NodeKind::Controller] {
            let Some((node, peer, endpoint)) = peer_of_node(kind, trial, around) else {
                continue;
            };
            let settings = &trial.settings;
            let listener = peer.listener(settings).unwrap_or_default();
            let identity = file.identity(settings, &listener, peer.mechanism(settings));
            if let Some(test) = Test::of(node, identity, Some(&listener)).filter(|it| it.is_needed(trial, &found)) {
                let result = async {
                    let login = connections::log_in(file, settings, peer, &endpoint, context.limits);
                    match Box::pin(login).await? {
                        Some(mut connection) => test.run(&mut connection).await,
                        None => Ok(Privilege::Unproven),
                    }
                };
                let result = result.await;
                test.note(result, trial, &mut found);
            }
        }
        if let Some(broker) = running(NodeKind::Broker, around).filter(|_| is_of_controller(trial)) {
            found.weak_user = weak_user(&context, broker).await;
        }
        trial.privileges = found;
    }
}

fn is_of_controller(trial: &Trial) -> bool {
    trial.settings.mode() == Mode::MigratingController
}

async fn weak_user(context: &ProbeContext, broker: &Node) -> Option<String> {
    let rights = context
        .with_connection(broker, async |it| it.cluster_rights(None).await)
        .await;
    let is_weak = rights.flatten().is_ok_and(|it| !it.may_alter && !it.may_act_as_node);
    broker
        .user(context.security(broker).identity())
        .principal()
        .filter(|_| is_weak)
}

impl<'a> Test<'a> {
    /// Only Kafka's own authorizers are known to decide in this way. Without `listener`, the address of `node` counts.
    fn of(node: &'a Node, identity: Identity, listener: Option<&str>) -> Option<Self> {
        let is_of_kafka = |it: &&Configs| matches!(it.value(AUTHORIZER), Some(ACL_AUTHORIZER | STANDARD_AUTHORIZER));
        let configs = node.configs.result.as_ref().ok().filter(is_of_kafka)?;
        let user = match listener {
            Some(_) => configs.user(identity, listener),
            None => node.user(identity),
        };
        Some(Self {
            node,
            principal: user.principal()?,
            may_allow_everyone: configs.has_line(ALLOW_EVERYONE),
        })
    }

    fn is_needed(&self, trial: &Trial, found: &Privileges) -> bool {
        let is_doubted = trial.super_users.contains(&self.principal) && !found.super_users.contains(&self.principal);
        let may_show_everyone = trial.traits.contains(&Trait::AllowsEveryone) && !found.allows_everyone;
        // A firewall can keep strangers from the controllers, but not from the brokers.
        let is_stranger = self.principal == ANONYMOUS && trial.settings.mode().is_broker();
        match self.node.node_kind {
            NodeKind::Broker => is_doubted || may_show_everyone,
            NodeKind::Controller => is_doubted && !is_stranger,
        }
    }

    async fn run(&self, connection: &mut Connection) -> Result<Privilege, Error> {
        connection.privilege(&self.principal, self.may_allow_everyone).await
    }

    fn note(self, result: Result<Privilege, Error>, trial: &Trial, found: &mut Privileges) {
        // Either the user is a super user, or the next file takes all rights from all other users.
        let is_exempt = self.node.node_kind == NodeKind::Broker && !trial.traits.contains(&Trait::AllowsEveryone);
        match result {
            Ok(Privilege::SuperUser) => _ = found.super_users.insert(self.principal),
            Ok(Privilege::WithoutAnyAcl) if is_exempt => _ = found.super_users.insert(self.principal),
            Ok(Privilege::OfEveryone) => found.allows_everyone = true,
            Ok(Privilege::WithoutAnyAcl | Privilege::Unproven) => {}
            Err(error) => found.error = Some(error),
        }
    }
}

/// The node itself if it has this kind, and otherwise any that reports its settings.
fn running<'a>(kind: NodeKind, around: &Surroundings<'a>) -> Option<&'a Node> {
    let others = around.brokers.iter().chain(&around.controllers).map(|(_, node)| *node);
    let mut nodes = around.node.into_iter().chain(others);
    nodes.find(|node| node.node_kind == kind && node.configs.result.is_ok())
}

/// A peer that has just accepted the login of the node. A node without such peers is asked itself.
fn peer_of_node<'a>(kind: NodeKind, trial: &Trial, around: &Surroundings<'a>) -> Option<(&'a Node, Peer, Endpoint)> {
    let host = trial.host.as_ref()?;
    let (nodes, itself) = match kind {
        NodeKind::Broker => (&around.brokers, Peer::Broker(around.id)),
        NodeKind::Controller => (&around.controllers, Peer::Controller(Some(around.id))),
    };
    let node_of = |attempt: &Attempt| match (attempt.peer, kind) {
        (Peer::Broker(id), NodeKind::Broker) | (Peer::Controller(Some(id)), NodeKind::Controller) => {
            nodes.iter().find(|it| it.0 == id)
        }
        (Peer::Controller(None), NodeKind::Controller) => nodes.iter().find(|it| it.1.endpoint == attempt.endpoint),
        _ => None,
    };
    let mut accepted = host.attempts.iter().filter(|it| it.outcome == Outcome::Works);
    if let Some(found) = accepted.find_map(|it| Some((node_of(it)?.1, it.peer, it.endpoint.clone()))) {
        return Some(found);
    }
    let is_alone = nodes.len() == 1 && host.process.is_some();
    let node = around.node.filter(|node| is_alone && node.node_kind == kind)?;
    Some((node, itself, address_of_itself(node, &trial.settings, around)?))
}

fn address_of_itself(node: &Node, settings: &Settings, around: &Surroundings<'_>) -> Option<Endpoint> {
    match node.node_kind {
        NodeKind::Broker => own_address(settings, around),
        NodeKind::Controller => address(
            node,
            node.configs.result.as_ref().ok()?,
            settings.controller_listeners().first()?,
        ),
    }
}
