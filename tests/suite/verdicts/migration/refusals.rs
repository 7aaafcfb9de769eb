//! A gate only blocks what it can prove, and what a node already does is proof.

use std::sync::Arc;

use kraft_check::engine::addendum::Addendum;
use kraft_check::facts::subject::Subject::{Broker, Controller};
use kraft_check::kafka::model::STATIC_BROKER_CONFIG;
use kraft_check::kafka::server_properties::{Meta, Obstacle};
use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::snapshot::content::{Acl, Contents, Item, Value, ZookeeperContent};
use kraft_check::probe::snapshot::trial::{
    Attempt, Directory, DirectoryContent, DiskUsage, Host, Outcome, OwnListener, Peer, Trait,
};
use kraft_check::probe::snapshot::{NodeKind, Response, Snapshot};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status_with_file;
use kraft_check::report::{Report, Verdict};
use strum::IntoEnumIterator;
use support::answers::probe_response;
use support::simulated::endpoint;

use super::gates::{limit_node, snapshot};
use crate::harness::gates::{gate, restart, upgrade};
use crate::harness::next_file::{trial, with_file};
use crate::verdicts::upgrade::to_kafka_4::{nodes, problems, set};

pub(crate) const OF_BROKER: &str = "broker.id=1\nlisteners=PLAINTEXT://b1:9092\nzookeeper.connect=zk:2181\n\
    log.dirs=/var/lib/kafka\ndefault.replication.factor=3\nmin.insync.replicas=2\n";
pub(crate) const QUORUM: &str = "controller.listener.names=CONTROLLER\n\
    controller.quorum.voters=3001@c1:9093,3002@c2:9093,3003@c3:9093\n\
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n";
pub(crate) const FLAG: &str = "zookeeper.metadata.migration.enable=true\n";

/// The key of `Fetch`, and its highest version.
const FETCH_OF_3_6: (i16, i16) = (1, 15);

fn warnings(report: &Report) -> Vec<&str> {
    report.warnings.iter().map(|warning| warning.id).collect()
}

/// The host of a broker whose files have stayed the same since its start.
pub(crate) fn host(snapshot: &Snapshot, id: i32) -> Host {
    let metadata = snapshot.probes[0]
        .nodes
        .iter()
        .find_map(|it| it.metadata.result.as_ref().ok());
    let meta = Meta {
        version: 0,
        cluster_id: metadata.expect("a broker").cluster_id.clone(),
        node_id: Some(id),
        directory_id: None,
    };
    let directories = vec![Directory {
        path: "/var/lib/kafka".to_owned(),
        content: DirectoryContent::Meta(meta),
        usage: DiskUsage::default(),
    }];
    Host {
        former_directories: directories.clone(),
        directories,
        files_changed: [("PLAINTEXT".to_owned(), false)].into(),
        ..Host::default()
    }
}

#[tokio::test(start_paused = true)]
async fn running_node_rebuts_an_objection_until_something_changes() {
    let cluster = snapshot("nothing-begun").await;
    let ask = |next: &str, has_changed: Option<bool>| {
        let mut snapshot = with_file(&cluster, 1, Some(OF_BROKER), next);
        let listener = OwnListener {
            name: "PLAINTEXT".to_owned(),
            obstacle: Some(Obstacle::Fault("the keystore has no key".to_owned())),
            expiry: None,
            certificate_error: None,
            principal_error: None,
        };
        trial(&mut snapshot).host = Some(Host {
            listeners: vec![listener],
            files_changed: has_changed.map(|it| ("PLAINTEXT".to_owned(), it)).into_iter().collect(),
            ..host(&cluster, 1)
        });
        restart(&[Broker(1)], &snapshot).verdict
    };
    assert_eq!(ask(OF_BROKER, Some(false)), Verdict::Complete);
    assert_eq!(ask(OF_BROKER, Some(true)), Verdict::Blocked, "a replaced store");
    assert_eq!(ask(OF_BROKER, None), Verdict::Blocked, "no proof");
    let with_new_line = format!("{OF_BROKER}ssl.keystore.type=PEM");
    assert_eq!(ask(&with_new_line, Some(false)), Verdict::Blocked);
}

