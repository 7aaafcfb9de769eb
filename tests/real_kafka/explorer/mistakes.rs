//! What a configuration management gets wrong in the next file of a node.

use fastrand::Rng;
use serde_json::json;

use super::deployment::Deployment;

const PROTOCOLS: &str = "listener.security.protocol.map";
const AUTHORIZER: &str = "authorizer.class.name";
const VOTERS: &str = "controller.quorum.voters";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mistake {
    /// The node would use TLS towards the other kind of node.
    OtherProtocol,
    /// It would log in there, although it has no login.
    MissingLogin,
    /// It would deny the requests of the other nodes.
    MissingPermission,
    OtherVoters,
    OtherChroot,
    MissingListenerName,
    MissingAuthorizer,
    OldProtocol,
}

/// A line of a file that has a mistake.
#[derive(Debug)]
pub(super) struct WrongLine {
    pub(super) node: i32,
    name: &'static str,
    wrong: String,
    right: String,
}

impl Mistake {
    pub(super) fn choose(random: &mut Rng, deployment: &Deployment) -> Self {
        let of_acls = if deployment.layout.acls {
            Self::MissingPermission
        } else {
            Self::OtherProtocol
        };
        let all = [
            Self::OtherProtocol,
            Self::MissingLogin,
            of_acls,
            Self::OtherVoters,
            Self::OtherChroot,
            Self::MissingListenerName,
        ];
        all[random.usize(..all.len())]
    }

    /// `None` if the file has no such line.
    pub(super) fn make(self, deployment: &Deployment, node: i32) -> Option<WrongLine> {
        let name = match self {
            Self::OtherProtocol | Self::MissingLogin => PROTOCOLS,
            Self::MissingPermission => "super.users",
            Self::OtherVoters => VOTERS,
            Self::MissingAuthorizer => AUTHORIZER,
            Self::OldProtocol => "inter.broker.protocol.version",
            Self::OtherChroot => "zookeeper.connect",
            Self::MissingListenerName => "controller.listener.names",
        };
        let right = deployment
            .property(node, name)
            .or_else(|| (self == Self::OldProtocol).then(|| "3.9".to_owned()))?;
        let of_peers = if deployment.brokers().contains(&node) {
            "CONTROLLER"
        } else {
            "PLAINTEXT"
        };
        let with_protocol =
            |protocol| right.replace(&format!("{of_peers}:PLAINTEXT"), &format!("{of_peers}:{protocol}"));
        let wrong = match self {
            Self::OtherProtocol => with_protocol("SSL"),
            Self::MissingLogin => with_protocol("SASL_PLAINTEXT"),
            Self::MissingPermission => "User:admin".to_owned(),
            Self::OtherVoters => right.replace("127.0.0.1", "127.0.0.9"),
            Self::OtherChroot => format!("{right}/staging"),
            Self::MissingListenerName | Self::MissingAuthorizer => String::new(),
            Self::OldProtocol => "3.6".to_owned(),
        };
        let line = (wrong != right).then_some(WrongLine {
            node,
            name,
            wrong,
            right,
        })?;
        line.set(deployment, &line.wrong);
        Some(line)
    }
}

impl WrongLine {
    /// A later step can have replaced the line.
    pub(super) fn exists(&self, deployment: &Deployment) -> bool {
        deployment.nodes().contains(&self.node)
            && deployment.property(self.node, self.name).as_ref() == Some(&self.wrong)
    }

    /// Whether a broker runs with it, and needs the controllers but can't connect to them.
    pub(super) fn isolates_broker(&self, deployment: &Deployment) -> bool {
        let needs_controllers = deployment.brokers().contains(&self.node) && !deployment.is_before_migration(self.node);
        needs_controllers && self.exists(deployment) && [PROTOCOLS, VOTERS].contains(&self.name)
    }

    pub(super) fn disables_acls(&self, deployment: &Deployment) -> bool {
        self.name == AUTHORIZER && self.exists(deployment)
    }

    pub(super) fn correct(&self, deployment: &Deployment) {
        self.set(deployment, &self.right);
    }

    fn set(&self, deployment: &Deployment, value: &str) {
        deployment.lab.configure(
            self.node,
            &json!({"set": {self.name: value}, "rename": {}, "remove": []}),
        );
    }
}
