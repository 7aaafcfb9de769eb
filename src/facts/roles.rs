//! A node is a process with one or two roles.

use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::facts::{Signal, api_versions_evidence, controller_id, measured, signal};
use crate::probe::snapshot::{NodeId, Role};

#[derive(Debug, Clone, Copy)]
pub(crate) struct Roles {
    pub(crate) is_broker: bool,
    pub(crate) is_controller: bool,
}

impl Roles {
    /// A combined node has `process.roles=broker,controller`.
    pub(crate) fn is_combined(self) -> bool {
        self.is_broker && self.is_controller
    }
}

/// The roles of a process, also while it is down or has left the quorum. Registrations outlive a change of
/// `process.roles`, so the setting of a running node decides.
pub(crate) fn roles(view: &ClusterView<'_>, id: NodeId) -> Roles {
    // A controller with the id of a ZooKeeper broker is another process.
    if matches!(view.broker(id), Ok((_, Role::ZookeeperBroker))) {
        return Roles {
            is_broker: true,
            is_controller: false,
        };
    }
    let nodes = [Subject::Broker(id), Subject::Controller(id)];
    let setting = nodes.into_iter().find_map(|node| {
        view.node(node)
            .ok()?
            .configs
            .result
            .as_ref()
            .ok()?
            .value("process.roles")
    });
    if let Some(setting) = setting {
        return Roles {
            is_broker: setting.contains("broker"),
            is_controller: setting.contains("controller"),
        };
    }
    let log = view.log().ok();
    Roles {
        is_broker: view.knows_broker(id) || log.as_ref().is_some_and(|log| log.broker(id).is_some()),
        is_controller: view.known_controllers.contains(&id) || log.is_some_and(|log| log.controller(id).is_some()),
    }
}

/// Whether a running controller has the id of a ZooKeeper broker. It is false while the broker doesn't respond, because
/// the broker might be one process with the controller.
pub(crate) const ID_OF_ZOOKEEPER_BROKER: Signal<bool> =
    signal("running controller with a broker's id", |view, subject| {
        let id = controller_id(subject)?;
        let is_running = view.controller(id).is_ok() || view.voters.contains(&id);
        match view.broker(id) {
            Ok((node, Role::ZookeeperBroker)) => measured(is_running, api_versions_evidence(node, "ApiKeys")),
            _ => measured(false, None),
        }
    });
