//! The human output in every common situation, compared with the reviewed files in `tests/reviewed/transcripts`.

use std::collections::{BTreeSet, HashSet};
use std::fs::{Permissions, set_permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;
use std::thread;

use kraft_check::probe::snapshot::{Endpoint, NodeId};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::FindingStatus;
use kraft_check::rules::guards::GUARDS;
use kraft_check::simulator::{
    Cluster, Fault, MigrationState, NodeFault, Rehearsal, SharedCluster, Version, node_ids, phases,
};
use support::ports::async_listener;
use support::recordings::snapshots;
use support::simulated::BEGIN_MS;
use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::runtime::Builder;
use tokio::task::spawn_blocking;

use crate::harness::authority::{Authority, listen, server};
use crate::harness::binary::{RunOutput, run_in};
use crate::harness::host::Host;
use crate::harness::sasl_server::{Guard, serve};
use crate::reviewed::hold;

/// Longer lines are hard to read on a terminal.
const LINE_MAX: usize = 200;
/// Words that describe our program instead of the cluster, or that a reader has to look up.
const UNCLEAR: [&str; 8] = [
    "seen", "told", "declared", "nobody", "is false", "is true", "not seen", "the flag",
];
/// Lines to paste into a terminal or a properties file start like this. They may be long.
const TO_PASTE: [&str; 8] = [
    "sh -c ",
    "printf ",
    "set ",
    "rename ",
    "remove ",
    "Check the new file",
    "Before each restart",
    "Before that",
];

const WRONG_PASSWORD: &str = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=\
     org.apache.kafka.common.security.plain.PlainLoginModule required username=\"probe\" password=\"wrong\";\n";

struct Situation<'a> {
    title: &'a str,
    /// The phase of a simulated cluster and its faults. Empty for a recording.
    cluster: &'a str,
    /// Placeholders such as `<broker-1>` stand for ports.
    command: &'a str,
}

const fn recorded<'a>(title: &'a str, command: &'a str) -> Situation<'a> {
    Situation {
        title,
        cluster: "",
        command,
    }
}

const fn simulated<'a>(title: &'a str, cluster: &'a str, command: &'a str) -> Situation<'a> {
    Situation {
        title,
        cluster,
        command,
    }
}

#[test]
fn forward() {
    review(
        "forward",
        &[
            recorded("Not started", "status --from 3.9.2/forward/01-pure-zookeeper.json"),
            recorded(
                "The controllers are running",
                "status --from 3.9.2/forward/02-controllers-up.json",
            ),
            recorded(
                "1 of 3 brokers is in migration mode",
                "status --from 3.9.2/forward/03-one-broker-flagged.json",
            ),
            recorded(
                "2 of 3 brokers are in migration mode",
                "status --from 3.9.2/forward/04-one-broker-held-back.json",
            ),
            recorded(
                "The metadata is migrated",
                "status --from 3.9.2/forward/05-all-in-migration-mode.json",
            ),
            recorded(
                "1 of 3 brokers runs KRaft",
                "status --from 3.9.2/forward/09-one-broker-on-kraft.json",
            ),
            recorded(
                "All brokers run KRaft",
                "status --from 3.9.2/forward/10-all-brokers-on-kraft.json",
            ),
            recorded(
                "1 of 3 controllers is out of migration mode",
                "status --from 3.9.2/forward/12-one-controller-without-the-flag.json",
            ),
            recorded("Finalized", "status --from 3.9.2/forward/13-finalized.json"),
            simulated(
                "Before the last step, asked at one broker",
                "broker-3-on-kraft",
                "status -b 127.0.0.1:<broker-1>",
            ),
            recorded(
                "Upgraded to Kafka 4",
                "status --from 3.9.2/finalized-to-4/04-the-broker-on-kafka-4-too.json",
            ),
            recorded(
                "Never used ZooKeeper",
                "status --from 4.0.2/born-in-kraft/01-born-in-kraft.json",
            ),
            recorded(
                "Kafka 3.4, metadata migrated",
                "status --from 3.4.1/forward/04-all-in-migration-mode.json",
            ),
            recorded(
                "Kafka 3.5, 1 of 2 brokers runs KRaft",
                "status --from 3.5.2/forward/05-one-broker-on-kraft.json",
            ),
            recorded(
                "A combined controller",
                "status --from 3.9.2/combined-controller/03-broker-on-kraft.json",
            ),
            simulated(
                "A large cluster, 7 of 20 brokers run KRaft",
                "20:broker-7-on-kraft",
                "status -b 127.0.0.1:<broker-1>",
            ),
        ],
    );
}

const ROLLBACK: &[Situation] = &[
    simulated(
        "Nothing to go back from",
        "nothing-begun",
        "gate rollback -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "The first step back",
        "again-all-on-kraft",
        "gate rollback -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "The turn of broker 2",
        "broker-1-back-in-migration-mode",
        "gate rollback broker/2 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Not the turn of broker 3",
        "broker-1-back-in-migration-mode",
        "gate rollback broker/3 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Between the two rolling restarts",
        "broker-3-back-in-migration-mode",
        "gate rollback -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "A broker between the two rolling restarts",
        "broker-3-back-in-migration-mode",
        "gate rollback broker/1 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "The last step back",
        "controllers-removed",
        "gate rollback -b 127.0.0.1:<broker-1> --expect-brokers 1-3",
    ),
    simulated(
        "The turn of broker 1 in the last step",
        "controllers-removed",
        "gate rollback 1 -b 127.0.0.1:<broker-1> --expect-brokers 1-3",
    ),
    simulated(
        "Back on ZooKeeper",
        "broker-3-back-on-zookeeper",
        "gate rollback -b 127.0.0.1:<broker-1>",
    ),
    simulated("Too late", "finalized", "gate rollback -b 127.0.0.1:<broker-1>"),
    simulated(
        "Too late, and a broker is down",
        "finalized 3=refuse",
        "gate rollback -b 127.0.0.1:<broker-1>",
    ),
];

