//! Changes one setting of a working file at a time. `tests/reviewed/changed-settings.txt` has the answers.

use std::collections::BTreeSet;

use kraft_check::facts::subject::Subject::Broker;
use kraft_check::kafka::releases::{ADDED, REMOVED, VALUES, limits, newest};
use kraft_check::kafka::server_properties::ServerProperties;
use kraft_check::kafka::server_properties::settings::{Line, Settings};
use kraft_check::probe::snapshot::Snapshot;
use kraft_check::probe::snapshot::trial::SinceStart;
use kraft_check::report::FindingStatus;
use support::answers::printed_acceptances;
use support::random::is_exhaustive;

use crate::harness::acceptance::closing_checks;
use crate::harness::gates::restart;
use crate::harness::next_file::{trial, with_file};
use crate::reviewed::hold;
use crate::verdicts::migration::gates::snapshot;
use crate::verdicts::migration::refusals::{FLAG, QUORUM};

/// A later line replaces these.
const WORKING: &str = "broker.id=1\nzookeeper.connect=zk:2181\nlog.dirs=/var/lib/kafka\n\
    listeners=IN://b1:9092\ninter.broker.listener.name=IN\n\
    listener.security.protocol.map=IN:SSL,PLAINTEXT:PLAINTEXT\nssl.keystore.location=/store\nssl.client.auth=required\n\
    authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n";

/// A rule only counts for a listener that applies it.
const WITH_LOGINS: &str = "listeners=IN://b1:9092,OUT://b1:9093\nlistener.security.protocol.map=IN:SSL,OUT:SASL_SSL\n\
    listener.name.out.sasl.enabled.mechanisms=GSSAPI,OAUTHBEARER\nlistener.name.out.gssapi.sasl.jaas.config=a.B required;\n\
    listener.name.out.oauthbearer.sasl.jaas.config=a.B required;\n";

/// The settings whose values have a meaning of their own.
const CHOICES: [(&str, &[&str]); 7] = [
    (
        "authorizer.class.name",
        &["kafka.security.authorizer.AclAuthorizer", ""],
    ),
    (
        "listener.security.protocol.map",
        &["IN:SSL", "IN:PLAINTEXT", "IN:SASL_PLAINTEXT"],
    ),
    ("listeners", &["IN://b1:9092", "IN://b1:9092,PLAINTEXT://b1:9093"]),
    ("log.cleanup.policy", &["compact", "delete", "compact,delete"]),
    ("log.message.timestamp.type", &["CreateTime", "LogAppendTime"]),
    ("ssl.client.auth", &["required", "requested", "none"]),
    ("ssl.principal.mapping.rules", &["DEFAULT", "RULE:^CN=(.*)$/$1/"]),
];

/// Kafka accepts any text for these settings, so the generated tables lack them.
const TEXTS: &str = "alter.config.policy.class.name broker.rack client.quota.callback.class controller.quorum.voters
    create.topic.policy.class.name delegation.token.secret.key inter.broker.listener.name
    max.connections.per.ip.overrides metadata.log.dir metrics.recording.level principal.builder.class process.roles
    remote.log.metadata.manager.class.path remote.log.storage.manager.class.path replica.selector.class
    sasl.client.callback.handler.class sasl.jaas.config sasl.kerberos.kinit.cmd sasl.kerberos.service.name
    sasl.login.callback.handler.class sasl.login.class sasl.mechanism.controller.protocol
    sasl.mechanism.inter.broker.protocol sasl.oauthbearer.expected.issuer sasl.oauthbearer.jwks.endpoint.url
    sasl.oauthbearer.scope.claim.name sasl.oauthbearer.sub.claim.name sasl.oauthbearer.token.endpoint.url
    sasl.server.callback.handler.class security.providers ssl.endpoint.identification.algorithm
    ssl.engine.factory.class ssl.key.password ssl.keymanager.algorithm ssl.keystore.certificate.chain ssl.keystore.key
    ssl.keystore.location ssl.keystore.password ssl.keystore.type ssl.protocol ssl.provider
    ssl.secure.random.implementation ssl.trustmanager.algorithm ssl.truststore.certificates ssl.truststore.location
    ssl.truststore.password ssl.truststore.type";

const CHECKS: [&str; 2] = ["file-keeps-records", "file-adds-no-access"];

fn every_setting() -> BTreeSet<&'static str> {
    let changed = ADDED.iter().chain(REMOVED).map(|(_, name)| *name);
    let limited = VALUES.iter().map(|(_, name, ..)| *name);
    let by_hand = TEXTS.split_whitespace().chain(CHOICES.map(|(name, _)| name));
    changed.chain(limited).chain(by_hand).collect()
}

