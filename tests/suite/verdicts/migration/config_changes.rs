//! The exact change for each kind of restart.

use kraft_check::facts::subject::Subject;
use kraft_check::facts::view::ClusterView;
use kraft_check::framework::config_change::ConfigChange;
use kraft_check::kafka::model::{DEFAULT_CONFIG, DYNAMIC_BROKER_CONFIG, STATIC_BROKER_CONFIG};
use kraft_check::probe::snapshot::{Configs, Node};
use kraft_check::questions::migration::changes::{format_command, new_controller};
use kraft_check::rules::settings::changes::{enter_migration_mode, restore_migration_flag};
use kraft_check::rules::settings::controllers::add_settings;
use kraft_check::rules::settings::kraft_mode::{leave_zookeeper, move_to_kraft};
use support::answers::{
    ON_KRAFT, ON_ZOOKEEPER, broker, leader, leadership, place, probe, probe_response, snapshot, standby,
};

use crate::harness::worded::{caution_ids, wording};

const VOTERS: &str = "3001@c1:9093,3002@c2:9093";
const CONTROLLER: &[(&str, &str)] = &[
    ("controller.quorum.voters", VOTERS),
    ("controller.listener.names", "CONTROLLER,ADMIN"),
    (
        "listener.security.protocol.map",
        "CONTROLLER:SSL,ADMIN:SASL_SSL,INTERNAL:PLAINTEXT",
    ),
    ("zookeeper.connect", "zk:2181/kafka"),
    ("authorizer.class.name", "kafka.security.authorizer.AclAuthorizer"),
];
const BROKER: &[(&str, &str)] = &[
    ("node.id", "1"),
    ("listener.security.protocol.map", "INTERNAL:PLAINTEXT,EXTERNAL:SSL"),
    ("control.plane.listener.name", ""),
    ("authorizer.class.name", ""),
];

/// Later properties take precedence. An empty value means that Kafka knows the property and nobody has set it.
fn configured(node: Node, properties: &[&[(&str, &str)]]) -> Node {
    let id = node.configured_id.expect("an id");
    let properties = properties.concat().into_iter().rev();
    let properties = properties.map(|(name, value)| (name.to_owned(), (!value.is_empty()).then(|| value.to_owned())));
    Node {
        configs: probe_response(Ok(Configs {
            id,
            properties: properties.collect(),
            ..Configs::default()
        })),
        ..node
    }
}