#[test]
fn rollback() {
    review("rollback", ROLLBACK);
}

const GATES: &[Situation] = &[
    simulated(
        "Before the controllers exist",
        "nothing-begun",
        "gate quorum-provisioned -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Before the controllers exist, with an address that refuses connections",
        "nothing-begun",
        "gate quorum-provisioned -b 127.0.0.1:<broker-1> -C 3001@127.0.0.1:<controller-3001>",
    ),
    simulated(
        "A controller with the id of a broker",
        "nothing-begun",
        "gate quorum-provisioned -b 127.0.0.1:<broker-1> -C 1@127.0.0.1:<controller-3001>",
    ),
    simulated(
        "The controllers are running",
        "quorum-up",
        "gate quorum-provisioned -b 127.0.0.1:<broker-1> -C 127.0.0.1:<controller-3001>",
    ),
    simulated(
        "Two controllers lack a setting of the brokers",
        "quorum-up 3001=settings-missing 3003=settings-missing",
        "gate brokers-in-migration -b 127.0.0.1:<broker-1> -C 127.0.0.1:<controller-3001>",
    ),
    simulated(
        "A controller lacks a setting of the brokers after the metadata migration",
        "broker-3-on-kraft 3001=settings-missing",
        "status -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "A controller lacks a setting of the brokers during the rolling restart",
        "broker-1-on-kraft 3001=settings-missing",
        "health -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Before the first restart in migration mode",
        "quorum-up",
        "gate brokers-in-migration -b 127.0.0.1:<broker-1> -C 127.0.0.1:<controller-3001>",
    ),
    simulated(
        "Broker 1 asks before its restart",
        "quorum-up",
        "gate brokers-in-migration broker/1 -b 127.0.0.1:<broker-1> -C 127.0.0.1:<controller-3001> \
                 --expect-brokers 1-3",
    ),
    simulated(
        "Broker 2 asks before its restart",
        "quorum-up",
        "gate brokers-in-migration broker/2 -b 127.0.0.1:<broker-1> -C 127.0.0.1:<controller-3001> \
                 --expect-brokers 1-3",
    ),
    simulated(
        "A broker asks without --expect-brokers",
        "quorum-up",
        "gate brokers-in-migration broker/1 -b 127.0.0.1:<broker-1> -C 127.0.0.1:<controller-3001>",
    ),
    simulated(
        "All brokers are in migration mode",
        "metadata-copied",
        "gate brokers-in-migration -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Too early for KRaft",
        "broker-1-in-migration-mode",
        "gate brokers-migrated -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Before the first restart in KRaft mode",
        "metadata-copied",
        "gate brokers-migrated -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Changes no longer reach ZooKeeper",
        "metadata-copied 3001=dual-write-stopped 3002=dual-write-stopped 3003=dual-write-stopped",
        "gate brokers-migrated -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Broker 1 has taken the step",
        "broker-1-on-kraft",
        "gate brokers-migrated broker/1 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "It is the turn of broker 2",
        "broker-1-on-kraft",
        "gate brokers-migrated broker/2 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Broker 3 has to wait",
        "broker-1-on-kraft",
        "gate brokers-migrated broker/3 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Broker 2 is next, but not all replicas are in sync",
        "broker-1-on-kraft 1=under-replicated",
        "gate brokers-migrated broker/2 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Broker 3 is down during the rolling restart",
        "broker-1-on-kraft 3=refuse",
        "gate brokers-migrated broker/2 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Too early to finalize",
        "broker-1-on-kraft",
        "gate finalized -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Too early for a controller to finalize",
        "broker-1-on-kraft",
        "gate finalized controller/3001 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "No soak period is set",
        "broker-3-on-kraft",
        "gate finalized -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Before the last step",
        "broker-3-on-kraft",
        "gate finalized --soak 0 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "A broker has no turn before the last step",
        "broker-3-on-kraft",
        "gate finalized broker/1 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "The migration is finalized",
        "finalized",
        "gate finalized -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Wait for a gate",
        "broker-1-on-kraft",
        "wait gate brokers-migrated -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Wait for a gate whose steps are done",
        "finalized",
        "wait gate finalized -b 127.0.0.1:<broker-1>",
    ),
];

#[test]
fn gates() {
    review("gates", GATES);
}