#[tokio::test(start_paused = true)]
async fn running_node_rebuts_an_unreadable_store_only_if_no_file_has_changed() {
    let cluster = snapshot("nothing-begun").await;
    for (has_changed, verdict) in [(false, Verdict::Complete), (true, Verdict::Blocked)] {
        let mut snapshot = with_file(&cluster, 1, Some(OF_BROKER), OF_BROKER);
        trial(&mut snapshot).host = Some(Host {
            user: Some("kafka".to_owned()),
            unreadable: vec!["/etc/kafka/keystore.p12".to_owned()],
            files_changed: [("PLAINTEXT".to_owned(), has_changed)].into(),
            ..host(&cluster, 1)
        });
        assert_eq!(restart(&[Broker(1)], &snapshot).verdict, verdict);
    }
}

#[tokio::test(start_paused = true)]
async fn running_node_proves_a_value_only_for_its_release() {
    let cluster = snapshot("nothing-begun").await;
    let file = format!("{OF_BROKER}num.io.threads=0");
    let verdict = |running| restart(&[Broker(1)], &with_file(&cluster, 1, running, &file)).verdict;
    assert_eq!(verdict(Some(&file)), Verdict::Complete);
    assert_eq!(verdict(Some(OF_BROKER)), Verdict::Blocked);
    let mut older = with_file(&cluster, 1, Some(&file), &file);
    nodes(&mut older, NodeKind::Broker).for_each(|node| limit_node(node, &[FETCH_OF_3_6]));
    let upgraded = upgrade(Some("3.9".parse().expect("a release")), Some(Broker(1)), &older);
    assert!(problems(&upgraded).contains(&"file-is-valid"), "{}", upgraded.summary);
}

#[tokio::test(start_paused = true)]
async fn broker_proves_a_value_of_a_new_controller() {
    const RULES: &str = "ssl.principal.mapping.rules=RULE:^CN=(?!x)(.*)$/$1/\n";
    let cluster = snapshot("nothing-begun").await;
    let file = format!(
        "process.roles=controller\nnode.id=3001\nlisteners=CONTROLLER://c1:9093\nzookeeper.connect=zk:2181\n\
         default.replication.factor=3\nmin.insync.replicas=2\n{FLAG}{RULES}{}",
        QUORUM.replace("CONTROLLER:PLAINTEXT", "CONTROLLER:SSL")
    );
    let has_doubt = |of_broker: &str| {
        let mut snapshot = with_file(&cluster, 3001, Some(of_broker), &file);
        trial(&mut snapshot).is_running = false;
        trial(&mut snapshot).host = Some(Host::default());
        gate(STAGES[0], Some(Controller(3001)), &snapshot)
            .summary
            .to_string()
            .contains("only Java can check")
    };
    assert!(!has_doubt(&format!("listeners=SSL://b1:9092\n{RULES}")));
    assert!(
        has_doubt(&format!("listeners=PLAINTEXT://b1:9092\n{RULES}")),
        "unused rules"
    );
    assert!(has_doubt("listeners=SSL://b1:9092"));
}

#[tokio::test(start_paused = true)]
async fn only_a_refusal_of_the_peer_blocks_a_login() {
    let cluster = snapshot("quorum-up").await;
    let next = format!("{OF_BROKER}{QUORUM}{FLAG}ssl.truststore.location=/store");
    let blocks = |kind: &ErrorKind| {
        let mut snapshot = with_file(&cluster, 1, Some(OF_BROKER), &next);
        let attempt = Attempt {
            user: None,
            subject: None,
            peer: Peer::Controller(Some(3001)),
            endpoint: cluster.probes[0].nodes[0].endpoint.clone(),
            outcome: Outcome::Failed(Error::new(*kind, "a reason")),
        };
        trial(&mut snapshot).host = Some(Host {
            attempts: vec![attempt],
            ..host(&cluster, 1)
        });
        gate(STAGES[1], Some(Broker(1)), &snapshot).verdict == Verdict::Blocked
    };
    let blocking: Vec<&str> = ErrorKind::iter().filter(blocks).map(Into::into).collect();
    let of_peer = "zookeeper-login wrong-zookeeper wrong-target tls-expected tls-unknown-issuer tls-wrong-hostname tls-expired \
        tls-client-refused sasl-expected sasl-not-spoken sasl-mechanism sasl-failed no-ticket ticket-rejected \
        not-authorized";
    assert_eq!(blocking.join(" "), of_peer);
}

