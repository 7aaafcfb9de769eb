//! The cases in which an answer may allow more with less knowledge, each with its reason.

use kafka_protocol::messages::ApiKey;
use kraft_check::probe::snapshot::NodeId;
use kraft_check::report::exit::{BLOCKED, DONE, UNKNOWN};
use kraft_check::simulator::Fault;
use support::simulated::limited::{Failure, Hidden, Permission};
use support::simulated::situations::{BROKERS, CONTROLLERS};

use crate::unknown::hidden::{Answer, Case, NEW_BROKER};

/// Two answers to the same question: with everything visible, and with one thing hidden.
pub(super) struct Pair<'a> {
    pub(super) command: &'a str,
    pub(super) case: &'a Case<'a>,
    pub(super) hidden: Hidden,
    pub(super) before: &'a Answer,
    pub(super) after: &'a Answer,
}

impl Pair<'_> {
    pub(super) fn is_exception(&self) -> bool {
        self.cures_hanging_node()
            || self.starts_stopped_controller()
            || self.starts_stopped_broker()
            || self.misses_stopped_broker()
            || self.reports_own_step()
            || self.takes_controllers_for_stopped()
            || self.forgets_stopped_controllers()
            || self.trusts_voter_behind_firewall()
            || self.finds_leader()
            || self.restarts_without_majority()
            || self.stops_idle_controllers()
            || self.stops_controller_without_flag()
    }

    /// The id at the end of a command that begins with this text.
    fn id_after(&self, prefix: &str) -> Option<NodeId> {
        self.command.strip_prefix(prefix).map(|id| id.parse().expect("an id"))
    }

    fn is_stage_of_node(&self) -> bool {
        self.command.starts_with("stage") && self.command.contains("--only")
    }

    fn has_broker_with(&self, fault: Fault) -> bool {
        BROKERS.iter().any(|id| self.case.faults.contains(&(*id, fault)))
    }

    /// The id of the controller that the step stops.
    fn stopping_controller(&self) -> Option<NodeId> {
        let is_stopped = |id: &NodeId| {
            let commands = [format!("gate restart --only controller/{id}"), format!("gate replace-controller {id}")];
            commands.iter().any(|command| command == self.command)
        };
        CONTROLLERS.into_iter().find(is_stopped)
    }

    /// A node that accepts connections and never responds hangs, and a restart is the cure. Brokers that hang don't wait
    /// for each other.
    fn cures_hanging_node(&self) -> bool {
        let seems_to_hang = |id| self.hidden == Hidden::Node(id, Failure::Silent);
        let hangs = |id| seems_to_hang(id) || self.case.faults.contains(&(id, Fault::Silent));
        self.stopping_controller().is_some_and(hangs)
            || self.id_after("gate restart --only broker/").is_some_and(seems_to_hang)
                && self.has_broker_with(Fault::Silent)
    }

    /// Only the leader can show that a refusing controller still runs.
    fn starts_stopped_controller(&self) -> bool {
        let refuses = |id| self.hidden == Hidden::Node(id, Failure::Refused);
        self.stopping_controller().is_some_and(refuses) && !self.after.knows_leader
    }

    /// A rollback lets every broker start that is down. Only the metadata log and the leader can show that a fenced or a
    /// refusing broker still runs.
    fn starts_stopped_broker(&self) -> bool {
        let Some(id) = self.id_after("gate rollback --only broker/") else { return false };
        let refuses =
            self.hidden == Hidden::Node(id, Failure::Refused) || self.case.faults.contains(&(id, Fault::Refuse));
        [Fault::Down, Fault::Fenced].iter().any(|fault| self.case.faults.contains(&(id, *fault)))
            || refuses && !self.after.knows_leader
    }

    /// A broker that is down makes the answer about another node unknown, because it might use ZooKeeper again.
    fn misses_stopped_broker(&self) -> bool {
        let is_about_others =
            ["--only", "-controller", "quorum-provisioned"].iter().any(|it| self.command.contains(it));
        self.before.code == UNKNOWN.code && is_about_others && self.has_broker_with(Fault::Down)
    }

    /// `--only` reports what one node has done, unless a danger elsewhere is known or in doubt.
    fn reports_own_step(&self) -> bool {
        let doubts_others = self.before.code == UNKNOWN.code && self.before.has_node_passed;
        self.is_stage_of_node() && (self.before.code == BLOCKED.code || doubts_others)
            || self.after.code == DONE.code && doubts_others
    }

    fn are_controllers_stopped(&self) -> bool {
        let phase = &self.case.phase.0;
        phase.starts_with("controllers-") || phase.ends_with("back-on-zookeeper")
    }

    /// In a rollback, controllers that refuse this host look like stopped ones. So does one that was started again.
    fn takes_controllers_for_stopped(&self) -> bool {
        let refuses = |id: NodeId| {
            [Hidden::Controllers(Failure::Refused), Hidden::Node(id, Failure::Refused)].contains(&self.hidden)
                || [Fault::Refuse, Fault::Down].iter().any(|fault| self.case.faults.contains(&(id, *fault)))
        };
        self.command.starts_with("gate rollback --only") && CONTROLLERS.into_iter().all(refuses)
            || self.are_controllers_stopped()
                && matches!(self.hidden, Hidden::Node(3001.., Failure::Refused) | Hidden::Controllers(Failure::Refused))
    }

    /// After the rollback has stopped the controllers, only a broker with the migration flag makes an answer wait for them.
    fn forgets_stopped_controllers(&self) -> bool {
        self.are_controllers_stopped()
            && (self.is_stage_of_node() || self.command == format!("gate remove-broker {NEW_BROKER}"))
    }

    /// A controller may restart if the ports of the others are closed to this host. Only they know their lists of voters.
    fn trusts_voter_behind_firewall(&self) -> bool {
        let is_closed = |id: NodeId| {
            matches!(self.hidden, Hidden::Controllers(_)) || self.hidden == Hidden::Node(id, Failure::Refused)
        };
        let is_doubtful =
            |id: NodeId| [Fault::NoStaticList, Fault::Silent].iter().any(|it| self.case.faults.contains(&(id, *it)));
        self.stopping_controller().is_some() && CONTROLLERS.into_iter().any(|id| is_doubtful(id) && is_closed(id))
    }

    /// Only one broker is asked for the leader. If this one is hidden, the next one can know more.
    fn finds_leader(&self) -> bool {
        self.after.knows_leader && !self.before.knows_leader
    }

    /// A quorum without a leader has no majority to lose if one of its two remaining controllers seems to hang.
    fn restarts_without_majority(&self) -> bool {
        let hangs = matches!(self.hidden, Hidden::Api(ApiKey::DescribeQuorum, _) | Hidden::Node(3001.., _));
        let has_no_leader = self.case.faults.iter().any(|(_, fault)| *fault == Fault::NoLeader);
        self.stopping_controller().is_some() && hangs && has_no_leader
    }

    /// Before the metadata is migrated, the controllers hold nothing, so their stop doesn't depend on ZooKeeper. Its address
    /// is in the settings of the nodes.
    fn stops_idle_controllers(&self) -> bool {
        let phase = &self.case.phase.0;
        let is_idle = phase == "quorum-up" || phase.ends_with("in-migration-mode") && !phase.contains("back");
        let hides_settings =
            matches!(self.hidden, Hidden::Permission(Permission::DescribeConfigsOfCluster | Permission::Any));
        let is_zookeeper_down = self.case.faults.iter().any(|(_, fault)| *fault == Fault::ZookeeperDown);
        self.command == "gate rollback" && is_idle && hides_settings && is_zookeeper_down
    }

    /// The step stops that controller too, and the leader last. Only the metadata log shows that its flag is a danger.
    fn stops_controller_without_flag(&self) -> bool {
        let lacks_flag = CONTROLLERS.iter().any(|id| self.case.faults.contains(&(*id, Fault::FlagOff)));
        let hides_log =
            matches!(self.hidden, Hidden::Api(ApiKey::Fetch, _) | Hidden::Permission(Permission::ClusterAction));
        self.command == "gate rollback"
            && self.after.summary.contains("stop all controllers")
            && lacks_flag
            && hides_log
    }
}