const UPGRADE: &[Situation] = &[
    simulated(
        "Ready for Kafka 4",
        "finalized",
        "gate upgrade 4.4 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "A controller asks before its upgrade",
        "finalized",
        "gate upgrade 4.4 controller/3001 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "The migration isn't finished",
        "broker-3-on-kraft",
        "gate upgrade 4.4 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Four reasons against the upgrade",
        "finalized 1=small-segments 2=future-records 3001=settings-missing 3002=settings-missing 3003=settings-missing",
        "gate upgrade 4.4 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Old clients",
        "finalized 2=old-clients",
        "gate upgrade 4.4 -b 127.0.0.1:<broker-1> --broker-metrics http://127.0.0.1:<broker-metrics>/{id}/metrics",
    ),
    simulated(
        "Old clients, and a topic that prevents the start of brokers",
        "finalized 1=small-segments 2=old-clients",
        "gate upgrade 4.4 -b 127.0.0.1:<broker-1> --broker-metrics http://127.0.0.1:<broker-metrics>/{id}/metrics",
    ),
    simulated(
        "Old clients, and a broker is down",
        "finalized 2=old-clients 3=refuse",
        "gate upgrade 4.4 -b 127.0.0.1:<broker-1> --broker-metrics http://127.0.0.1:<broker-metrics>/{id}/metrics",
    ),
    simulated(
        "A person accepts that old clients stop working",
        "finalized 2=old-clients",
        "gate upgrade 4.4 --accept old-clients -b 127.0.0.1:<broker-1> \
         --broker-metrics http://127.0.0.1:<broker-metrics>/{id}/metrics",
    ),
    simulated(
        "Another controller comes first",
        "finalized",
        "gate upgrade 4.4 controller/3002 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Controller 3001 asks before its upgrade, and there are old clients",
        "finalized 2=old-clients",
        "gate upgrade 4.4 controller/3001 -b 127.0.0.1:<broker-1> \
         --broker-metrics http://127.0.0.1:<broker-metrics>/{id}/metrics",
    ),
    simulated(
        "An unknown release",
        "finalized",
        "gate upgrade 4.9 -b 127.0.0.1:<broker-1>",
    ),
    simulated("No release", "finalized", "gate upgrade -b 127.0.0.1:<broker-1>"),
    simulated(
        "All nodes run Kafka 4",
        "kafka-4-installed",
        "gate upgrade 4.4 -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "The upgrade isn't finalized",
        "kafka-4-installed",
        "status -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Before the upgrade is finalized",
        "kafka-4-installed",
        "gate finalize-upgrade -b 127.0.0.1:<broker-1>",
    ),
    simulated(
        "Nothing to finalize",
        "finalized",
        "gate finalize-upgrade -b 127.0.0.1:<broker-1>",
    ),
];

#[test]
fn upgrade() {
    review("upgrade", UPGRADE);
}

#[test]
fn controllers() {
    review(
        "controllers",
        &[
            simulated(
                "The quorum is static",
                "kafka-4-installed",
                "stage quorum-dynamic -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "The quorum became dynamic, but the files are old",
                "upgrade-finalized",
                "status -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "What to change in the files",
                "upgrade-finalized",
                "stage quorum-dynamic -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "A controller gets a new disk",
                "upgrade-finalized",
                "gate replace-controller 3002 -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "A controller gets a new disk during the migration",
                "broker-1-on-kraft",
                "gate replace-controller 3002 -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "A new controller isn't running yet",
                "upgrade-finalized",
                "gate add-controller 3004@controller-4:9093 -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "A new controller is ready to vote",
                "upgrade-finalized 3003=not-added",
                "gate add-controller 3003 -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "A running controller must not be removed",
                "upgrade-finalized",
                "gate remove-controller 3003 -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "The new disk came before the removal of the old one",
                "upgrade-finalized 3003=new-disk",
                "status -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "Commands can't change a static quorum",
                "kafka-4-installed",
                "gate add-controller 3004@controller-4:9093 -b 127.0.0.1:<broker-1>",
            ),
        ],
    );
}

#[test]
fn stages() {
    review(
        "stages",
        &[
            recorded(
                "The stage is complete",
                "stage quorum-provisioned --from 3.9.2/forward/02-controllers-up.json",
            ),
            recorded(
                "The stage is current, 1 of 3 brokers is done",
                "stage brokers-in-migration --from 3.9.2/forward/03-one-broker-flagged.json",
            ),
            recorded(
                "The stage is current, all brokers are done",
                "stage brokers-migrated --from 3.9.2/forward/10-all-brokers-on-kraft.json",
            ),
            recorded(
                "The stage is done, and the cluster is in the next one",
                "stage brokers-in-migration --from 3.9.2/forward/09-one-broker-on-kraft.json",
            ),
            recorded(
                "An earlier stage comes first",
                "stage brokers-migrated --from 3.9.2/forward/03-one-broker-flagged.json",
            ),
            recorded(
                "The last stage has not begun",
                "stage finalized --from 3.9.2/forward/10-all-brokers-on-kraft.json",
            ),
            recorded(
                "The last stage is complete",
                "stage finalized --from 3.9.2/forward/13-finalized.json",
            ),
            recorded(
                "Only one broker, which is done",
                "stage brokers-migrated 1 --from 3.9.2/forward/09-one-broker-on-kraft.json",
            ),
            recorded(
                "Only one broker, which is not done",
                "stage brokers-migrated 3 --from 3.9.2/forward/09-one-broker-on-kraft.json",
            ),
            recorded(
                "Every check",
                "stage brokers-migrated -v --from 3.9.2/forward/09-one-broker-on-kraft.json",
            ),
        ],
    );
}

#[test]
fn back() {
    review(
        "back",
        &[
            recorded(
                "All brokers run KRaft",
                "status --from 3.9.2/back/01-all-brokers-on-kraft.json",
            ),
            recorded(
                "1 of 2 brokers is back in migration mode",
                "status --from 3.9.2/back/02-one-broker-back.json",
            ),
            recorded(
                "All brokers are back in migration mode",
                "status --from 3.9.2/back/03-all-brokers-back.json",
            ),
            recorded(
                "The controllers are removed",
                "status --from 3.9.2/back/04-controllers-removed.json",
            ),
            recorded(
                "A broker is the controller again",
                "status --from 3.9.2/back/05-a-broker-is-the-controller.json",
            ),
            recorded(
                "1 of 2 brokers is out of migration mode",
                "status --from 3.9.2/back/06-one-broker-without-the-flag.json",
            ),
            recorded(
                "Back on ZooKeeper",
                "status --from 3.9.2/back/07-back-on-zookeeper.json",
            ),
            recorded(
                "The second attempt begins",
                "status --from 3.9.2/back/08-second-attempt-controllers.json",
            ),
        ],
    );
}

