//! Jolokia agents of both major versions, with and without access policies, as the only metrics endpoint.
//! `tests/suite` covers other response formats without Kafka.

use crate::KAFKA;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::jolokia::Jolokia;
use crate::harness::node::BrokerMode;
use crate::harness::phases::{STAGES, brokers, controllers};
use crate::harness::sampling::ask_without_log;
use crate::harness::verdict::Verdict;
use crate::harness::verdict::Verdict::{Complete, NotYet};

/// The two major versions in use. Version 2 doesn't include stack traces in its responses.
const ONE: &str = "jolokia-jvm-1.7.2.jar";
const TWO: &str = "jolokia-agent-jvm-2.1.1-javaagent.jar";

/// The default of cp-ansible allows one bean and no commands.
const ONE_BEAN: Option<&str> = Some(
    "<restrict><commands/><allow><mbean><name>kafka.controller:type=KafkaController,name=ZkMigrationState</name>\
     <attribute>*</attribute></mbean></allow></restrict>",
);
const NO_POST: Option<&str> = Some("<restrict><http><method>get</method></http></restrict>");

const AGENTS: &[Jolokia] = &[
    Jolokia {
        agent: ONE,
        policy: None,
    },
    Jolokia {
        agent: ONE,
        policy: ONE_BEAN,
    },
    Jolokia {
        agent: ONE,
        policy: NO_POST,
    },
    Jolokia {
        agent: TWO,
        policy: None,
    },
    Jolokia {
        agent: TWO,
        policy: ONE_BEAN,
    },
    Jolokia {
        agent: TWO,
        policy: NO_POST,
    },
];

const READ: &str = "read/kafka.controller:type=KafkaController,name=ZkMigrationState";

#[test]
#[ignore = "many restarts, so only a slice runs it"]
fn jolokia_provides_the_state_under_every_policy() {
    let shape = Shape {
        controllers: 6,
        first_controller: 4001,
        jolokia: AGENTS,
        ..SMALLEST
    };
    let mut cluster = Cluster::migrating(&Distribution::fetch(KAFKA), shape);
    judge(&cluster, [Complete, Complete, NotYet, NotYet]);
    cluster.restart_brokers(BrokerMode::Kraft);
    judge(&cluster, [Complete, Complete, Complete, NotYet]);
}

/// Each agent alone must be enough for these verdicts, by its base URL and by the URL of the bean.
fn judge(cluster: &Cluster, verdicts: [Verdict; 4]) {
    for (id, agent) in cluster.controller_ids().zip(AGENTS) {
        for path in [
            "/jolokia",
            "/jolokia/",
            &format!("/jolokia/{READ}"),
            &format!("/jolokia/{READ}/Value"),
        ] {
            // Only combined controllers use the second listener, so Jolokia can have its port.
            let url = format!("http://{}{path}", cluster.second_endpoint(id));
            let page = ["--metrics".to_owned(), format!("{id}={url}")];
            let flags = [&brokers(cluster)[..], &controllers(cluster), &page].concat();
            let documents = STAGES.map(ask_without_log(&flags));
            assert_eq!(
                documents.each_ref().map(Verdict::of),
                verdicts,
                "{agent:?} {path}: {:#}",
                documents[1]
            );
            let findings = documents[3]["findings"].as_array().expect("findings");
            let shown = findings
                .iter()
                .any(|finding| finding["source"]["endpoint"] == url.as_str());
            assert!(
                shown,
                "{agent:?} {path}: no finding has this URL as its source: {:#}",
                documents[3]
            );
        }
    }
}