/// The numbers are Kafka's `ConfigType`.
fn values(name: &str) -> &'static [&'static str] {
    let choice = CHOICES.into_iter().find(|(known, _)| *known == name);
    match (choice, limits(name, newest())) {
        (Some((_, values)), _) => values,
        (None, Some((1, _))) => &["true", "false"],
        (None, Some((3..=6, _))) => &["2", "3"],
        (None, _) => &["a", "b"],
    }
}

/// What the gate knows about the former file. A draft shows the same as a backup.
#[derive(Debug, Clone, Copy)]
enum Way {
    InPlace,
    WithFormerFile,
    Stopped,
    StoppedWithFormerFile,
}

impl Way {
    const OTHERS: [Self; 3] = [Self::WithFormerFile, Self::Stopped, Self::StoppedWithFormerFile];

    /// The check that closes the gate, with its status.
    fn harm(self, cluster: &Snapshot, former: &str, next: &str) -> Option<String> {
        let mut snapshot = with_file(cluster, 1, Some(former), next);
        let trial = trial(&mut snapshot);
        let is_stopped = matches!(self, Self::Stopped | Self::StoppedWithFormerFile);
        if is_stopped {
            let values = trial.reported.result.iter().flatten().map(|it| (&it.name, &it.in_file));
            let lines = values.map(|(name, value)| Line {
                number: 1,
                name: name.clone(),
                value: value.clone(),
                is_padded: false,
            });
            trial.former = Some(Settings { lines: lines.collect() });
            trial.is_running = false;
        }
        if matches!(self, Self::WithFormerFile | Self::StoppedWithFormerFile) {
            let [former, next] = [former, next].map(|it| ServerProperties::parse(it.into()).expect("a file"));
            trial.since_start = Some(SinceStart {
                changed: former.differences(&next).into_iter().map(|it| it.name).collect(),
                ..SinceStart::default()
            });
        }
        let mut report = restart(&[Broker(1)], &snapshot);
        // No running node proves that these listeners fit the cluster, and their flaws would hide the harm.
        while is_stopped && !closing_checks(&report).iter().any(|id| CHECKS.contains(id)) {
            let further = printed_acceptances(&report);
            if further.iter().all(|it| snapshot.expected.accepted.contains(it)) {
                break;
            }
            snapshot.expected.accepted.extend(further);
            report = restart(&[Broker(1)], &snapshot);
        }
        let mut findings = report.findings.iter();
        let closing = findings.find(|it| CHECKS.contains(&it.id) && it.status < FindingStatus::Skipped)?;
        assert!(!report.verdict.is_yes(), "{}", report.summary);
        Some(format!("{} {:?}", closing.id, closing.status).to_lowercase())
    }
}

#[tokio::test(start_paused = true)]
async fn every_change_has_a_reviewed_answer() {
    let (on_zookeeper, in_migration) = (snapshot("nothing-begun").await, snapshot("metadata-copied").await);
    let of_migration = format!("{QUORUM}{FLAG}listener.security.protocol.map=IN:SSL,CONTROLLER:PLAINTEXT\n");
    let harm = |cluster, running: &str, next: &str| {
        let in_place = Way::InPlace.harm(cluster, running, next)?;
        let ways = Way::OTHERS.into_iter().filter(|_| is_exhaustive());
        let mut open = ways.filter(|way| way.harm(cluster, running, next).is_none());
        Some(in_place + &open.next().map_or_default(|way| format!(", but open {way:?}")))
    };
    let mut table = String::new();
    for name in every_setting() {
        // The metadata log only concerns a node that knows the quorum.
        let (cluster, lines) = if name.starts_with("metadata.") {
            (&in_migration, of_migration.as_str())
        } else if name.starts_with("sasl.") {
            (&on_zookeeper, WITH_LOGINS)
        } else {
            (&on_zookeeper, "")
        };
        let with_value = |value| (value, format!("{WORKING}{lines}{name}={value}\n"));
        let mut files: Vec<(&str, String)> = values(name).iter().copied().map(with_value).collect();
        let other_lines = WORKING.lines().filter(|line| !line.starts_with(&format!("{name}=")));
        files.push((
            "no line",
            format!("{}\n{lines}", other_lines.collect::<Vec<_>>().join("\n")),
        ));

        table.extend([name, "\n"]);
        for (before, running) in &files {
            for (after, next) in files.iter().filter(|(after, _)| after != before) {
                let line = harm(cluster, running, next).map(|harm| format!("    '{before}' to '{after}': {harm}\n"));
                table.extend(line);
            }
        }
    }
    hold("changed-settings.txt", &table);
    assert!(
        !table.contains("but open"),
        "the table has a harm that only some ways find"
    );
}