/// One recording for each safety check.
const SAFETY_CHECKS: [Situation; 14] = [
    recorded(
        "Finalized while brokers still use ZooKeeper",
        "status --from 3.9.2/lost-flags/06-finalized-by-accident.json",
    ),
    recorded(
        "A broker was restarted without migration mode after the metadata migration",
        "status --from 3.9.2/lost-flags/04-a-broker-without-its-flag.json",
    ),
    recorded(
        "The controllers are left over from an earlier attempt",
        "status --from 3.9.2/earlier-attempt/01-left-over-brokers-not-flagged.json",
    ),
    recorded(
        "A controller that can be elected was restarted without migration mode",
        "status --from 3.9.2/lost-flags/02-a-standby-without-its-flag.json",
    ),
    recorded(
        "The controllers were first started without migration mode",
        "status --from 3.9.2/never-flagged/01-quorum-started-without-the-flag.json",
    ),
    recorded(
        "-C has controllers of two quorums",
        "status --from 3.9.2/two-clusters/04-two-leaders.json",
    ),
    recorded(
        "-C has controllers of another cluster",
        "status --from 3.9.2/two-clusters/03-controllers-of-another-cluster.json",
    ),
    recorded(
        "The cluster is not the one in --expect-cluster-id",
        "status --from 3.9.2/two-clusters/02-another-cluster-id.json",
    ),
    recorded(
        "Kafka 4 controllers were started while brokers use ZooKeeper",
        "status --from 3.9.2/4-over-zookeeper/01-kafka-4-over-zookeeper-brokers.json",
    ),
    recorded(
        "A controller was upgraded to Kafka 4 before the migration was finalized",
        "status --from 3.9.2/4-before-the-end/01-one-controller-on-kafka-4.json",
    ),
    recorded(
        "A controller has the id of a broker",
        "status --from 3.9.2/emergencies/same-id-status.json",
    ),
    recorded(
        "The controllers were started again after step 3 of a rollback",
        "status --from 3.9.2/emergencies/started-again-status.json",
    ),
    recorded(
        "The brokers were moved to KRaft without a migration",
        "status --from 3.9.2/emergencies/skipped-status.json",
    ),
    recorded(
        "A stage, while a safety check fails",
        "stage brokers-migrated --from 3.9.2/lost-flags/02-a-standby-without-its-flag.json",
    ),
];

#[test]
fn safety_checks() {
    let commands = SAFETY_CHECKS.map(|situation| situation.command);
    let of_file = |name: &str| {
        commands
            .iter()
            .any(|command| command.ends_with(&format!(" {name}.json")))
    };
    let reports = snapshots()
        .iter()
        .filter(|(name, _)| of_file(name))
        .map(|(_, snapshot)| evaluate(STAGES[0], snapshot));
    let findings = reports
        .flat_map(|report| report.findings)
        .filter(|finding| finding.status == FindingStatus::Blocked);
    // No series has a recording of `separate-quorums`.
    let covered: BTreeSet<&str> = findings.map(|finding| finding.id).chain(["separate-quorums"]).collect();
    assert_eq!(covered, GUARDS.iter().map(|guard| guard.id).collect());
    review("safety-checks", &SAFETY_CHECKS);
}

#[test]
fn stalled() {
    review(
        "stalled",
        &[
            recorded(
                "A dead broker owns replicas",
                "status --from 3.9.2/dead-broker/01-a-dead-broker-owns-replicas.json",
            ),
            recorded(
                "inter.broker.protocol.version differs from metadata.version",
                "status --from 3.9.2/other-protocol/01-brokers-of-another-ibp.json",
            ),
            recorded(
                "The znode /migration is left over from an earlier attempt",
                "status --from 3.9.2/stale-migration/01-a-stale-migration-znode.json",
            ),
            recorded(
                "The brokers joined controllers of an earlier attempt",
                "status --from 3.9.2/earlier-attempt/02-left-over-all-flagged.json",
            ),
            recorded(
                "The leader stopped migrating (Kafka 3.5)",
                "status --from 3.5.2/lost-race/01-a-driver-that-polls-no-more.json",
            ),
            recorded(
                "The controllers can't reach the brokers' listener",
                "status --from 3.9.2/unheard-controllers/01-controllers-that-no-broker-hears.json",
            ),
            recorded(
                "A controller was restarted without migration mode before the metadata migration",
                "status --from 3.9.2/unready/03-all-flagged.json",
            ),
            recorded(
                "A broker has wrong addresses of the controllers",
                "status --from 3.9.2/unready/04-a-broker-finds-no-controller.json",
            ),
            recorded(
                "Two controllers only observe",
                "status --from 3.9.2/observers/01-two-only-observe.json",
            ),
            recorded(
                "A dead broker is still registered, the other broker runs KRaft",
                "status --from 3.9.2/dead-registration/02-nobody-declared-it.json",
            ),
            recorded(
                "A KRaft broker kept the migration property",
                "status --from 3.9.2/leftover-flag/01-on-kraft-with-its-flag.json",
            ),
        ],
    );
}