fn change(
    nodes: impl Into<Vec<Node>>,
    of: fn(&ClusterView<'_>, Subject) -> ConfigChange,
    node: Subject,
) -> ConfigChange {
    let snapshot = snapshot(&[], &[], [probe(nodes, [])]);
    of(&ClusterView::new(&snapshot, &snapshot.probes[0]), node)
}

fn json(change: &ConfigChange) -> serde_json::Value {
    serde_json::to_value(change).expect("text")
}

fn on_zookeeper(id: i32, more: &[(&str, &str)]) -> Node {
    configured(broker(id, ON_ZOOKEEPER, false), &[BROKER, more])
}

fn into_migration(controller: &[(&str, &str)], broker: &[(&str, &str)]) -> ConfigChange {
    let controller = configured(leader(3001, &[]), &[CONTROLLER, controller]);
    change(
        [controller, on_zookeeper(1, broker)],
        enter_migration_mode,
        Subject::Broker(1),
    )
}

#[test]
fn a_broker_enters_migration_mode_with_the_values_of_the_controllers() {
    let expected = serde_json::json!({
        "set": {
            "zookeeper.metadata.migration.enable": "true",
            "controller.quorum.voters": VOTERS,
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "INTERNAL:PLAINTEXT,EXTERNAL:SSL,CONTROLLER:SSL",
        },
        "rename": {},
        "remove": [],
    });
    let nodes = [
        configured(leader(3001, &[]), &[CONTROLLER]),
        on_zookeeper(1, &[]),
        on_zookeeper(2, &[]),
    ];
    let [one, other] = [1, 2].map(|id| change(nodes.clone(), enter_migration_mode, Subject::Broker(id)));
    assert_eq!(json(&one), expected);
    assert_eq!(
        (caution_ids(&one), &one),
        (vec!["controller-tls"], &other),
        "the same change can be reported once"
    );

    // Before 3.7, only brokers report the controllers.
    let first = configured(broker(1, ON_ZOOKEEPER, true), &[BROKER, CONTROLLER]);
    let second = change(
        [leader(3001, &[]), first, on_zookeeper(2, &[])],
        enter_migration_mode,
        Subject::Broker(2),
    );
    assert_eq!(json(&second), expected);
}

#[test]
fn migration_config_adapts_to_listeners_and_quorum_type() {
    let map = |controller: &str, broker: &str| {
        let property = "listener.security.protocol.map";
        into_migration(&[(property, controller)], &[(property, broker)])
            .set
            .get(property)
            .cloned()
    };
    let text = |text: &str| Some(Some(text.to_owned()));
    assert_eq!(
        map("controller:SSL", "A:SSL, CONTROLLER:SSL"),
        None,
        "the map already contains the controller listener"
    );
    assert_eq!(
        map("CONTROLLER:SSL", "CONTROLLER:PLAINTEXT,A:SSL"),
        text("A:SSL,CONTROLLER:SSL")
    );
    assert_eq!(
        map("PLAINTEXT:PLAINTEXT", "A:SSL"),
        text("A:SSL,CONTROLLER:PLAINTEXT"),
        "Kafka's default"
    );
    assert_eq!(map("CONTROLLER:SSL", ""), text("CONTROLLER:SSL"));

    let login = into_migration(&[("listener.security.protocol.map", "CONTROLLER:SASL_SSL")], &[]);
    assert_eq!(caution_ids(&login), ["controller-tls", "controller-login"]);

    let dynamic = [
        ("controller.quorum.voters", ""),
        ("controller.quorum.bootstrap.servers", "c1:9093,c2:9093"),
    ];
    let set = into_migration(&dynamic, &[]).set;
    assert_eq!(
        set["controller.quorum.bootstrap.servers"].as_deref(),
        Some("c1:9093,c2:9093")
    );
    assert!(!set.contains_key("controller.quorum.voters"));

    let generated = into_migration(&[], &[("node.id", "-1")]).set;
    assert_eq!(generated["broker.id"].as_deref(), Some("1"));
    assert_eq!(generated["broker.id.generation.enable"].as_deref(), Some("false"));
}

#[test]
fn values_that_cannot_be_read_are_null() {
    let unread = change(
        [leader(3001, &[]), broker(1, ON_ZOOKEEPER, false)],
        enter_migration_mode,
        Subject::Broker(1),
    );
    let unread = json(&unread)["set"].clone();
    let expected = serde_json::json!({
        "zookeeper.metadata.migration.enable": "true",
        "controller.quorum.voters": null,
        "controller.listener.names": null,
        "listener.security.protocol.map": null,
    });
    assert_eq!(unread, expected);

    let quorum = |dynamic: bool| {
        let mut leader = leader(3001, &[]);
        let quorum = leadership(&mut leader);
        quorum.nodes = vec![(3001, place(9093))];
        quorum
            .directories
            .extend(dynamic.then(|| (3001, "directory".to_owned())));
        change(
            [leader, broker(1, ON_ZOOKEEPER, false)],
            enter_migration_mode,
            Subject::Broker(1),
        )
        .set
    };
    assert_eq!(
        quorum(false)["controller.quorum.voters"].as_deref(),
        Some("3001@node.example:9093")
    );
    assert_eq!(
        quorum(true)["controller.quorum.bootstrap.servers"].as_deref(),
        Some("node.example:9093")
    );

    let unread = change([broker(1, ON_ZOOKEEPER, true)], move_to_kraft, Subject::Broker(1));
    assert_eq!(unread.set["authorizer.class.name"], None);
    assert!(
        unread.remove.contains(&"control.plane.listener.name") && caution_ids(&unread).contains(&"replace-authorizer"),
        "{unread:?}"
    );
}

#[test]
fn a_broker_moves_to_kraft() {
    let moved = |own: &[(&str, &str)]| {
        let broker = configured(broker(1, ON_ZOOKEEPER, true), &[BROKER, own]);
        change([broker], move_to_kraft, Subject::Broker(1))
    };
    let expected = serde_json::json!({
        "set": {"process.roles": "broker"},
        "rename": {"broker.id": "node.id"},
        "remove": ["zookeeper.metadata.migration.enable", "zookeeper.connect", "inter.broker.protocol.version"],
    });
    assert_eq!(json(&moved(&[])), expected);
    let acls = "kafka.security.authorizer.AclAuthorizer";
    let more = moved(&[
        ("authorizer.class.name", acls),
        ("control.plane.listener.name", "CONTROL"),
    ]);
    let standard = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    assert_eq!(more.set["authorizer.class.name"].as_deref(), Some(standard));
    assert_eq!(more.remove.last(), Some(&"control.plane.listener.name"));
    assert_eq!(json(&moved(&[("authorizer.class.name", standard)])), expected);
    let other = moved(&[("authorizer.class.name", "com.example.MyAuthorizer")]);
    assert_eq!(json(&other), expected);
    assert_eq!(caution_ids(&other)[0], "replace-authorizer");
    assert_eq!(
        other.cautions[0].phrase.values,
        [("class", "com.example.MyAuthorizer".to_owned())]
    );
}

#[test]
fn nodes_lose_and_regain_the_migration_flag() {
    let nodes = [
        configured(leader(3001, &[]), &[CONTROLLER]),
        configured(standby(3002), &[CONTROLLER, &[("authorizer.class.name", "")]]),
        configured(broker(1, ON_KRAFT, true), &[BROKER]),
    ];
    let lose = |node| json(&change(nodes.clone(), leave_zookeeper, node));
    let removed = serde_json::json!(["zookeeper.metadata.migration.enable", "zookeeper.connect"]);
    for node in [Subject::Controller(3002), Subject::Broker(1)] {
        assert_eq!(
            lose(node),
            serde_json::json!({"set": {}, "rename": {}, "remove": removed}),
            "{node}"
        );
    }
    let leader = lose(Subject::Controller(3001));
    assert_eq!(leader["remove"], removed);
    assert_eq!(
        leader["set"]["authorizer.class.name"], "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "each controller has its own authorizer"
    );
    let regain = change(nodes, restore_migration_flag, Subject::Controller(3003));
    let expected = serde_json::json!({
        "set": {"zookeeper.metadata.migration.enable": "true", "zookeeper.connect": "zk:2181/kafka"},
        "rename": {},
        "remove": [],
    });
    assert_eq!(json(&regain), expected);
}

#[test]
fn new_controllers_can_elect_a_leader_and_keep_their_listener_name() {
    let file = |own: &[(&str, &str)]| {
        let snapshot = snapshot(&[], &[], [probe([on_zookeeper(1, own)], [])]);
        new_controller(&ClusterView::new(&snapshot, &snapshot.probes[0]), None, &[])
    };
    let plain = file(&[("inter.broker.listener.name", "INTERNAL")]);
    assert_eq!(plain.set["controller.listener.names"].as_deref(), Some("CONTROLLER"));
    assert!(!plain.set.contains_key("super.users"));

    let secured = file(&[
        ("authorizer.class.name", "kafka.security.authorizer.AclAuthorizer"),
        ("inter.broker.listener.name", "INTERNAL"),
        ("listener.security.protocol.map", "INTERNAL:SASL_SSL,CONTROLLER:SSL"),
    ]);
    assert_eq!(
        secured.set["listeners"].as_deref(),
        Some("KRAFT_CONTROLLER://<host>:9093")
    );
    let map = "INTERNAL:SASL_SSL,CONTROLLER:SSL,KRAFT_CONTROLLER:SASL_SSL";
    assert_eq!(secured.set["listener.security.protocol.map"].as_deref(), Some(map));
    assert_eq!(
        secured.set["super.users"].as_deref(),
        Some("<all super users of the brokers, and the users of all nodes>")
    );
    let note = cautions(&secured);
    assert!(note.contains("User:ANONYMOUS") && note.contains("SCRAM"), "{note}");
}

/// A property, its value if Kafka reports it, and its source.
type Reported<'a> = (&'a str, Option<&'a str>, i8);

fn reporting(node: Node, reported: &[Reported<'_>]) -> Node {
    let id = node.configured_id.expect("an id");
    let properties = reported
        .iter()
        .map(|(name, value, _)| ((*name).to_owned(), value.map(ToOwned::to_owned)));
    let sources = reported.iter().map(|(.., source)| *source).collect();
    Node {
        configs: probe_response(Ok(Configs {
            id,
            properties: properties.collect(),
            sources,
            ..Configs::default()
        })),
        ..node
    }
}

/// Brokers 1 and 2 agree except on `num.partitions`.
fn brokers_with_settings() -> [Node; 2] {
    [(1, "6", STATIC_BROKER_CONFIG), (2, "1", DEFAULT_CONFIG)].map(|(id, partitions, source)| {
        let settings: &[Reported<'_>] = &[
            ("zookeeper.connect", Some("zk:2181"), STATIC_BROKER_CONFIG),
            ("zookeeper.set.acl", Some("true"), STATIC_BROKER_CONFIG),
            (
                "zookeeper.ssl.truststore.location",
                Some("/etc/zk.jks"),
                STATIC_BROKER_CONFIG,
            ),
            ("zookeeper.ssl.truststore.password", None, STATIC_BROKER_CONFIG),
            ("zookeeper.ssl.keystore.location", None, DEFAULT_CONFIG),
            ("default.replication.factor", Some("3"), STATIC_BROKER_CONFIG),
            ("num.partitions", Some(partitions), source),
            ("delete.topic.enable", Some("true"), DEFAULT_CONFIG),
            ("unclean.leader.election.enable", Some("true"), DYNAMIC_BROKER_CONFIG),
            ("allow.everyone.if.no.acl.found", None, STATIC_BROKER_CONFIG),
            ("delegation.token.secret.key", None, DEFAULT_CONFIG),
            ("delegation.token.master.key", None, STATIC_BROKER_CONFIG),
            // The controllers get the value for all brokers with the metadata.
            ("min.insync.replicas", Some("2"), 3),
        ];
        reporting(broker(id, ON_ZOOKEEPER, false), settings)
    })
}

#[test]
fn new_controllers_have_the_settings_that_they_take_over() {
    let snapshot = snapshot(&[], &[], [probe(brokers_with_settings(), [])]);
    let change = new_controller(&ClusterView::new(&snapshot, &snapshot.probes[0]), None, &[]);
    let expected = [
        ("default.replication.factor", Some("3")),
        ("num.partitions", Some("<1 as on broker 2, or 6 as on broker 1>")),
        ("unclean.leader.election.enable", Some("true")),
        ("allow.everyone.if.no.acl.found", Some("<as on the brokers>")),
        ("delegation.token.secret.key", Some("<as on the brokers>")),
        ("delete.topic.enable", None),
        ("min.insync.replicas", None),
        ("zookeeper.set.acl", Some("true")),
        ("zookeeper.ssl.truststore.location", Some("/etc/zk.jks")),
        ("zookeeper.ssl.truststore.password", Some("<as on the brokers>")),
        ("zookeeper.ssl.keystore.location", None),
    ];
    for (name, value) in expected {
        assert_eq!(change.set.get(name).and_then(Option::as_deref), value, "{name}");
    }
    let cautions = caution_ids(&change);
    assert!(
        cautions.contains(&"zookeeper-login") && cautions.contains(&"copy-hidden-values"),
        "{cautions:?}"
    );
}

#[test]
fn new_controllers_get_a_session_timeout_that_somebody_has_raised() {
    const NAME: &str = "broker.session.timeout.ms";
    for (timeouts, expected) in [(["6000", "18000"], None), (["120000", "30000"], Some("120000"))] {
        let with_timeout = |(id, timeout)| {
            let settings = [("zookeeper.session.timeout.ms", Some(timeout), STATIC_BROKER_CONFIG)];
            reporting(broker(id, ON_ZOOKEEPER, false), &settings)
        };
        let mut nodes = Vec::from_iter((1..).zip(timeouts).map(with_timeout));
        let snapshot = snapshot(&[], &[], [probe(nodes.clone(), [])]);
        let new = new_controller(&ClusterView::new(&snapshot, &snapshot.probes[0]), None, &[]);
        assert_eq!(new.set.get(NAME).and_then(Option::as_deref), expected);
        // A controller without the line closes no gate.
        nodes.push(reporting(leader(3001, &[]), &[(NAME, Some("9000"), DEFAULT_CONFIG)]));
        assert!(change(nodes, add_settings, Subject::Controller(3001)).is_empty());
    }
}

#[test]
fn a_controller_gets_only_the_settings_that_it_lacks() {
    let own: &[Reported<'_>] = &[
        ("default.replication.factor", Some("1"), DEFAULT_CONFIG),
        ("num.partitions", Some("12"), STATIC_BROKER_CONFIG),
        ("unclean.leader.election.enable", Some("false"), DEFAULT_CONFIG),
        ("delegation.token.master.key", None, STATIC_BROKER_CONFIG),
    ];
    let nodes = brokers_with_settings()
        .into_iter()
        .chain([reporting(leader(3001, &[]), own)]);
    let change = change(nodes.collect::<Vec<_>>(), add_settings, Subject::Controller(3001));
    let expected = serde_json::json!({
        "allow.everyone.if.no.acl.found": null,
        "default.replication.factor": "3",
        "unclean.leader.election.enable": "true",
    });
    assert_eq!(json(&change)["set"], expected);
}

#[test]
fn a_secured_zookeeper_is_restored_from_other_nodes() {
    let own: &[Reported<'_>] = &[("zookeeper.set.acl", Some("true"), STATIC_BROKER_CONFIG)];
    let nodes = brokers_with_settings()
        .into_iter()
        .chain([reporting(leader(3001, &[]), own)]);
    let change = change(
        nodes.collect::<Vec<_>>(),
        restore_migration_flag,
        Subject::Controller(3001),
    );
    let expected = serde_json::json!({
        "zookeeper.connect": "zk:2181",
        "zookeeper.metadata.migration.enable": "true",
        "zookeeper.ssl.truststore.location": "/etc/zk.jks",
        "zookeeper.ssl.truststore.password": null,
    });
    assert_eq!(json(&change)["set"], expected);
}

#[test]
fn text_from_the_cluster_does_not_become_a_command() {
    let command = |cluster_id: &str, version| {
        let mut node = on_zookeeper(1, &[("inter.broker.protocol.version", version)]);
        node.metadata.result.as_mut().expect("metadata").cluster_id = Some(cluster_id.into());
        let snapshot = snapshot(&[], &[], [probe([node], [])]);
        wording()
            .tools
            .lines(&[format_command(&ClusterView::new(&snapshot, &snapshot.probes[0]))])
            .concat()
    };
    let harmless = "kafka-storage.sh format -t MkU3OEVBNTcwNTJENDM2Qg -c NEW_FILE --release-version 3.9";
    assert_eq!(command("MkU3OEVBNTcwNTJENDM2Qg", "3.9-IV0"), harmless);
    let dashed = "kafka-storage.sh format --cluster-id=-qYoBTcwNTJENDM2Qg3333 -c NEW_FILE --release-version 3.9";
    assert_eq!(command("-qYoBTcwNTJENDM2Qg3333", "3.9-IV0"), dashed);
    assert_eq!(
        command("$(reboot)", "3.9;reboot"),
        "kafka-storage.sh format -t '<cluster id of the brokers>' -c NEW_FILE --release-version '<release of the \
         brokers>'"
    );
}

#[test]
fn dynamic_addresses_move_to_the_file_of_a_kraft_broker() {
    let mut node = on_zookeeper(1, &[("advertised.listeners", "INTERNAL://b1:9092")]);
    for (source, is_moved) in [(DYNAMIC_BROKER_CONFIG, true), (STATIC_BROKER_CONFIG, false)] {
        let configs = node.configs.result.as_mut().expect("a configuration");
        configs.sources = vec![source; configs.properties.len()];
        let change = change([node.clone()], move_to_kraft, Subject::Broker(1));
        assert_eq!(change.set.contains_key("advertised.listeners"), is_moved);
        assert_eq!(caution_ids(&change).contains(&"delete-dynamic-listeners"), is_moved);
    }
}

#[test]
fn new_controllers_get_addresses_and_logins_that_work_on_their_hosts() {
    let file = |more: &[(&str, &str)]| {
        let snapshot = snapshot(&[], &[], [probe([on_zookeeper(1, more)], [])]);
        new_controller(&ClusterView::new(&snapshot, &snapshot.probes[0]), None, &[])
    };
    let zookeeper = |address: &str| file(&[("zookeeper.connect", address)]).set["zookeeper.connect"].clone();
    assert_eq!(zookeeper("zk:2181"), Some("zk:2181".to_owned()));
    assert_eq!(
        zookeeper("localhost:2181"),
        Some("<host of ZooKeeper instead of localhost:2181>".to_owned())
    );
    let map = ("listener.security.protocol.map", "INTERNAL:SASL_SSL");
    let set = file(&[map, ("inter.broker.listener.name", "INTERNAL")]).set;
    let login = set["listener.name.controller.plain.sasl.jaas.config"]
        .as_deref()
        .expect("a template");
    assert!(login.contains("PlainLoginModule required username="), "{login}");
}

/// The templates of the cautions, and their values.
fn cautions(change: &ConfigChange) -> String {
    format!(
        "{:?}",
        change
            .cautions
            .iter()
            .map(|caution| &caution.phrase)
            .collect::<Vec<_>>()
    )
}
