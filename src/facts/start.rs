//! What is known about a stopped node that a question names.

use crate::facts::control::is_controlled_by;
use crate::facts::migration_state::{MIGRATION_STATE, is_migrated};
use crate::facts::mode::any_in_mode;
use crate::facts::statements::has_process_ended;
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, Control, ZkMigrationState};
use crate::facts::view::{ClusterView, Once};
use crate::kafka::server_properties::settings::Settings;
use crate::probe::contact::Contact;
use crate::probe::snapshot::NodeId;
use crate::probe::snapshot::trial::Trial;

impl ClusterView<'_> {
    /// Counts a stopped broker that no node lists, if its replicas or its disk show it. Before the metadata migration,
    /// no node remembers such a broker. If `--expect-brokers` is set, only that list counts.
    pub(crate) fn recognize(&mut self, broker: NodeId) {
        if self.declared.brokers.is_some() || self.known_brokers.contains(&broker) || is_migrated(self).is_proven() {
            return;
        }
        if self.knows_broker(broker) || has_disk_of_zookeeper_broker(self, broker) {
            self.add_broker(broker);
        }
    }

    fn add_broker(&mut self, broker: NodeId) {
        self.known_brokers.insert(broker);
        self.expected_brokers.insert(broker);
        self.once = Once::default();
        if let Some(earlier) = &mut self.earlier {
            earlier.add_broker(broker);
        }
    }
}

fn trial_of<'a>(view: &ClusterView<'a>, node: Subject) -> Option<&'a Trial> {
    view.probe.trial.as_deref().filter(|trial| Some(trial.id) == node.id())
}

fn has_disk_of_zookeeper_broker(view: &ClusterView<'_>, id: NodeId) -> bool {
    let trial = trial_of(view, Subject::Broker(id)).filter(|trial| !trial.settings.mode().is_kraft());
    let directories = trial
        .iter()
        .flat_map(|trial| &trial.host)
        .flat_map(|host| &host.directories);
    directories
        .filter_map(|it| it.meta())
        .any(|meta| meta.node_id == Some(id))
}

/// Whether the host of the node shows that no process uses its log directories. If every address refuses connections,
/// no node confirms that, and the directories must be known to be those of this node.
pub(crate) fn has_no_process(view: &ClusterView<'_>, node: Subject) -> bool {
    let Some(host) = trial_of(view, node).and_then(|trial| trial.host.as_ref()) else {
        return false;
    };
    let has_own_disk = || {
        host.directories
            .iter()
            .any(|it| it.meta().is_some_and(|meta| meta.node_id == node.id()))
    };
    let is_cluster_down = || view.probe.nodes.iter().all(|node| Contact::of(node).is_vacant());
    host.process.is_none() && (view.observed_life(node).seems_stopped() || is_cluster_down() && has_own_disk())
}

/// Kafka's number for the state of the migration in the metadata log of a stopped node. `None` unless its host has read it.
pub(crate) fn state_on_disk(view: &ClusterView<'_>, node: Subject) -> Option<i8> {
    trial_of(view, node)?.host.as_ref()?.migration_state
}

/// Like [`has_no_process`], but the word of a person counts too.
pub(crate) fn has_ended(view: &ClusterView<'_>, node: Subject) -> bool {
    has_no_process(view, node) || has_process_ended(view) && view.observed_life(node).seems_stopped()
}

/// The file of the node that starts. It stands in for the settings that a running node reports.
pub(crate) fn settings_of_start<'a>(view: &ClusterView<'a>, node: Subject) -> Option<&'a Settings> {
    let trial = trial_of(view, node).filter(|_| view.proposal.start_of == Some(node))?;
    Some(&trial.settings)
}

/// Whether the metadata migration begins as soon as the stopped brokers have started in migration mode.
pub(crate) fn awaits_only_stopped_brokers(view: &ClusterView<'_>) -> bool {
    let is_waiting = MIGRATION_STATE
        .is(ZkMigrationState::PreMigration)
        .truth(view, Subject::Quorum);
    let may_be_waiting = is_waiting.may_be()
        && is_controlled_by(view, Control::Broker).is_proven()
        && view.has_controllers()
        && !view.leadership().seems_lost();
    (is_waiting.is_proven() || may_be_waiting) && !any_in_mode(view, BrokerMode::Zookeeper).is_proven()
}