#[test]
fn outages() {
    review(
        "outages",
        &[
            recorded(
                "A controller just stopped",
                "status --from 3.9.2/forward/06-a-voter-just-stopped.json",
            ),
            recorded(
                "A controller stopped 12 s ago",
                "status --from 3.9.2/forward/07-a-voter-stopped-for-12-s.json",
            ),
            recorded(
                "A broker in migration mode stopped",
                "status --from 3.9.2/forward/08-a-broker-stopped.json",
            ),
            recorded(
                "A KRaft broker stopped",
                "status --from 3.9.2/forward/11-a-kraft-broker-stopped.json",
            ),
            recorded("No node answers", "status --from 3.9.2/forward/14-nobody-answers.json"),
            recorded(
                "Two of three controllers stopped",
                "status --from 3.9.2/lost-quorum/01-the-quorum-is-lost.json",
            ),
            recorded(
                "A broker is starting and does not answer yet",
                "status --from 3.9.2/transients/broker-listens-and-does-not-answer-01.json",
            ),
            recorded(
                "The leader was killed",
                "status --from 3.9.2/transients/leader-killed-and-started-again-01.json",
            ),
            simulated(
                "A broker hangs",
                "metadata-copied 2=silent",
                "status -b 127.0.0.1:<broker-1> --request-timeout 2s",
            ),
            simulated(
                "A stage, while a broker hangs",
                "broker-1-on-kraft 2=silent",
                "stage brokers-migrated -b 127.0.0.1:<broker-1> --request-timeout 2s",
            ),
            simulated(
                "Two of three brokers refuse connections during the roll",
                "broker-1-on-kraft 2=refuse 3=refuse",
                "status -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "All controllers refuse connections",
                "metadata-copied 3001=down 3002=down 3003=down",
                "status -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "A controller is down, and a broker has lost its disk",
                "broker-2-on-kraft 3001=refuse 3=offline",
                "status -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "A broker has lost its flag, while replicas are out of sync",
                "broker-1-on-kraft 2=flag-off 3=under-replicated",
                "status -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "A controller loses its flag in the pause before the migration is finalized",
                "broker-3-on-kraft 3001=flag-off",
                "status -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "No controller is elected",
                "metadata-copied 3001=no-leader",
                "status -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "A broker is running but fenced",
                "broker-3-on-kraft 2=fenced",
                "status -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "The metrics endpoint of a controller refuses connections",
                "metadata-copied 3001=page-refused",
                "status -b 127.0.0.1:<broker-1> --metrics 3001=http://127.0.0.1:<metrics-3001>/metrics",
            ),
            simulated(
                "Only this host can't reach the active controller",
                "broker-1-on-kraft 3002=refuse",
                "status -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "The controllers elect a new leader every second",
                "finalized 3001=epoch-moves",
                "gate restart broker/1 -b 127.0.0.1:<broker-1>",
            ),
        ],
    );
}

#[test]
fn health() {
    review(
        "health",
        &[
            recorded(
                "Healthy before the migration",
                "health --from 3.9.2/health/pure-zookeeper.json",
            ),
            recorded(
                "Healthy on KRaft",
                "health --from 3.9.2/health/all-brokers-on-kraft.json",
            ),
            recorded("A broker stopped", "health --from 3.9.2/health/a-stopped-broker.json"),
            recorded("The quorum is lost", "health --from 3.9.2/health/a-lost-quorum.json"),
            recorded(
                "A controller does not fetch",
                "health --from 3.9.2/health/a-voter-that-does-not-fetch.json",
            ),
            recorded(
                "A reassignment is running",
                "health --from 3.9.2/health/a-throttled-reassignment.json",
            ),
            recorded(
                "A topic can't be deleted",
                "health --from 3.9.2/health/a-deletion-that-waits.json",
            ),
            recorded(
                "A broker is unexpected",
                "health --from 3.9.2/health/an-unexpected-fourth-broker.json",
            ),
            recorded(
                "No metrics endpoint is known",
                "health --from 3.9.2/health/without-metrics.json",
            ),
            simulated(
                "Partitions are offline",
                "metadata-copied 2=offline",
                "health -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "Replicas are out of sync",
                "metadata-copied 2=under-replicated",
                "health -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "A status, while replicas are out of sync",
                "broker-1-on-kraft 2=under-replicated",
                "status -b 127.0.0.1:<broker-1>",
            ),
        ],
    );
}

#[test]
fn permissions() {
    review(
        "permissions",
        &[
            recorded(
                "No permissions, not started",
                "status --from 3.9.2/secured/04-pure-zookeeper-nobody.json",
            ),
            recorded(
                "No permissions, metadata migrated",
                "status --from 3.9.2/secured/16-all-in-migration-mode-nobody.json",
            ),
            recorded(
                "No permissions, a stage",
                "stage brokers-migrated --from 3.9.2/secured/20-one-broker-on-kraft-nobody.json",
            ),
            recorded(
                "No permissions, finalized",
                "status --from 3.9.2/secured/28-finalized-nobody.json",
            ),
            recorded(
                "The documented permissions",
                "status --from 3.9.2/secured/18-one-broker-on-kraft-probe.json",
            ),
            recorded(
                "No topic is visible",
                "health --from 3.9.2/health/every-topic-hidden.json",
            ),
            recorded(
                "One topic is hidden",
                "health --from 3.9.2/health/one-topic-hidden.json",
            ),
            simulated(
                "ListPartitionReassignments is not allowed",
                "broker-3-on-kraft 3001=reassignments-denied 3002=reassignments-denied 3003=reassignments-denied",
                "health -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "The listener requires a login",
                "nothing-begun",
                "status -b 127.0.0.1:<sasl>",
            ),
            simulated(
                "The password is wrong",
                "nothing-begun",
                "status -b 127.0.0.1:<sasl> --command-config wrong-password.properties",
            ),
        ],
    );
}

