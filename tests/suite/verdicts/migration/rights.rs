//! Every user keeps its rights, and what Kafka can't load closes the gate before.

use std::sync::Arc;

use kraft_check::kafka::content::{Acl, Item};
use kraft_check::kafka::protocol::ApiRequest;
use kraft_check::kafka::security::user::Identity;
use kraft_check::kafka::server_properties::ServerProperties;
use kraft_check::probe::snapshot::trial::{Trait, Trial};
use kraft_check::probe::snapshot::{NodeKind, Snapshot};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Report, Verdict};

use kafka_protocol::messages::{DescribeLogDirsRequest, DescribeQuorumRequest};

use crate::harness::acceptance::closing_checks;
use crate::harness::gates::gate;
use crate::verdicts::migration::gates::{snapshot, store_in_zookeeper};
use crate::verdicts::upgrade::to_kafka_4::{nodes, set};

const DENIED: i16 = 31;
/// `ConfigSource` of a line in the file.
const IN_FILE: i8 = 4;

fn problem<'a>(report: &'a Report, id: &str) -> Option<&'a str> {
    let problem = report.problems.iter().find(|it| it.id == id)?;
    Some(&problem.message)
}

async fn as_admin(phase: &str) -> Snapshot {
    let mut snapshot = snapshot(phase).await;
    for probe in &mut snapshot.probes {
        probe.identities = [NodeKind::Broker, NodeKind::Controller]
            .map(|kind| (kind, Identity::Name("admin".to_owned())))
            .into();
    }
    snapshot
}

#[tokio::test(start_paused = true)]
async fn only_a_user_that_the_brokers_allow_is_missed_at_the_controllers() {
    let mut snapshot = as_admin("broker-1-on-kraft").await;
    nodes(&mut snapshot, NodeKind::Broker).for_each(|it| it.quorum.result = Err(DescribeQuorumRequest::error(DENIED)));
    let report = health(&snapshot);
    assert_eq!(report.verdict, Verdict::NotYet);
    assert!(problem(&report, "controllers-admit-user").is_some_and(|it| it.contains("User:admin")));

    nodes(&mut snapshot, NodeKind::Broker)
        .for_each(|it| it.log_dirs.result = Err(DescribeLogDirsRequest::error(DENIED)));
    assert_eq!(problem(&health(&snapshot), "controllers-admit-user"), None);
}

#[tokio::test(start_paused = true)]
async fn refusal_by_all_controllers_leads_to_their_super_users() {
    for (code, id, words) in [
        (-1, "authorizer-not-ready", "super.users"),
        (DENIED, "super-user-required", "At the controllers, that is User:admin."),
    ] {
        let mut snapshot = as_admin("quorum-up").await;
        for controller in nodes(&mut snapshot, NodeKind::Controller) {
            controller.quorum.result = Err(DescribeQuorumRequest::error(code));
        }
        let report = gate(STAGES[1], None, &snapshot);
        assert!(
            problem(&report, id).is_some_and(|it| it.contains(words)),
            "{:#?}",
            report.problems
        );
    }
}

#[tokio::test(start_paused = true)]
async fn acl_without_a_type_closes_the_metadata_migration() {
    for (principal, closing) in [("User:billing", &[][..]), ("billing", &["znodes-can-migrate"])] {
        let mut snapshot = snapshot("quorum-up").await;
        let acl = Acl {
            resource_type: "Topic".into(),
            resource: "orders".to_owned(),
            is_prefix: false,
            principal: principal.to_owned(),
            host: "*".to_owned(),
            operation: "Read".into(),
            permission: "Allow".into(),
        };
        store_in_zookeeper(&mut snapshot, &Item::Acl(Arc::new(acl)), "");
        let report = gate(STAGES[1], None, &snapshot);
        assert_eq!(closing_checks(&report), closing);
        assert_eq!(
            report.summary.to_string().contains("/kafka-acl/Topic/orders"),
            !closing.is_empty()
        );
    }
}

#[tokio::test(start_paused = true)]
async fn text_that_no_record_of_kraft_can_hold_closes_the_metadata_migration() {
    let [longest, too_long] = [32_767, 32_768].map(|bytes| "x".repeat(bytes));
    let of_topic = Item::TopicSetting {
        topic: "orders".into(),
        name: "leader.replication.throttled.replicas".into(),
    };
    let of_broker = Item::BrokerSetting {
        broker: "1".into(),
        name: "ssl.truststore.certificates".into(),
    };
    let user = Item::ScramUser {
        user: too_long.as_str().into(),
        mechanism: "SCRAM-SHA-256".into(),
    };
    let encrypted = format!("encryptedPassword:{too_long},passwordLength:24000");
    for (item, value, named) in [
        (&of_topic, &longest, None),
        (&of_topic, &too_long, Some("throttled.replicas of topic orders")),
        (&of_broker, &too_long, Some("ssl.truststore.certificates of broker 1")),
        (&of_broker, &encrypted, None),
        (&user, &longest, Some("SCRAM user whose name begins with xxx")),
    ] {
        let mut snapshot = snapshot("quorum-up").await;
        store_in_zookeeper(&mut snapshot, item, value);
        let report = gate(STAGES[1], None, &snapshot);
        assert_eq!(
            closing_checks(&report),
            Vec::from_iter(named.and(Some("znodes-can-migrate")))
        );
        assert!(
            report.summary.to_string().contains(named.unwrap_or_default()),
            "{}",
            report.summary
        );
    }
}

#[tokio::test(start_paused = true)]
async fn file_of_a_broker_shows_that_a_hidden_value_is_the_default() {
    const NAME: &str = "allow.everyone.if.no.acl.found";
    for allows_everyone in [false, true] {
        let mut snapshot = snapshot("quorum-up").await;
        for broker in nodes(&mut snapshot, NodeKind::Broker) {
            set(broker, NAME, "", IN_FILE);
        }
        let file = ServerProperties::parse(format!("broker.id=1\n{NAME}={allows_everyone}").into()).expect("a file");
        snapshot.probes.last_mut().expect("a probe").trial = Some(Box::new(Trial {
            id: 1,
            settings: file.settings(|_| false),
            traits: allows_everyone.then_some(Trait::AllowsEveryone).into_iter().collect(),
            ..Trial::default()
        }));
        let report = gate(STAGES[1], None, &snapshot);
        assert_eq!(
            closing_checks(&report).contains(&"controller-has-settings"),
            allows_everyone
        );
    }
}