#[tokio::test(start_paused = true)]
async fn controllers_can_use_another_listener_that_is_open_on_all_brokers() {
    let ask = |listeners: &'static str, authorizer: Option<&'static str>| async move {
        let mut snapshot = snapshot("quorum-up").await;
        for node in nodes(&mut snapshot, NodeKind::Broker) {
            let lines = [
                ("inter.broker.listener.name", Some("SSL")),
                ("listeners", Some(listeners)),
                ("advertised.listeners", Some(listeners)),
                ("authorizer.class.name", authorizer),
            ];
            for (name, value) in lines.into_iter().filter_map(|(name, value)| Some((name, value?))) {
                set(node, name, value, STATIC_BROKER_CONFIG);
            }
        }
        gate(STAGES[1], None, &snapshot)
    };
    let both = "PLAINTEXT://b:9092,SSL://b:9093";
    let open = ask(both, None).await;
    assert_eq!(problems(&open), [""; 0]);
    assert!(warnings(&open).contains(&"controller-uses-other-listener"));
    let authorizer = Some("kafka.security.authorizer.AclAuthorizer");
    for closed in [ask("SSL://b:9093", None).await, ask(both, authorizer).await] {
        assert!(problems(&closed).contains(&"controller-knows-listener"));
    }
}

fn set_content(snapshot: &mut Snapshot, item: Option<&Item>) {
    let zookeeper = ZookeeperContent {
        items: item.map(|item| (item.clone(), Value::Present)).into_iter().collect(),
        ..ZookeeperContent::default()
    };
    snapshot.probes.last_mut().expect("a probe").content = Some(Contents {
        zookeeper: probe_response(Ok(zookeeper)),
        kraft: Response::default(),
        outdated_states: None,
    });
}

#[tokio::test(start_paused = true)]
async fn authorizer_that_allows_everyone_only_matters_with_an_acl() {
    let cluster = snapshot("nothing-begun").await;
    let next = format!("{OF_BROKER}authorizer.class.name=kafka.security.authorizer.AclAuthorizer");
    let ask = |allows_everyone: bool, item: Option<&Item>| {
        let mut snapshot = with_file(&cluster, 1, Some(OF_BROKER), &next);
        let traits = &mut trial(&mut snapshot).traits;
        traits.extend(allows_everyone.then_some(Trait::AllowsEveryone));
        set_content(&mut snapshot, item);
        restart(&[Broker(1)], &snapshot)
    };
    let open = ask(true, None);
    assert_eq!(problems(&open), [""; 0]);
    assert!(warnings(&open).contains(&"new-authorizer"));
    let acl = Item::Acl(Arc::new(Acl {
        resource_type: "Topic".into(),
        resource: "orders".to_owned(),
        is_prefix: false,
        principal: "User:shop".to_owned(),
        host: "*".to_owned(),
        operation: "Read".into(),
        permission: "Allow".into(),
    }));
    for closed in [ask(false, None), ask(true, Some(&acl))] {
        assert_eq!(problems(&closed), ["clients-keep-access"]);
    }
}