#[test]
fn addresses() {
    let situation = |title, command| simulated(title, "metadata-copied", command);
    review(
        "addresses",
        &[
            situation("No address", "status"),
            situation("No port", "status -b b1.example"),
            situation("An unknown host", "status -b b1.invalid:9092"),
            situation("A port where nothing listens", "status -b 127.0.0.1:<unused>"),
            situation(
                "An unknown host, and a broker that answers",
                "status -b b1.invalid:9092,127.0.0.1:<broker-1>",
            ),
            situation("A controller's port in -b", "status -b 127.0.0.1:<controller-3001>"),
            situation(
                "A broker's port in -C",
                "status -b 127.0.0.1:<broker-1> -C 127.0.0.1:<broker-2>",
            ),
            situation(
                "A metrics port in -b",
                "status -b 127.0.0.1:<metrics-3001> --request-timeout 1s",
            ),
            situation("ZooKeeper's port in -b", "status -b 127.0.0.1:<zookeeper>"),
            situation(
                "A wrong id in -C",
                "status -b 127.0.0.1:<broker-1> -C 3002@127.0.0.1:<controller-3001>",
            ),
            situation("A wrong id in -b", "status -b 2@127.0.0.1:<broker-1>"),
            situation(
                "TLS for a plaintext port",
                "status -b 127.0.0.1:<broker-1> -X security.protocol=SSL",
            ),
            situation("Plaintext for a TLS port", "status -b 127.0.0.1:<tls>"),
            simulated(
                "Controllers of another cluster",
                "nothing-begun",
                "status -b 127.0.0.1:<broker-1> -C 127.0.0.1:<other-controller-3001>",
            ),
            situation(
                "Another cluster than expected",
                "status -b 127.0.0.1:<broker-1> --expect-cluster-id b3RoZXItY2x1c3Rlci1pZA",
            ),
            situation(
                "A Kafka port in --metrics",
                "status -b 127.0.0.1:<broker-1> --metrics 3001=http://127.0.0.1:<controller-3001>/metrics",
            ),
            simulated(
                "Controllers that no broker knows yet, without -C",
                "quorum-up",
                "status -b 127.0.0.1:<broker-1>",
            ),
            simulated(
                "A stage that needs -C",
                "quorum-up",
                "stage quorum-provisioned -b 127.0.0.1:<broker-1>",
            ),
        ],
    );
}

#[test]
fn waits() {
    review(
        "waits",
        &[
            simulated(
                "The stage is complete",
                "metadata-copied",
                "wait brokers-in-migration -b 127.0.0.1:<broker-1> --interval 100ms",
            ),
            simulated(
                "The stage is not complete in time",
                "broker-1-on-kraft",
                "wait brokers-migrated -b 127.0.0.1:<broker-1> --interval 2500ms -t 4s",
            ),
            simulated(
                "A broker is down",
                "broker-1-on-kraft 2=refuse",
                "wait brokers-migrated -b 127.0.0.1:<broker-1> --interval 2500ms -t 4s",
            ),
            simulated(
                "Waiting doesn't help",
                "nothing-begun",
                "wait quorum-provisioned -b 127.0.0.1:<broker-1> -C 127.0.0.1:<other-controller-3001> -t 10s",
            ),
            simulated(
                "No node can be reached",
                "nothing-begun",
                "wait brokers-migrated -b 127.0.0.1:<unused> --interval 2500ms -t 4s",
            ),
        ],
    );
}

/// The heading, the command and the output of one situation.
struct Transcript {
    head: String,
    output: String,
    code: i32,
}

const LEADER: NodeId = 3002;
/// After this time, a controller that doesn't fetch counts as lost.
const LOST_MS: u64 = 20_000;

/// The typical reasons for a call at night, each with its cause.
const AT_NIGHT: [(&str, &str, &str); 12] = [
    ("A broker is down", "broker-1-on-kraft 3=refuse", "Broker 3"),
    (
        "The active controller is down",
        "broker-1-on-kraft 3002=down",
        "Controller 3002",
    ),
    (
        "Most controllers are down",
        "broker-1-on-kraft 3001=down 3002=down 1=controller-id-stuck 2=controller-id-stuck 3=controller-id-stuck",
        "Controllers 3001 and 3002",
    ),
    (
        "Most controllers are down after the migration",
        "finalized 3001=down 3002=down 1=controller-id-stuck 2=controller-id-stuck 3=controller-id-stuck",
        "Controllers 3001 and 3002",
    ),
    (
        "A controller has lost its flag in the pause",
        "broker-3-on-kraft 3001=flag-off",
        "Controller 3001",
    ),
    (
        "A controller has lost its flag before",
        "broker-1-on-kraft 3001=flag-off",
        "controller 3001",
    ),
    ("A broker has lost its flag", "broker-1-on-kraft 2=flag-off", "broker 2"),
    (
        "A broker has lost its disk",
        "broker-3-on-kraft 3=offline",
        " on broker 3)",
    ),
    ("A broker is fenced", "broker-3-on-kraft 2=fenced", "Broker 2"),
    (
        "All brokers are down",
        "broker-1-on-kraft 1=refuse 2=refuse 3=refuse",
        "Brokers 1, 2 and 3",
    ),
    (
        "In a rollback, the controllers are stopped",
        "controllers-stopped",
        "Controllers 3001, 3002 and 3003",
    ),
    (
        "In a rollback, a broker is the controller",
        "broker-1-back-on-zookeeper",
        "Controllers 3001, 3002 and 3003",
    ),
];

#[test]
fn cause_and_next_step_are_the_first_two_lines() {
    let command = "status -b 127.0.0.1:<broker-1>,127.0.0.1:<broker-2> -C 127.0.0.1:<controller-3003>";
    let plugin = format!("{command} -o nagios");
    let of = |command| {
        AT_NIGHT.iter().map(move |(title, cluster, _)| Situation {
            title,
            cluster,
            command,
        })
    };
    let answers = transcripts(&of(command).chain(of(&plugin)).collect::<Vec<_>>());
    let causes = AT_NIGHT.iter().map(|(.., cause)| cause);
    let mut text = String::new();
    for (Transcript { head, output, .. }, cause) in answers.iter().zip(causes.clone().chain(causes)) {
        let mut lines = output.lines();
        let first = lines.next().unwrap_or_default();
        let second = lines.next().unwrap_or_default();
        assert!(first.contains(cause) && second.starts_with("Next: "), "{head}{output}");
        // Without a controller, the rest depends on the broker that answers first.
        text.extend([head, first, "\n", second, "\n\n"]);
    }
    hold("transcripts/at-night.txt", &text);
}

