//! What remains after the finalization. No node knows ZooKeeper any more, so no check can tell whether it is done.

use crate::framework::question::{Question, QuestionKind};
use crate::framework::remedy::Remedy;

/// The tasks that remain, in the order in which to do them.
pub(crate) const CLEAN_UP: &[&str] = &[
    "Find what else uses ZooKeeper, such as other clusters, Cruise Control or scripts with --zookeeper.",
    "Take a last backup of ZooKeeper's data. It is only a record, and can't undo the finalization.",
    "On each host of ZooKeeper, list the services that would stop or start with it: \
     systemctl show zookeeper -p RequiredBy,RequisiteOf,BoundBy,ConsistsOf,WantedBy",
    "Remove ZooKeeper from the units of Kafka in that list. Then run systemctl daemon-reload, \
     which restarts nothing. Otherwise, the next step stops the brokers.",
    "Stop and disable ZooKeeper if it has no other users, and remove its alerts. Take one host at a \
     time, and run kraft-check health after each.",
    "Remove the firewall rules from the brokers and the controllers to ZooKeeper.",
    "Remove leftover settings such as zookeeper.connection.timeout.ms from all files and \
     templates. That needs no restart.",
    "Delete the old properties files on all hosts, such as server.properties.before-*. They can contain passwords.",
    "Unless you keep kraft-check for restarts, revoke its ACLs, its logins and the rule for sudo. If you keep it, keep \
     ClusterAction too, or it warns that it can't compare the cluster ids. Remove its user from super.users of the controllers in any case.",
];

pub(crate) const STOP_ZOOKEEPER: Remedy = Remedy::new(
    "stop-zookeeper",
    "If ZooKeeper still runs, follow the clean-up in {question}. Stopping ZooKeeper also stops every service that requires it.",
)
.refers_to(|_| Question::new(QuestionKind::Plan));