#[tokio::test(start_paused = true)]
async fn defect_of_quotas_needs_a_quota() {
    let mut snapshot = snapshot("nothing-begun").await;
    for node in nodes(&mut snapshot, NodeKind::Broker) {
        limit_node(node, &[FETCH_OF_3_6]);
        set(node, "inter.broker.protocol.version", "3.6", STATIC_BROKER_CONFIG);
    }
    let summary = |it: &Snapshot| gate(STAGES[0], None, it).summary.to_string();
    let has_defect = |it: &Snapshot| problems(&gate(STAGES[0], None, it)).contains(&"release-keeps-metadata");
    set_content(&mut snapshot, None);
    assert!(!has_defect(&snapshot));
    let quota = Item::ClientQuota {
        entity: "client id etl".into(),
        name: "producer_byte_rate".into(),
    };
    set_content(&mut snapshot, Some(&quota));
    assert!(has_defect(&snapshot));
    snapshot.probes.iter_mut().for_each(|probe| probe.content = None);
    assert!(summary(&snapshot).starts_with("Can't tell"), "{}", summary(&snapshot));
}

#[tokio::test(start_paused = true)]
async fn file_of_another_node_is_named_before_its_other_flaws() {
    let cluster = snapshot("nothing-begun").await;
    let sample = OF_BROKER.replace("broker.id=1", "broker.id=0\nnum.io.threads=0");
    let mut snapshot = with_file(&cluster, 1, Some(OF_BROKER), &sample);
    trial(&mut snapshot).host = Some(host(&cluster, 1));
    let summary = restart(&[Broker(1)], &snapshot).summary.to_string();
    assert!(
        summary.contains("this isn't the file that broker 1 ran with"),
        "{summary}"
    );
}

#[tokio::test(start_paused = true)]
async fn misspelled_line_of_the_running_node_is_no_change() {
    let cluster = snapshot("nothing-begun").await;
    let file = format!("{OF_BROKER}Listeners=PLAINTEXT://localhost:9092");
    let differs = |running| {
        warnings(&restart(&[Broker(1)], &with_file(&cluster, 1, Some(running), &file))).contains(&"file-differs")
    };
    assert!(!differs(&file) && differs(OF_BROKER));
}

#[tokio::test(start_paused = true)]
async fn line_that_gives_a_controller_what_the_brokers_have_is_no_change() {
    const STANDARD: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let running = format!(
        "process.roles=controller\nnode.id=3001\nlisteners=CONTROLLER://c1:9093\nzookeeper.connect=zk:2181\n\
         super.users=User:ANONYMOUS\n{FLAG}{QUORUM}"
    );
    let differs = |cluster: &Snapshot, line: &str| {
        let snapshot = with_file(cluster, 3001, Some(&running), &format!("{running}{line}"));
        warnings(&restart(&[Controller(3001)], &snapshot)).contains(&"file-differs")
    };
    let mut cluster = snapshot("quorum-up").await;
    assert!(differs(&cluster, "num.partitions=6") && differs(&cluster, STANDARD));

    for broker in nodes(&mut cluster, NodeKind::Broker) {
        set(broker, "num.partitions", "6", STATIC_BROKER_CONFIG);
        let class = "kafka.security.authorizer.AclAuthorizer";
        set(broker, "authorizer.class.name", class, STATIC_BROKER_CONFIG);
    }
    assert!(!differs(&cluster, "num.partitions=6") && !differs(&cluster, STANDARD));
    assert!(differs(&cluster, "num.partitions=7") && differs(&cluster, "num.io.threads=6"));
}

#[tokio::test(start_paused = true)]
async fn running_broker_doesnt_prove_a_list_that_names_another_quorum() {
    let mut cluster = snapshot("broker-1-in-migration-mode").await;
    let voters = format!("3009@{}", endpoint(3001));
    for broker in nodes(&mut cluster, NodeKind::Broker).filter(|node| node.endpoint == endpoint(1)) {
        set(broker, "controller.quorum.voters", &voters, STATIC_BROKER_CONFIG);
    }
    let file = format!("{OF_BROKER}{QUORUM}{FLAG}controller.quorum.voters={voters}");
    let snapshot = with_file(&cluster, 1, Some(&file), &file);
    let report = status_with_file(&snapshot, Some(Broker(1)), None, Addendum::default());
    assert!(
        problems(&report).contains(&"file-fits-cluster"),
        "{:?}",
        problems(&report)
    );
}