fn review(name: &str, situations: &[Situation]) {
    let transcripts = transcripts(situations);
    let text = transcripts
        .iter()
        .map(|Transcript { head, output, code }| format!("{head}{output}Exit code: {code}\n"));
    hold(
        &format!("transcripts/{name}.txt"),
        &text.collect::<Vec<_>>().join("\n\n"),
    );
    let complaints: Vec<String> = transcripts.iter().flat_map(complaints).collect();
    assert!(complaints.is_empty(), "{}", complaints.join("\n"));
}

/// Most situations wait for a second probe or a timeout.
fn transcripts(situations: &[Situation]) -> Vec<Transcript> {
    thread::scope(|scope| {
        let threads: Vec<_> = situations
            .iter()
            .map(|situation| scope.spawn(|| run(situation)))
            .collect();
        threads
            .into_iter()
            .map(|thread| thread.join().expect("a transcript"))
            .collect()
    })
}

fn run(
    Situation {
        title,
        cluster,
        command,
    }: &Situation,
) -> Transcript {
    let head = format!("# {title}\n$ kraft-check {command}\n");
    if cluster.is_empty() {
        let recordings = Path::new(env!("CARGO_MANIFEST_DIR")).join("protocol-fixtures");
        let ran = run_in(&recordings, &[], &command.split_whitespace().collect::<Vec<_>>());
        return Transcript {
            head,
            output: ran.stdout + &ran.stderr,
            code: ran.code,
        };
    }
    let runtime = Builder::new_current_thread().enable_all().build().expect("a runtime");
    let ran = runtime.block_on(simulate(cluster, command));
    let output = match command {
        // The progress of a wait, on standard error, depends on the speed of this machine.
        _ if command.starts_with("wait") => without_times(&ran.stdout),
        // The same applies to performance data.
        _ if command.ends_with("nagios") => ran
            .stdout
            .lines()
            .map(|line| line.split(" | ").next().unwrap_or_default().to_owned() + "\n")
            .collect(),
        // An election can fall between the responses of two nodes, which adds a warning.
        _ if cluster.contains("epoch-moves") => ran
            .stdout
            .split_inclusive('\n')
            .filter(|line| !line.ends_with("as during an election.\n"))
            .collect(),
        _ => ran.stdout + &ran.stderr,
    };
    Transcript {
        head,
        output,
        code: ran.code,
    }
}

/// Replaces the times and the number of probes in `Waited 417ms (2 probes): complete for 327ms.`
pub(crate) fn without_times(output: &str) -> String {
    let replace = |line: &str| match line.strip_prefix("Waited ").and_then(|rest| rest.split_once(')')) {
        Some((_, end)) => format!("Waited <time> (<n> probes){end}\n"),
        None => format!("{line}\n"),
    };
    output.lines().map(replace).collect()
}

fn complaints(Transcript { head, output, .. }: &Transcript) -> Vec<String> {
    let mut complaints = Vec::new();
    let first = without_id(output.lines().next().unwrap_or_default());
    // Errors of the command line end with a command or a value.
    if !first.ends_with('.') && !first.starts_with("kraft-check: ") {
        complaints.push(format!("no sentence: {first}"));
    }
    let mut lines = HashSet::new();
    for line in output.lines().filter(|line| !line.is_empty()) {
        if !lines.insert(line) {
            complaints.push(format!("twice: {line}"));
        }
        let text = line.trim_start();
        // A monitoring plugin prints each step on one line.
        let may_be_long = head.contains("-o nagios");
        if !may_be_long
            && without_id(line).chars().count() > LINE_MAX
            && !TO_PASTE.iter().any(|start| text.starts_with(start))
        {
            complaints.push(format!("too long: {line}"));
        }
        let words = text
            .split(|c: char| !c.is_alphanumeric())
            .collect::<Vec<_>>()
            .join(" ")
            .to_lowercase();
        let words = format!(" {words} ");
        complaints.extend(
            UNCLEAR
                .iter()
                .filter(|word| words.contains(&format!(" {word} ")))
                .map(|word| format!("{word}: {line}")),
        );
    }
    complaints
        .into_iter()
        .map(|complaint| format!("{}: {complaint}", head.lines().next().unwrap_or_default()))
        .collect()
}

/// The id of a problem follows its sentence.
fn without_id(line: &str) -> &str {
    line.rsplit_once(" [")
        .filter(|(_, id)| id.ends_with(']'))
        .map_or(line, |(sentence, _)| sentence)
}

/// Runs the command while two simulated clusters listen on loopback, and ports that don't speak plaintext Kafka.
/// Ports become placeholders.
async fn simulate(cluster: &str, command: &str) -> RunOutput {
    let (phase, faults) = cluster.split_once(' ').unwrap_or((cluster, ""));
    let (brokers, phase) = phase.split_once(':').unwrap_or(("3", phase));
    let own = rehearse(
        brokers.parse().expect("a number"),
        phase,
        faults,
        "MkU3OEVBNTcwNTJENDM2Qg",
    )
    .await;
    let other = rehearse(1, "quorum-up", "", "b3RoZXItY2x1c3Rlci1pZA").await;
    // Bound but not listening, so the port refuses connections.
    let unused = TcpSocket::new_v4().expect("a socket");
    unused.bind(([127, 0, 0, 1], 0).into()).expect("a port");
    let ports = [
        (
            "tls",
            listen(server(&Authority::new("Test CA").issue(&["127.0.0.1"]))).await,
        ),
        ("sasl", listen_with_login()),
        ("zookeeper", listen_as_zookeeper()),
        ("unused", unused.local_addr().expect("an address").port()),
    ];
    let ports = ports.map(|(name, port)| (format!(":<{name}>"), format!(":{port}")));
    let values: Vec<(String, String)> = values_of("", &own)
        .into_iter()
        .chain(values_of("other-", &other))
        .chain(ports)
        .collect();
    let command = values
        .iter()
        .fold(command.to_owned(), |text, (name, value)| text.replace(name, value));
    let host = Host::new();
    host.write("work/wrong-password.properties", WRONG_PASSWORD);
    let only_for_us = Permissions::from_mode(0o600);
    set_permissions(host.path("work/wrong-password.properties"), only_for_us).expect("permissions");
    let ran = spawn_blocking(move || host.run(&[], &command))
        .await
        .expect("a finished command");
    let masked = |text: String| {
        values
            .iter()
            .fold(text, |text, (name, value)| text.replace(value, name))
    };
    RunOutput {
        stdout: masked(ran.stdout),
        stderr: masked(ran.stderr),
        ..ran
    }
}

pub(crate) async fn rehearse(brokers: u16, last: &str, faults: &str, cluster_id: &str) -> Rehearsal {
    let faults: Vec<NodeFault> = faults
        .split_whitespace()
        .map(|fault| fault.parse().expect("a fault"))
        .collect();
    let (down, faults): (Vec<NodeFault>, Vec<NodeFault>) = faults.iter().partition(|it| it.fault == Fault::Down);
    let mut rehearsal = Rehearsal::start(Version::V3_9, brokers, 3, &faults)
        .await
        .expect("ports");
    rehearsal.with(|cluster| cluster_id.clone_into(&mut cluster.cluster_id));
    let (brokers, controllers) = node_ids(brokers, 3);
    for phase in phases(&brokers, &controllers) {
        rehearsal.act(|cluster| phase.enter(cluster)).await.expect("ports");
        if phase.id == last {
            let stop = |cluster: &mut Cluster| {
                for fault in &down {
                    cluster.stop(fault.node);
                }
                if !faults.iter().chain(&down).any(|it| it.node == LEADER) {
                    lead_again(cluster);
                }
                cluster.advance(LOST_MS);
            };
            rehearsal.act(stop).await.expect("ports");
            return rehearsal;
        }
    }
    panic!("no phase {last}");
}

/// Elects the same controller in every run, because elections depend on the speed of the machine.
fn lead_again(cluster: &mut Cluster) {
    let quorum = &mut cluster.quorum;
    let finalizes = quorum.state() == Some(MigrationState::Migration) && !quorum.controllers[&LEADER].flag;
    // Always, so that the epoch is the same, too.
    if !finalizes {
        quorum.force_election(LEADER);
    }
}

fn values_of(prefix: &str, rehearsal: &Rehearsal) -> Vec<(String, String)> {
    let mut values = Vec::new();
    let mut add = |name: String, port: u16| values.push((format!(":<{prefix}{name}>"), format!(":{port}")));
    let zookeeper = rehearsal.with(|cluster| cluster.zookeeper_connect.clone());
    let (_, port) = zookeeper.rsplit_once(':').expect("a port");
    add("simulated-zookeeper".to_owned(), port.parse().expect("a port"));
    for (id, address) in rehearsal.brokers() {
        add(format!("broker-{id}"), address.port());
    }
    let pages = rehearsal.broker_metrics_url();
    let port = pages.rsplit(':').next().and_then(|rest| rest.split('/').next());
    add(
        "broker-metrics".to_owned(),
        port.and_then(|port| port.parse().ok()).expect("a port"),
    );
    for (id, address, metrics) in rehearsal.controllers() {
        add(format!("controller-{id}"), address.port());
        add(format!("metrics-{id}"), metrics.port());
    }
    values
}

/// The only broker of a cluster, with a SASL listener.
fn listen_with_login() -> u16 {
    let listener = async_listener();
    let port = listener.local_addr().expect("an address").port();
    let endpoint = Endpoint {
        host: "127.0.0.1".to_owned(),
        port,
    };
    let cluster = Cluster::new(
        Version::V3_9,
        [(1, endpoint)],
        Vec::<(NodeId, Endpoint)>::new(),
        BEGIN_MS,
        0,
    );
    let cluster = SharedCluster::new(cluster);
    let guard = Arc::new(Guard::with(&["PLAIN", "SCRAM-SHA-512"]));
    accept(listener, move |tcp| {
        let guard = Arc::clone(&guard);
        let cluster = cluster.clone();
        async move { serve(tcp, guard, cluster, 1).await }
    });
    port
}

/// ZooKeeper closes the connection if the first request isn't a session request.
fn listen_as_zookeeper() -> u16 {
    let listener = async_listener();
    let port = listener.local_addr().expect("an address").port();
    accept(listener, |mut tcp| async move {
        let mut request = vec![0; tcp.read_u32().await? as usize];
        tcp.read_exact(&mut request).await
    });
    port
}

fn accept<F: Future<Output: Send> + Send + 'static>(
    listener: TcpListener,
    serve: impl Fn(TcpStream) -> F + Send + 'static,
) {
    tokio::spawn(async move {
        while let Ok((tcp, _)) = listener.accept().await {
            tokio::spawn(serve(tcp));
        }
    });
}
